package istio

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/imports/importstest"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

var rewrite = flag.Bool("update", false, "write testdata/out anew")

var orders = cache.NewObjectName("shop", "orders")

func never(string) bool  { return false }
func always(string) bool { return true }

func offer(t *testing.T, s importstest.Scene, withdrawn func(string) bool) imports.Offer {
	return imports.Offer{View: importstest.View(s.Spread), Service: s.Service(t, "orders.shop"), Withdrawn: withdrawn}
}

// apply returns the entries after the steps of a plan, and checks that the next plan has no steps.
func apply(t *testing.T, entries []*entry, o imports.Offer) []*entry {
	t.Helper()
	p, err := plan(orders, entries, o, never)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range p.Steps {
		entries = slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return e.Name == step.Object.GetName() })
		if step.Verb != imports.Delete {
			entries = append(entries, step.Object.(*entry))
		}
	}
	slices.SortFunc(entries, func(a, b *entry) int { return cmp.Compare(a.Name, b.Name) })
	if again, err := plan(orders, entries, o, never); err != nil || len(again.Steps) > 0 {
		t.Fatalf("the next plan has %d steps (%v), want none", len(again.Steps), err)
	}
	return entries
}

// served lists each port, and the clusters of its endpoints.
func served(entries []*entry) string {
	var words []string
	for _, e := range entries {
		for _, p := range e.Spec.Ports {
			words = append(words, p.Name)
			for _, to := range e.Spec.Endpoints {
				words = append(words, to.Labels[clusterLabel])
			}
		}
	}
	return strings.Join(words, " ")
}

// declaring is a scene in which b1-k8s has one port and no endpoints.
func declaring(port string) importstest.Scene {
	return importstest.Scene{Clusters: map[string]importstest.Member{"b1-k8s": {Service: fmt.Appendf(nil, `{"ports": [%s]}`, port)}}}
}

func TestServicesBecomeTheEntriesInTestdata(t *testing.T) {
	importstest.Golden(t, *rewrite, func(t *testing.T, v imports.View, s *catalog.Service) (all []byte) {
		for _, e := range apply(t, nil, imports.Offer{View: v, Service: s, Withdrawn: never}) {
			text, err := yaml.Marshal(e)
			if err != nil {
				t.Fatal(err)
			}
			all = fmt.Appendf(all, "---\n%s", text)
		}
		return all
	})
}

func TestOnlyWhatWasWithdrawnIsDeleted(t *testing.T) {
	before := apply(t, nil, offer(t, importstest.Plain("b2-k8s"), never))
	for name, c := range map[string]struct {
		offer             imports.Offer
		silent, withdrawn string
	}{
		"no other cluster":      {imports.Offer{}, "http b2-k8s", ""},
		"one with endpoints":    {offer(t, importstest.Plain("b1-k8s"), nil), "http b1-k8s", "http b1-k8s"},
		"one without":           {offer(t, declaring(`{"name": "http", "number": 80}`), nil), "http b2-k8s", "http"},
		"one with another port": {offer(t, declaring(`{"name": "admin", "number": 81}`), nil), "admin http b2-k8s", "admin"},
		"one with UDP only":     {offer(t, declaring(`{"name": "dns", "number": 53, "transport": "TRANSPORT_UDP"}`), nil), "http b2-k8s", ""},
	} {
		c.offer.Withdrawn = never
		kept := apply(t, before, c.offer)
		if p, _ := plan(orders, kept, c.offer, never); served(kept) != c.silent || !p.Kept {
			t.Errorf("%s, while b2-k8s is silent: got %q, Kept %t; want %q, true", name, served(kept), p.Kept, c.silent)
		}
		c.offer.Withdrawn = always
		if got := served(apply(t, kept, c.offer)); got != c.withdrawn {
			t.Errorf("%s, after b2-k8s has withdrawn: got %q, want %q", name, got, c.withdrawn)
		}
	}
}

func TestAnEntryOfOthersIsLeftAlone(t *testing.T) {
	foreign := []*entry{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "pentad-orders"}}}
	p, err := plan(orders, foreign, offer(t, importstest.Plain("b1-k8s"), always), never)
	if len(p.Steps) > 0 || !errors.As(err, new(imports.ForeignError)) {
		t.Errorf("got %v, %v; want no steps and a ForeignError", p.Steps, err)
	}
	if len(apply(t, foreign, imports.Offer{Withdrawn: always})) != 1 {
		t.Error("it is deleted with the service")
	}
}

func TestServicesGetDifferentAddressesAndKeepThem(t *testing.T) {
	suite.SingleThreaded(t)
	taken := map[string]bool{}
	for i := range 50_000 {
		at := cache.NewObjectName("shop", fmt.Sprint("service-", i))
		a, err := address(at, nil, func(a string) bool { return taken[a] })
		if err != nil || taken[a] || !addressRange.Contains(netip.MustParseAddr(a)) {
			t.Fatalf("%s gets %q (%v), want a free address of the range", at, a, err)
		}
		taken[a] = true
		if later, _ := address(at, []*entry{{Spec: spec{Addresses: []string{a}}}}, never); later != a {
			t.Fatalf("%s moves from %s to %s when the others are gone", at, a, later)
		}
	}
	if a, err := address(orders, []*entry{{Spec: spec{Addresses: []string{"240.241.0.1"}}}}, always); err == nil {
		t.Errorf("got %s although all addresses are taken", a)
	}
}

func TestTooManyEndpointsAreSampledEvenlyAndStably(t *testing.T) {
	var all []target
	for i := range 3 * maxEndpoints {
		all = append(all, target{instance: instance{address: fmt.Sprintf("10.0.%d.%d", i/256, i%256), cluster: fmt.Sprint(i / maxEndpoints)}})
	}
	chosen, shares := map[target]bool{}, map[string]int{}
	for _, one := range sample(slices.Clone(all)) {
		chosen[one] = true
		shares[one.cluster]++
	}
	if len(chosen) != maxEndpoints || min(shares["0"], shares["1"], shares["2"]) < maxEndpoints*3/10 {
		t.Errorf("the clusters have %v endpoints, want a third of %d each", shares, maxEndpoints)
	}
	if added := slices.DeleteFunc(sample(all[1:]), func(one target) bool { return chosen[one] }); len(added) > 1 {
		t.Errorf("without one endpoint, %d others are chosen", len(added))
	}
}

func TestPortsGetIstiosProtocols(t *testing.T) {
	for want, ports := range map[string][]*modelpb.Port{
		"HTTP":  {{Protocol: modelpb.Protocol_PROTOCOL_HTTP}, {AppProtocol: "kubernetes.io/ws"}, {Name: "http-admin"}},
		"HTTP2": {{Protocol: modelpb.Protocol_PROTOCOL_HTTP, AppProtocol: "kubernetes.io/h2c"}, {Name: "http2"}},
		"GRPC":  {{Name: "http", Protocol: modelpb.Protocol_PROTOCOL_GRPC}, {AppProtocol: "grpc"}, {Name: "grpc"}},
		"HTTPS": {{Name: "http", AppProtocol: "https"}},
		"TLS":   {{Name: "tls-ledger"}},
		"TCP":   {{Name: "http", Protocol: modelpb.Protocol_PROTOCOL_TCP}, {Name: "http", AppProtocol: "dubbo"}, {Name: "mysql"}, {Name: "grpc-web"}},
	} {
		for _, p := range ports {
			if got := protocol(p); got != want {
				t.Errorf("%v: got %s, want %s", p, got, want)
			}
		}
	}
}
