package oracle

import (
	"context"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// Ping implements fence.Prober.
func (d *Driver) Ping(ctx context.Context, member fence.Member) error {
	if member != (fence.Member{}) {
		ctx, cancel := deadpeer.WithIdleTimeout(ctx, family.PingPatience)
		defer cancel()

		s, err := d.remote(ctx, member) // the login runs a statement
		if err == nil {
			s.Close()
		}
		return family.JudgeProbe(err)
	}

	s, err := d.local(ctx, "")
	if err == nil {
		defer s.Close()
		err = d.pings.Ask(ctx, s)
	}
	return family.JudgeProbe(err)
}

// Directories implements fence.Prober.
func (d *Driver) Directories() []string { return d.pings.Directories(d.config.DataDir) }
