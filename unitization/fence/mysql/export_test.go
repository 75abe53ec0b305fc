//go:build e2e

package mysql

import (
	"context"
	"time"

	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/fence"
)

// ShortenTurn sets the time after which a source takes the turn to copy from a silent member.
func ShortenTurn(d fence.Database, limit time.Duration) { d.(*Driver).turnLimit = limit }

// TakeTurn takes the turn to copy and then stays silent, like a member that is cut off.
func TakeTurn(ctx context.Context, d fence.Database, source fence.Member) (disconnect func(), _ error) {
	s, err := (&run{Driver: d.(*Driver), Step: fence.Step{Doing: func(string, string) {}}}).awaitTurn(ctx, source)
	return s.close, err
}

// Plant breaks a rule in a driver. The tests with real servers are in another package, because they import the package local.
func Plant(d *Driver, fault string) {
	*map[string]*planted.Fault{
		"ignoreRelayLog": &d.faults.ignoreRelayLog, "keepSemiSync": &d.faults.keepSemiSync, "killLeaderSoon": &d.faults.killLeaderSoon,
		"startOpen": &d.faults.startOpen, "alwaysTruncate": &d.faults.alwaysTruncate, "skipReclaim": &d.faults.skipReclaim,
	}[fault] = true
}
