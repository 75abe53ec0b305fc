package sim

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// shape is the kind of an estate with keepers.
type shape string

// The shapes.
const (
	trio      shape = "three members"
	pair      shape = "a pair"
	twoStores shape = "a unit with two stores"
	keptUnit  shape = "a unit with isolation Keep"
)

var shapes = []shape{trio, pair, twoStores, keptUnit}

// layout lists the stores of a shape, and the centers that have a keeper for each of them.
type layout struct {
	stores  []string
	centers []string
	// members are the centers in the first spec.
	members []string
}

// firstPrimary is the primary of every store at the start.
const firstPrimary = "hz-a"

// keeperServers are the servers of an estate with keepers.
var keeperServers = []string{"hz-a", "sh-a", "sz-a"}

// layout puts the member in the other region first, so that no failover finds the nearest one by luck. A pair has a
// third keeper, which an edit can make a member.
func (s shape) layout() layout {
	three, two := []string{"sh-a", "hz-a", "hz-b"}, []string{"sh-a", "hz-a"}

	switch s {
	case pair:
		return layout{stores: []string{"db"}, centers: three, members: two}
	case twoStores:
		return layout{stores: []string{"db", "other"}, centers: two, members: two}
	}
	return layout{stores: []string{"db"}, centers: three, members: three}
}

// keepers is an estate whose stores have real keepers, on modelled machines. The oracle's mu guards the whole model.
type keepers struct {
	*estate
	layout
	shape shape
	all   []*store
	// hostOf has the hosts by IP address, because agents and keepers resolve the name of a keeper with DNS.
	hostOf map[string]string

	// begun counts the faults so far, and active those that last. calmSince is the end of the last one.
	begun, active int
	calmSince     time.Time
	// off counts, by host, the faults that keep a server or an agent down.
	off map[string]int
	// operators counts the calls of operator.
	operators uint64
	// admitted is when a guard last admitted a write.
	admitted time.Time
}

func newKeepers(t *testing.T, s schedule, p plant) *keepers {
	t.Helper()
	p.newest, p.changes = true, 24*time.Hour // registries have no part in this

	e := newServers(t, s.Seed, keeperServers, p)
	k := &keepers{estate: e, shape: s.Shape, layout: s.Shape.layout(), hostOf: map[string]string{}, off: map[string]int{}}
	e.keepers = k

	for _, center := range k.layout.centers {
		var relays []feed.Peer
		if s.Shape == keptUnit && slices.Contains(cellCenters, center) {
			relays = append(relays, k.newCell(center))
		}
		e.newWriter(center, relays)
	}
	for _, name := range k.layout.stores {
		k.all = append(k.all, k.newStore(name))
	}

	e.startAll()
	return k
}

// dialer returns the dial function of a process that may call keepers.
func (k *keepers) dialer(p *endpoint) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if ip, port, _ := net.SplitHostPort(address); k.hostOf[ip] != "" {
			address = net.JoinHostPort(k.hostOf[ip], port)
		}
		return p.dial(ctx, address)
	}
}

// locked runs f with the lock of the model.
func (k *keepers) locked(f func()) {
	k.oracle.mu.Lock()
	defer k.oracle.mu.Unlock()
	f()
}

// declared returns the leader's copy of a Store, or nil.
func (k *keepers) declared(name string) *v1alpha1.Store {
	l := k.leader()
	if l == nil {
		return nil
	}

	s, _ := l.core.Backend().State().View().Lookup().Store(name)
	return s
}

// runKeepers runs a schedule in an estate with keepers. It is called in the bubble.
func (o *outcomeOf) runKeepers(t *testing.T, s schedule, p plant) {
	t.Helper()
	k := newKeepers(t, s, p)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	var busy sync.WaitGroup
	busy.Go(func() { k.write(ctx) })
	busy.Go(func() {
		k.declare(ctx)
		k.suffer(ctx, s)
	})

	k.until(s.Length - settles/2)
	if k.oracle.quiet() {
		k.recovered()
		k.agree()
	}
	cancel()
	busy.Wait()

	o.simulated = k.now()
	k.stop()
	o.counts, o.violations = maps.Clone(k.oracle.counts), k.oracle.violations
	o.counts[fmt.Sprint("keepers: estates with ", s.Shape)]++
	o.tally(k.estate)
	o.journal = k.journal.String()
}

// recovered checks that each store is whole again after the last fault, with its guarantee.
func (k *keepers) recovered() {
	within, cancel := context.WithTimeout(context.Background(), 2*settles)
	defer cancel()

	for _, s := range k.all {
		if !await(within, time.Second, s.whole) {
			k.oracle.violated("store %s is not whole after the last fault: %s", s.name, toJSON(k.declared(s.name)))
		}
	}
}

// whole reports whether the store is open and not degraded, and all members follow its primary.
func (s *store) whole() (whole bool) {
	declared := s.declared(s.name)
	if declared == nil || declared.Status.Switchover != "" || declared.Status.Degraded != "" {
		return false
	}

	s.locked(func() {
		primary := s.machines[declared.Status.Primary]
		astray := func(m v1alpha1.StoreMember) bool {
			return m.Center != primary.center && !s.machines[m.Center].votes(primary)
		}
		whole = primary.open && !slices.ContainsFunc(declared.Spec.Members, astray)
	})
	return whole
}

func TestAMemberThatMissedADisasterWithALossTakesOverLater(t *testing.T) {
	suite.Long(t)
	at := func(seconds time.Duration) time.Duration { return keepersBegin + seconds*time.Second }

	// An edit removes hz-b. It goes on copying from hz-a, until a Disaster gives up the last writes of hz-a.
	o := simulate(t, schedule{Seed: firstSeed(t), Shape: trio, Length: 300 * time.Second, Faults: []fault{
		{Kind: serversCut, On: "hz-a", At: at(0), For: 40 * time.Second},
		{Kind: serversCut, On: "hz-b", At: at(0), For: 40 * time.Second},
		{Kind: swapStandby, On: "hz-b", At: at(1), For: time.Second},
		{Kind: forcedMove, On: "sh-a", At: at(5), For: 20 * time.Second},
		{Kind: plannedMove, On: "hz-a", At: at(70), For: 10 * time.Second},
		{Kind: machineDies, On: "hz-a", At: at(120), For: 20 * time.Second},
		{Kind: swapStandby, On: "sh-a", At: at(121), For: time.Second},
		{Kind: plannedMove, On: "hz-b", At: at(135), For: 10 * time.Second},
	}}, plant{})
	if len(o.violations) > 0 {
		t.Fatalf("%v\nkept in %s", o.violations, keep(t, o))
	}

	if moves, losses := o.counts["keepers: moves begun, Planned"], o.counts[acceptedLosses]; moves != 2 || losses != 1 {
		t.Errorf("got %d planned moves and %d accepted losses, want 2 and 1", moves, losses)
	}
}

func TestASecondCrashWithinAMinuteFailsOverAtOnce(t *testing.T) {
	suite.Long(t)
	o := simulate(t, schedule{Seed: firstSeed(t), Shape: trio, Length: 150 * time.Second, Faults: []fault{
		{Kind: serverCrashes, On: thePrimary, At: keepersBegin + 815*time.Millisecond, For: time.Second},
		{Kind: serverCrashes, On: thePrimary, At: keepersBegin + 39562*time.Millisecond, For: time.Second},
	}}, plant{})
	if len(o.violations) > 0 {
		t.Fatalf("%v\nkept in %s", o.violations, keep(t, o))
	}

	if got := o.counts[failovers]; got != 1 {
		t.Errorf("got %d failovers, want 1", got)
	}
}

func TestAStoreOutlivesItsServersAndThenItsPrimary(t *testing.T) {
	for _, in := range shapes {
		t.Run(string(in), func(t *testing.T) {
			if in != trio {
				suite.Long(t)
			}

			o := simulate(t, schedule{Seed: firstSeed(t), Shape: in, Length: 190 * time.Second, Faults: []fault{
				{Kind: serversDown, On: thePrimary, At: keepersBegin, For: 20 * time.Second},
				{Kind: machineDies, On: thePrimary, At: 90 * time.Second, For: 50 * time.Second},
			}}, plant{})
			if len(o.violations) > 0 {
				t.Fatalf("%v\nkept in %s", o.violations, keep(t, o))
			}

			for what, want := range map[string]int{wentOn: 1, resumed: 1, failovers: len(in.layout().stores)} {
				if got := o.counts[what]; got != want {
					t.Errorf("%s: got %d, want %d", what, got, want)
				}
			}
		})
	}
}
