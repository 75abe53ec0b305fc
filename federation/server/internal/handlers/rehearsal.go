package handlers

import (
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

// answersWithin is how recently a relay must have asked for permits, or an agent must have been heard, to be expected
// to answer soon.
const answersWithin = 3 * time.Second

// rehearsal has the data from which the steps of a switchover are predicted.
type rehearsal struct {
	state    switchover.State
	declared v1alpha1.Lookup
	o        *switchover.Switchover
	// relays has the last report about each session, agents the time since each declared cluster was last heard. Those
	// never heard are missing.
	relays map[string]*intentpb.SessionProgress
	agents map[string]time.Duration
	// report returns the problem that the agent of a store's member reported last, or an empty string.
	report func(store, member string) string
}

// steps returns the steps that the switchover would take, in order.
func (r rehearsal) steps() []answers.SwitchoverStep {
	disaster := r.o.Mode == switchover.Disaster
	permits := r.permits()
	freeze, frozen := "under 1s", "guards refuse writes to the shards, and let those under way finish; reads go on"
	if disaster {
		freeze = fmt.Sprintf("under 1s, or %s where a relay is out of reach", permits)
	}
	steps := []answers.SwitchoverStep{
		{Phase: "Approved", Does: "relays learn the endpoints of the new cells", Problems: r.targets(), Takes: "up to 2s"},
		{Phase: "Frozen", Does: frozen, Problems: r.freezing(permits), Takes: freeze},
	}
	if len(r.o.Plan.Stores) > 0 {
		steps = append(steps,
			answers.SwitchoverStep{Phase: "Fencing", Does: "the old primaries close", Takes: "under 1s",
				Problems: r.members(func(m switchover.StoreMove) string { return m.Primary })},
			answers.SwitchoverStep{Phase: "CatchingUp", Does: "the new primaries take over what was written",
				Takes:    "as long as their replication is behind",
				Problems: r.members(func(m switchover.StoreMove) string { return m.Target })})
	}
	steps = append(steps,
		answers.SwitchoverStep{Phase: "Committed", Does: "the new owners are decided: from here there is no way back", Takes: "under 1s"},
		answers.SwitchoverStep{Phase: "Opened", Does: "the new owners take writes, and callers follow", Takes: "under 1s, at most 10s"})
	longest, runs := measured(r.declared, disaster)
	for i := range steps {
		if took, ok := longest[steps[i].Phase]; ok {
			steps[i].Takes = fmt.Sprintf("at most %s in %d earlier switchovers", took.Round(time.Millisecond), runs)
		}
	}
	return steps
}

// permits returns T, the longest permit of the shards that move.
func (r rehearsal) permits() (longest time.Duration) {
	for _, m := range r.o.Plan.Moves {
		if owned := r.state.Maps[m.Unitization]; owned != nil {
			longest = max(longest, owned.Permit)
		}
	}
	return longest
}

// targets lists silent clusters in the centers that units move to.
func (r rehearsal) targets() (problems []string) {
	centers := map[string]bool{}
	for _, m := range r.o.Plan.Moves {
		for _, cell := range m.ToCells {
			centers[switchover.CellCenter(cell)] = true
		}
	}
	for c := range r.declared.Clusters() {
		if centers[c.Spec.Center] && !r.hears(c.Name) {
			problems = append(problems, fmt.Sprintf("cluster %s in center %s, where units move to, is silent", c.Name, c.Spec.Center))
		}
	}
	return problems
}

func (r rehearsal) hears(cluster string) bool {
	age, ever := r.agents[cluster]
	return ever && age <= answersWithin
}

// freezing lists relays that would not acknowledge the freeze soon.
func (r rehearsal) freezing(permits time.Duration) (problems []string) {
	for _, id := range controller.Awaited(r.state, r.o) {
		said := r.relays[id]
		if said == nil || time.Duration(said.GetAgeMs())*time.Millisecond > answersWithin {
			problems = append(problems, fmt.Sprintf("relay %s is silent: its permits must end first, which takes %s and some seconds",
				r.state.Sessions[id].Name, permits))
		}
	}
	return problems
}

// members lists members of the plan's stores whose agents are silent or report a problem.
func (r rehearsal) members(which func(switchover.StoreMove) string) (problems []string) {
	for _, move := range r.o.Plan.Stores {
		member := which(move)
		store, ok := r.declared.Store(move.Store)
		if !ok {
			continue
		}
		store = store.InForce()
		at := slices.IndexFunc(store.Spec.Members, func(m v1alpha1.StoreMember) bool { return m.Center == member })
		if at >= 0 && !r.hears(store.Spec.Members[at].Cluster) {
			problems = append(problems, fmt.Sprintf("store %s, member %s: the agent of cluster %s is silent", move.Store, member,
				store.Spec.Members[at].Cluster))
		} else if failure := r.report(move.Store, member); failure != "" {
			problems = append(problems, fmt.Sprintf("store %s, member %s: %s", move.Store, member, failure))
		}
	}
	return problems
}

// measured returns the longest time that each phase took in earlier switchovers, and the number of these switchovers.
// Disasters are only compared with disasters.
func measured(declared v1alpha1.Lookup, disaster bool) (longest map[string]time.Duration, runs int) {
	longest = map[string]time.Duration{}
	for s := range declared.Switchovers() {
		if s.Status.Phase != v1alpha1.PhaseDone || (s.Spec.Mode == v1alpha1.SwitchoverDisaster) != disaster {
			continue
		}
		runs++
		for i, h := range s.Status.History[:max(0, len(s.Status.History)-1)] {
			phase := string(h.Phase)
			longest[phase] = max(longest[phase], s.Status.History[i+1].Time.Sub(h.Time.Time))
		}
	}
	return longest, runs
}

// rehearse returns the steps of a switchover that has not begun.
func (s *Switchovers) rehearse(
	state switchover.State, o *switchover.Switchover, heard map[string]*intentpb.SessionProgress,
) []answers.SwitchoverStep {
	r := rehearsal{state: state, declared: s.Machine.View().Lookup(), o: o, relays: heard, agents: map[string]time.Duration{}}
	for _, c := range s.Observer.Clusters() {
		if c.Heard {
			r.agents[c.Name] = c.Age
		}
	}
	r.report = func(store, member string) string { return s.reportOf(store, member).GetError() }
	return r.steps()
}

// isDryRun reports whether a switchover is a dry run, which can never be approved.
func isDryRun(declared v1alpha1.Lookup, name string) bool {
	for s := range declared.Switchovers() {
		if s.Name == name {
			return s.Spec.DryRun
		}
	}
	return false
}
