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

const (
	// defaultPermit is T if no Unitization sets one.
	defaultPermit = 5 * time.Second
	// reachable is the time since a relay's last request within which it counts as reachable.
	reachable = 3 * time.Second
	// prepareTimeout limits how long a freeze, or the commit of a disaster, waits until reachable relays know the
	// target's cells. A slow relay must not delay a switchover: the guards decide about writes in any case.
	prepareTimeout = 2 * time.Second
	// relaysReadyTimeout, followed by the time until permits have ended, limits how long a planned freeze waits for
	// relays that can't acknowledge it yet.
	relaysReadyTimeout = reachable + time.Second
	// convergeTimeout limits how long a switchover waits for relays after it has opened. It then ends with a message
	// that names the missing ones.
	convergeTimeout = 10 * time.Second
	// silentFor is how long a session may be silent before the leader closes it. Its holder opens a new one when it
	// returns.
	silentFor = 30 * time.Second
)

// heard is what the leader knows in addition to the replicated state. It may be wrong or outdated, so safety must
// never depend on it.
type heard struct {
	// sessions holds the progress of sessions, as reported by all reachable servers. It is nil before the first
	// answers.
	sessions map[string]progress
	// asked is when the leader asked the servers for these sessions.
	asked time.Time
	// reports holds the agents' reports. Some may be about past orders.
	reports []report
	// deadlines holds, by switchover, when it rolls back by itself.
	deadlines map[string]time.Time
	// drainLimits holds the result of drainLimit for each frozen switchover.
	drainLimits map[string]time.Duration
	// wall is the time of day. Only deadlines use it; all other times are monotonic.
	wall time.Time
	// term is the leader's term.
	term uint64
	// level is the level of the estate.
	level uint32
	// The remaining fields are those of Config.
	healthCheckWait                    time.Duration
	unserved, awaitingStore, redStores func(switchover string) []string
	unready                            func(switchover string) string
	reconnect                          func(switchover string) time.Duration
}

// progress is the latest report about a session.
type progress struct {
	age      time.Duration
	rendered uint64
}

// report is a StoreReport with the cluster whose agent wrote it.
type report struct {
	store, member, uid string
	cluster            string
	// err is why the store doesn't follow the present order yet. It is empty if the store does.
	err string
	switchover.Report
	observed switchover.MemberObserved
}

// proposal is a command that the leader proposes, with the reason for the log.
type proposal struct {
	command *intentpb.Command
	why     string
	// switchover is the name of the switchover that the command belongs to. It is empty for all other commands.
	switchover string
}

// next returns what the leader should propose now, and when it must check again if nothing changes before. A zero
// time means that it needn't.
func next(s switchover.State, m *memory, h heard, now time.Time) (proposals []proposal, again time.Time) {
	m.hear(h)
	n := &round{state: s, memory: m, heard: h, now: now}
	for _, name := range slices.Sorted(maps.Keys(s.Switchovers)) {
		n.advance(s.Switchovers[name])
	}
	n.reconcile()
	n.observe()
	n.report()
	n.sessions()
	return n.proposals, n.again
}

// round holds the input and the results of one call of next.
type round struct {
	state  switchover.State
	memory *memory
	heard  heard
	now    time.Time

	proposals []proposal
	again     time.Time
}

// at reports whether t has come. If it hasn't, at schedules another round for that time.
func (n *round) at(t time.Time) bool {
	if !t.After(n.now) {
		return true
	}
	if n.again.IsZero() || t.Before(n.again) {
		n.again = t
	}
	return false
}

func (n *round) propose(o *switchover.Switchover, why string, c *intentpb.Command) {
	p := proposal{command: c, why: why}
	if o != nil {
		p.switchover = o.Name
	}
	n.proposals = append(n.proposals, p)
}

// advance proposes the next step of one switchover, if it is due.
func (n *round) advance(o *switchover.Switchover) {
	if n.expired(o) {
		return
	}
	n.noteTargets(o)
	seen := n.memory.phases[phaseKey{o.UID, o.Phase}]
	switch o.Phase {
	case switchover.PhaseApproved:
		if !n.awaitScaling(o) {
			n.freeze(o, n.memory.phases[phaseKey{o.UID, o.Phase}]) // the end of that wait renews the sighting
		}
	case switchover.PhaseFrozen, switchover.PhaseFencing:
		if n.drainedTooSlowly(o, seen) {
			return
		}
		n.waitOut(o) // the end of the old store's permit also proves that the store is fenced
	case switchover.PhaseCaughtUp:
		n.commit(o, seen)
	case switchover.PhaseOpened:
		n.converge(o, seen)
	}
}

// expired aborts a switchover if its deadline passed before its commit. It reports whether it did.
func (n *round) expired(o *switchover.Switchover) bool {
	deadline, ok := n.heard.deadlines[o.Name]
	begun := o.Phase > switchover.PhasePlanned && o.Phase < switchover.PhaseCommitted && !o.NoReturn
	if !ok || !begun {
		return false
	}
	if left := deadline.Sub(n.heard.wall); left > 0 {
		n.at(n.now.Add(left))
		return false
	}
	n.propose(o, "its deadline has passed", &intentpb.Command{Operation: &intentpb.Command_Abort{Abort: &intentpb.Abort{
		Switchover: o.Name, Uid: o.UID,
		Reason: "its deadline " + deadline.UTC().Format(time.RFC3339) + " passed in phase " + o.Phase.String(),
	}}})
	return true
}

// freeze proposes the freeze. A planned switchover first waits until the reachable relays know the target's cells,
// and until no known cause remains that would prolong the freeze. A disaster freezes at once, because its wait for
// permits starts with the freeze, and because it can't wait for relays that may be dead. It waits for the remaining
// relays before its commit (rule 19 of ownership).
func (n *round) freeze(o *switchover.Switchover, seen sighting) {
	why := "a disaster switchover freezes at once"
	if o.Mode != switchover.Disaster {
		behind := n.behind(seen, everywhere)
		if len(behind) > 0 && !n.at(seen.at.Add(prepareTimeout)) {
			return
		}
		if !n.relaysReady(o, seen) && !n.at(n.memory.waitedOut(seen.at.Add(relaysReadyTimeout))) {
			return
		}
		why = "relays know the new cells" + except(behind)
	}
	if n.targetLost(o) {
		return
	}
	n.propose(o, why, &intentpb.Command{Operation: &intentpb.Command_Freeze{
		Freeze: &intentpb.Freeze{Switchover: o.Name, Uid: o.UID},
	}})
}

// commit proposes the change of owner. A disaster first waits for the relays in the other centers, but not for those
// in the centers that it leaves: they may have died a moment ago.
func (n *round) commit(o *switchover.Switchover, seen sighting) {
	why := "the new primaries have caught up"
	if o.Mode == switchover.Disaster {
		if approved, ok := n.memory.phases[phaseKey{o.UID, switchover.PhaseApproved}]; ok {
			seen = approved // the relays have had time to prepare since the approval
		}
		behind := n.behind(seen, func(center string) bool { return !leaves(o, center) })
		if len(behind) > 0 && !n.at(seen.at.Add(prepareTimeout)) {
			return
		}
		why += ", and relays know the new cells" + except(behind)
	}
	if n.targetLost(o) {
		return
	}
	n.propose(o, why, &intentpb.Command{Operation: &intentpb.Command_Commit{
		Commit: &intentpb.Commit{Switchover: o.Name, Uid: o.UID},
	}})
}

func everywhere(string) bool { return true }

// behind returns the names of the reachable relays, in the centers selected by in, that don't serve the intent
// revision of a sighting yet. If the servers haven't been asked since the sighting, it returns all known relays of
// these centers.
func (n *round) behind(seen sighting, in func(center string) bool) (names []string) {
	unheard := n.heard.sessions == nil || n.heard.asked.Before(seen.at)
	for id, session := range n.state.Sessions {
		if session.Holder != switchover.Relay || session.Closed || !in(session.Center) {
			continue
		}
		p, ok := n.heard.sessions[id]
		if unheard || ok && p.age < reachable && p.rendered < seen.revision {
			names = append(names, session.Name)
		}
	}
	slices.Sort(names)
	return names
}

// relaysReady reports whether every relay that must acknowledge the freeze could do so at once. A relay that has just
// started can't until T has passed (rule 6 of ownership). A relay that is gone never will: its session is closed
// first, and removed when its permits have ended. Both waits cost less before the freeze than after it.
func (n *round) relaysReady(o *switchover.Switchover, seen sighting) bool {
	ready := true
	for _, id := range Awaited(n.state, o) {
		old := n.at(n.memory.waitedOut(n.memory.first[id]))
		heard := n.memory.last[id].After(seen.at) && n.unheardFor(id) < reachable
		if n.state.Sessions[id].Closed || !old || !heard {
			ready = false
		}
	}
	return ready
}

// Awaited returns the ids of the sessions that must acknowledge a switchover's freeze, sorted.
func Awaited(s switchover.State, o *switchover.Switchover) (ids []string) {
	for id, session := range s.Sessions {
		if session.Holder == switchover.Relay && leaves(o, session.Center) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// leaves reports whether a switchover moves shards out of cells in a center.
func leaves(o *switchover.Switchover, center string) bool {
	return slices.ContainsFunc(o.Plan.Moves, func(m switchover.Move) bool {
		return slices.ContainsFunc(m.Cells, func(cell string) bool { return switchover.CellCenter(cell) == center })
	})
}

// waitOut proposes, once, that all permits from before the freeze have ended. Only a disaster continues without
// acknowledgements. A planned switchover waits until the sessions of lost relays are closed and removed.
func (n *round) waitOut(o *switchover.Switchover) {
	if o.WaitedOut || o.Mode != switchover.Disaster {
		return
	}
	frozen, ok := n.memory.phases[phaseKey{o.UID, switchover.PhaseFrozen}]
	if !ok { // this term began after that phase: count from when the leader saw the present one
		frozen = n.memory.phases[phaseKey{o.UID, o.Phase}]
	}
	if !n.at(n.memory.waitedOut(frozen.at)) {
		return
	}
	n.propose(o, "all permits granted before the freeze have ended", &intentpb.Command{Operation: &intentpb.Command_WaitedOut{
		WaitedOut: &intentpb.WaitedOut{Switchover: o.Name, Uid: o.UID, Freeze: o.Freeze, Term: n.heard.term},
	}})
}

// converge ends a switchover when its stores are open, and the data planes have followed or have taken too long. It
// never ends a switchover before its stores are open, because the switchover's locks keep other switchovers from
// moving them.
func (n *round) converge(o *switchover.Switchover, seen sighting) {
	if len(n.closed(o)) > 0 || n.awaitHealthChecks(o) {
		return
	}
	behind := n.behind(seen, everywhere)
	if len(behind) > 0 && !n.at(seen.at.Add(convergeTimeout)) {
		return
	}
	n.propose(o, "the data planes use the new routes"+except(behind), &intentpb.Command{Operation: &intentpb.Command_Converged{
		Converged: &intentpb.Converged{
			Switchover:       o.Name,
			Uid:              o.UID,
			Message:          n.reservations(o, behind),
			ReconnectSeconds: n.reconnectSeconds(o),
		},
	}})
}

// closed returns the stores of a switchover whose new primary hasn't reported yet that it is open.
func (n *round) closed(o *switchover.Switchover) (names []string) {
	for _, move := range o.Plan.Stores {
		store := n.state.Stores[move.Store]
		if store == nil || store.Order == nil || store.Order.UID != o.UID || store.Order.Action != switchover.Open {
			continue
		}
		if r, ok := o.Reports[move.Store][store.Order.Member]; !ok || r.Step != store.Order.Step {
			names = append(names, move.Store)
		}
	}
	return names
}

func except(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(", except %s", strings.Join(names, ", "))
}
