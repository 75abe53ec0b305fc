package redis

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

const ordersKey = "/dubbo/shop.Orders/providers"

// story is one hash of Dubbo, a ledger that reads it, and the instances that its observer has.
type story struct {
	ledger *ledger
	now    time.Time
	hash   map[string]string
	shown  map[string]bool
}

func newStory(f faults) *story {
	l := dubboLayout(*(*v1alpha1.RedisRegistry)(nil).WithDefaults().Dubbo, 1)
	return &story{ledger: newLedger(l, f), now: time.UnixMilli(1.8e12), hash: map[string]string{}, shown: map[string]bool{}}
}

func providerURL(port int, query string) string {
	return fmt.Sprintf("dubbo://10.0.0.1:%d/shop.Orders?%s", port, query)
}

// renew writes a URL as a provider whose clock is off by skew.
func (s *story) renew(url string, skew time.Duration) {
	s.hash[url] = strconv.FormatInt(s.now.Add(skew+time.Minute).UnixMilli(), 10)
}

func (s *story) items() (items []item) {
	for text, beside := range s.hash {
		items = append(items, item{text: text, beside: beside})
	}
	return items
}

// read lets time pass, and then reads the hash.
func (s *story) read(after time.Duration, announced bool) {
	s.now = s.now.Add(after)
	c := s.ledger.update(ordersKey, s.items(), s.now, announced)
	s.ledger.start()
	for _, e := range c.put {
		s.shown[e.ID] = true
	}
	for _, e := range c.deleted {
		delete(s.shown, e.ID)
	}
}

func (s *story) want(when string, ports ...int) error {
	var want []string
	for _, port := range ports {
		want = append(want, fmt.Sprint("10.0.0.1:", port))
	}
	if got := slices.Sorted(maps.Keys(s.shown)); !slices.Equal(got, want) {
		return fmt.Errorf("%s: got %v, want %v", when, got, want)
	}
	return nil
}

func slowClockLives(s *story) error {
	s.read(0, false)
	for range 10 {
		s.renew(providerURL(1, ""), -5*time.Minute)
		s.read(30*time.Second, false)
		if err := s.want("after a renewal by a slow clock", 1); err != nil {
			return err
		}
	}
	return nil
}

func killedProviderEnds(s *story) error {
	s.renew(providerURL(1, ""), 5*time.Minute)
	s.renew(providerURL(2, "dynamic=false"), -time.Hour)
	s.read(0, false)
	s.read(59*time.Second, false)
	if err := s.want("after one missed renewal", 1, 2); err != nil {
		return err
	}
	s.read(2*time.Second, false)
	if err := s.want("after two missed renewals", 2); err != nil {
		return err
	}
	s.ledger.restart(s.now)
	s.read(0, false)
	return s.want("after a new connection", 2)
}

func oldEntryWaits(s *story) error {
	s.renew(providerURL(1, ""), -5*time.Minute)
	s.renew(providerURL(2, ""), -5*time.Minute)
	s.read(0, false)
	if err := s.want("at the start"); err != nil {
		return err
	}
	s.renew(providerURL(2, ""), -4*time.Minute)
	s.read(30*time.Second, false)
	return s.want("after the first renewal", 2)
}

func silentLossWaits(s *story) error {
	s.renew(providerURL(1, ""), 0)
	s.renew(providerURL(2, "dynamic=false"), 0)
	s.read(0, false)
	clear(s.hash)
	s.renew(providerURL(3, ""), 0)
	s.read(time.Second, false)
	if err := s.want("after a flush and one registration", 1, 2, 3); err != nil {
		return err
	}
	s.renew(providerURL(3, ""), 0)
	s.renew(providerURL(1, ""), 0)
	s.read(61*time.Second, false)
	if err := s.want("a session later", 1, 3); err != nil {
		return err
	}
	delete(s.hash, providerURL(3, ""))
	s.read(0, true)
	return s.want("after an announced removal", 1)
}

var stories = map[string]struct {
	tell func(*story) error
	bug  faults
}{
	"a provider with a slow clock lives":            {slowClockLives, faults{trustWritersClock: true}},
	"a killed provider with a fast clock ends":      {killedProviderEnds, faults{neverExpire: true}},
	"an old entry waits for its first renewal":      {oldEntryWaits, faults{trustOldEntries: true}},
	"an entry that vanishes silently has a session": {silentLossWaits, faults{believeSilentLoss: true}},
}

func TestEntriesLiveWhileTheyAreRenewed(t *testing.T) {
	for name, c := range stories {
		if err := c.tell(newStory(faults{})); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPlantedBugsOfTheLedgerAreFound(t *testing.T) {
	suite.Planted(t)
	for name, c := range stories {
		if c.tell(newStory(c.bug)) == nil {
			t.Errorf("%s: the bug %+v was not found", name, c.bug)
		}
	}
}

func TestANewURLOfAProviderReplacesTheOldOneWithoutARemoval(t *testing.T) {
	s := newStory(faults{})
	s.renew(providerURL(1, "timestamp=1&weight=1"), 0)
	s.read(0, false)
	s.renew(providerURL(1, "timestamp=2&weight=2"), 0)
	if c := s.ledger.update(ordersKey, s.items(), s.now, false); len(c.deleted) > 0 || len(c.put) != 1 || c.put[0].Weight != 2 {
		t.Errorf("got %+v, want only the newer URL", c)
	}
}

// Whatever has happened before, the observer agrees with Read once a removal is announced.
func TestTheObserverHasWhatReadReturns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newStory(faults{})
		urls := rapid.SampledFrom([]string{
			providerURL(1, "timestamp=1"), providerURL(1, "timestamp=2"), providerURL(2, "dynamic=false"), providerURL(3, ""),
			"tri://10.0.0.1:4/shop.Orders", "junk",
		})
		t.Repeat(map[string]func(*rapid.T){
			"renew": func(t *rapid.T) {
				s.renew(urls.Draw(t, "url"), time.Duration(rapid.IntRange(-5, 5).Draw(t, "skew"))*time.Minute)
			},
			"delete": func(t *rapid.T) { delete(s.hash, urls.Draw(t, "url")) },
			"read":   func(t *rapid.T) { s.read(time.Duration(rapid.IntRange(0, 40).Draw(t, "seconds"))*time.Second, false) },
			"reconnect": func(*rapid.T) {
				s.ledger.restart(s.now)
				clear(s.shown)
			},
			"announce": func(t *rapid.T) {
				want := map[string]bool{}
				for _, e := range s.ledger.peek(ordersKey, s.items(), s.now) {
					want[e.ID] = true
				}
				if s.read(0, true); !maps.Equal(s.shown, want) {
					t.Fatalf("the observer has %v, but Read returns %v", s.shown, want)
				}
			},
		})
	})
}
