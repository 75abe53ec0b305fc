package registry

import (
	"iter"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

type withAccessRules struct{ v1alpha1.Lookup }

func (withAccessRules) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return slices.Values([]*v1alpha1.ServicePolicy{{Spec: v1alpha1.ServicePolicySpec{Access: &v1alpha1.Access{Mode: v1alpha1.AccessReport}}}})
}

func TestARiskyChangeOfGatewayTLSGetsAWarning(t *testing.T) {
	with := func(mode v1alpha1.GatewayTLSMode, identity string) *v1alpha1.Cluster {
		c := &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Gateways: []v1alpha1.ClusterGateway{{Address: "10.0.0.1"}}}}
		if mode != "" {
			c.Spec.GatewayTLS = &v1alpha1.ClusterGatewayTLS{Mode: mode, Identity: identity}
		}
		return c
	}
	unready := with("Prefer", "g")
	unready.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionGatewaysSecured, Reason: v1alpha1.ReasonTLSUnsupported, Message: "web has none"}}
	for i, c := range []struct {
		old, next v1alpha1.Object
		want      []string
	}{
		{nil, with("Require", "g"), nil},
		{with("", ""), with("Accept", "g"), nil},
		{with("Prefer", "g"), with("Require", "g"), nil},
		{unready, unready, nil},
		{unready, with("Require", "g"), []string{"web has none"}},
		{with("", ""), with("Prefer", "g"), []string{"skips a mode"}},
		{with("Require", "g"), with("Require", "h"), []string{`no certificate for "h"`}},
		{with("Require", "g"), with("", ""), []string{"skips a mode", "access rules"}},
	} {
		if got := gatewayWarnings(withAccessRules{}, c.next, c.old); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
