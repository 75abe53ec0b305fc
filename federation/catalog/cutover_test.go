package catalog

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// oldRegistry returns the Registry "old" with some fields beside its import into cluster a.
func oldRegistry(fields string) feed.Change {
	return feed.Change{Kind: kindRegistry, Key: "old", Value: []byte(`{"spec": {"import": {"clusters": [{"name": "a"}]}, ` + fields + `}}`)}
}

// instancesAt returns the service orders with instances at 10.0.0.N.
func instancesAt(numbers ...int) []feed.Change {
	slice := &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"}}
	for _, n := range numbers {
		slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Address: fmt.Sprint("10.0.0.", n), Ports: []uint32{9000}})
	}
	return []feed.Change{service("orders", 1, port("grpc", 9000)), {Kind: model.KindEndpointSlice, Key: "orders/0", Value: encode(slice)}}
}

func lostReport(source string) feed.Change {
	return feed.Change{Kind: model.KindSourceReport, Key: source,
		Value: encode(&modelpb.SourceReport{Source: source, State: modelpb.SourceState_SOURCE_STATE_LOST})}
}

// endpointsThat lists the matching endpoints of orders, each as its cluster and the last byte of its address.
func endpointsThat(c *Catalog, match func(Endpoint) bool) string {
	var all []string
	s, _ := c.Service("orders")
	for _, cluster := range s.Clusters {
		for e := range cluster.Endpoints("grpc") {
			if match(e) {
				all = append(all, fmt.Sprint(cluster.Cluster, e.Address.As4()[3]))
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// migrating returns which endpoints are inside a lost registry, and which are lost. Another source of its cluster names 2, and another
// cluster names 3. Cluster b has a source with the Registry's name, but doesn't import the Registry.
func migrating(broken breakage) (inside, lost string) {
	c := declared("a", "b")
	c.broken = broken
	c.Apply(feed.IntentID, batch(oldRegistry(`"cutover": {"percent": 30}`)))
	c.Apply("a/old", batch(append(instancesAt(1, 2, 3), lostReport("old"))...))
	c.Apply("a/vm", batch(instancesAt(2, 4)...))
	c.Apply("b/old", batch(instancesAt(3, 5)...))
	return endpointsThat(c, func(e Endpoint) bool { return e.Side != Outside }), endpointsThat(c, func(e Endpoint) bool { return e.Lost })
}

const wantInside, wantLost = "a1", "a1 a3"

func TestAnEndpointThatAnotherSourceNamesIsNeitherInsideNorLost(t *testing.T) {
	if inside, lost := migrating(0); inside != wantInside || lost != wantLost {
		t.Errorf("got %q inside and %q lost, want %q and %q", inside, lost, wantInside, wantLost)
	}
}

func TestPlantedBugsOfMarksAreFound(t *testing.T) {
	suite.Planted(t)
	for name, broken := range map[string]breakage{"a lost registry counts as live": breakLost, "other sources don't count": breakUnmark} {
		if inside, lost := migrating(broken); inside == wantInside && lost == wantLost {
			t.Errorf("%s: not found", name)
		}
	}
}

func TestTheSameAddressInAnotherNetworkIsAnotherInstance(t *testing.T) {
	c := declared("a", "b")
	c.Apply(feed.IntentID, batch(oldRegistry(`"cutover": {"percent": 30}`),
		feed.Change{Kind: kindCluster, Key: "b", Value: []byte(`{"spec": {"center": "b", "network": "cloud"}}`)}))
	c.Apply("a/old", batch(instancesAt(1)...))
	c.Apply("b/vm", batch(instancesAt(1)...))
	if got := endpointsThat(c, func(e Endpoint) bool { return e.Side != Outside }); got != "a1" {
		t.Errorf("got %q inside, want a1", got)
	}
}

func TestARegistryChangesItsServicesOnlyThroughItsCutover(t *testing.T) {
	c := declared("a")
	c.Apply("a/old", batch(instancesAt(1)...))
	c.Apply("a/vm", batch(service("carts", 1, port("grpc", 9000))))
	reset := batch(
		feed.Change{Kind: kindCenter, Key: "a", Value: c.intent.centers["a"].value},
		feed.Change{Kind: kindCluster, Key: "a", Value: c.intent.clusters["a"].value})
	reset.Reset = true
	var before []Cutover
	for _, step := range []struct {
		what  string
		batch feed.Batch
		want  []Cutover
	}{
		{"no cutover", batch(oldRegistry(`"tls": true`)), nil},
		{"0 percent", batch(oldRegistry(`"cutover": {"percent": 0}`)), []Cutover{{"old", 0}}},
		{"30 percent", batch(oldRegistry(`"cutover": {"percent": 30}`)), []Cutover{{"old", 30}}},
		{"another field", batch(oldRegistry(`"cutover": {"percent": 30}, "tls": true`)), []Cutover{{"old", 30}}},
		{"a record that is refused", batch(oldRegistry(`"cutover": {"percent": 101}`)), []Cutover{{"old", 30}}},
		{"the deletion", batch(feed.Change{Kind: kindRegistry, Key: "old"}), nil},
		{"100 percent", batch(oldRegistry(`"cutover": {"percent": 100}`)), []Cutover{{"old", 100}}},
		{"a reset without it", reset, nil},
	} {
		var want []string
		if !slices.Equal(before, step.want) {
			want = []string{"orders"}
		}
		changed := c.Apply(feed.IntentID, step.batch)
		if s, _ := c.Service("orders"); !slices.Equal(s.Cutovers, step.want) || !slices.Equal(changed, want) {
			t.Errorf("%s: got %v and the changes %v, want %v and %v", step.what, s.Cutovers, changed, step.want, want)
		}
		before = step.want
	}
}

func TestASourceIsLostWhileItsOwnFeedSaysSo(t *testing.T) {
	c := declared("a")
	c.Apply("a/vm", batch(instancesAt(2)...))
	reset := batch(instancesAt(1)...)
	reset.Reset = true
	for _, step := range []struct {
		what  string
		batch feed.Batch
		want  string
	}{
		{"a report about another source", batch(append(instancesAt(1), lostReport("vm"))...), ""},
		{"its report", batch(lostReport("old")), "a1"},
		{"the deletion", batch(feed.Change{Kind: model.KindSourceReport, Key: "old"}), ""},
		{"its next report", batch(lostReport("old")), "a1"},
		{"a reset without it", reset, ""},
	} {
		changed := c.Apply("a/old", step.batch)
		if got := endpointsThat(c, func(e Endpoint) bool { return e.Lost }); got != step.want || len(changed) != 1 {
			t.Errorf("%s: got %q lost and the changes %v, want %q and one change", step.what, got, changed, step.want)
		}
	}
}
