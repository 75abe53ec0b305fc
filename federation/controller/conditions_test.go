package controller

import (
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// heardBy returns the answers in an estate with five voters. Some of them answer, and some of those hear the cluster
// "a".
func heardBy(hearing, answering int) Hearings {
	h := Hearings{Voters: 5}
	for i := range answering {
		h.Answers = append(h.Answers, Hearing{
			Server: fmt.Sprint(i), Voter: true, Up: time.Hour,
			Clusters: map[string]ClusterHearing{"a": {Heard: i < hearing}},
		})
	}
	return h
}

func TestSilenceNeedsAMajority(t *testing.T) {
	for _, c := range []struct {
		hearing, answering int
		connected, known   bool
	}{{1, 1, true, true}, {1, 5, true, true}, {0, 3, false, true}, {0, 2, false, false}, {0, 0, false, false}} {
		connected, known := heardBy(c.hearing, c.answering).connected("a")
		if connected != c.connected || known != c.known {
			t.Errorf("%d of %d hear it: connected %t, known %t", c.hearing, c.answering, connected, known)
		}
	}
}

func TestAPolicyWithoutHealthyEndpointsIsReported(t *testing.T) {
	p := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "orders", UID: "uid"}}
	found := map[string]Unreachable{"orders": {Reason: v1alpha1.ReasonNoHealthyEndpoint, Message: "callers everywhere find none"}}
	for _, c := range []struct {
		unreachable map[string]Unreachable
		implied     bool
		want        string
	}{{nil, true, "True HealthyEndpoints"}, {found, false, "False NoHealthyEndpoint"}} {
		all := reachability(declaredPolicy{policy: p}, c.unreachable)
		if len(all) != 1 || all[0].Implied != c.implied || string(all[0].Condition.Status)+" "+all[0].Condition.Reason != c.want {
			t.Errorf("observed %+v, want %s", all, c.want)
		}
	}
}

// declaredPolicy is an estate that contains a single policy.
type declaredPolicy struct {
	v1alpha1.Lookup
	policy *v1alpha1.ServicePolicy
}

func (d declaredPolicy) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return func(yield func(*v1alpha1.ServicePolicy) bool) { yield(d.policy) }
}

func TestAClusterSaysWhoDoesNotReachIt(t *testing.T) {
	in := func(name, network string, gateways ...v1alpha1.ClusterGateway) *v1alpha1.Cluster {
		return &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Network: network, Gateways: gateways}}
	}
	estate := someClusters{in("a", ""), in("b", ""), in("c", "office", v1alpha1.ClusterGateway{Address: "203.0.113.7", Port: 15443})}
	for i, want := range []string{
		"callers in c don't use its endpoints: they are in other networks, and it has no spec.gateways",
		"callers in c don't use its endpoints: they are in other networks, and it has no spec.gateways",
	} {
		if got := apart(estate, estate[i]); len(got) != 1 || got[0] != want {
			t.Errorf("cluster %s: %q, want %q", estate[i].Name, got, want)
		}
	}
	if got := apart(estate, estate[2]); got != nil {
		t.Errorf("with gateways: %q", got)
	}
	if got := apart(estate[:2], estate[0]); got != nil {
		t.Errorf("in an estate of one network: %q", got)
	}
}

// someClusters is an estate of clusters alone.
type someClusters []*v1alpha1.Cluster

func (d someClusters) Clusters() iter.Seq[*v1alpha1.Cluster] { return slices.Values(d) }

// TestAConditionIsReportedOnceItIsStable checks that a condition is reported after 5 s, and at most once a minute.
func TestAConditionIsReportedOnceItIsStable(t *testing.T) {
	start := time.Unix(1000, 0)
	a := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "a", UID: "uid"}}
	r := &reporter{}
	// round reports whether the leader writes the condition in the given second after the start.
	round := func(second int, status metav1.ConditionStatus, message string, implied bool) bool {
		now := start.Add(time.Duration(second) * time.Second)
		due := r.Report(now, []observation{{
			Object: a, Shown: a.Status.Conditions, Implied: implied,
			Condition: metav1.Condition{Type: "T", Status: status, Reason: "R", Message: message},
		}})
		if len(due) == 1 {
			a.Status.Conditions = []metav1.Condition{{
				Type: "T", Status: status, Reason: "R", Message: message, LastTransitionTime: metav1.NewTime(now),
			}}
		}
		return len(due) == 1
	}
	for _, c := range []struct {
		what     string
		from, to int
		status   metav1.ConditionStatus
		message  string
		implied  bool
		want     int // -1: never
	}{
		{"what an object without the condition says", 0, 20, metav1.ConditionTrue, "well", true, -1},
		{"a failure that ends", 20, 24, metav1.ConditionFalse, "bad", false, -1},
		{"no failure", 24, 30, metav1.ConditionTrue, "well", true, -1},
		{"a failure that lasts", 30, 36, metav1.ConditionFalse, "bad", false, 35},
		{"another message", 36, 100, metav1.ConditionFalse, "worse", false, 95},
		{"the end of the failure", 100, 200, metav1.ConditionTrue, "well", true, 155},
	} {
		got := -1
		for second := c.from; second < c.to; second++ {
			if round(second, c.status, c.message, c.implied) {
				if got != -1 {
					t.Errorf("%s is reported twice, at %d and %d", c.what, got, second)
				}
				got = second
			}
		}
		if got != c.want {
			t.Errorf("%s from second %d on: reported at %d, want %d", c.what, c.from, got, c.want)
		}
	}
}
