package switchover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process/suite"
)

// promiseLists are the members of each version of the spec. The primary is a.
var promiseLists = [][]string{{"a", "b"}, {"a", "b", "c"}, {"a", "c"}}

// promiseWorld is an asynchronous store whose primary asks b and c for promises, while its members are edited and a
// Disaster runs. Arrays have an entry for b and for c.
type promiseWorld struct {
	machine uint16
	// spec is the present version, uses the version of the primary's Task, and reported the one in its agent's report.
	spec, uses, reported int
	// permit says that the primary has a server's permit, and halted that its fuse has fired.
	permit, halted bool
	// promised says that a member's promise lasts, and remembers that its keeper knows that.
	promised, remembers, fenced [2]bool
	// backers are the members whose promises have set the primary's deadline.
	backers   [2]bool
	successor bool
}

// promiseFaults are the planted bugs. Each breaks a part of STORE-58 to STORE-60.
type promiseFaults struct {
	oneIsEnough, promisesAfterFence, reportsAtOnce, forgetsAtRestart, trustsNewcomers, keepsOldPromises bool
}

type promiseModel struct {
	promiseFaults
	adoptionModel
}

var promisers = [2]string{"b", "c"}

func (w promiseWorld) open() bool {
	backed := w.backers != [2]bool{} && (!w.backers[0] || w.promised[0]) && (!w.backers[1] || w.promised[1])
	return !w.halted && (w.permit || backed)
}

func (m *promiseModel) after(w promiseWorld, key any, events ...Event) promiseWorld {
	w.machine = m.cached(adoptionWorld{machine: w.machine}, key, func() []Event { return events }).machine
	return w
}

func (m *promiseModel) declare(w promiseWorld, spec int) promiseWorld {
	adopt := AdoptStore{Store: "s", Version: fmt.Sprint(spec), Keepers: true}
	if !m.trustsNewcomers {
		adopt.Added = minus(promiseLists[spec], promiseLists[w.spec])
	}

	w.spec = spec
	return m.after(w, spec, DeclareStore{Store: "s", Members: promiseLists[spec], Primary: "a", HoldsPermit: true}, adopt)
}

// primarySteps lists the steps of the primary's keeper and agent.
func (m *promiseModel) primarySteps(w promiseWorld, emit func(string, promiseWorld)) {
	if n := w; w.permit && w.uses < w.spec {
		if n.uses++; !m.keepsOldPromises {
			n.backers = [2]bool{}
		}
		emit("a obeys the next spec, and the answer is lost", n)

		n.reported = n.uses
		emit("a obeys the next spec", n)
	}

	observed := MemberObserved{Store: "s", Member: "a", Version: fmt.Sprint(w.reported), Open: true, HoldsPermit: true}
	emit("the observation arrives", m.after(w, observed, observed))

	n := w
	for i, member := range promisers {
		n.backers[i] = slices.Contains(promiseLists[w.uses], member) && (w.promised[i] || !m.oneIsEnough)
		if n.backers[i] && !w.promised[i] {
			return
		}
	}
	emit("a moves its deadline", n)
}

// memberSteps lists the steps of the keeper of b or c.
func (m *promiseModel) memberSteps(w promiseWorld, i int, emit func(string, promiseWorld)) {
	s, member := m.table.states[w.machine], promisers[i]

	if n := w; slices.Contains(promiseLists[w.uses], member) && (!w.fenced[i] || m.promisesAfterFence) {
		n.promised[i], n.remembers[i] = true, true
		emit(member+" promises", n)
	}

	n := w
	n.remembers[i] = !m.forgetsAtRestart
	emit(member+" restarts", n)

	n.promised[i], n.remembers[i] = false, false
	emit("the promise of "+member+" expires", n)

	order := s.Stores["s"].Order
	if n := w; order != nil && slices.Contains(s.Stores["s"].Members, member) {
		n.fenced[i] = true
		n.successor = w.successor || order.Action == Open && order.Member == member
		emit(member+" obeys", n)

		if report := reportOf(s, "s", member, Position{}); !w.remembers[i] || m.reportsAtOnce {
			emit(member+" obeys and reports", m.after(n, report, report))
		}
	}
}

// serverSteps lists the steps of operators and of the leader.
func (m *promiseModel) serverSteps(w promiseWorld, emit func(string, promiseWorld)) {
	s, expired := m.table.states[w.machine], w
	expired.permit = false

	if sw := s.Switchovers["x"]; sw != nil {
		emit("the permit ends", m.after(expired, "waited", WaitedOut{"x", "x", sw.Freeze}))
		emit("commit", m.after(w, "commit", Commit{"x", "x"}))
		return
	}

	if w.spec+1 < len(promiseLists) {
		emit("the members are edited", m.declare(w, w.spec+1))
	}
	for _, target := range promiseLists[w.spec][1:] {
		request := moveStore(Disaster, target)
		plan, _ := MakePlan(m.world, s, request)

		emit("a Disaster to "+target+" begins", m.after(w, target,
			Declare{Name: "x", UID: "x", Request: request, Plan: plan},
			Approve{Name: "x", UID: "x", Hash: plan.Hash(), Plan: plan},
			Freeze{"x", "x"}))
	}
}

// explorePromises returns the shortest way to two writers, or an empty string. The old primary never gets its fence.
func explorePromises(t *testing.T, faults promiseFaults) string {
	m := &promiseModel{faults, adoptionModel{
		world: newLonely(t, "a").w, table: newMachineTable(State{}, 0), steps: map[adoptionStep]uint16{},
	}}
	start := m.declare(promiseWorld{permit: true}, 0)
	traces, replaced := map[promiseWorld]string{start: "start"}, map[int]bool{}

	for queue := []promiseWorld{start}; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		if w.successor && w.open() {
			return traces[w]
		} else if w.successor {
			replaced[w.spec] = true
		}

		emit := func(step string, n promiseWorld) {
			if n.halted = !n.open(); traces[n] == "" {
				traces[n] = strings.Join([]string{traces[w], step}, "; ")
				queue = append(queue, n)
			}
		}
		m.primarySteps(w, emit)
		m.memberSteps(w, 0, emit)
		m.memberSteps(w, 1, emit)
		m.serverSteps(w, emit)
	}

	if len(replaced) != len(promiseLists) {
		t.Errorf("a Disaster ended under the specs %v, want all", replaced)
	}
	t.Logf("%d worlds", len(traces))
	return ""
}

func TestPromisesNeverLeadToTwoWriters(t *testing.T) {
	suite.SingleThreaded(t)

	if trace := explorePromises(t, promiseFaults{}); trace != "" {
		t.Fatal("two writers after:", trace)
	}
}

func TestEachRuleOfPromisesIsNeeded(t *testing.T) {
	suite.SingleThreaded(t)

	for _, faults := range []promiseFaults{
		{oneIsEnough: true}, {promisesAfterFence: true}, {reportsAtOnce: true},
		{forgetsAtRestart: true}, {trustsNewcomers: true}, {keepsOldPromises: true},
	} {
		if explorePromises(t, faults) == "" {
			t.Errorf("%+v: got no violation, want two writers", faults)
		}
	}
}

func TestTheFenceOfAnElasticMemberEndsNoPromises(t *testing.T) {
	store := &Store{Members: []string{"a", "b", "c"}, Primary: "a", Adoption: &Adoption{Keepers: true, Elastic: "c"}}

	if store.promisesEnded(map[string]Report{"c": {}}) || !store.promisesEnded(map[string]Report{"b": {}}) {
		t.Error("only the report of b may count")
	}
}
