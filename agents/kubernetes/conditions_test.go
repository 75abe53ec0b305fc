package kubernetes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/exports"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestEachDifferenceBetweenClustersIsNamedInAllOfThem(t *testing.T) {
	exported := func(change func(*modelpb.Service)) *modelpb.Service {
		s := &modelpb.Service{
			CreatedUnixMs: 2, Ports: []*modelpb.Port{{Name: "http", Number: 80}, {Name: "dns", Number: 53, Transport: modelpb.Transport_TRANSPORT_UDP}},
			Details: &modelpb.ServiceDetails{AffinitySeconds: 10, Labels: map[string]string{"team": "a"}, IpFamilies: []modelpb.IPFamily{1, 2}},
		}
		change(s)
		return s
	}
	ours := exports.Export{Cluster: "hz-a", Service: exported(func(s *modelpb.Service) { s.CreatedUnixMs = 1 })}
	for want, change := range map[string]func(*modelpb.Service){
		"NoConflicts": func(s *modelpb.Service) {
			s.Details.IpFamilies = []modelpb.IPFamily{2, 1}
			s.Ports[0].AppProtocol = "http"
		},
		"PortConflict":                   func(s *modelpb.Service) { s.Ports = s.Ports[:1] },
		"PortConflict,TypeConflict":      func(s *modelpb.Service) { s.Ports[0].Number = 81; s.Details.Headless = true },
		"SessionAffinityConflict":        func(s *modelpb.Service) { s.Details.AffinitySeconds = 0 },
		"SessionAffinityConfigConflict":  func(s *modelpb.Service) { s.Details.AffinitySeconds = 11 },
		"LabelsConflict":                 func(s *modelpb.Service) { s.Details.Labels = nil },
		"AnnotationsConflict":            func(s *modelpb.Service) { s.Details.Annotations = map[string]string{"a": "b"} },
		"InternalTrafficPolicyConflict":  func(s *modelpb.Service) { s.Details.InternalTrafficPolicy = 1 },
		"TrafficDistributionConflict":    func(s *modelpb.Service) { s.Details.TrafficDistribution = "PreferSameZone" },
		"IPFamilyConflict":               func(s *modelpb.Service) { s.Details.IpFamilies = s.Details.IpFamilies[:1] },
		"NoConflicts with a VM cluster ": func(s *modelpb.Service) { s.Details = nil },
	} {
		want, _, _ = strings.Cut(want, " ")
		other := exports.Export{Cluster: "sh-a", Service: exported(change)}
		for _, all := range [][]exports.Export{{ours, other}, {other, ours}} {
			reason, message := conflictOf(all)
			if reason != want {
				t.Errorf("%s sees %s, want %s", all[0].Cluster, reason, want)
			}
			if want != "NoConflicts" && !strings.HasSuffix(message, "the oldest export decides, that of hz-a") {
				t.Errorf("%s: %s", want, message)
			}
		}
	}
}

func TestAClusterOfVMsHidesNoDifferenceBetweenOthers(t *testing.T) {
	all := []exports.Export{
		{Cluster: "hz-a", Service: &modelpb.Service{}},
		{Cluster: "hz-b", Service: &modelpb.Service{Details: &modelpb.ServiceDetails{Headless: true}}},
		{Cluster: "sh-a", Service: &modelpb.Service{Details: &modelpb.ServiceDetails{}}},
	}
	if reason, message := conflictOf(all); reason != "TypeConflict" || !strings.Contains(message, "hz-b differs from sh-a") {
		t.Errorf("got %s: %s", reason, message)
	}
}

func TestAnExportIsReadyOnceAServerHasIt(t *testing.T) {
	began, has := time.Unix(1_800_000_000, 0), false
	v := verdict{service: &modelpb.Service{}, delivered: func() bool { return has }, since: began}
	if all, final := v.conditions("hz-a", nil, began.Add(time.Second)); all != nil || final {
		t.Errorf("after a second: %v", all)
	}
	ready := func(at time.Time) string {
		all, final := v.conditions("hz-a", nil, at)
		c := meta.FindStatusCondition(all, "Ready")
		return fmt.Sprint(c.Status, " ", c.Reason, " ", final)
	}
	if got := ready(began.Add(3 * time.Second)); got != "False Pending false" {
		t.Errorf("after three seconds: %s", got)
	}
	has = true
	if got := ready(began.Add(4 * time.Second)); got != "True Exported true" {
		t.Errorf("with a server that has it: %s", got)
	}
}

func TestTheConditionsOfServiceExportsFollowTheirServices(t *testing.T) {
	s := newSite(t, namespace("shop", nil), service("shop", "orders"))
	foreign := export("shop", "orders")
	foreign.Status.Conditions = []metav1.Condition{{Type: "Approved", Status: metav1.ConditionTrue, Reason: "ByHand"}}
	check(t, s.exports.Tracker().Add(foreign), s.exports.Tracker().Add(export("shop", "missing")))
	s.declare(`{}`)
	s.run()
	s.conditions("orders", "Approved True ByHand", "Valid True Valid", "Ready True Exported", "Conflict False NoConflicts")
	s.conditions("missing", "Valid False NoService", "Ready False Failed")

	s.declare(`{"allow": {"namespaces": ["bank"], "addresses": []}}`)
	s.conditions("orders", "Approved True ByHand", "Valid True Valid", "Ready False Failed")
	s.declare(`{"allow": {"namespaces": ["shop"], "addresses": []}}`)
	s.conditions("orders", "Approved True ByHand", "Valid True Valid", "Ready True Exported", "Conflict False NoConflicts")

	_, err := s.core.CoreV1().Services("shop").Create(t.Context(), service("shop", "missing"), metav1.CreateOptions{})
	check(t, err, s.core.CoreV1().Services("shop").Delete(t.Context(), "orders", metav1.DeleteOptions{}))
	s.conditions("missing", "Valid True Valid", "Ready True Exported", "Conflict False NoConflicts")
	s.conditions("orders", "Approved True ByHand", "Valid False NoService", "Ready False Failed")
}

// conditions waits until a ServiceExport has these.
func (s *site) conditions(name string, want ...string) {
	s.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		e, err := s.exports.MulticlusterV1beta1().ServiceExports("shop").Get(s.Context(), name, metav1.GetOptions{})
		check(s, err)
		var got []string
		for _, c := range e.Status.Conditions {
			got = append(got, fmt.Sprint(c.Type, " ", c.Status, " ", c.Reason))
		}
		if strings.Join(got, ", ") == strings.Join(want, ", ") {
			return
		}
		if time.Now().After(deadline) {
			s.Fatalf("%s has %v, want %v", name, got, want)
		}
	}
}

func TestAnExportIsNotReadyAfterItsClusterHasLeft(t *testing.T) {
	s := newSite(t, namespace("shop", nil), service("shop", "orders"))
	check(t, s.exports.Tracker().Add(export("shop", "orders")))
	s.declare(`{}`)
	s.run()
	s.conditions("orders", "Valid True Valid", "Ready True Exported", "Conflict False NoConflicts")
	s.declared <- feed.Batch{Records: []*feed.Record{{Kind: "Cluster", Key: "hz-a-k8s"}}}
	s.conditions("orders", "Valid True Valid", "Ready False Failed")
}

func TestConflictsAreUnknownUntilTheOtherExportsAreKnown(t *testing.T) {
	v := verdict{service: &modelpb.Service{}, delivered: func() bool { return true }, uncompared: true}
	if all, final := v.conditions("hz-a", nil, time.Now()); final || !meta.IsStatusConditionPresentAndEqual(all, "Conflict", metav1.ConditionUnknown) {
		t.Errorf("got %v, final: %t", all, final)
	}
}
