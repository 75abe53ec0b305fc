package mysql

import (
	"context"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// Observe implements fence.Witness.
func (d *Driver) Observe(ctx context.Context, members []fence.Member, patience time.Duration) (fence.Sightings, error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return nil, err
	}
	defer s.close()

	own, err := s.look(ctx)
	if err != nil {
		return nil, err
	}
	return sightings(d.askAll(ctx, members, patience, func(peer) bool { return false }), own), nil
}

// seenOpen reports the other members that accept writes.
func (f *facts) seenOpen() []fence.Check {
	return fence.SeenOpen(f.task, f.own.open, sightings(f.others, f.own).Open())
}

// sightings doesn't count a server with another lineage as open. It still waits for its copy.
func sightings(peers []peer, own view) fence.Sightings {
	seen := fence.Sightings{}
	for _, p := range peers {
		seen.Add(p.Name, p.open && p.lineage == own.lineage, p.err)
	}
	return seen
}
