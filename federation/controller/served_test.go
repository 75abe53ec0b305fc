package controller

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
)

type clusterAndPolicy struct {
	v1alpha1.Lookup
	cluster *v1alpha1.Cluster
	policy  *v1alpha1.ServicePolicy
}

func (d clusterAndPolicy) Clusters() iter.Seq[*v1alpha1.Cluster] {
	return slices.Values([]*v1alpha1.Cluster{d.cluster})
}

func (d clusterAndPolicy) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return slices.Values([]*v1alpha1.ServicePolicy{d.policy})
}

func TestServedFollowsTheReportsOfRelays(t *testing.T) {
	declared := clusterAndPolicy{
		cluster: &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "a"}},
		policy:  &v1alpha1.ServicePolicy{Spec: v1alpha1.ServicePolicySpec{Service: "orders"}},
	}
	rejects := load.Problem{Service: "orders", Reason: v1alpha1.ReasonDataPlaneRejects, Message: "bad route"}
	fails := load.Problem{Service: "orders", Reason: v1alpha1.ReasonNotServed, Message: "too large"}
	for _, step := range []struct {
		reports         map[string][]load.Problem
		cluster, policy string
		ready           bool
	}{
		{map[string][]load.Problem{"a/1": {rejects, rejects}, "a/2": {rejects}}, "DataPlaneRejects: service orders: bad route (relay a/1 and 1 more)", "DataPlaneRejects", true},
		{map[string][]load.Problem{"a/1": nil, "ab/1": {rejects, fails}}, "FullyServed", "NotServed: service orders: too large (relay ab/1); service", false},
		{nil, "NoRelayReports", "NoRelayReports", false},
		{map[string][]load.Problem{"a/1": {{Reason: "Later", Message: "new"}}}, "PartlyServed: new", "FullyServed", true},
	} {
		serving := survey.NewServing(step.reports, declared)
		all := append(servedClusters(declared, serving), servedPolicies(declared, serving)...)
		for i, want := range []string{step.cluster, step.policy} {
			c := all[i].Condition
			if !strings.HasPrefix(c.Reason+": "+c.Message, want) || (c.Status == metav1.ConditionTrue) != (want == v1alpha1.ReasonFullyServed) {
				t.Errorf("%v: got %+v, want %s", step.reports, c, want)
			}
		}
		v1alpha1.SetReported(declared.policy, all[1].Condition, time.Now())
		v1alpha1.SetReady(declared.policy, time.Now())
		if got := meta.IsStatusConditionTrue(declared.policy.Status.Conditions, v1alpha1.ConditionReady); got != step.ready {
			t.Errorf("%v: the policy is ready: got %t", step.reports, got)
		}
	}
}
