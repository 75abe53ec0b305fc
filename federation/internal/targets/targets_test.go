package targets

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/model/modelpb"
)

// orders returns a service whose ten shards are in cell u.a. Each text has the instances of one of the cells u.a, u.b and u.c: r is ready, u
// unhealthy, d draining, l ready in a lane, s ready while its program starts, and n ready without having used its store.
func orders(t *testing.T, cells ...string) *catalog.Service {
	t.Helper()
	s := &catalog.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "grpc", Number: 1}}, Units: &catalog.Units{
		Unitization: "users", Ranges: []catalog.Range{{To: 9, Unit: "u", Cells: []string{"u.a"}}},
	}}
	for i, instances := range cells {
		center, slice := string(rune('a'+i)), &modelpb.EndpointSlice{Service: s.Name, PortNames: []string{"grpc"}}
		for j, letter := range instances {
			e := &modelpb.Endpoint{Address: fmt.Sprintf("10.0.%d.%d", i, j+1), Ports: []uint32{1}, Weight: 1, State: modelpb.EndpointState_ENDPOINT_STATE_READY}
			switch letter {
			case 'u':
				e.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
			case 'd':
				e.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
			case 's':
				e.Details = &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelNotServing: "starting"}}
			case 'l':
				e.Details = &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelLane: "test"}}
			case 'n':
				e.Details = &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelUnusedStore: "db"}}
			}
			slice.Endpoints = append(slice.Endpoints, e)
		}
		packed, err := catalog.NewSlice(slice)
		if err != nil {
			t.Fatal(err)
		}
		s.Units.Cells = append(s.Units.Cells, &catalog.Cell{Name: "u." + center, Unit: "u", Center: center,
			Clusters: []catalog.ClusterEndpoints{{Cluster: center, Center: center, Slices: []*catalog.Slice{packed}}}})
	}
	return s
}

// look returns the cells at a second after the start.
func look(before Cells, second int64, s *catalog.Service) Cells {
	c := Cells{at: time.Unix(second, 0), bound: map[string][]string{"users": {"orders"}}}
	if s != nil {
		c.services = catalog.Snapshot{s.Name: s}
	}
	c.count(before, second > 0)
	return c
}

func move(shards int32, from, to string) []v1alpha1.PlannedMove {
	return []v1alpha1.PlannedMove{{Unitization: "users", ShardRange: v1alpha1.ShardRange{To: shards - 1}, Cells: strings.Fields(from), ToCells: strings.Fields(to)}}
}

func reports() Reports {
	return Reports{Networks: []string{"", "cloud"}, Load: func(string) load.Load {
		return load.Load{Known: true, Rates: map[load.Key]load.Rate{{Unit: "u", Center: "a"}: {Issued: 300}}}
	}}
}

func TestEachShortfallOfATargetIsNamed(t *testing.T) {
	capacity := func(s *catalog.Service) {
		s.Policy = &v1alpha1.ServicePolicySpec{Capacity: &v1alpha1.Capacity{CallsPerInstance: 100}}
	}
	for name, c := range map[string]struct {
		target      string
		shards      int32
		change      func(*catalog.Service)
		light, says string
	}{
		"as many instances":    {"rrr", 10, nil, answers.Green, ""},
		"none":                 {"", 10, nil, answers.Red, "no registry lists one"},
		"unhealthy":            {"uu", 10, nil, answers.Red, "health checks fail"},
		"draining or in lanes": {"dl", 10, nil, answers.Red, "no instance is ready"},
		"silent":               {"rrr", 10, func(s *catalog.Service) { s.Units.Cells[1].Clusters[0].Silent = true }, answers.Red, "is silent"},
		"partly ready":         {"rrru", 10, nil, answers.Yellow, "only 3 of 4"},
		"an unused store":      {"rrn", 10, nil, answers.Yellow, "never connected to the local address of store db"},
		"fewer":                {"r", 10, nil, answers.Yellow, "have 3 instances now, and would have 1"},
		"fewer for few shards": {"r", 3, nil, answers.Green, ""},
		"overloaded":           {"rr", 7, capacity, answers.Yellow, "210 calls/s would exceed the capacity of 200"},
		"within its capacity":  {"rr", 6, capacity, answers.Green, ""},
		"in another network":   {"rrr", 10, func(s *catalog.Service) { s.Units.Cells[1].Clusters[0].Network = "cloud" }, answers.Yellow, "can't reach"},
	} {
		s := orders(t, "rrr", c.target)
		if c.change != nil {
			c.change(s)
		}
		cells, plan := look(Cells{}, 1, s), move(c.shards, "u.a", "u.b")
		got := cells.Explain(plan, reports())
		if len(got) != 1 || got[0].Light != c.light || !strings.Contains(strings.Join(got[0].Problems, ";"), c.says) {
			t.Errorf("%s: got %+v, want %s with %q", name, got, c.light, c.says)
		}
		if why := cells.Obstacle(plan); (why != "") != (c.light == answers.Red) {
			t.Errorf("%s: got the obstacle %q for a light that is %s", name, why, c.light)
		}
	}
}

func TestOnlyAMoveThatNeedsAnEmptyCellIsStopped(t *testing.T) {
	cells := look(Cells{}, 1, orders(t, "r", "", "r"))
	for _, c := range []struct {
		from, to          string
		lacking, unserved int
	}{
		{"u.a", "u.b", 1, 1},
		{"u.a", "u.b u.c", 1, 0},
		{"u.a u.b", "u.b", 1, 1},
		{"u.a u.b u.c", "u.b u.c", 0, 0},
		{"u.b", "u.b", 0, 1}, // only the store moves
		{"u.b", "u.a", 0, 0},
	} {
		plan := move(10, c.from, c.to)
		if lacking, unserved := cells.Lacking(plan), cells.Unserved(plan); len(lacking) != c.lacking || len(unserved) != c.unserved {
			t.Errorf("got lacking %v and unserved %v, want %+v", lacking, unserved, c)
		}
	}
	cells, plan := look(Cells{}, 1, nil), move(10, "u.a", "u.b")
	if got := cells.Explain(plan, reports()); got[0].Light != answers.Yellow || len(cells.Lacking(plan)) > 0 {
		t.Errorf("a service that runs nowhere: got %+v, want only a warning", got)
	}
}

func TestThePauseAfterAnOutageGrowsWithItAndEnds(t *testing.T) {
	type seen struct {
		second    int64
		instances string
	}
	for name, c := range map[string]struct {
		history []seen
		want    time.Duration
	}{
		"short":                   {[]seen{{1, "r"}, {10, "u"}, {30, "r"}}, 20*time.Second + noticeDelay},
		"long":                    {[]seen{{10, "u"}, {3600, "r"}, {3604, "r"}}, 140 * time.Second},
		"over":                    {[]seen{{10, "u"}, {3600, "r"}, {3744, "r"}}, 0},
		"a short after a long":    {[]seen{{10, "u"}, {3600, "r"}, {3602, "u"}, {3604, "r"}}, 140 * time.Second},
		"scaled from zero":        {[]seen{{10, ""}, {3600, "r"}}, 0},
		"the server just started": {[]seen{{0, "u"}, {2, "r"}}, 0},
	} {
		var cells Cells
		for _, s := range c.history {
			cells = look(cells, s.second, orders(t, "r", s.instances))
		}
		r, plan := reports(), move(10, "u.a", "u.b")
		r.Pauses = cells.Pauses()
		if got, why := cells.Explain(plan, r)[0], cells.Obstacle(plan); got.Reconnect != c.want || (why != "") != (c.want > 0) {
			t.Errorf("%s: got %+v and the obstacle %q, want a pause of %s", name, got, why, c.want)
		}
	}
}

func TestServersThatAllJustStartedSayThatThePauseIsUnknown(t *testing.T) {
	r := reports()
	r.Watched = 44 * time.Second
	got := look(Cells{}, 44, orders(t, "r", "r")).Explain(move(10, "u.a", "u.b"), r)[0]
	if got.Reconnect != 100*time.Second || !strings.Contains(got.Problems[0], "unknown") {
		t.Errorf("got %+v, want an unknown pause of at most 100s", got)
	}
}

func TestTheLoadOfADeadCellIsUnknown(t *testing.T) {
	s := orders(t, "uuu", "r")
	s.Policy = &v1alpha1.ServicePolicySpec{Capacity: &v1alpha1.Capacity{CallsPerInstance: 100}}
	r := Reports{Load: func(string) load.Load { return load.Load{Known: true} }}
	if got := look(Cells{}, 1, s).Explain(move(10, "u.a", "u.b"), r)[0]; got.Load != nil || got.Light != answers.Yellow {
		t.Errorf("got %+v, want no load, and a warning about fewer instances", got)
	}
}

func TestATargetWhoseGuardsHaveNoRelayIsNotGreen(t *testing.T) {
	cells, r := look(Cells{}, 1, orders(t, "r", "r", "r")), reports()
	r.Relayless = map[string][]string{"users": {"a", "b"}}
	for cell, want := range map[string]string{"u.b": answers.Yellow, "u.c": answers.Green} {
		if got := cells.Explain(move(10, "u.a", cell), r)[0]; got.Light != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestATargetWithoutARunningGuardIsNotGreen(t *testing.T) {
	cells, r := look(Cells{}, 1, orders(t, "r", "r", "r")), reports()
	r.Relayless, r.Guarded = map[string][]string{"users": nil}, load.Guarded{"u.c": true}
	for cell, want := range map[string]string{"u.b": answers.Yellow, "u.c": answers.Green} {
		if got := cells.Explain(move(10, "u.a", cell), r)[0]; got.Light != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestAProgramServesOnlyIfAReadyInstanceRunsItWithItsStore(t *testing.T) {
	const starting, unused = "orders is not serving in cluster b (starting)", "never connected to the local address of store db in cluster b"
	for instances, want := range map[string]string{"s": starting, "su": starting, "sn": unused, "sr": "", "nr": "", "r": "", "u": "", "": ""} {
		got := look(Cells{}, 1, orders(t, "r", instances)).NotServing(move(10, "u.a", "u.b"))
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("instances %q: got %q, want %q", instances, got, want)
		}
	}
}
