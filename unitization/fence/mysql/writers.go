package mysql

import (
	"context"

	"pentad.dev/pentad/unitization/fence"
)

// OpenAmong implements fence.Witness.
func (d *Driver) OpenAmong(ctx context.Context, members []fence.Member) ([]string, error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return nil, err
	}
	defer s.close()

	own, err := s.look(ctx)
	if err != nil {
		return nil, err
	}
	return openPeers(d.askAll(ctx, members, fence.WitnessPatience, func(peer) bool { return false }), own), nil
}

// seenOpen reports the other members that accept writes.
func (f *facts) seenOpen() []fence.Check {
	return fence.SeenOpen(f.task, f.own.open, openPeers(f.others, f.own))
}

// openPeers returns the names of the peers that accept writes. A server that still waits for its copy has another lineage.
func openPeers(peers []peer, own view) (names []string) {
	for _, p := range peers {
		if p.err == nil && p.open && p.lineage == own.lineage {
			names = append(names, p.Name)
		}
	}
	return names
}
