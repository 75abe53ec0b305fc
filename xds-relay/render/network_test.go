package render

import (
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestWhichAddressesOfSeveralNetworksAViewGets(t *testing.T) {
	for name, c := range map[string]struct {
		class  Class
		center string
		change func(*scenario)
		want   string
	}{
		"MOSN uses no gateways":                     {ClassMOSN, "sz-a", func(s *scenario) { s.Clusters["sz-a"] = v1alpha1.ClusterSpec{Center: "sz-a", Network: "own"} }, "10.5.0.1"},
		"a gateway never leaves its cluster":        {ClassNetworkGateway, "sz-a", nil, "10.5.0.1"},
		"a cluster without spec.gateways is closed": {ClassNetworkGateway, "hz-b", nil, ""},
		"a gateway serves no TCP, and leaves the failover order to callers": {ClassNetworkGateway, "sh-a", func(s *scenario) {
			s.Policy = &v1alpha1.ServicePolicySpec{Failover: []v1alpha1.FailoverTier{{Centers: []string{"sz-a"}}}}
		}, "10.1.0.1 10.1.0.2 10.1.0.3"},
		"an address occurs once": {ClassGRPC, "hz-a", func(s *scenario) {
			s.Clusters["sh-a"].Gateways[0] = v1alpha1.ClusterGateway{Address: "10.1.0.1", Port: 9000}
		}, "10.1.0.1 10.4.0.1 10.9.0.2"},
	} {
		s := parseScenario(t, readFile(t, "testdata/in/networks.yaml"))
		s.View.Class, s.View.Center = c.class.String(), c.center
		if c.change != nil {
			c.change(&s)
		}
		resources, err := Service(s.enact(t).service(s.Service), s.view())
		var got []string
		for _, r := range resources {
			got = append(got, regexp.MustCompile(`10\.\d\.0\.\d`).FindAllString(string(r.Body), -1)...)
		}
		if slices.Sort(got); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v (%v), want %s", name, got, err, c.want)
		}
	}
}

func TestTheNameOfANetworkListenerCarriesAnyRanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := crossing{cluster: "a", at: netip.MustParseAddrPort("[::]:1")}
		var texts []string
		for _, size := range rapid.SliceOfN(rapid.SampledFrom([]int{4, 16}), 1, 16).Draw(t, "sizes") {
			address, _ := netip.AddrFromSlice(rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "address"))
			from := netip.PrefixFrom(address, rapid.IntRange(1, 8*size).Draw(t, "bits"))
			want.from, texts = append(want.from, from), append(texts, from.String())
		}
		if got, err := parseCrossing(fmt.Sprintf("gateway/a/%s/%s", want.at, strings.Join(texts, ","))); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

// No name gives a listener that is open to everybody.
func FuzzNetworkListener(f *testing.F) {
	for _, rest := range []string{"", "/", "/::/0", "/10.0.0.0/8,fd00::/8", "/10.0.0.0/8,"} {
		f.Add("gateway/a/[::]:1" + rest)
	}
	f.Fuzz(func(t *testing.T, name string) {
		r, err := networkListener(name)
		if err != nil {
			return
		}
		ranges := unpack(t, r).(*listenerv3.Listener).GetFilterChains()[0].GetFilterChainMatch().GetSourcePrefixRanges()
		if len(ranges) == 0 || ranges[0].GetPrefixLen().GetValue() == 0 {
			t.Errorf("%q was accepted", name)
		}
	})
}
