package shift

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// storeNode is a state of a shift that takes the primary of a store from a to the elastic member in c.
type storeNode struct {
	*node
	// primary is the present primary, and target the one after the running switchover.
	primary, target  string
	joined, degraded bool
}

func (n storeNode) shift() *v1alpha1.TrafficShift {
	o := n.node.shift()
	o.Spec.Weights, o.Status.StorePlan = nil, []v1alpha1.PlannedStore{{Store: "db", Primary: "a", ToPrimary: "c"}}
	return o
}

func (n storeNode) seen(w world, found Store) Seen {
	seen, store := n.node.seen(w), &switchover.Store{Members: []string{"a", "b"}, Primary: n.primary}
	if n.joined {
		store.Members = append(store.Members, "c")
	}
	if n.degraded {
		store.Degraded = "spec.members was changed"
	}
	if n.moving {
		store.Lock = "a switchover"
	}
	found.Elastic = true
	seen.Ownership.Stores, seen.Stores = map[string]*switchover.Store{"db": store}, map[string]Store{"db": found}
	return seen
}

func (n storeNode) with(by string, change func(*storeNode)) storeNode {
	n.node = n.then(by, n.state)
	change(&n)
	return n
}

func finishSwitchover(n *storeNode) { n.moving, n.out, n.primary = false, !n.out, n.target }

// lead returns the state after the leader's decision, and checks that step.
func (n storeNode) lead(t *testing.T, w world, found Store) (next storeNode, waits string) {
	o, seen := n.shift(), n.seen(w, found)
	d := Next(o, seen)
	if next = n; d.State == nil {
		return n, d.Waits
	}
	next.node, next.joined = n.then(fmt.Sprintf("%+v", found), *d.State), len(d.State.Joined) > 0
	next.degraded = n.degraded || next.joined != n.joined
	starts, ends := next.moving && !n.moving, d.State.Phase.Ended()
	if starts {
		next.target = n.primary
		for _, p := range Primaries(o, seen.Ownership) {
			next.target = p.ToPrimary
		}
	}
	for what, happens := range map[string]bool{
		"the step is illegal":                   Legal(o, d.State, seen.Now) != nil,
		"a member joins without its copy":       next.joined && !n.joined && (found.Out != "" || n.degraded || d.State.Phase != v1alpha1.ShiftPreparing),
		"a member retires that the store needs": n.joined && !next.joined && (found.Retire != "" || n.primary == "c" || n.moving),
		"the way out is not safe":               starts && !n.out && (found.Out != "" || n.degraded || !n.joined || next.target != "c"),
		"the way back is not safe":              starts && n.out && next.target != n.primary && (found.Back != "" || n.primary != "c"),
		"the shift ends too early":              ends && !d.State.Forced && (n.joined || n.degraded || n.primary == "c"),
		"the shift hides what it leaves": d.State.Message == "everything is back" && n.primary != "a" ||
			ends && n.joined && !strings.Contains(d.State.Message, "spec.elasticMember"),
	} {
		if happens {
			t.Fatal(what, next.trace())
		}
	}
	return next, ""
}

// mustEnd checks that the end leads back, also if the copy never finishes. An operator moves what the shift asks for.
func (n storeNode) mustEnd(t *testing.T) {
	for range 15 {
		if n.degraded = false; n.moving {
			n = n.with("the switchover is done", finishSwitchover)
		}
		var waits string
		switch n, waits = n.lead(t, calm(exploreLast), Store{Out: "c copies"}); {
		case n.state.Phase.Ended():
			return
		case strings.Contains(waits, "move the shards back") && n.state.Shards.Failed >= maxFailures:
			n = n.with("an operator moves the shards", func(n *storeNode) { n.out = false })
		case strings.Contains(waits, "pentad store move") && !n.out:
			n = n.with("an operator moves the primary", func(n *storeNode) { n.primary = "a" })
		}
	}
	t.Fatal("the end doesn't lead back", n.trace())
}

func (n storeNode) successors(t *testing.T) (all []storeNode) {
	bad := calm(time.Minute)
	bad.check = Bad
	for _, w := range []world{calm(time.Minute), bad, calm(exploreLast)} {
		for _, found := range []Store{{}, {Out: "c copies"}, {Back: "a is dead"}, {Retire: "b is dead"}} {
			next, _ := n.lead(t, w, found)
			all = append(all, next)
		}
	}
	for _, order := range []Order{{Action: v1alpha1.ShiftResume}, {Action: v1alpha1.ShiftEnd}, {Action: v1alpha1.ShiftEnd, Force: true}} {
		if state, err := Decide(n.shift(), order); err == nil && state != nil {
			all = append(all, n.with(fmt.Sprintf("%+v", order), func(n *storeNode) { n.state = *state }))
		}
	}
	if n.moving {
		return append(all, n.with("the switchover is done", finishSwitchover), n.with("the switchover is aborted", func(n *storeNode) {
			n.moving, n.state.Shards.Failed = false, maxFailures-1
		}))
	}
	for _, center := range n.seen(bad, Store{}).Ownership.Stores["db"].Members {
		all = append(all, n.with("a Disaster moves the primary to "+center, func(n *storeNode) { n.primary = center }))
	}
	return append(all, n.with("the primary proves its replication", func(n *storeNode) { n.degraded = false }))
}

func TestInEveryStateAStoreKeepsItsReplicationAndTheEndRetiresTheMember(t *testing.T) {
	visited, wentOut := map[string]bool{}, false
	for queue := []storeNode{{node: &node{state: v1alpha1.ShiftState{Phase: v1alpha1.ShiftScheduled}}, primary: "a"}}; len(queue) > 0; queue = queue[1:] {
		queue[0].mustEnd(t)
		for _, n := range queue[0].successors(t) {
			if key := fmt.Sprint(n.key(), n.primary, n.target, n.joined, n.degraded); !visited[key] {
				visited[key], queue = true, append(queue, n)
				wentOut = wentOut || n.out && n.primary == "c"
			}
		}
	}
	if t.Log("states:", len(visited)); !wentOut {
		t.Error("the primary never moved out")
	}
}

func TestOnlyAPrimaryThatMovesChangesTheHash(t *testing.T) {
	spec, released := &v1alpha1.TrafficShiftSpec{End: "x"}, sha256.Sum256([]byte(`[{"end":"x","services":null},[]]`+"\n"))
	if got, want := HashWithStores(spec, nil, nil), fmt.Sprintf("%x", released[:16]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if HashWithStores(spec, nil, []v1alpha1.PlannedStore{{Primary: "a"}}) == HashWithStores(spec, nil, []v1alpha1.PlannedStore{{Primary: "b"}}) {
		t.Error("the hash doesn't cover the primary")
	}
}
