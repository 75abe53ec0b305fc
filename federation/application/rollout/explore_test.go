package rollout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

type event struct {
	name string
	do   func(*estate)
}

func (e *estate) happen(v event) *estate {
	e.trace = append(e.trace, v.name)
	v.do(e)
	return e
}

// events returns the work of leader, relays and agents, and all that can disturb it.
func events(clusters string) (work, disturbances []event) {
	work = []event{{"leader", func(e *estate) { e.lead() }}, {"relays", func(e *estate) { e.render() }}}
	disturbances = []event{
		{"delay", (*estate).wait},
		{"new leader", func(e *estate) { e.watch = Watch{} }},
		{"revert", func(e *estate) { e.declare("v1") }},
		{"newer release", func(e *estate) { e.declare("v3") }},
		{"no resources", func(e *estate) { e.declare("") }},
		{"switchover", func(e *estate) { e.move(e.world.Switchover == "") }},
	}
	for _, action := range []string{"pause", "resume", "rollback", "retry"} {
		disturbances = append(disturbances, event{action, func(e *estate) { _ = e.decide(action) }})
	}
	for i, name := range clusters {
		work = append(work, event{"agent " + string(name), func(e *estate) { e.work(&e.sites[i]) }})
		disturbances = append(disturbances,
			event{"silence or return of " + string(name), func(e *estate) { e.sites[i].silence(e.sites[i].Heard) }},
			event{"label of " + string(name), func(e *estate) { e.sites[i].Placed = !e.sites[i].Placed }})
	}
	return work, disturbances
}

// move begins or ends a switchover to cluster a.
func (e *estate) move(running bool) {
	e.world.Switchover, e.sites[0].Target = "", running
	if running {
		e.world.Switchover = "to-a"
	}
}

// key is the same for states that have the same future. It has ages instead of times, up to the limits at which they matter.
func (e *estate) key() string {
	age := func(t time.Time, most time.Duration) time.Duration {
		if t.IsZero() {
			return -1
		}
		return min(e.world.Now.Sub(t), most)
	}
	s, w := e.app.Status, e.watch
	s.Message, s.Conditions, s.Failure = "", nil, s.Failure[:min(len(s.Failure), 1)]
	parts := []any{&s, e.app.Generation, e.world.Digest, w.weights, w.weights != "" && e.rendered >= w.revision, age(w.inForce, Drain)}
	if s.Rollout != nil {
		s.Rollout = new(*s.Rollout)
		s.Rollout.Since.Reset()
		parts = append(parts, age(w.clock.began, 3*tick), w.clock.soaked, age(w.clock.tick, tick), w.clock.joined)
	}
	for _, c := range e.sites {
		parts = append(parts, c.Cluster, c.weight, e.world.Now.Sub(c.called) >= Drain)
	}
	return asJSON(parts)
}

// The simulated estate checks the invariants. Time passes when nothing else can happen, and as a disturbance.
func TestEveryOrderOfEventsWithOneDisturbance(t *testing.T) {
	work, disturbances := events("ab")
	for _, digest := range []string{"v2", erring, crashing} {
		start := running(t, "ab", v1alpha1.RolloutStep{In: in("a"), Traffic: []int32{50}, Soak: lasting(1)})
		start.edit(func(app *v1alpha1.Application) { app.Spec.Rollout.Deadline = lasting(2) })
		seen := map[string]bool{}
		var calm []*estate
		var explore func(e *estate, key string, disturbed bool)
		explore = func(e *estate, key string, disturbed bool) {
			if seen[key] {
				return
			}
			seen[key] = true
			if !disturbed {
				calm = append(calm, e)
			}
			quiet := true
			for _, v := range work {
				next := e.clone().happen(v)
				nextKey := next.key()
				quiet = quiet && nextKey == key
				explore(next, nextKey, disturbed)
			}
			if !quiet {
				return
			}
			next := e.clone().happen(event{"time", (*estate).wait})
			if !disturbed && next.key() == key {
				if isBad(digest) {
					e.is("RolledBack", "v1 v1")
				} else {
					e.is("RolledOut", "v2 v2")
				}
			}
			explore(next, next.key(), disturbed)
		}
		start.declare(digest)
		explore(start, start.key(), false)
		for _, e := range calm {
			for _, v := range disturbances {
				next := e.clone().happen(v)
				explore(next, next.key(), true)
			}
		}
		t.Logf("%s: %d states, %d of them without a disturbance", digest, len(seen), len(calm))
	}
}

func TestAfterManyDisturbancesAGoodReleaseGoesThrough(t *testing.T) {
	work, disturbances := events("abcd")
	work = append(work, work[0], work[0], event{"round", (*estate).round}, event{"approve", func(e *estate) { _ = e.decide("approve") }})
	for _, digest := range []string{erring, crashing, failing, unpullable, unmeasured} {
		disturbances = append(disturbances, event{digest, func(e *estate) { e.declare(digest) }})
	}
	disturbances = append(disturbances, event{"confirm", func(e *estate) { _ = e.decide("confirm") }})
	start := running(t, "abcd",
		v1alpha1.RolloutStep{In: in("a", "b"), Traffic: []int32{0, 20, 100}, Soak: lasting(1)},
		v1alpha1.RolloutStep{In: in("c"), Partitions: []int32{2}, Approval: true})
	start.site("d").Standby = true
	for seed := range uint64(150) {
		e, random := start.clone().declare("v2"), rand.New(rand.NewPCG(seed, 0))
		e.trace = []string{fmt.Sprint("seed ", seed)}
		for range 400 {
			from := work
			if random.Uint64N(5+seed%40) == 0 {
				from = disturbances
			}
			e.happen(from[random.IntN(len(from))])
		}
		e.move(false)
		for i := range e.sites {
			e.sites[i].silence(false)
			e.sites[i].Placed = true
		}
		e.declare("v9").until(func() bool { return e.app.Status.Release.Digest == "v9" && e.doing(approving) })
		e.must("approve").settle().is("RolledOut", "v9 v9 v9 v9").says("Ready", "is ready")
		e.require(!slices.ContainsFunc(e.sites, func(s site) bool { return s.order.Partition > 0 || s.order.Next != nil }), "nothing is left over")
	}
}
