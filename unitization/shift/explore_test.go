package shift

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/switchover"
)

// The explorer visits every state of one shift. In each, the leader may see any of the worlds, an operator may give any order, and the
// shift's switchover may succeed or fail.

const (
	explorePeak = 1000
	exploreLast = time.Hour
)

// world is what the leader sees apart from the shards. The centers a and b have the callers, and c is the new one.
type world struct {
	old, ready, warm int // instances of a, and of c
	demand           float64
	unknown          bool
	check            Answer
	at               time.Duration
	other            string
}

func worlds() (all []world) {
	for _, instances := range [][3]int{{7, 0, 0}, {7, 6, 2}, {7, 6, 6}, {1, 6, 6}, {0, 0, 0}} {
		for _, load := range []world{{demand: 300}, {demand: explorePeak}, {demand: 300, unknown: true}} {
			w := world{old: instances[0], ready: instances[1], warm: instances[2], demand: load.demand, unknown: load.unknown}
			for _, w.check = range []Answer{Good, Unknown, Bad} {
				w.at = time.Minute
				all = append(all, w)
			}
			for _, w.at = range []time.Duration{exploreLast, exploreLast + 2*Grace} {
				all = append(all, w)
			}
		}
	}
	early, late, busy := calm(-time.Minute), calm(2*Grace), calm(time.Minute)
	busy.other = "evacuation"
	return append(all, early, late, busy)
}

func calm(at time.Duration) world {
	return world{old: 7, ready: 6, warm: 6, demand: 300, check: Good, at: at}
}

// node is a state of the exploration.
type node struct {
	state v1alpha1.ShiftState
	// out says where the shards are, moving that the shift's switchover runs, and evacuated that another one has changed their old unit.
	out, moving, evacuated bool
	parent                 *node
	by                     string
}

// key leaves out counters and texts, and rounds shares. Otherwise there would be no end.
func (n *node) key() string {
	s, c := n.state, catalogOf(&n.state)
	return fmt.Sprint(s.Phase, s.Forced, s.Step > 0, s.Shards.Switchover != "", s.Shards.Moved, s.Shards.Failed >= maxFailures, n.out, n.moving, n.evacuated,
		c.Before != nil, c.Shares != nil, c.Shares["c"] > 0, (c.Shares["a"]+1000)/2000, (c.Shares["c"]+1000)/2000, len(c.Dropped) > 0)
}

func (n *node) trace() string {
	if n.parent == nil {
		return ""
	}
	return fmt.Sprintf("%s\n  %s: %s: %s", n.parent.trace(), n.by, n.state.Phase, n.state.Message)
}

func (n *node) shift() *v1alpha1.TrafficShift {
	o := approved(explorePeak, map[string]int32{"a": 25, "b": 25, "c": 50}, 30, time.Minute, exploreLast)
	o.Status.ShiftState = n.state
	o.Status.Plan = []v1alpha1.PlannedMove{{
		Unitization: "users", ShardRange: v1alpha1.ShardRange{From: 0, To: 4}, Unit: "rz01", Cells: []string{"rz01.a"}, ToUnit: "rz05", ToCells: []string{"rz05.c"},
	}}
	return o
}

func (n *node) seen(w world) Seen {
	centers := map[string]Center{
		"a": {Region: "east", Ready: w.old, Warm: w.old}, "b": {Region: "north", Ready: 6, Warm: 6}, "c": {Region: "south", Ready: w.ready, Warm: w.warm},
	}
	s := &Service{Demand: Amounts{"a": w.demand / 2, "b": w.demand / 2}, Highest: w.demand, PerInstance: 100, Centers: centers, Usual: usualOf(centers)}
	if w.unknown {
		s.Unknown = "a relay is silent"
	}
	home := switchover.Range{From: 5, To: 9, Unit: "rz01", Cells: []string{"rz01.a"}}
	if n.evacuated {
		home.Cells = []string{"rz01.b"}
	}
	moved := switchover.Range{From: 0, To: 4, Unit: home.Unit, Cells: home.Cells}
	if n.out {
		moved.Unit, moved.Cells = "rz05", []string{"rz05.c"}
	}
	owned := switchover.State{Maps: map[string]*switchover.Map{"users": {Shards: 10, Ranges: []switchover.Range{moved, home}}}}
	if n.moving {
		owned.Switchovers = map[string]*switchover.Switchover{n.state.Shards.Switchover: {Phase: switchover.PhaseFrozen}}
	}
	return Seen{
		Now: start.Add(w.at), Services: map[string]*Service{"catalog": s}, Age: time.Hour, InForce: true, Watched: time.Hour,
		Checks: []Verdict{{Is: w.check}}, Others: Others{Ownership: owned, Switchover: w.other},
	}
}

func (n *node) then(by string, state v1alpha1.ShiftState) *node {
	next := *n
	next.parent, next.by, next.state = n, by, state
	next.moving = n.moving || state.Shards.Switchover != "" && state.Shards.Switchover != n.state.Shards.Switchover
	return &next
}

// checkStep returns the promise that a step of the leader breaks.
func checkStep(n *node, w world, next *v1alpha1.ShiftState) error {
	o, seen := n.shift(), n.seen(w)
	s, was, is := seen.Services["catalog"], catalogOf(&n.state), catalogOf(next)
	before, after := s.arrival(tableOf(was.Table)), s.arrival(tableOf(is.Table))
	admitted := w.demand * (1 - mixOf(o.Spec.Services[0], s).dropped(dropsOf(is.Dropped)))
	overloaded := len(before.times(admitted).above(s.carries())) > 0 && !w.unknown
	changes, starts := !maps.Equal(was.Shares, is.Shares), next.Shards.Switchover != "" && next.Shards.Switchover != n.state.Shards.Switchover
	forward := next.Phase == v1alpha1.ShiftRamping && changes && !overloaded
	switch {
	case (forward || starts && !n.out) && (w.unknown || w.check != Good || w.other != ""):
		return errors.New("the shift goes on although something is unknown or bad, or another switchover runs")
	case starts && n.out && n.evacuated && n.state.Shards.Moved == digestOf(false):
		return errors.New("the shards go back by themselves although the map has changed")
	case starts && next.Phase == v1alpha1.ShiftRolledBack:
		return errors.New("a check moves shards")
	case w.check == Bad && next.Phase != v1alpha1.ShiftRolledBack && n.state.Phase.Running() && next.Phase != v1alpha1.ShiftReturning && !next.Phase.Ended():
		return errors.New("a bad check doesn't stop the shift")
	case next.Phase == v1alpha1.ShiftRolledBack && n.state.Phase != next.Phase && w.check == Bad && w.old == 7 && w.demand < explorePeak && is.Table != nil:
		return errors.New("the weights don't go back in one step although there is room")
	}
	for center := range after.above(before) {
		load := after[center] * admitted
		switch {
		case forward && after[center]*explorePeak > s.safe(center)+1:
			return fmt.Errorf("a step gives %s more at the peak than its warm instances carry", center)
		case !w.unknown && load > s.carries()[center]+1 && admitted <= s.carries().Sum():
			return fmt.Errorf("a step overloads %s although other centers have room", center)
		}
	}
	for _, planned := range was.Planned {
		if next.Phase.Running() && plannedOf(is, planned.Center) < planned.CallsPerSecond {
			return fmt.Errorf("the planned load of %s falls before the end", planned.Center)
		}
	}
	return Legal(o, next, seen.Now)
}

func digestOf(evacuated bool) string {
	n := &node{out: true, evacuated: evacuated}
	return digest(n.shift().Status.Plan, n.seen(world{}).Ownership)
}

func plannedOf(s v1alpha1.ShiftedService, center string) int64 {
	for _, p := range s.Planned {
		if p.Center == center {
			return p.CallsPerSecond
		}
	}
	return 0
}

// checkEnd returns an error unless the end leads back from a state. An operator moves the shards if the shift asks for that.
func checkEnd(n *node, broken breakage) error {
	for range 12 {
		if n.moving {
			n = n.then("the switchover is done", n.state)
			n.moving, n.out = false, !n.out
		}
		if n.state.Phase.Ended() {
			if n.out && !n.state.Forced {
				return errors.New("the shift has ended, and the shards are out" + n.trace())
			}
			return nil
		}
		switch d := decide(n.shift(), n.seen(calm(exploreLast)), broken); {
		case d.State != nil:
			n = n.then("the end", *d.State)
		case strings.Contains(d.Waits, "move the shards back") && (n.evacuated || n.state.Shards.Failed >= maxFailures):
			n = n.then("an operator moves the shards back", n.state)
			n.out = false
		default:
			return fmt.Errorf("the end doesn't lead back: it waits: %q%s", d.Waits, n.trace())
		}
	}
	return errors.New("the end takes too many steps" + n.trace())
}

// successors returns the states that the leader, an operator or a switchover can lead to.
func successors(n *node, broken breakage) (all []*node, err error) {
	for _, w := range worlds() {
		d := decide(n.shift(), n.seen(w), broken)
		if d.State == nil {
			continue
		}
		next := n.then(fmt.Sprintf("%+v", w), *d.State)
		if err := checkStep(n, w, d.State); err != nil {
			return nil, fmt.Errorf("%w%s", err, next.trace())
		}
		all = append(all, next)
	}
	for _, order := range []Order{
		{Action: v1alpha1.ShiftResume}, {Action: v1alpha1.ShiftRollback}, {Action: v1alpha1.ShiftRollback, Force: true},
		{Action: v1alpha1.ShiftEnd}, {Action: v1alpha1.ShiftEnd, Force: true},
	} {
		if state, err := Decide(n.shift(), order); err == nil && state != nil {
			all = append(all, n.then(fmt.Sprintf("%+v", order), *state))
		}
	}
	if n.moving {
		done, failed := n.then("the switchover is done", n.state), n.then("the switchover is aborted", n.state)
		done.moving, done.out, failed.moving = false, !n.out, false
		failed.state.Shards.Failed = max(n.state.Shards.Failed, maxFailures-1)
		all = append(all, done, failed)
	} else if n.state.Shards.Moved != "" && n.state.Shards.Switchover == "" {
		other := n.then("another switchover evacuates the old unit", n.state)
		other.evacuated = true
		all = append(all, other)
	}
	return all, nil
}

// explore returns the number of states by phase, or the first broken promise.
func explore(broken breakage) (map[v1alpha1.ShiftPhase]int, error) {
	first := &node{state: v1alpha1.ShiftState{Phase: v1alpha1.ShiftScheduled}}
	visited, phases := map[string]bool{first.key(): true}, map[v1alpha1.ShiftPhase]int{}
	for queue := []*node{first}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		phases[n.state.Phase]++
		all, err := successors(n, broken)
		if err == nil {
			err = checkEnd(n, broken)
		}
		if err != nil {
			return nil, err
		}
		for _, next := range all {
			if key := next.key(); !visited[key] {
				visited[key], queue = true, append(queue, next)
			}
		}
	}
	return phases, nil
}

func TestInEveryStateThePeakFitsUnknownHoldsAndTheEndLeadsBack(t *testing.T) {
	phases, err := explore(0)
	if err != nil {
		t.Fatal(err)
	}
	t.Log("states:", phases)
	if len(phases) != 8 {
		t.Errorf("the explorer reached the phases %v, want all after the approval", phases)
	}
}

func TestPlantedBugsAreFoundByTheExplorer(t *testing.T) {
	suite.Planted(t)
	for broken, want := range map[breakage]string{
		brokenUnknownIsGood:   "although something is unknown",
		brokenNoPeak:          "than its warm instances carry",
		brokenBackWithoutRoom: "although other centers have room",
		brokenLateStart:       "can't begin at",
		brokenBackOnAnyMap:    "although the map has changed",
	} {
		if _, err := explore(broken); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with rule %b broken, got %v, want an error with %q", broken, err, want)
		}
	}
}
