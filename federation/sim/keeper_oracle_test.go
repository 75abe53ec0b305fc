package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// leastCut is how long a machine must be out of reach until a failover is justified. It is below spec.failover.after,
	// because a probe that fails has begun earlier.
	leastCut = 3 * time.Second
	// findingsLast is how long after a fault the servers may still act on it.
	findingsLast = 35 * time.Second
	// resumesWithin is how long a store may take no writes after the last fault.
	resumesWithin = 45 * time.Second
	// mostPause is the longest time without an acknowledged write that counts as no pause.
	mostPause = 4 * time.Second
	// mostFailovers is the number of failovers that may run in an hour without a person. No estate runs that long.
	mostFailovers = 3

	// consenting starts the name of each Switchover in which the operator accepts a loss.
	consenting = "accept-loss-"
)

// Some rows of the closing table.
const (
	acknowledgedWrites = "keepers: writes acknowledged"
	acceptedLosses     = "keepers: losses that a person accepted"
	failovers          = "keepers: failovers"
	resumed            = "keepers: faults in which writes resumed"
	wentOn             = "keepers: faults that paused no writes"
)

// account is what the oracle knows about a store.
type account struct {
	// acknowledged ends with the last acknowledged write, and wrote is the time of that.
	acknowledged history
	wrote        time.Time
	// consent is the epoch of a committed switchover that may lose writes, until a member has opened after it.
	consent uint64

	armed bool
	// failovers counts those that have moved the primary since the store was last armed. last is the newest one.
	failovers int
	last      *switchover.Switchover
	// absent lists the members that have had no role under a token above absentSince, since the newest failover began.
	absent      []string
	absentSince uint64
}

// suspicion says when a machine has last given a reason for a failover.
type suspicion struct {
	// failed says that the member has not worked since a fault of its machine or its server.
	failed   bool
	cutSince time.Time
	troubled time.Time
}

func (m *machine) suspect() {
	now := time.Now()
	apart := func(center string) bool { return m.machines[center].away == 0 && !m.reaches(m.machines[center]) }
	if !slices.ContainsFunc(m.layout.centers, apart) && !m.missesOrder() {
		m.cutSince = now
	}

	sick := m.crashes+m.hangs > 0 || m.hung
	works := m.life != nil && (m.open || m.streams())
	m.failed = sick || m.failed && !works

	if m.failed || now.Sub(m.cutSince) >= leastCut {
		m.troubled = now
	}
}

// missesOrder reports whether a standby can't acknowledge commits, because its agent is down or cut off, and so lacks the
// primary's token.
func (m *machine) missesOrder() bool {
	ahead := func(center string) bool { return m.machines[center].open && m.machines[center].token != m.under }
	if m.open || !slices.ContainsFunc(m.layout.centers, ahead) {
		return false
	}

	m.net.mu.Lock()
	defer m.net.mu.Unlock()

	agent := "agent." + m.center
	return m.off[agent] > 0 || !slices.ContainsFunc(keeperServers, func(server string) bool { return !m.net.blocked(agent, server) })
}

// noteReturn records that the member is back after a failover. The servers can learn that only from an inspection.
func (m *machine) noteReturn() {
	if m.open && m.token > m.absentSince || m.streams() && m.under > m.absentSince {
		m.absent = slices.DeleteFunc(m.absent, func(center string) bool { return center == m.center })
	}
}

// healthy also reads failed, because a failover can follow a fault before the next call of suspect.
func (m *machine) healthy() bool { return !m.failed && time.Since(m.troubled) > findingsLast }

func (s *store) acknowledge(h history) {
	s.oracle.counts[acknowledgedWrites]++
	s.acknowledged, s.wrote = h, time.Now()
}

// opens checks a member that is about to accept writes.
func (s *store) opens(m *machine, token uint64) {
	for _, other := range s.machines {
		if other != m && other.open {
			s.oracle.violates("store %s has two open primaries: %s under token %d, and %s under token %d",
				s.name, other.center, other.token, m.center, token)
		}
	}

	mayLose := s.consent != 0 && token >= s.consent
	switch {
	case m.data.contains(s.acknowledged):
	case mayLose:
		s.oracle.counts[acceptedLosses]++
		s.acknowledged = nil
	default:
		s.oracle.violates("store %s loses acknowledged writes: they reach %s, and %s opens at %s",
			s.name, s.acknowledged.position(), m.center, m.data.position())
	}

	if mayLose {
		s.consent = 0
	}
}

// checkProgress checks that the store takes writes unless there was a fault lately.
func (s *store) checkProgress() {
	if s.active == 0 && !s.calmSince.IsZero() && min(time.Since(s.calmSince), time.Since(s.wrote)) > resumesWithin {
		s.oracle.violates("store %s takes no writes %s after the last fault", s.name, resumesWithin)
		s.wrote = time.Now()
	}
}

// decided checks the first application of a command. The caller calls it before oracle.turned.
func (k *keepers) decided(state switchover.State, command *intentpb.Command) {
	for _, s := range k.all {
		if act := command.GetAct(); act.GetKind() == v1alpha1.KindStore && act.GetName() == s.name {
			s.armed, s.failovers, s.absent = act.GetAction() == v1alpha1.StoreApprove, 0, nil
		}
		if owned := state.Stores[s.name]; owned != nil { // an edit may have removed an absent member
			s.absent = slices.DeleteFunc(s.absent, func(center string) bool { return !slices.Contains(owned.Members, center) })
		}
	}

	for _, sw := range state.Switchovers {
		was := k.oracle.turns.seen[sw.UID]
		if was == sw {
			continue
		}

		began := sw.Phase.Running() && (was == nil || !was.Phase.Running())
		automatic := strings.Contains(sw.Name, "-failover-")
		switch {
		case began:
			k.oracle.turns.from[sw.UID] = ownersOf(state, sw.Plan)
		case was == nil && automatic:
			k.oracle.counts["keepers: failovers only proposed"]++
		}

		for _, move := range sw.Plan.Stores {
			s := k.all[slices.Index(k.layout.stores, move.Store)]
			if began && automatic {
				s.failsOver(sw, move)
				s.awaitMembers(state.Stores[s.name].Members)
			}
			if was != nil && was.Commit == 0 && sw.Commit != 0 && strings.HasPrefix(sw.Name, consenting) {
				s.consent = sw.Commit
			}
		}
	}
}

// failsOver checks a move that no person has approved.
func (s *store) failsOver(sw *switchover.Switchover, move switchover.StoreMove) {
	s.last = sw
	if !s.armed {
		s.oracle.violates("store %s is not armed, but %s runs", s.name, sw.Name)
	}

	if move.Target == move.Primary {
		s.oracle.counts["keepers: pairs that went on alone"]++
		if !slices.ContainsFunc(s.layout.centers, func(center string) bool { return !s.machines[center].healthy() }) {
			s.oracle.violates("%s drops a healthy standby", sw.Name)
		}
		return
	}

	s.oracle.counts[failovers]++
	if s.machines[move.Primary].healthy() {
		s.oracle.violates("%s replaces the primary in %s, which is healthy and within reach", sw.Name, move.Primary)
	}
	if len(s.absent) > 0 {
		s.oracle.violates("%s runs although the members %v are not back since the last failover", sw.Name, s.absent)
	}
	if s.failovers++; s.failovers > mostFailovers {
		s.oracle.violates("%s is failover number %d within an hour", sw.Name, s.failovers)
	}
}

// awaitMembers makes the next failover wait for all members.
func (s *store) awaitMembers(members []string) {
	s.absent = slices.Clone(members)
	for _, m := range s.machines {
		s.absentSince = max(s.absentSince, m.token)
	}
}

// outlook is what the rules say about a fault that comes alone, in stores that are ready for a failover.
type outlook int

const (
	// anything may happen, as long as it is safe.
	anything outlook = iota
	// writesContinue allows no pause.
	writesContinue
	// writesResume demands writes although the fault lasts.
	writesResume
)

// ready reports whether every store is whole, and says that a failover could run.
func (k *keepers) ready() bool {
	return !slices.ContainsFunc(k.all, func(s *store) bool {
		declared := k.declared(s.name)
		return declared == nil || declared.Status.Failover.Target == "" || !s.whole()
	})
}

// expect checks that writes continue or resume during a fault. number identifies the fault, and the check ends if another begins.
func (k *keepers) expect(ctx context.Context, f fault, want outlook, number int) {
	began, over := time.Now(), false
	k.locked(func() {
		for _, s := range k.all {
			s.last = nil
		}
	})

	await(ctx, time.Second, func() bool {
		k.locked(func() {
			elapsed := time.Since(began)
			paused := slices.ContainsFunc(k.all, func(s *store) bool { return time.Since(s.wrote) > mostPause })
			paused = paused || want == writesContinue && k.shape == keptUnit && time.Since(k.admitted) > mostPause
			due := want == writesContinue && elapsed >= f.For+10*time.Second || want == writesResume && elapsed >= resumesWithin

			switch {
			case k.begun != number:
			case paused && (want == writesContinue || due):
				k.oracle.violates("a store or its guards take no writes %s after the only fault began: %s", elapsed, f.Kind)
			case !due:
				return
			case want == writesResume:
				k.oracle.counts[resumed]++
				k.checkChoice(f)
			default:
				k.oracle.counts[wentOn]++
			}
			over = true
		})
		return over
	})
}

// checkChoice checks the failover after the death of the primaries' machines.
func (k *keepers) checkChoice(f fault) {
	var moves []*switchover.Switchover
	for _, s := range k.all {
		if s.last == nil || s.machines[f.On].open || f.Kind != machineDies {
			return
		}
		moves = append(moves, s.last)
	}

	first := moves[0].Plan.Stores[0]
	if first.Primary != f.On || first.Target == f.On {
		return
	}

	near := func(center string) bool { return regions[center] == regions[f.On] }
	if !near(first.Target) && slices.ContainsFunc(k.all[0].machines[f.On].voters, near) {
		k.oracle.violates("%s leaves the region although it has a fit member", moves[0].Name)
	}

	for _, other := range moves[1:] {
		if move := other.Plan.Stores[0]; other.UID != moves[0].UID && move.Primary == f.On && move.Target != f.On {
			k.oracle.violates("the stores of a unit failed together, but have the switchovers %s and %s", moves[0].Name, other.Name)
		}
	}
}
