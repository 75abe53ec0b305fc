package render

import (
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

func TestGatewaysGetOnlyPublicServices(t *testing.T) {
	r := newFeed(t, View{Class: ClassGateway, Region: "hangzhou", Center: "hz-a"})
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 1, "")})
	for _, port := range []string{"", "grpc", "nosuch", "grpc", ""} {
		policy := v1alpha1.ServicePolicySpec{Service: "orders"}
		if port != "" {
			policy.Gateway = &v1alpha1.GatewayRoutes{Hosts: []string{"shop"}, Port: port}
		}
		r.policy(policy)
		r.render()
		all, want := contents(r.log), 2 // the front
		if port == "grpc" {
			want += 4
		}
		if named := strings.Contains(all[Name{TypeRoute, frontName}], "orders"); len(all) != want || named != (port != "") {
			t.Errorf("port %q: got %d resources, want %d; the front names the service: %v", port, len(all), want, named)
		}
		if refused := r.renderer.Refused(); (len(refused) > 0) != (port == "nosuch") {
			t.Errorf("port %q: got the problems %v", port, refused)
		}
	}
}

func TestAFrontThatIsTooLargeIsReported(t *testing.T) {
	r := newFeed(t, View{Class: ClassGateway, Region: "hangzhou", Center: "hz-a"})
	r.policy(v1alpha1.ServicePolicySpec{Service: "orders", Gateway: &v1alpha1.GatewayRoutes{Hosts: []string{strings.Repeat("a", feed.MaxValue/2)}}})
	if _, err := r.renderer.Update(r.catalog, nil, r.log); err != nil {
		t.Fatal(err)
	}
	if failed := r.renderer.Failed(); len(failed) != 1 || failed[0].Service != frontName {
		t.Errorf("got %v, want the front", failed)
	}
	if got := r.renderer.Problems(); len(got) != 1 || got[0].Service != "orders" {
		t.Errorf("got %v, want a problem of the public service", got)
	}
}

func TestTheNameOfAGatewaysListenerCarriesAnyText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringN(1, 50, -1)
		more := rapid.Uint64Max(63).Draw(t, "more")
		want := entrance{netip.MustParseAddrPort("[::]:443"), text.Draw(t, "tls"), text.Draw(t, "jwks"), uint64(rapid.Uint8().Draw(t, "proxies")), more}
		query := url.Values{"tls": {want.tls}, "jwks": {want.jwks}, "proxies": {strconv.FormatUint(want.proxies, 10)}, "more": {strconv.FormatUint(more, 10)}}
		if got, err := parseEntrance("gateway/[::]:443?" + query.Encode()); got != want || err != nil {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func FuzzGatewayListener(f *testing.F) {
	for _, name := range []string{"gateway/0.0.0.0:1", "gateway/[::]:1?tls=a&jwks=b&proxies=1&more=63", "gateway/[::]:1?tls=%ff", "http/127.0.0.1:1"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if r, err := gatewayListener(name); err == nil && (unpack(t, r) == nil || !strings.HasPrefix(r.Name, "gateway/")) {
			t.Errorf("%q was accepted", name)
		}
	})
}
