package controller

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

// membersTimeout limits how long the leader waits for the remaining members of a store once it knows enough to choose a
// primary. One of these members may have been the primary, and then the store needn't move.
const membersTimeout = 10 * time.Second

// restoreStage identifies a stage of a restored estate: before or after the wait for permits.
type restoreStage struct {
	epoch  uint64
	waited bool
}

// seeRestoreStage records when the leader first saw each stage of a restored estate.
func (m *memory) seeRestoreStage(s switchover.State, now time.Time) {
	if s.Restored == nil {
		m.restoreStages = nil
		return
	}
	stage := restoreStage{s.Restored.Epoch, s.Restored.Waited}
	if _, ok := m.restoreStages[stage]; !ok {
		if m.restoreStages == nil {
			m.restoreStages = map[restoreStage]time.Time{}
		}
		m.restoreStages[stage] = now
	}
}

// reconcile continues the recovery of a restored estate. It first waits, in this term and on this clock, until every
// permit from before the restore has ended. It then proposes a primary for each store about which enough is known
// (rule 8 of intent).
func (n *round) reconcile() {
	r := n.state.Restored
	if r == nil {
		return
	}
	seen := n.memory.restoreStages[restoreStage{r.Epoch, r.Waited}]
	if !r.Waited {
		if !n.at(later(n.memory.waitedOut(seen), seen.Add(drift(r.Wait)))) {
			return
		}
		n.propose(nil, "all permits granted before the restore have ended", n.reconciliation(nil))
		return
	}
	var stores []string
	found := n.state.Found()
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if all := found[name]; all || n.at(seen.Add(membersTimeout)) {
			stores = append(stores, name)
		}
	}
	if len(stores) > 0 {
		n.propose(nil, "found the primary of each of these stores: "+strings.Join(stores, ", "), n.reconciliation(stores))
	}
}

func (n *round) reconciliation(stores []string) *intentpb.Command {
	return &intentpb.Command{Operation: &intentpb.Command_Reconcile{
		Reconcile: &intentpb.Reconcile{Term: n.heard.term, Stores: stores},
	}}
}

// newReport returns a report in the form that the state machine stores, and whether the state machine lacks it.
func (n *round) newReport(r report) (*intentpb.StoreReport, bool) {
	store := n.state.Stores[r.store]
	if store == nil || store.Order == nil || store.Order.UID != r.uid || store.Order.Step != r.Step {
		return nil, false
	}
	stored := &intentpb.StoreReport{
		Store: r.store, Member: r.member, SwitchoverUid: r.uid, Step: uint32(r.Step), Token: r.Token,
		PositionEpoch: r.Position.Epoch, PositionIndex: r.Position.Index,
	}
	if restored := n.state.Restored; restored != nil && restored.UID() == r.uid {
		known, ok := restored.Recoveries[r.store]
		stored.Primary, stored.Before = r.Primary, r.Before
		return stored, ok && known.Reports[r.member] != r.Report
	}
	if store.Proves(r.member, r.uid, r.Report) {
		return stored, true
	}
	o := n.state.Switchovers[store.Order.Switchover]
	plain := r.Report
	plain.Primary, plain.Before = false, 0 // only restored stores, whose primary is unknown, need these fields
	return stored, o != nil && o.UID == r.uid && o.Phase < switchover.PhaseDone && o.Reports[r.store][r.member] != plain
}

// report proposes the agents' reports about present orders that the state machine lacks.
func (n *round) report() {
	batch := &intentpb.StoreReports{}
	for _, r := range n.heard.reports {
		if stored, ok := n.newReport(r); ok {
			batch.Reports = append(batch.Reports, stored)
		}
	}
	if len(batch.Reports) > 0 {
		n.propose(nil, fmt.Sprintf("agents sent %d new reports about stores", len(batch.Reports)),
			&intentpb.Command{Operation: &intentpb.Command_StoreReports{StoreReports: batch}})
	}
}
