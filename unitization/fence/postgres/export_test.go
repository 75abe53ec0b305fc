//go:build e2e

package postgres

import "context"

// Break makes the driver break the rule of stores with this number, in builds with the tag planted.
func (d *Driver) Break(rule int) {
	d.faults = faults{unarmed: rule == 2, plainNames: rule == 3, trustsTimelines: rule == 4, noCheckpoint: rule == 7, forgetsOpen: rule == 24,
		acknowledgesEarly: rule == 5}
}

// NoteAnotherBoot makes the notes look as they do after a restart of the machine.
func (d *Driver) NoteAnotherBoot() error {
	return d.notes.change(func(n *notes) { n.Opened.Boot = n.Opened.Boot[1:] })
}

// TryTurn takes the lock of a copy with a connection, and sends no heartbeat.
var TryTurn = tryTurn

// StandbyName returns the name of a member under a token.
func (d *Driver) StandbyName(member string, token uint64) string { return d.standbyName(member, token) }

// Connect puts a connection into the driver's pool, and Reload is reload for a parameter.
func (d *Driver) Connect(ctx context.Context) error { return d.exec(ctx, self, "SELECT 1") }

func (d *Driver) Reload(ctx context.Context, name, value string) error {
	return d.reload(ctx, name, hasValue(name, value))
}
