package catalog

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestAnIntersectionHasTheAddressesOfBothRanges(t *testing.T) {
	prefixes := rapid.SliceOf(rapid.Custom(func(t *rapid.T) netip.Prefix {
		return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, rapid.Byte().Draw(t, "host")}), rapid.IntRange(25, 32).Draw(t, "bits")).Masked()
	}))
	rapid.Check(t, func(t *rapid.T) {
		a, b := prefixes.Draw(t, "a"), prefixes.Draw(t, "b")
		both := newRanges(slices.Clone(a)).intersect(newRanges(slices.Clone(b)))
		for host := range 256 {
			address := netip.AddrFrom4([4]byte{10, 0, 0, byte(host)})
			has := func(p netip.Prefix) bool { return p.Contains(address) }
			if got, want := both.contains(address), slices.ContainsFunc(a, has) && slices.ContainsFunc(b, has); got != want {
				t.Fatalf("%v contains %s: %t, want %t", both, address, got, want)
			}
		}
	})
}

func TestEndpointsInOverlappingPodRangesAreNotUsed(t *testing.T) {
	batch := func(kind, key string, m proto.Message) feed.Batch {
		value, _ := model.Encode(m)
		return feed.Batch{Records: []*feed.Record{{Kind: kind, Key: key, Value: value}}}
	}
	report := func(pods ...string) feed.Batch {
		return batch(model.KindSourceReport, "k8s", &modelpb.SourceReport{Source: "k8s", PodRanges: pods})
	}
	for name, test := range map[string]struct {
		holder, newSpec, want string
		expired, reported     bool
	}{
		"in the older cluster":   {holder: "old", want: "10.2.0.2 10.1.0.1 10.1.0.3", reported: true},
		"in the younger cluster": {holder: "new", want: "10.1.0.2 10.2.0.2 10.1.0.3", reported: true},
		"in a third cluster":     {holder: "vms", want: "10.2.0.2 10.1.0.1 10.1.0.3", reported: true},
		"in two networks":        {newSpec: `, "network": "other"`, want: "10.1.0.2 10.2.0.2 10.1.0.1 10.1.0.3"},
		"the older has expired":  {holder: "vms", expired: true, want: "10.1.0.2 10.2.0.2 10.1.0.1 10.1.0.3"},
		"outside of spec.allow": {
			holder: "new", newSpec: `, "allow": {"namespaces": ["*"], "addresses": ["10.2.0.0/16"]}`, want: "10.2.0.2 10.1.0.1 10.1.0.3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := New()
			if test.holder != "" {
				c.Keep(test.holder)
			}
			join := func(cluster string, year int, spec string, addresses ...string) {
				c.Apply(feed.IntentID, feed.Batch{Records: []*feed.Record{
					{Kind: kindCenter, Key: "a", Value: []byte(`{"spec": {"region": "a"}}`)},
					{Kind: kindCluster, Key: cluster, Value: fmt.Appendf(nil,
						`{"metadata": {"creationTimestamp": "%d-01-01T00:00:00Z"}, "spec": {"center": "a"%s}}`, year, spec)},
				}})
				id, slice := model.FeedID(cluster, "k8s"), &modelpb.EndpointSlice{Service: "db", PortNames: []string{"sql"}}
				for _, a := range addresses {
					slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Address: a, Ports: []uint32{5432}})
				}
				c.Apply(id, batch(model.KindEndpointSlice, "db/0", slice))
				c.Apply(id, batch(model.KindService, "db", &modelpb.Service{
					Name: "db", Ports: []*modelpb.Port{{Name: "sql", Number: 5432, Protocol: modelpb.Protocol_PROTOCOL_TCP}},
				}))
			}
			used := func() string {
				var all []string
				s, _ := c.Service("db")
				for _, cluster := range s.Clusters {
					for e := range cluster.Endpoints("sql") {
						all = append(all, e.Address.String())
					}
				}
				return strings.Join(all, " ")
			}
			join("old", 2020, "", "10.1.0.1")
			join("new", 2021, test.newSpec, "10.1.0.2", "10.2.0.2")
			join("vms", 2022, "", "10.1.0.3")
			before := used()
			c.Apply("new/k8s", report("10.2.0.0/24", "10.1.0.0/24"))
			c.Apply("old/k8s", report("10.1.0.0/16"))
			if test.expired {
				c.Apply(feed.IntentID, batch(model.KindLiveness, "old", &modelpb.Liveness{Cluster: "old", State: modelpb.LivenessState_LIVENESS_STATE_EXPIRED}))
			}
			if got := used(); got != test.want {
				t.Errorf("callers use %s, want %s", got, test.want)
			}
			for cluster, other := range map[string]string{"old": "new", "new": "old"} {
				if got := fmt.Sprint(c.Overlaps()[cluster]); strings.Contains(got, other+" uses the pod ranges 10.1.0.0/24 too") != test.reported {
					t.Errorf("%s has the overlaps %s", cluster, got)
				}
			}
			if c.Apply("new/k8s", report("10.2.0.0/24")); used() != before || len(c.Overlaps()) > 0 {
				t.Errorf("without the overlap, callers use %s, want %s; reported: %v", used(), before, c.Overlaps())
			}
		})
	}
}
