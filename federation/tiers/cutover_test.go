package tiers

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// entry is an instance as one source names it. Its cluster is named after its center, as in a1.
type entry struct {
	cluster, source, address string
	state                    modelpb.EndpointState
	weight                   uint32
}

// migration is a service with the sources vm, old and older. The last two are Registries.
type migration struct {
	entries []entry
	// percents has the cutover of each Registry that has one.
	percents map[string]int
	lost     map[string]bool
}

func (m *migration) add(cluster, source string, states ...modelpb.EndpointState) {
	for _, state := range states {
		m.entries = append(m.entries, entry{cluster, source, fmt.Sprintf("10.0.0.%d", len(m.entries)+1), state, 1})
	}
}

func randomMigration(random *rand.Rand) *migration {
	m := &migration{percents: map[string]int{"old": randomPercent(random)}, lost: map[string]bool{"old": random.IntN(8) == 0}}
	if random.IntN(4) == 0 {
		m.percents["older"] = randomPercent(random)
	}
	states := [][]modelpb.EndpointState{{ready}, {ready}, {ready, ready, unhealthy, draining}, {unhealthy, unhealthy, ready}}[random.IntN(4)]
	for _, center := range []string{"a", "b", "c"} {
		for range random.IntN(8) {
			cluster, sources := fmt.Sprint(center, random.IntN(2)), []string{"vm", "old", "old", "older"}
			m.add(cluster, sources[random.IntN(len(sources))], states[random.IntN(len(states))])
			last := &m.entries[len(m.entries)-1]
			last.weight = []uint32{1, 1, 3, 100}[random.IntN(4)]
			if twin := *last; random.IntN(6) == 0 && twin.source != "vm" {
				twin.cluster, twin.source = fmt.Sprint(center, random.IntN(2)), "vm"
				m.entries = append(m.entries, twin)
			}
		}
	}
	return m
}

func randomPercent(random *rand.Rand) int { return []int{0, 100, random.IntN(101)}[random.IntN(3)] }

// service merges the migration in a catalog. Center a is in one region, and b and c are in another.
func (m *migration) service(t *testing.T) *catalog.Service {
	t.Helper()
	c := catalog.New()
	declare := func(kind, name, spec string, args ...any) {
		c.Apply(feed.IntentID, feed.Batch{Records: []*feed.Record{{Kind: kind, Key: name, Value: fmt.Appendf(nil, `{"spec": `+spec+`}`, args...)}}})
	}
	for center, region := range map[string]string{"a": "east", "b": "west", "c": "west"} {
		declare("Center", center, `{"region": %q}`, region)
		declare("Cluster", center+"0", `{"center": %q}`, center)
		declare("Cluster", center+"1", `{"center": %q}`, center)
	}
	for name, percent := range m.percents {
		declare("Registry", name, `{"cutover": {"percent": %d}, "import": {"clusters":
			[{"name": "a0"}, {"name": "a1"}, {"name": "b0"}, {"name": "b1"}, {"name": "c0"}, {"name": "c1"}]}}`, percent)
	}
	record := func(kind, key string, message proto.Message) *feed.Record {
		value, err := model.Encode(message)
		if err != nil {
			t.Fatal(err)
		}
		return &feed.Record{Kind: kind, Key: key, Value: value}
	}
	service := record(model.KindService, "orders", &modelpb.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}})
	c.Apply("a0/vm", feed.Batch{Records: []*feed.Record{service}})
	for i, e := range m.entries {
		records := []*feed.Record{service, record(model.KindEndpointSlice, fmt.Sprint("orders/", i), &modelpb.EndpointSlice{
			Service: "orders", PortNames: []string{"grpc"},
			Endpoints: []*modelpb.Endpoint{{Address: e.address, Ports: []uint32{9000}, State: e.state, Weight: e.weight}},
		})}
		if m.lost[e.source] {
			records = append(records, record(model.KindSourceReport, e.source,
				&modelpb.SourceReport{Source: e.source, State: modelpb.SourceState_SOURCE_STATE_LOST}))
		}
		c.Apply(model.FeedID(e.cluster, e.source), feed.Batch{Records: records})
	}
	if rejected := c.Rejected(); len(rejected) > 0 {
		t.Fatal(rejected)
	}
	s, _ := c.Service("orders")
	return s
}

// instance is what the rules say about an address, from the entries alone.
type instance struct {
	center string
	// inside is a Registry with a cutover, or empty.
	inside string
	state  modelpb.EndpointState
	lost   bool
}

func (m *migration) instances() map[string]instance {
	all := map[string]instance{}
	for _, e := range m.entries {
		in := instance{center: e.cluster[:1], state: e.state}
		if _, twice := all[e.address]; !twice {
			if _, ok := m.percents[e.source]; ok {
				in.inside = e.source
			}
			in.lost = m.lost[e.source]
		}
		all[e.address] = in
	}
	return all
}

// placed is where Arrange puts an address.
type placed struct {
	priority int
	share    float64
}

// arrange returns the place of each address for callers in center a.
func (m *migration) arrange(t *testing.T, broken Breakage) (map[string]placed, error) {
	from, all := From{Region: "east", Center: "a", Broken: broken}, map[string]placed{}
	arranged, state := from.Arrange(from.Tiers(m.service(t), "grpc"))
	for priority, shares := range arranged {
		for _, share := range shares {
			for _, c := range share.Clusters {
				for _, e := range c.Endpoints {
					if e.State != state {
						continue
					}
					if _, twice := all[e.Address.String()]; twice {
						return nil, fmt.Errorf("%s occurs twice", e.Address)
					}
					all[e.Address.String()] = placed{priority, share.Load * c.Capacity(e) / share.Usable(state)}
				}
			}
		}
	}
	return all, nil
}

// share returns the part of the calls that goes to some instances.
func (m *migration) share(places map[string]placed, to func(instance) bool) (sum float64) {
	for address, in := range m.instances() {
		if p := places[address]; p.priority == 0 && to(in) {
			sum += p.share
		}
	}
	return sum
}

func near(a, b float64) bool { return math.Abs(a-b) < 1e-6 }

// check returns the first rule of cutovers that the arrangement breaks.
func (m *migration) check(t *testing.T, broken Breakage) error {
	places, err := m.arrange(t, broken)
	if err != nil {
		return err
	}
	instances := m.instances()
	all := slices.Collect(maps.Values(instances))
	anyReady := slices.ContainsFunc(all, func(in instance) bool { return in.state == ready })
	anyLive := slices.ContainsFunc(all, func(in instance) bool { return in.state == ready && !in.lost })
	for address, in := range instances {
		switch p, ok := places[address]; {
		case anyReady && ok != (in.state == ready):
			return fmt.Errorf("%s is %s, and is used: %t", address, in.state, ok)
		case ok && !(p.share > 0):
			return fmt.Errorf("%s has the share %v in its priority", address, p.share)
		case ok && anyLive && in.lost && p.priority == 0:
			return fmt.Errorf("%s gets calls although its registry is lost", address)
		}
	}
	if sum := m.share(places, func(instance) bool { return true }); len(places) > 0 && !near(sum, 1) {
		return fmt.Errorf("the shares add up to %v", sum)
	}
	other := &migration{entries: m.entries, lost: m.lost, percents: map[string]int{}}
	for name, percent := range m.percents {
		other.percents[name] = (percent + 37) % 101
	}
	otherPlaces, err := other.arrange(t, broken)
	if err != nil {
		return err
	}
	for _, center := range []string{"a", "b", "c"} {
		there := func(in instance) bool { return in.center == center }
		if got, want := m.share(places, there), other.share(otherPlaces, there); !near(got, want) {
			return fmt.Errorf("center %s gets %v of the calls, but %v with other percents", center, got, want)
		}
		if err := m.checkCenter(places, center); err != nil {
			return fmt.Errorf("center %s: %w", center, err)
		}
	}
	return nil
}

func (m *migration) checkCenter(places map[string]placed, center string) error {
	readyOn, unhealthyOn := map[string]bool{}, map[string]bool{}
	for _, in := range m.instances() {
		if in.center == center && !in.lost {
			readyOn[in.inside] = readyOn[in.inside] || in.state == ready
			unhealthyOn[in.inside] = unhealthyOn[in.inside] || in.state == unhealthy
		}
	}
	healthy := func(side string) bool { return readyOn[side] && !unhealthyOn[side] }
	whole := m.share(places, func(in instance) bool { return in.center == center })
	if center == "a" && slices.ContainsFunc([]string{"", "old", "older"}, healthy) && !near(whole, 1) {
		return fmt.Errorf("it has a healthy side, but keeps only %v of its callers' calls", whole)
	}
	if !healthy("") || unhealthyOn["old"] || unhealthyOn["older"] {
		return nil
	}
	wanted := 0
	for name, percent := range m.percents {
		if readyOn[name] {
			wanted += 100 - percent
		}
	}
	for name, percent := range m.percents {
		got := m.share(places, func(in instance) bool { return in.center == center && in.inside == name })
		if want := whole * float64(100-percent) / float64(max(100, wanted)); readyOn[name] && !near(got, want) {
			return fmt.Errorf("%v of the calls stay inside %s, want %v", got, name, want)
		}
	}
	return nil
}

func TestACutoverDividesTheCallsOfEachCenterAndMovesNoneBetweenCenters(t *testing.T) {
	for seed := range uint64(500) {
		m := randomMigration(rand.New(rand.NewPCG(seed, 0)))
		if err := m.check(t, 0); err != nil {
			t.Fatalf("seed %d: %v\n%+v", seed, err, m)
		}
	}
}

func TestPlantedBugsOfCutoversAreFound(t *testing.T) {
	suite.Planted(t)
	for name, broken := range map[string]Breakage{
		"the larger side gets more": BreakCutoverByCount, "calls move between centers": BreakCutoverCenters,
		"a failing side spills": BreakCutoverSpills, "no standby": BreakCutoverStandby, "lost registries are live": BreakSilentAlike,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(500) {
				if err := randomMigration(rand.New(rand.NewPCG(seed, 0))).check(t, broken); err != nil {
					t.Log(err)
					return
				}
			}
			t.Error("not found")
		})
	}
}

func TestAnUnhealthySidePassesCallsToTheOtherSideBeforeAnotherCenter(t *testing.T) {
	type states = []modelpb.EndpointState
	for name, test := range map[string]struct {
		percent           int
		inside, outside   states
		wantIn, wantThere float64
	}{
		"three quarters are enough":       {30, states{ready, ready, ready, unhealthy}, states{ready}, 0.7, 0},
		"half of the old ones fail":       {30, states{ready, unhealthy}, states{ready}, 0.49, 0},
		"half of the new ones fail":       {100, states{ready}, states{ready, unhealthy}, 0.3, 0},
		"the old ones are shut down":      {100, states{unhealthy, unhealthy, unhealthy}, states{ready}, 0, 0},
		"the new ones never become ready": {100, states{ready}, states{unhealthy, unhealthy}, 1, 0},
		"half of both fail":               {0, states{ready, unhealthy}, states{ready, unhealthy}, 0.7, 0.3},
	} {
		m := &migration{percents: map[string]int{"old": test.percent}}
		m.add("a0", "old", test.inside...)
		m.add("a1", "vm", test.outside...)
		m.add("b0", "vm", ready)
		places, err := m.arrange(t, 0)
		in, there := m.share(places, func(in instance) bool { return in.inside != "" }), m.share(places, func(in instance) bool { return in.center == "b" })
		if err != nil || !near(in, test.wantIn) || !near(there, test.wantThere) {
			t.Errorf("%s: got %v inside and %v in another center (%v), want %v and %v", name, in, there, err, test.wantIn, test.wantThere)
		}
	}
}

func TestCallersWithoutWeightsLoseASideOnlyIfItGetsNoCalls(t *testing.T) {
	for percent, want := range map[int][]string{0: {"a0"}, 30: {"a0", "a1"}, 100: {"a1"}} {
		m := &migration{percents: map[string]int{"old": percent}}
		m.add("a0", "old", ready)
		m.add("a1", "vm", ready)
		var got []string
		for _, c := range (From{Region: "east", Center: "a"}).Tiers(m.service(t), "grpc")[0].CutOver(ready)[0].Clusters {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("at %d percent: got %v, want %v", percent, got, want)
		}
	}
}
