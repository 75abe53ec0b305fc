package autoscaling

import (
	"errors"
	"maps"
	"math"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

var errNoIntent = errors.New("no intent yet")

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// plan returns a shift that plans load for catalog.shop in one center.
func plan(center string, calls uint64, clusters uint32) *modelpb.Shift {
	return &modelpb.Shift{Services: []*modelpb.ShiftedService{
		{Name: "catalog.shop", Planned: []*modelpb.PlannedLoad{{Center: center, CallsPerSecond: calls, Clusters: clusters}}},
	}}
}

// loadOf returns the load of a cluster in hz-a that exports orders.shop. With nil, the shifts are unknown.
func loadOf(t testing.TB, shifts map[string]*modelpb.Shift) Load {
	set, err := feed.OpenSet("", feed.Options{})
	check(t, err)
	_, err = set.Log("k8s/kubernetes").Begin(1, []feed.Change{
		{Kind: model.KindService, Key: "orders.shop", Value: []byte{}}, {Kind: model.KindEndpointSlice, Key: "orders.shop/1", Value: []byte{}},
	})
	check(t, err)
	return Load{Cluster: "k8s", Center: "hz-a", Feeds: set, Shifts: func() (map[string]*modelpb.Shift, error) {
		if shifts == nil {
			return nil, errNoIntent
		}
		return shifts, nil
	}}
}

func TestAClusterPreparesForItsPartOfTheCentersLoad(t *testing.T) {
	for name, c := range map[string]struct {
		shifts []*modelpb.Shift
		want   uint64
	}{
		"equal parts":          {[]*modelpb.Shift{plan("hz-a", 900, 3)}, 300},
		"rounded up":           {[]*modelpb.Shift{plan("hz-a", 901, 3)}, 301},
		"another center":       {[]*modelpb.Shift{plan("sh-a", 900, 1)}, 0},
		"the highest of three": {[]*modelpb.Shift{plan("hz-a", 900, 3), plan("hz-a", 500, 1), plan("sh-a", 900, 1)}, 500},
		"no overflow":          {[]*modelpb.Shift{plan("hz-a", math.MaxUint64, 2)}, 1 << 63},
	} {
		if got, named := Planned("hz-a", c.shifts...)["catalog.shop"]; got != c.want || !named {
			t.Errorf("%s: got %d, %t, want %d", name, got, named, c.want)
		}
	}
}

func TestTheMetricIsZeroWithoutAShiftAndAbsentWhileUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		shifts map[string]*modelpb.Shift
		want   map[string]float64
	}{
		"unknown":  {nil, nil},
		"no shift": {map[string]*modelpb.Shift{}, map[string]float64{"orders.shop": 0}},
		"a shift":  {map[string]*modelpb.Shift{"sale": plan("hz-a", 900, 2)}, map[string]float64{"orders.shop": 0, "catalog.shop": 450}},
	} {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(loadOf(t, c.shifts))
		families, err := registry.Gather()
		check(t, err)
		got := map[string]float64{}
		for _, family := range families {
			for _, m := range family.GetMetric() {
				got[m.GetLabel()[1].GetValue()] = m.GetGauge().GetValue()
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
