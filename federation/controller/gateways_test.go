package controller

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
)

type networkedClusters struct {
	v1alpha1.Lookup
	all []*v1alpha1.Cluster
}

func (d networkedClusters) Clusters() iter.Seq[*v1alpha1.Cluster] { return slices.Values(d.all) }

func TestGatewaysAreSecuredOnlyOnEvidence(t *testing.T) {
	tls := v1alpha1.ClusterGatewayTLS{Mode: v1alpha1.GatewayTLSRequire, Identity: "workload/g"}
	declared := networkedClusters{all: []*v1alpha1.Cluster{
		{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: v1alpha1.ClusterSpec{
			GatewayTLS: &tls, Gateways: []v1alpha1.ClusterGateway{{Address: "10.0.0.1"}, {Address: "10.0.0.2"}, {Address: "fd00::1"}},
		}},
		{ObjectMeta: metav1.ObjectMeta{Name: "near"}},
		{ObjectMeta: metav1.ObjectMeta{Name: "far"}, Spec: v1alpha1.ClusterSpec{Network: "cloud"}},
	}}
	for want, change := range map[string]func([]load.GatewayReport){
		"True TLSRequired":                             func(r []load.GatewayReport) { r[0].Uncertified = []string{"local"} },
		"False TLSUnconfirmed 1 of 2 gateways":         func(r []load.GatewayReport) { r[1].Gateways = r[0].Gateways },
		"False TLSUnconfirmed relay far/1 has not":     func(r []load.GatewayReport) { r[2].Delivered = nil },
		"False TLSUnconfirmed no relay of cluster far": func(r []load.GatewayReport) { r[2].Relay = "near/1" },
		"False TLSUnsupported callers at relay far/1":  func(r []load.GatewayReport) { r[2].Uncertified = []string{"web"} },
		"False TLSUnsupported g3 is old":               func(r []load.GatewayReport) { r[0].Unfit = []string{"g3 is old"} },
	} {
		delivered := map[string]load.GatewayTLS{"a": {Mode: "Require", Identity: tls.Identity}}
		reports := []load.GatewayReport{
			{Relay: "a/1", Delivered: delivered, Gateways: []string{"g1"}},
			{Relay: "a/2", Delivered: delivered, Gateways: []string{"g2"}},
			{Relay: "far/1", Delivered: delivered},
		}
		change(reports)
		all := gatewayObservations(declared, func() survey.Gateways { return survey.NewGateways(reports) })
		if c := all[0].Condition; !strings.HasPrefix(fmt.Sprint(c.Status, " ", c.Reason, " ", c.Message), want) || all[0].Implied {
			t.Errorf("got %+v, want %s", c, want)
		}
		if !all[1].Implied || all[1].Condition.Status == metav1.ConditionTrue {
			t.Errorf("a cluster without spec.gatewayTLS: got %+v", all[1])
		}
	}
}

func TestWhichReportsShowAFaultOfGateways(t *testing.T) {
	none, fit, unfit := load.GatewayReport{Counted: true}, load.GatewayReport{Gateways: []string{"g"}}, load.GatewayReport{Unfit: []string{"expired"}}
	for name, c := range map[string]struct {
		network string
		mode    v1alpha1.GatewayTLSMode
		reports []load.GatewayReport
		want    bool
	}{
		"no gateway":               {"cloud", "", []load.GatewayReport{none, none}, true},
		"no other network":         {"", "", []load.GatewayReport{none}, false},
		"an old relay":             {"cloud", "", []load.GatewayReport{none, {}}, false},
		"a gateway at one relay":   {"cloud", "", []load.GatewayReport{none, fit}, false},
		"unfit, and TLS is unused": {"cloud", v1alpha1.GatewayTLSAccept, []load.GatewayReport{unfit}, false},
		"unfit, and TLS is used":   {"cloud", v1alpha1.GatewayTLSPrefer, []load.GatewayReport{fit, unfit}, true},
	} {
		a := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		a.Spec.Network, a.Spec.Gateways = c.network, []v1alpha1.ClusterGateway{{Address: "10.0.0.1"}}
		if c.mode != "" {
			a.Spec.GatewayTLS = &v1alpha1.ClusterGatewayTLS{Mode: c.mode}
		}
		got := survey.Gateways{"a": c.reports}.Faults(networkedClusters{all: []*v1alpha1.Cluster{a, {}}})
		if (got["a"] != "") != c.want {
			t.Errorf("%s: got %v, want a fault: %t", name, got, c.want)
		}
	}
}
