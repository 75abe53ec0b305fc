package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/federation/feed"
)

// machines is a cluster with an endpoint on each of some Nodes.
type machines struct {
	*testing.T
	*translator
	// ready is what Kubernetes says of each endpoint.
	ready []bool
	// evicted says that the pods that aren't ready terminate.
	evicted bool
}

func newMachines(t *testing.T, count int) *machines {
	m := &machines{T: t, translator: newTranslator(emptyObjects())}
	m.now = time.Unix(1_800_000_000, 0)
	m.add(t, service("shop", "orders"))
	m.add(t, export("shop", "orders"))
	for i := range count {
		m.ready = append(m.ready, true)
		m.node(i, corev1.ConditionTrue)
	}
	m.endpoints()
	m.all()
	return m
}

// node sets a Node's condition Ready, and returns the records that change.
func (m *machines) node(i int, ready corev1.ConditionStatus) []feed.Change {
	m.add(m.T, &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("node-%d", i)},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, LastTransitionTime: metav1.NewTime(m.now)}}},
	})
	return m.look()
}

// endpoints writes the slice as ready says.
func (m *machines) endpoints() []feed.Change {
	s := slice("shop", "orders", "one")
	for i, ready := range m.ready {
		node := fmt.Sprintf("node-%d", i)
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{fmt.Sprintf("10.0.0.%d", i+1)}, NodeName: &node,
			Conditions: discoveryv1.EndpointConditions{Ready: &ready, Serving: &ready, Terminating: new(m.evicted && !ready)},
		})
	}
	m.add(m.T, s)
	return m.update(cache.NewObjectName("shop", "orders"), map[string]bool{"one": true})
}

// want checks how many endpoints the feed has as ready.
func (m *machines) want(ready int, when string) {
	m.Helper()
	got := 0
	for _, s := range states(m.T, m.whole()) {
		if s[len(s)-6:] == " READY" {
			got++
		}
	}
	if got != ready {
		m.Errorf("%s: %d endpoints are ready, want %d", when, got, ready)
	}
}

func TestEndpointsKeepTheirStateWhileMostNodesAreUnknown(t *testing.T) {
	m := newMachines(t, 5)
	m.ready[4] = false // a pod that has really failed, long before
	m.endpoints()
	m.now = m.now.Add(time.Hour)
	for i := range 5 { // Kubernetes notices one Node after the other
		m.now = m.now.Add(3 * time.Second)
		m.node(i, corev1.ConditionUnknown)
		m.ready[i] = false
		m.endpoints()
		if i == 1 {
			m.want(2, "with two of five Nodes Unknown")
		}
	}
	m.want(4, "with all Nodes Unknown")

	for i := range 5 { // the API server is back: the Nodes return before their pods are ready
		m.node(i, corev1.ConditionTrue)
	}
	m.now = m.now.Add(10 * time.Second)
	m.look()
	m.want(4, "ten seconds after the outage")
	m.ready = []bool{true, true, true, false, false}
	m.endpoints()
	m.want(4, "with one pod that isn't ready yet")
	m.now = m.now.Add(2 * outageTail)
	m.look()
	m.want(3, "after the outage: what isn't ready now has failed")
}

func TestOneLostNodeLosesItsEndpoints(t *testing.T) {
	m := newMachines(t, 3)
	m.node(0, corev1.ConditionUnknown)
	m.ready[0] = false
	m.endpoints()
	m.want(2, "with one of three Nodes Unknown")
}

func TestAnAgentThatStartsInAnOutageGoesOnWithWhatItsFeedHad(t *testing.T) {
	m := newMachines(t, 3)
	var before []*feed.Record
	for _, c := range m.all() {
		before = append(before, &feed.Record{Kind: c.Kind, Key: c.Key, Value: c.Value})
	}
	m.ready = []bool{false, false, false}
	m.endpoints()
	for i := range 3 {
		m.node(i, corev1.ConditionUnknown)
	}
	again := newTranslator(m.objects)
	again.now = m.now.Add(outageLimit / 2)
	again.look()
	again.resume(before)
	if got, want := states(t, again.all()), []string{"10.0.0.1 READY", "10.0.0.2 READY", "10.0.0.3 READY"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// twoOfThreeDie returns a cluster whose first two Nodes have just become Unknown.
func twoOfThreeDie(t *testing.T) *machines {
	m := newMachines(t, 3)
	m.node(0, corev1.ConditionUnknown)
	m.node(1, corev1.ConditionUnknown)
	m.ready = []bool{false, false, true}
	m.endpoints()
	m.want(3, "with two of three Nodes Unknown")
	return m
}

func TestEvictedPodsOfDeadNodesAreOnlyALastResort(t *testing.T) {
	m := twoOfThreeDie(t)
	m.evicted = true
	m.endpoints()
	if got, want := states(t, m.whole()), []string{"10.0.0.1 UNHEALTHY", "10.0.0.2 UNHEALTHY", "10.0.0.3 READY"}; !slices.Equal(got, want) {
		t.Errorf("after the eviction: %v, want %v", got, want)
	}
	m.now = m.now.Add(outageLimit)
	m.look()
	if got, want := states(t, m.whole()), []string{"10.0.0.3 READY"}; !slices.Equal(got, want) {
		t.Errorf("after the limit: %v, want %v", got, want)
	}
}

func TestKeptStatesAreReportedAndEndAlsoAcrossARestart(t *testing.T) {
	m := twoOfThreeDie(t)
	until := m.now.Add(outageLimit)
	m.outage, m.now = outage{}, m.now.Add(outageLead/2)
	m.look()
	m.want(3, "after a restart")
	if got := fmt.Sprint(m.outage.problem()); !strings.Contains(got, "2 of 3 Nodes") || !strings.Contains(got, until.UTC().Format(time.RFC3339)) {
		t.Errorf("the problem is %s", got)
	}
	m.now = until
	m.look()
	m.want(1, "after the limit")
	check(t, m.outage.problem())
}

func TestADeletedNodeLosesItsEndpointsAtOnce(t *testing.T) {
	m := twoOfThreeDie(t)
	check(t, m.nodes.Delete(get[corev1.Node](m.nodes, "node-0")))
	m.look()
	m.want(2, "after the deletion")
}

func TestANodeThatReturnsDuringAnOutageIsBelievedAgain(t *testing.T) {
	m := twoOfThreeDie(t)
	m.node(2, corev1.ConditionUnknown)
	m.node(0, corev1.ConditionTrue)
	m.now = m.now.Add(2 * outageTail)
	m.look()
	m.want(2, "with a failed pod on the Node that has returned")
}
