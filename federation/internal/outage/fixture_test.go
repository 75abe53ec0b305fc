package outage

import (
	"iter"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/process/suite"
)

func TestMain(m *testing.M) { suite.SingleThreadedPackage(m) }

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// estate has the centers a1 and a2 in region a, and b1 in region b. Each has a cluster of the same name. The unit one runs in a1 with
// the store db, and the unit two in b1. The service orders is bound to them, and catalog is not.
type estate struct {
	v1alpha1.Lookup
	level    uint32
	centers  []*v1alpha1.Center
	clusters []*v1alpha1.Cluster
	policies []*v1alpha1.ServicePolicy
	users    *v1alpha1.Unitization
	db       *v1alpha1.Store
	facts    Facts
}

func (e *estate) Level() uint32                               { return e.level }
func (e *estate) Centers() iter.Seq[*v1alpha1.Center]         { return slices.Values(e.centers) }
func (e *estate) Clusters() iter.Seq[*v1alpha1.Cluster]       { return slices.Values(e.clusters) }
func (e *estate) Policies() iter.Seq[*v1alpha1.ServicePolicy] { return slices.Values(e.policies) }
func (e *estate) Stores() iter.Seq[*v1alpha1.Store]           { return slices.Values([]*v1alpha1.Store{e.db}) }
func (e *estate) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	return slices.Values([]*v1alpha1.Unitization{e.users})
}

func (e *estate) Center(name string) (*v1alpha1.Center, bool) {
	return e.centers[slices.IndexFunc(e.centers, func(c *v1alpha1.Center) bool { return c.Name == name })], true
}

func newEstate() *estate {
	e := &estate{level: v1alpha1.WritableLevel}
	owned := func(from, to int32, unit, center string) v1alpha1.OwnedRange {
		return v1alpha1.OwnedRange{ShardRange: v1alpha1.ShardRange{From: from, To: to}, Unit: unit, Cells: []string{unit + "." + center}, State: v1alpha1.RangeOpen}
	}
	e.users = &v1alpha1.Unitization{
		ObjectMeta: metav1.ObjectMeta{Name: "users", UID: "users"},
		Spec: v1alpha1.UnitizationSpec{
			Shards: 10, Guard: true, Isolation: v1alpha1.IsolationStop, Services: []v1alpha1.ServiceBinding{{Name: "orders", Type: v1alpha1.UnitSharded}},
			Units: []v1alpha1.Unit{
				{Name: "one", Type: v1alpha1.UnitSharded, Store: "db", Cells: []v1alpha1.Cell{{Center: "a1"}}},
				{Name: "two", Type: v1alpha1.UnitSharded, Cells: []v1alpha1.Cell{{Center: "b1"}}},
			},
		},
		Status: v1alpha1.UnitizationStatus{Ranges: []v1alpha1.OwnedRange{
			owned(0, 1, "one", "a1"), owned(2, 3, "one", "a1"), owned(4, 8, "two", "b1"), owned(9, 9, "one", "a1"),
		}},
	}
	e.db = &v1alpha1.Store{
		ObjectMeta: metav1.ObjectMeta{Name: "db", UID: "db"}, Status: v1alpha1.StoreStatus{Primary: "a1", State: v1alpha1.StoreOpen},
		Spec: v1alpha1.StoreSpec{Replication: v1alpha1.ReplicationSynchronous, Members: []v1alpha1.StoreMember{
			{Center: "a1", Cluster: "a1", Webhook: &v1alpha1.WebhookDriver{}}, {Center: "b1", Cluster: "b1", Webhook: &v1alpha1.WebhookDriver{}},
		}},
	}
	e.facts = Facts{
		Declared: e, Now: start, Up: time.Hour, Silence: map[string]time.Duration{}, Stores: []stores.Evidence{{Store: e.db}}, Drivers: map[string]string{"db": ""},
		Load: load.Live{Relays: map[string]time.Duration{}, Troubled: map[load.Key]load.Counts{}},
		Services: map[string]Presence{
			"orders":  {Clusters: []string{"a1", "b1"}, Cells: map[string][]string{"one.a1": {"a1"}, "two.b1": {"b1"}}},
			"catalog": {Clusters: []string{"a1", "b1"}},
		},
	}
	for _, name := range []string{"a1", "a2", "b1"} {
		e.centers = append(e.centers, &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.CenterSpec{Region: name[:1], Role: v1alpha1.CenterFull}})
		e.clusters = append(e.clusters, &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Center: name}})
		e.freeze(0, name)
	}
	return e
}

// freeze lets the agents and relays of some centers be silent.
func (e *estate) freeze(d time.Duration, centers ...string) {
	for _, center := range centers {
		e.facts.Silence[center], e.facts.Load.Relays[center] = d, d
	}
}

// fail lets some of 100 calls fail.
func (e *estate) fail(service, unit, from string, failed uint64) {
	e.facts.Load.Troubled[load.Key{Service: service, From: from, Unit: unit}] = load.Counts{Failed: failed, Succeeded: 100 - failed}
}
