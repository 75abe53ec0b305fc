package switchover

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process/suite"
)

// storesWorld is the estate of twoStores. Members obey at any time, so the world needs no cuts.
type storesWorld struct {
	machine int
	// both says that unit u has the store t beside s.
	both bool
	// open says which members take writes, by store and member.
	open [2][2]bool
	// commands counts what operators have done.
	commands uint8
	restored bool
}

// storesModel explores storesWorlds with the real state machine.
type storesModel struct {
	// The injected faults: plans, or the restore, know only the first store; or an edit bypasses ChangeStores.
	plansFirst, restoresFirst, editsFreely bool

	states  []State
	numbers map[string]int
}

// storesCommands limits the commands of operators in one run.
func storesCommands() uint8 {
	if os.Getenv("PENTAD_SOAK") != "" {
		return 3
	}
	return 2
}

// number gives equal states the same number.
func (m *storesModel) number(s State) int {
	encoded, _ := s.Encode()
	if _, known := m.numbers[string(encoded)]; !known {
		m.numbers[string(encoded)] = len(m.states)
		m.states = append(m.states, s)
	}
	return m.numbers[string(encoded)]
}

// apply applies all events, or none if one is refused.
func (m *storesModel) apply(w storesWorld, events ...Event) (next storesWorld, ok bool) {
	s := m.states[w.machine]
	for _, e := range events {
		var problems []Problem
		if s, problems = s.Apply(e); len(problems) > 0 {
			return w, false
		}
	}

	w.machine = m.number(s)
	return w, true
}

// operate lists the steps of operators.
func (m *storesModel) operate(w storesWorld, s State, try func(string, storesWorld, ...Event)) {
	if w.commands == storesCommands() {
		return
	}
	w.commands++

	edited := w
	edited.both = !w.both
	switch {
	case m.editsFreely:
		try("t is added or removed", edited)
	case w.both:
		try("t is removed", edited, ChangeStores{Unitization: "users", Unit: "u"})
	default:
		try("t is added", edited, addT)
	}

	if n := w; !w.restored {
		n.restored = true
		try("restore", n, Reincarnate{Epoch: 100, Wait: 1})
	}

	name, supersedes := "x", ""
	if x := s.Switchovers["x"]; x != nil {
		name = "y"
		if x.Phase.Running() && x.NoReturn {
			supersedes = "x"
		}
	}
	if s.Switchovers[name] != nil {
		return
	}

	for what, r := range sorted(map[string]Request{
		"a is left as planned": {Mode: Planned, EvacuateCenter: "a"},
		"a is lost":            {Mode: Disaster, EvacuateCenter: "a", Supersedes: supersedes},
		"s moves alone":        {Mode: Planned, Stores: []StoreRequest{{"s", "b"}}},
		"t fails over alone":   {Mode: Disaster, Stores: []StoreRequest{{"t", "b"}}, Supersedes: supersedes},
	}) {
		r.AcceptDataLoss = r.Mode == Disaster
		if plan, problems := MakePlan(twoStoresWorld(w.both && !m.plansFirst), s, r); len(problems) == 0 {
			try(what, w, beginning(name, r, plan)...)
		}
	}
}

// work lists the steps of the leader and of the members.
func (m *storesModel) work(w storesWorld, s State, try func(string, storesWorld, ...Event)) {
	for name, sw := range sorted(s.Switchovers) {
		switch sw.Phase {
		case PhaseCaughtUp:
			try(name+" commits", w, Commit{name, name})
			try(name+" is aborted", w, Abort{Name: name, UID: name})
		case PhaseOpened:
			try(name+" is done", w, Converged{Name: name, UID: name})
		}
	}

	for i, name := range []string{"s", "t"} {
		if s.Restored != nil {
			world := twoStoresWorld(w.both && !m.restoresFirst)
			try(name+" is reconciled", w, Reconcile{World: world, Stores: []string{name}})
		}

		order := s.Stores[name].Order
		if order == nil {
			continue
		}

		// Other worlds interleave the members of one store. Here they act together.
		n := w
		var reports []Event
		for j, member := range s.Stores[name].Members {
			if order.Member == "" || order.Member == member {
				n.open[i][j] = order.Action == Open || order.Action == Unfence
				reports = append(reports, reportOf(s, name, member, Position{}))
			}
		}
		try(name+" obeys", n, reports...)
	}
}

// violation returns the invariant that a world breaks, or an empty string.
func (w storesWorld) violation(s State) string {
	if err := s.Check(); err != nil {
		return err.Error()
	}
	if slices.Contains(w.open[:], [2]bool{true, true}) {
		return "a store has two writers"
	}

	for _, r := range s.Maps["users"].Ranges {
		unit, _ := twoStoresWorld(w.both).unit("users", r.Unit)
		for _, name := range unit.AllStores() {
			switch store := s.Stores[name]; {
			case r.Frozen:
			case !store.Accepting:
				return "a range is open, and its store is closed"
			case r.Since < store.Token:
				return "a store refuses the writes of an open range"
			case leftInDisaster(s, r) && store.Token != r.Since:
				return "a store accepts a late write of the lost cell"
			}
		}
	}
	return ""
}

// leftInDisaster reports whether a running Disaster takes a range away from a cell.
func leftInDisaster(s State, r Range) bool {
	sw := s.Switchovers[r.Lock]
	return sw != nil && sw.Mode == Disaster && slices.ContainsFunc(sw.Plan.Moves, func(m Move) bool {
		return m.Unit == r.Unit && !slices.Equal(m.Cells, m.ToCells)
	})
}

// explore returns the shortest way to a violation, if there is one.
func (m *storesModel) explore(t *testing.T) []string {
	m.numbers = map[string]int{}
	m.number(twoStores(t))

	type origin struct {
		from storesWorld
		step string
	}
	open := [2][2]bool{{true}, {true}}
	queue := []storesWorld{{open: open}, {open: open, both: true}}
	found := map[storesWorld]origin{queue[0]: {}, queue[1]: {}}
	defer func() { t.Logf("%d worlds", len(found)) }()

	for ; len(queue) > 0; queue = queue[1:] {
		w, s := queue[0], m.states[queue[0].machine]

		idle := true
		try := func(step string, n storesWorld, events ...Event) {
			n, ok := m.apply(n, events...)
			if _, known := found[n]; ok && !known {
				found[n] = origin{w, step}
				queue = append(queue, n)
			}
			idle = idle && (!ok || n == w)
		}

		m.work(w, s, try)
		violation := w.violation(s)
		if idle && slices.ContainsFunc(s.Maps["users"].Ranges, func(r Range) bool { return r.Frozen }) {
			violation = "a range stays frozen"
		}

		if violation != "" {
			trace := []string{violation}
			for ; found[w].step != ""; w = found[w].from {
				trace = slices.Insert(trace, 0, found[w].step)
			}
			return slices.Insert(trace, 0, fmt.Sprint("u has t: ", w.both))
		}
		m.operate(w, s, try)
	}
	return nil
}

func TestARangeIsOpenOnlyWithAllItsStores(t *testing.T) {
	suite.SingleThreaded(t)

	if trace := new(storesModel).explore(t); trace != nil {
		t.Fatal(strings.Join(trace, "\n"))
	}
}

func TestEachRuleOfSeveralStoresIsNeeded(t *testing.T) {
	suite.SingleThreaded(t)

	for name, m := range map[string]*storesModel{
		"plans know only the first store":        {plansFirst: true},
		"a restore knows only the first store":   {restoresFirst: true},
		"the list of stores changes at any time": {editsFreely: true},
	} {
		t.Run(name, func(t *testing.T) {
			trace := m.explore(t)
			if trace == nil {
				t.Fatal("got no violation, want one")
			}
			t.Log(strings.Join(trace, "; "))
		})
	}
}
