package mcs

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/imports/importstest"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/catalog"
)

// database returns a service that one cluster exports with some details, and with one endpoint.
func database(t *testing.T, cluster, details string) *catalog.Service {
	s := importstest.Plain(cluster)
	one := s.Clusters[cluster]
	one.Service = fmt.Appendf(nil, `{"ports": [{"name": "tcp-5432", "number": 5432}], "details": {%s}}`, details)
	one.Slices[0] = []byte(`{"portNames": ["tcp-5432"], "endpoints": [{"address": "10.1.0.1", "ports": [5432], "details": {"zone": "z", "node": "n"}}]}`)
	s.Clusters[cluster] = one
	return s.Service(t, "orders.shop")
}

func (s *site) follow(t *testing.T, service *catalog.Service) *site {
	t.Helper()
	s.settle(t, func() *Import { return newImport(importstest.View(""), service) }, always)
	return s
}

// says waits until the conditions of the import orders, or without an import the events, contain a text.
func (c *cluster) says(want string) {
	c.Helper()
	c.eventually(want, func() bool {
		if i, err := c.imports.MulticlusterV1beta1().ServiceImports("shop").Get(c.Context(), "orders", metav1.GetOptions{}); err == nil {
			return strings.Contains(fmt.Sprint(i.Status.Conditions), want)
		}
		return strings.Contains(fmt.Sprint(c.core.Actions()), want)
	})
}

func TestARefusedImportHasTheReasonOfTheAPIServer(t *testing.T) {
	for kind, refusal := range map[string]error{
		"*v1.Service":            apierrors.NewForbidden(corev1.Resource("services"), "import", errors.New("exceeded quota: small")),
		"*v1.EndpointSlice":      apierrors.NewInternalError(errors.New("failed calling webhook")),
		"*v1beta1.ServiceImport": apierrors.NewBadRequest("admission webhook denied the request"),
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			if kubernetes.LacksRight(refusal) {
				t.Errorf("%v counts as a missing right", refusal)
			}
			c := newCluster(t, "shop")
			c.admit.Store(new(func(o runtime.Object) error { return map[string]error{kind: refusal}[fmt.Sprintf("%T", o)] }))
			c.exports("orders.shop", "b1-k8s")
			c.says(refusal.Error())
			c.admit.Store(nil)
			c.says("Ready True")
		})
	}
}

func TestAnOlderAPIServerGetsTheServiceWithoutItsTrafficDistribution(t *testing.T) {
	t.Parallel()
	c, at := newCluster(t, "shop"), cache.NewObjectName("shop", "orders")
	c.admit.Store(new(func(o runtime.Object) error {
		if s, ok := o.(*corev1.Service); ok && s.Spec.TrafficDistribution != nil {
			return apierrors.NewInvalid(schema.GroupKind{Kind: "Service"}, s.Name, field.ErrorList{
				field.NotSupported(field.NewPath("spec", "trafficDistribution"), *s.Spec.TrafficDistribution, []string{"PreferClose"}),
			})
		}
		return nil
	}))
	c.mu.Lock()
	c.services[at] = database(t, "b1-k8s", `"trafficDistribution": "PreferSameZone"`)
	c.mu.Unlock()
	c.writer.Changed(at)
	c.says("Ready True")
}

func TestFieldsOfOthersStayWhileExportedOnesGo(t *testing.T) {
	made := new(site).follow(t, database(t, "b1-k8s", `"labels": {"a": "1", "b": "2"}, "annotations": {"c": "3"}`))
	i := made.serviceImport
	i.Labels["team"], i.Annotations["note"], i.Status.Conditions = "x", "y", nil
	i.OwnerReferences = append(i.OwnerReferences, metav1.OwnerReference{Kind: "Tenant", Name: "x"})
	i = made.follow(t, database(t, "b1-k8s", `"labels": {"b": "4"}`)).serviceImport
	if !maps.Equal(i.Labels, map[string]string{"b": "4", "team": "x"}) || i.Annotations["note"] != "y" || i.Annotations["c"] != "" ||
		len(i.OwnerReferences) != 2 || len(i.Status.Conditions) != 1 {
		t.Errorf("got %+v", i)
	}
}

func TestASinglePortKeepsItsName(t *testing.T) {
	for details, want := range map[string]string{``: "", `"portIsNamed": true`: "tcp-5432"} {
		made := new(site).follow(t, database(t, "b1-k8s", details))
		got := [3]string{made.serviceImport.Spec.Ports[0].Name, made.services[0].Spec.Ports[0].Name, *made.slices[0].Ports[0].Name}
		if got != [3]string{want, want, want} {
			t.Errorf("{%s}: the objects call the port %q, want %q", details, got, want)
		}
	}
}

func TestTrafficPoliciesNameNodesOnlyInTheirOwnCluster(t *testing.T) {
	made := new(site).follow(t, database(t, "b1-k8s", ""))
	for cluster, want := range map[string]string{"a1-k8s": "Local Local PreferSameNode {[{z}] [{n}]}", "b1-k8s": "Local Cluster PreferSameNode {[{z}] []}"} {
		made.follow(t, database(t, cluster, `"internalTrafficPolicy": "INTERNAL_TRAFFIC_POLICY_LOCAL", "trafficDistribution": "PreferSameNode"`))
		spec := made.services[0].Spec
		got := fmt.Sprintf("%s %s %s %v", *made.serviceImport.Spec.InternalTrafficPolicy, *spec.InternalTrafficPolicy, *spec.TrafficDistribution,
			*made.slices[0].Endpoints[0].Hints)
		if got != want {
			t.Errorf("exported by %s: got %s, want %s", cluster, got, want)
		}
	}
}

func TestAnImportIsReadyOnlyWithAReadyEndpointOfALiveCluster(t *testing.T) {
	made, live := &site{}, importstest.Plain("b1-k8s").Clusters["b1-k8s"]
	for want, member := range map[string]importstest.Member{
		"True Ready": live, "False NoReadyEndpoints": {Service: live.Service}, "Unknown Silent": {Service: live.Service, Slices: live.Slices, Silent: true},
	} {
		made.follow(t, importstest.Scene{Clusters: map[string]importstest.Member{"b1-k8s": member}}.Service(t, "orders.shop"))
		if got := made.serviceImport.Status.Conditions[0]; string(got.Status)+" "+got.Reason != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// onPort returns an IPv4 export with the policy Local and one port. Without an address, it has no endpoint.
func onPort(port int, address string, silent bool) importstest.Member {
	m := importstest.Member{Silent: silent, Service: fmt.Appendf(nil, `{"ports": [{"name": "p%d", "number": %[1]d}],
		"details": {"ipFamilies": ["IP_FAMILY_IPV4"], "internalTrafficPolicy": "INTERNAL_TRAFFIC_POLICY_LOCAL"}}`, port)}
	if address != "" {
		m.Slices = append(m.Slices, fmt.Appendf(nil,
			`{"portNames": ["p%d"], "endpoints": [{"address": %q, "ports": [%[1]d], "details": {"node": "n"}}]}`, port, address))
	}
	return m
}

func TestReadinessAndLocalTrafficCountEachPort(t *testing.T) {
	for want, far := range map[string]importstest.Member{
		"Local True":                         onPort(80, "10.2.0.1", false),
		"Cluster True":                       onPort(90, "10.2.0.1", false),
		"Cluster Unknown":                    onPort(90, "10.2.0.1", true),
		"Local False calls to 90/TCP fail":   onPort(90, "", false),
		"Cluster False calls to 90/TCP fail": onPort(90, "fd00::1", false),
	} {
		scene := importstest.Scene{Clusters: map[string]importstest.Member{"a1-k8s": onPort(80, "10.1.0.1", false), "b1-k8s": far}}
		made := new(site).follow(t, scene.Service(t, "orders.shop"))
		ready := made.serviceImport.Status.Conditions[0]
		if got := fmt.Sprintln(*made.services[0].Spec.InternalTrafficPolicy, ready.Status, ready.Message); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnImportThatCannotBeDeletedIsNotReady(t *testing.T) {
	for want, refused := range map[string]error{"webhook": errors.New("failed calling webhook"), "finalizer": nil} {
		made := new(site).follow(t, database(t, "b1-k8s", ""))
		if refused == nil {
			made.serviceImport.DeletionTimestamp = new(metav1.Now())
		}
		steps, _, err := made.existing.steps(nil, always, refused)
		if check(t, err); len(steps) != 4 {
			t.Fatalf("%s: got %v, want a status and three deletions", want, steps)
		}
		made.take(t, steps[0])
		if got := made.serviceImport.Status.Conditions[0]; got.Status != metav1.ConditionFalse || !strings.Contains(got.Message, want) {
			t.Errorf("got %v, want False because of a %s", got, want)
		}
	}
}
