package controller

import (
	"fmt"

	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/switchover"
)

// observe proposes what agents have observed at the members of stores.
func (n *round) observe() {
	var all []switchover.MemberObserved
	for _, r := range n.heard.reports {
		all = append(all, r.observed)
	}

	n.proposals = append(n.proposals, newObservations(n.state, all)...)
}

// confirmations proposes what the findings of keepers say about their primaries.
func confirmations(state switchover.State, evidence []stores.Evidence) []proposal {
	var all []switchover.MemberObserved
	for _, e := range evidence {
		all = append(all, stores.ObservedCommits(e), stores.ObservedKeeper(e))
	}

	return newObservations(state, all)
}

// newObservations returns a proposal if the state lacks some of the observations. It never does below level 6.
func newObservations(state switchover.State, all []switchover.MemberObserved) []proposal {
	batch := &intentpb.StoreReports{}
	for _, o := range all {
		if len(batch.Observations) == intent.MaxBatch || !state.Learns(o) {
			continue
		}

		batch.Observations = append(batch.Observations, &intentpb.MemberObservation{
			Store:       o.Store,
			Member:      o.Member,
			Version:     o.Version,
			Token:       o.Token,
			Open:        o.Open,
			HoldsPermit: o.HoldsPermit,
			Waits:       o.Waits,
			Alone:       o.Alone,
			Unkept:      o.Unkept,
			Kept:        o.Kept,
		})
	}
	if len(batch.Observations) == 0 {
		return nil
	}

	return []proposal{{
		why:     fmt.Sprintf("there are %d new observations about members of stores", len(batch.Observations)),
		command: &intentpb.Command{Operation: &intentpb.Command_StoreReports{StoreReports: batch}},
	}}
}
