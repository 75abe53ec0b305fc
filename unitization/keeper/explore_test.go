package keeper

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/link"
)

func order(action fence.Action, member string, token uint64, switchover string, step int) fence.Order {
	return fence.Order{Store: "orders", Action: action, Member: member, Token: token, Switchover: switchover, UID: switchover, Step: step}
}

// The orders of a store whose first primary is a. The switchover s1 is aborted, s2 moves the store to b, and s3 moves it back.
var (
	standing  = order(fence.Open, "a", 0, "", 0)
	fence1    = order(fence.Fence, "", 5, "s1", 1)
	catchUp1  = order(fence.CatchUp, "b", 5, "s1", 2)
	unfence1  = order(fence.Unfence, "a", 6, "s1", 3)
	fence2    = order(fence.Fence, "", 7, "s2", 1)
	catchUp2  = order(fence.CatchUp, "b", 7, "s2", 2)
	promote2  = order(fence.Promote, "b", 8, "s2", 3)
	open2     = order(fence.Open, "b", 9, "s2", 4)
	fence3    = order(fence.Fence, "", 10, "s3", 1)
	catchUp3  = order(fence.CatchUp, "a", 10, "s3", 2)
	promote3  = order(fence.Promote, "a", 11, "s3", 3)
	open3     = order(fence.Open, "a", 12, "s3", 4)
	allOrders = []fence.Order{standing, fence1, catchUp1, unfence1, fence2, catchUp2, promote2, open2, fence3, catchUp3, promote3, open3}
	// otherPromote2 contradicts promote2.
	otherPromote2 = order(fence.Promote, "a", 8, "s2", 3)
)

// newMachine returns the machine of a, which is the primary, of the standby b, or of c, which has writes that a lacks.
func newMachine(self string) *machine {
	w := &machine{self: self, holdsPermit: true, wasPrimary: self == "a", entitled: self == "a", intent: standing, permitEnds: map[uint64]time.Time{}}
	if self == "c" {
		w.own, w.protects = 1, func(o fence.Order) bool { return o.Token == 0 }
	}
	return w
}

func (w *machine) task(o fence.Order) fence.Task {
	t := fence.Task{Order: o, Self: w.self, Driver: "model", HoldsPermit: w.holdsPermit, Members: []fence.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	if w.maintained {
		t.Maintenance, t.Urgent = time.Unix(1e9, 0).UTC(), w.urgent && o.UID != ""
	}
	return t
}

// carry brings an order to the keeper, and waits for its answer. It checks that the answer, and the member's status, are true.
func (w *machine) carry(o fence.Order, wait time.Duration) (fence.State, error) {
	w.with(func() {
		if o.Token >= w.intent.Token {
			w.intent = o
		}
	})
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	defer context.AfterFunc(w.keeper.alive, cancel)()
	state, err := w.keeper.member.Carry(ctx, w.task(o))
	if err == nil {
		w.checkReport(o, state, true)
	}
	if errors.Is(err, link.ErrRefused) || o.At(w.self) == fence.CatchUp { // a fenced member that has the position needs no CatchUp
		return state, err
	}
	if errors.Is(err, fence.ErrLowerToken) && o.Token == otherPromote2.Token { // the status may be about the other order with this token
		return state, err
	}
	if status, err := w.keeper.member.Status(context.Background()); err == nil {
		w.checkReport(o, status, false)
	}
	return state, err
}

func (w *machine) checkReport(o fence.Order, s fence.State, isAnswer bool) {
	action := o.At(w.self)
	mine := o
	mine.Action = action
	w.mu.Lock()
	defer w.mu.Unlock()
	switch done := w.completed; {
	case w.keeper.dead:
	case mine.Obeyed(s) != nil && isAnswer:
		w.violate("the answer to %s doesn't fit it: %+v", action, s)
	case mine.Obeyed(s) != nil:
	case done == nil || done.Token != o.Token || isAnswer && done.At(w.self) != action || w.open != s.Open || w.promoting:
		w.violate("%s was reported, but not carried out", action)
	}
}

// event is something that happens to a member.
type event struct {
	name string
	do   func(*machine)
}

// brought is the arrival of an order. The next event comes after the answer, or after the wait.
func brought(o fence.Order, wait time.Duration) event {
	return event{fmt.Sprintf("%s for %s", marked(o), wait), func(w *machine) { _, _ = w.carry(o, wait) }}
}

// promoteByHand opens a closed database, and writes to it. It reports whether that was possible.
func (w *machine) promoteByHand(protects func(followed, o fence.Order) bool) (did bool) {
	time.Sleep(time.Second)
	w.with(func() {
		if did = w.exit != nil && !w.open; !did {
			return
		}
		// A keeper that died before it stored the end of Follow can't tell later writes from those that the order has given up.
		stored, _ := decodeMark(w.payload)
		if done := w.completed; (stored.Done || !w.keeper.dead) && w.source != "" && done != nil && *done == *w.newest {
			w.protects = func(o fence.Order) bool { return protects(*done, o) }
		}
		w.open, w.own, w.source = true, w.own+1, ""
	})
	return did
}

// checkClosedSoon follows a promotion by hand. A member whose order opens it may stay open for the rest of its permit.
func (w *machine) checkClosedSoon() {
	wait := 1200 * time.Millisecond
	w.with(func() {
		if o := w.newest; o != nil && o.Token == w.token && opens(o.At(w.self)) {
			wait = max(wait, time.Until(w.deadline))
		}
	})
	time.Sleep(wait)
	w.with(func() {
		if w.open && !w.byOrder && !w.keeper.dead {
			w.violate("the database stays open against its order")
		}
	})
}

var faults = []event{
	{"the fuse is killed", (*machine).boot},
	{"the keeper is replaced", func(w *machine) { w.replace(0) }},
	{"no keeper runs for 6s", func(w *machine) { w.replace(6 * time.Second) }},
	{"the server crashes", func(w *machine) {
		synctest.Wait() // the answer of a step that ends in this instant is still true
		w.with(func() { w.endServer(fuse.Exit{Err: errors.New("killed")}) })
	}},
	{"the database restarts its processes", func(w *machine) { w.with(func() { w.open, w.byOrder = false, false }) }},
	{"the servers decide a Fence that doesn't arrive", func(w *machine) { w.with(func() { w.intent = fence3 }) }},
	{"no permit arrives for 6s", func(w *machine) {
		w.with(func() { w.noPermits = true })
		time.Sleep(6 * time.Second)
		w.with(func() {
			if w.noPermits = false; w.open && w.holdsPermit {
				w.violate("the database is open after the end of its permit")
			}
		})
	}},
	{"the database is promoted by hand", func(w *machine) {
		if w.promoteByHand(func(followed, o fence.Order) bool { return o.UID == followed.UID }) {
			w.checkClosedSoon()
		}
	}},
	{"the database is promoted by hand while no keeper runs", func(w *machine) {
		w.promoteByHand(func(followed, o fence.Order) bool { return o == followed })
		w.boot()
	}},
	{"the database is promoted by hand between two keepers", func(w *machine) {
		w.promoteByHand(func(followed, o fence.Order) bool { return o == followed })
		w.replace(0)
		w.checkClosedSoon()
	}},
}

// events returns the faults, and all orders with these waits.
func events(waits ...time.Duration) []event {
	all := append([]event{brought(otherPromote2, time.Second)}, faults...)
	for _, o := range allOrders {
		for _, wait := range waits {
			all = append(all, brought(o, wait))
		}
	}
	return all
}

// story is what happens to one member.
type story struct {
	self    string
	events  []event
	crashAt int
	setting
}

// setting says how a story's Store is declared, and what follows its crash.
type setting struct {
	// alone says that only the keeper dies. The next one starts after gap.
	alone bool
	gap   time.Duration
	// maintained begins a maintenance after the first order, and urgent makes all switchovers Disasters.
	noPermit, maintained, urgent bool
}

var settings = []setting{
	{}, {alone: true}, {alone: true, gap: 6 * time.Second}, {alone: true, noPermit: true},
	{alone: true, maintained: true}, {alone: true, maintained: true, urgent: true},
}

func (s story) String() string {
	lines := []string{fmt.Sprintf("member %s, crash at point %d, %+v:", s.self, s.crashAt, s.setting)}
	for _, e := range s.events {
		lines = append(lines, e.name)
	}
	return strings.Join(lines, "\n\t")
}

// play returns the first violation in a story. At the end, the member must be able to follow, and then to become the primary.
func (s story) play(t *testing.T, broken breakage) (violation string) {
	synctest.Test(t, func(*testing.T) {
		w := newMachine(s.self)
		w.broken, w.crashAt, w.alone, w.holdsPermit, w.urgent = broken, s.crashAt, s.alone, !s.noPermit, s.urgent
		w.boot()
		defer w.shutDown()
		for _, e := range s.events {
			e.do(w)
			dead := false
			if w.with(func() { dead = w.keeper.dead }); dead {
				w.replace(s.gap)
			}
			w.with(w.checkPermit)
			w.maintained = s.maintained
		}
		w.with(func() { w.crashAt, w.maintained = 0, false })
		if s.alone {
			w.replace(0)
			w.checkClosedSoon() // stray writes that the keeper finds during s4 would wait for an operator
		} else {
			w.boot()
		}
		other := map[bool]string{true: "b", false: "a"}[s.self == "a"]
		for _, o := range []fence.Order{
			order(fence.Open, other, 20, "s4", 4), order(fence.Fence, "", 21, "s5", 1), order(fence.CatchUp, s.self, 21, "s5", 2),
			order(fence.Promote, s.self, 22, "s5", 3), order(fence.Open, s.self, 23, "s5", 4),
		} {
			if _, err := w.carry(o, time.Minute); err != nil {
				w.with(func() { w.violate("at the end, %s fails: %v", marked(o), err) })
			}
		}
		w.with(func() { violation = w.violation })
	})
	return violation
}

// stories returns every pair of events, a crash at every point of three switchovers in each setting, and random stories. It mixes them,
// so that a search soon meets each kind.
func stories(random int) (all []story) {
	first := brought(standing, time.Second)
	// The agent repeats an order after a crash, and may bring the previous one late.
	history := []event{first}
	for i, o := range allOrders[1:] {
		history = append(history, brought(o, time.Second), brought(allOrders[i], time.Second), brought(o, time.Second))
	}
	whole := events(time.Second)
	for _, self := range []string{"a", "b", "c"} {
		for _, x := range whole {
			for _, y := range whole {
				all = append(all, story{self: self, events: []event{first, x, y}})
			}
		}
		for point := range maxPoints {
			for _, in := range settings {
				all = append(all, story{self: self, events: history, crashAt: point, setting: in})
			}
			// The next keeper gets the next order, and never the interrupted one.
			all = append(all, story{self: self, events: whole[1+len(faults):], crashAt: point, setting: setting{alone: true}})
		}
	}
	hasty := events(0, 15*time.Millisecond, 35*time.Millisecond, time.Second)
	mishaps, orders := hasty[:1+len(faults)], hasty[1+len(faults):]
	r := rand.New(rand.NewPCG(1, 17))
	for range random {
		s := story{self: []string{"a", "a", "b", "c"}[r.IntN(4)], events: []event{first}, crashAt: r.IntN(maxPoints)}
		s.setting = settings[r.IntN(len(settings))]
		for at := 0; at < len(orders); at = max(at+r.IntN(14)-3, 0) { // orders mostly move on, but some are late and some are lost
			s.events = append(s.events, orders[at])
			if r.IntN(2) == 0 {
				s.events = append(s.events, mishaps[r.IntN(len(mishaps))])
			}
		}
		all = append(all, s)
	}
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// maxPoints is above the number of points in the three switchovers.
const maxPoints = 135

func TestTheStoriesCrashAtEveryPoint(t *testing.T) {
	for _, self := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			w := newMachine(self)
			w.boot()
			for _, o := range allOrders {
				brought(o, time.Second).do(w)
				time.Sleep(100 * time.Millisecond)
			}
			if w.shutDown(); w.points >= maxPoints {
				t.Errorf("member %s passes %d points: raise maxPoints", self, w.points)
			}
		})
	}
}

func TestNoOrderOfEventsBreaksARule(t *testing.T) {
	random, played := 600, 0
	if suite.Soak() {
		random = 100_000
	}
	for _, s := range stories(random) {
		if played++; suite.RaceDetector && played%5 != 0 { // a fifth of the stories reaches all the code
			continue
		}
		if violation := s.play(t, breakage{}); violation != "" {
			t.Fatalf("%s\n%s", violation, s)
		}
	}
	t.Logf("%d stories", played)
}

func TestPlantedBugsAreFound(t *testing.T) {
	suite.Planted(t)
	all := stories(1000)
	for name, c := range map[string]struct {
		broken breakage
		want   string
	}{
		"lowerToken":        {breakage{lowerToken: true}, "began after a newer order"},
		"earlierStep":       {breakage{earlierStep: true}, "began after a newer order"},
		"otherPrimary":      {breakage{otherPrimary: true}, "two primaries"},
		"noClaim":           {breakage{noClaim: true}, "neither promoted nor the primary"},
		"claimSurvives":     {breakage{claimSurvives: true}, "neither promoted nor the primary"},
		"discardsUnderZero": {breakage{discardsUnderZero: true}, "nobody had decided"},
		"discardsStray":     {breakage{discardsStray: true}, "nobody had decided"},
		"blind":             {breakage{blind: true}, "stays open against its order"},
		"staysObeyed":       {breakage{staysObeyed: true}, "doesn't fit it"},
		"reportsEarly":      {breakage{reportsEarly: true}, "reported, but not carried out"},
		"unlocksEarly":      {breakage{unlocksEarly: true}, "an earlier step ran"},
		"actsFirst":         {breakage{actsFirst: true}, "before its token was on disk"},
		"anyPermit":         {breakage{anyPermit: true}, "the permit"},
		"armsLate":          {breakage{armsLate: true}, "without a fuse"},
		"disarmsEarly":      {breakage{disarmsEarly: true}, "disarmed while the database was open"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, s := range all {
				if strings.Contains(s.play(t, c.broken), c.want) {
					return
				}
			}
			t.Errorf("no story shows %q", c.want)
		})
	}
}
