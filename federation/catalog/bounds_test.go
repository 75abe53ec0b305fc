package catalog

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func bounds(t *testing.T, spec v1alpha1.ClusterSpec) *Bounds {
	t.Helper()
	b, err := NewBounds(&v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "k1"}, Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestAClusterPublishesOnlyWhatItsObjectAllows(t *testing.T) {
	allow := func(addresses ...string) v1alpha1.ClusterSpec {
		return v1alpha1.ClusterSpec{Allow: &v1alpha1.ClusterAllow{Namespaces: []string{"shop"}, Addresses: addresses}}
	}
	for name, c := range map[string]struct {
		spec             v1alpha1.ClusterSpec
		service, address string
		want             string // empty: it is used
	}{
		"without allow":                          {v1alpha1.ClusterSpec{}, "payments.bank", "127.0.0.1", ""},
		"its own":                                {allow("10.1.0.0/16"), "orders.shop", "10.1.2.3", ""},
		"another namespace":                      {allow("10.1.0.0/16"), "payments.bank", "10.1.2.3", `lacks "bank"`},
		"the namespace is after the last dot":    {allow("10.1.0.0/16"), "shop.bank", "10.1.2.3", `lacks "bank"`},
		"a service without a namespace":          {allow("10.1.0.0/16"), "shop", "10.1.2.3", `lacks ""`},
		"another address":                        {allow("10.1.0.0/16"), "orders.shop", "10.2.0.1", "may not publish 10.2.0.1"},
		"another family":                         {allow("::/0"), "orders.shop", "10.2.0.1", "may not publish"},
		"loopback in a wide range":               {allow("0.0.0.0/0", "::/0"), "orders.shop", "127.0.0.1", "may not publish"},
		"loopback by name":                       {allow("127.0.0.0/24"), "orders.shop", "127.0.0.1", ""},
		"link-local in a range that is too wide": {allow("169.254.0.0/15"), "orders.shop", "169.254.1.1", "may not publish"},
		"link-local by name":                     {allow("fe80::/10"), "orders.shop", "fe80::1", ""},
	} {
		got := bounds(t, c.spec).Unused(c.service, netip.MustParseAddr(c.address))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEndpointsBehindGatewaysAreKeptApart(t *testing.T) {
	c := exporting(v1alpha1.ClusterSpec{}, v1alpha1.ClusterSpec{})
	c.Keep("b")
	for _, gateways := range [][]v1alpha1.ClusterGateway{{{Address: "203.0.113.7", Port: 1}}, {{Address: "203.0.113.7", Port: 2}}, nil} {
		spec := v1alpha1.ClusterSpec{Center: "a", Network: "office", Gateways: gateways}
		changed := c.Apply(feed.IntentID, batch(object(kindCluster, "a", &v1alpha1.Cluster{Spec: spec})))
		s, _ := c.Service("orders.shop")
		if a := s.Clusters[0]; len(changed) != 1 || len(a.Slices) > 0 || len(a.Remote) != len(gateways) || len(a.Gateways) != len(gateways) {
			t.Errorf("with the gateways %v: %v changed, and cluster a is %+v", gateways, changed, a)
		}
	}
}

// exporting is a catalog of the clusters a and b, which both export the service orders.shop with an endpoint.
func exporting(a, b v1alpha1.ClusterSpec) *Catalog {
	c := declared("a", "b")
	for name, spec := range map[string]v1alpha1.ClusterSpec{"a": a, "b": b} {
		spec.Center = name
		c.Apply(feed.IntentID, batch(object(kindCluster, name, &v1alpha1.Cluster{
			ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.Unix(1000, 0)}, Spec: spec,
		})))
		slice := &modelpb.EndpointSlice{Service: "orders.shop", PortNames: []string{"grpc"},
			Endpoints: []*modelpb.Endpoint{{Address: "10.0.0.1", Ports: []uint32{9000}}, {Address: "10.9.0.1", Ports: []uint32{9000}}}}
		c.Apply(model.FeedID(name, "kubernetes"), batch(service("orders.shop", 1, port("grpc", 9000)),
			feed.Change{Kind: model.KindEndpointSlice, Key: "orders.shop/1", Value: encode(slice)}))
	}
	return c
}

// addresses are those of each cluster's endpoints.
func addresses(s *Service) map[string]string {
	all := map[string]string{}
	for i := range s.Clusters {
		for e := range s.Clusters[i].Endpoints("grpc") {
			all[s.Clusters[i].Cluster] += e.Address.String() + " "
		}
	}
	return all
}

func TestARefusedEndpointLeavesTheOthers(t *testing.T) {
	c := exporting(v1alpha1.ClusterSpec{Allow: &v1alpha1.ClusterAllow{Namespaces: []string{"shop"}, Addresses: []string{"10.0.0.0/16"}}},
		v1alpha1.ClusterSpec{})
	got := addresses(mustService(t, c, "orders.shop"))
	if got["a"] != "10.0.0.1 " || got["b"] != "10.0.0.1 10.9.0.1 " {
		t.Errorf("endpoints %v", got)
	}
}

func TestAnExportIsAsOldAsItsClustersDeclarationAtMost(t *testing.T) {
	everything := &v1alpha1.ClusterAllow{Namespaces: []string{"*"}, Addresses: []string{"0.0.0.0/0"}}
	for name, c := range map[string]struct {
		a    v1alpha1.ClusterSpec
		want uint32
	}{"with allow": {v1alpha1.ClusterSpec{Allow: everything}, 9000}, "without": {v1alpha1.ClusterSpec{}, 1}} {
		catalog := exporting(c.a, v1alpha1.ClusterSpec{})
		catalog.Apply("b/kubernetes", batch(service("orders.shop", time.Unix(999, 0).UnixMilli(), port("grpc", 9000))))
		catalog.Apply("a/kubernetes", batch(service("orders.shop", 0, port("grpc", 1))))
		if got := mustService(t, catalog, "orders.shop").Ports[0].GetNumber(); got != c.want {
			t.Errorf("%s: the port is %d, want %d", name, got, c.want)
		}
	}
}

func TestCallersSeeTheEndpointsOfTheirOwnNetwork(t *testing.T) {
	c := exporting(v1alpha1.ClusterSpec{Network: "office"}, v1alpha1.ClusterSpec{})
	all := mustService(t, c, "orders.shop")
	if got := addresses(all); len(got) != 2 {
		t.Errorf("a holder without a cluster sees %v", got)
	}
	for network, want := range map[string]string{"office": "a", "": "b"} {
		if got := addresses(all.SeenFrom(network)); len(got) != 1 || got[want] == "" {
			t.Errorf("callers in network %q see %v, want the endpoints of %s", network, got, want)
		}
	}
	if changed := c.Keep("b"); !slices.Equal(changed, []string{"orders.shop"}) {
		t.Errorf("%q changed when the holder's cluster was known", changed)
	}
	s := mustService(t, c, "orders.shop")
	if got := addresses(s); len(got) != 1 || got["b"] == "" || !s.Clusters[0].OtherNetwork || len(s.Ports) != 1 {
		t.Errorf("callers in b see %v of %+v", got, s.Clusters)
	}
	moved := object(kindCluster, "b", &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: "b", Network: "office"}})
	if c.Apply(feed.IntentID, batch(moved)); len(addresses(mustService(t, c, "orders.shop"))) != 2 {
		t.Errorf("callers in b, which is in a's network now, see %v", addresses(mustService(t, c, "orders.shop")))
	}
}

func TestWhatAClusterMayNotPublishIsCountedAndNamed(t *testing.T) {
	b := bounds(t, v1alpha1.ClusterSpec{Allow: &v1alpha1.ClusterAllow{Namespaces: []string{"shop"}, Addresses: []string{"10.0.0.0/16"}}})
	slice := func(service string, addresses ...string) feed.Change {
		m := &modelpb.EndpointSlice{Service: service, PortNames: []string{"grpc"}}
		for _, a := range addresses {
			m.Endpoints = append(m.Endpoints, &modelpb.Endpoint{Address: a, Ports: []uint32{9000}})
		}
		return feed.Change{Kind: model.KindEndpointSlice, Key: service + "/1", Value: encode(m)}
	}
	published := batch(service("orders.shop", 1, port("grpc", 9000)), service("payments.bank", 1, port("grpc", 9000)),
		slice("orders.shop", "10.0.0.1", "10.9.0.7", "127.0.0.1"), slice("payments.bank", "10.9.0.1"))
	want := []string{
		"1 service is left out, outside of spec.allow.namespaces: payments.bank",
		"2 endpoints are left out, outside of spec.allow.addresses: 10.9.0.7 (orders.shop), 127.0.0.1 (orders.shop)",
	}
	if got := b.Refused(slices.Values(published.Records)).Messages(); !slices.Equal(got, want) {
		t.Errorf("refused:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if got := bounds(t, v1alpha1.ClusterSpec{}).Refused(slices.Values(published.Records)).Messages(); got != nil {
		t.Errorf("of a cluster without spec.allow: %q", got)
	}
	var many []feed.Change
	for _, name := range []string{"a.x", "b.x", "c.x", "d.x", "e.x", "f.x"} {
		many = append(many, service(name, 1, port("grpc", 9000)))
	}
	if got := b.Refused(slices.Values(batch(many...).Records)).Messages(); len(got) != 1 || !strings.HasSuffix(got[0], "a.x, b.x, c.x, d.x, e.x, …") {
		t.Errorf("of six: %q", got)
	}
}
