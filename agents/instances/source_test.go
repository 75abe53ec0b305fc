package instances

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

var (
	services = []Service{
		{Name: "orders.shop", Users: []uint32{1000}, Workloads: []string{"orders"}},
		{Name: "resolver", Ports: []Port{{Name: "tcp", Port: 53}, {Name: "udp", Port: 53, Protocol: "UDP"}}, Users: []uint32{1000}},
	}
	alice, bob = User(1000), Workload("orders")
	machine    = netip.MustParseAddr("10.0.0.1")
)

func orders(port int64) Request { return Request{Service: "orders.shop", Port: port} }

// feedSink writes to a log, and validates each record as the agent does.
type feedSink struct {
	source.Sink
	t   *testing.T
	log *feed.Log
}

func newSink(t *testing.T) *feedSink {
	return &feedSink{t: t, log: feed.NewLog("hz-a/http", feed.Filter{}, feed.Options{})}
}

func (s *feedSink) Replace(whole []feed.Change) error {
	_, err := s.log.Begin(s.log.Position().Incarnation+1, nil)
	return errors.Join(err, s.Apply(whole))
}

func (s *feedSink) Apply(changes []feed.Change) error {
	for _, c := range changes {
		if c.Value != nil {
			if err := model.Check(c.Kind, c.Key, c.Value); err != nil {
				return err
			}
		}
	}
	_, err := s.log.Commit(changes...)
	return err
}

func (s *feedSink) Last(context.Context) ([]*feed.Record, error) {
	records, _ := s.log.Picture()
	return records, nil
}

// ports returns the numbers of the published endpoints, once the source has nothing left to do.
func (s *feedSink) ports() (all []int64) {
	synctest.Wait()
	records, _ := s.log.Picture()
	for _, i := range fromRecords(records) {
		all = append(all, i.Ports["http"])
	}
	slices.Sort(all)
	return all
}

// run runs a source until stop is called.
func (s *feedSink) run(cfg Config, broken breakage) (src *Source, stop func()) {
	cfg.Log = slog.New(slog.DiscardHandler)
	if cfg.Services == nil {
		cfg.Services = services
	}
	src = New(cfg)
	src.broken = broken
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan error, 1)
	go func() { done <- src.Run(ctx, s) }()
	synctest.Wait()
	return src, func() { cancel(); check(s.t, <-done) }
}

func put(t *testing.T, s *Source, caller Caller, id string, r Request) {
	t.Helper()
	_, _, err := s.Put(caller, machine, id, r)
	check(t, err)
}

// rules are the checks of the rules in DESIGN.md. Each reports whether its rule holds.
var rules = map[string]func(*testing.T, breakage) bool{
	"only listed callers register": func(t *testing.T, broken breakage) bool {
		sink := newSink(t)
		s, stop := sink.run(Config{}, broken)
		defer stop()
		_, _, stranger := s.Put(User(1001), machine, "a", orders(1))
		_, _, unknown := s.Put(alice, machine, "a", Request{Service: "payments.shop", Port: 1})
		return errors.Is(stranger, ErrForbidden) && errors.Is(unknown, ErrForbidden) && len(sink.ports()) == 0
	},
	"ids belong to their caller": func(t *testing.T, broken breakage) bool {
		sink := newSink(t)
		s, stop := sink.run(Config{}, broken)
		defer stop()
		put(t, s, alice, "a", orders(1))
		deleted := s.Delete(bob, "a")
		put(t, s, bob, "a", orders(2))
		return errors.Is(deleted, ErrNotFound) && slices.Equal(sink.ports(), []int64{1, 2})
	},
	"an instance stays only while it is renewed": func(t *testing.T, broken breakage) bool {
		sink := newSink(t)
		s, stop := sink.run(Config{}, broken)
		defer stop()
		put(t, s, alice, "dead", orders(1))
		for range 3 {
			put(t, s, alice, "alive", orders(2))
			time.Sleep(defaultTTL - time.Second)
		}
		return slices.Equal(sink.ports(), []int64{2})
	},
	"instances survive a restart": func(t *testing.T, broken breakage) bool {
		sink, cfg := newSink(t), Config{Dir: t.TempDir()}
		s, stop := sink.run(cfg, broken)
		put(t, s, alice, "a", orders(1))
		put(t, s, alice, "b", orders(2))
		stop()
		time.Sleep(time.Hour)
		sink = newSink(t) // no server has the feed
		s, stop = sink.run(cfg, broken)
		defer stop()
		time.Sleep(defaultTTL - time.Second)
		return s.Delete(alice, "a") == nil && slices.Equal(sink.ports(), []int64{2})
	},
}

func TestTheRulesHold(t *testing.T) {
	for rule, holds := range rules {
		synctest.Test(t, func(t *testing.T) {
			if !holds(t, breakage{}) {
				t.Errorf("this rule is broken: %s", rule)
			}
		})
	}
}

func TestPlantedBugsAreFound(t *testing.T) {
	suite.Planted(t)
	for rule, broken := range map[string]breakage{
		"only listed callers register": {anyCaller: true}, "ids belong to their caller": {sharedIDs: true},
		"an instance stays only while it is renewed": {neverExpire: true}, "instances survive a restart": {forget: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			if rules[rule](t, broken) {
				t.Errorf("the bug against this rule is not found: %s", rule)
			}
		})
	}
}

func TestWithoutAFileInstancesComeBackFromTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := newSink(t)
		s, stop := sink.run(Config{}, breakage{})
		put(t, s, alice, "a", orders(1))
		put(t, s, alice, "b", orders(2))
		stop()
		s, stop = sink.run(Config{}, breakage{})
		defer stop()
		put(t, s, alice, "a", orders(1)) // the renewal gives the instance its owner and its TTL again
		for _, step := range []struct {
			wait time.Duration
			want []int64
		}{{0, []int64{1, 2}}, {defaultTTL + time.Second, []int64{2}}, {maxTTL, nil}} {
			if time.Sleep(step.wait); !slices.Equal(sink.ports(), step.want) {
				t.Errorf("after %s more: got %v, want %v", step.wait, sink.ports(), step.want)
			}
		}
	})
}

func TestARestartDropsWhatTheConfigurationNoLongerAllows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink, dir := newSink(t), t.TempDir()
		s, stop := sink.run(Config{Dir: dir}, breakage{})
		put(t, s, alice, "a", orders(1))
		put(t, s, bob, "b", orders(2))
		stop()
		_, stop = sink.run(Config{Dir: dir, Services: []Service{{Name: "orders.shop", Workloads: []string{"orders"}}}}, breakage{})
		defer stop()
		if got := sink.ports(); !slices.Equal(got, []int64{2}) {
			t.Errorf("got %v, want only the workload's instance", got)
		}
	})
}

func emptyRegister() *register {
	return newRegister(services, func(string) int64 { return 1 }, breakage{})
}

func TestAStalledAgentRemovesNothing(t *testing.T) {
	s, minuteAgo := New(Config{Log: slog.New(slog.DiscardHandler)}), time.Now().Add(-time.Minute)
	s.register = emptyRegister()
	_, _, err := s.register.put(alice, machine, "a", orders(1), minuteAgo)
	check(t, err)
	if s.expire(minuteAgo); len(s.register.leases) != 1 {
		t.Error("an instance expired while the agent accepted no renewals")
	}
}

func TestAnAddressAndPortHaveOneInstance(t *testing.T) {
	r, now := emptyRegister(), time.Now()
	for _, id := range []string{"old", "new"} {
		_, _, err := r.put(alice, machine, id, orders(1), now)
		check(t, err)
	}
	if _, _, err := r.put(bob, machine, "other", orders(1), now); !errors.Is(err, ErrConflict) {
		t.Errorf("another caller: got %v", err)
	}
	if all := r.all(); len(all) != 1 || all[0].ID != "new" {
		t.Errorf("got %v, want only the newer instance of the first caller", all)
	}
}

func TestACallerAtItsLimitCanStillRenew(t *testing.T) {
	r, now := emptyRegister(), time.Now()
	for n := range int64(maxPerCaller) {
		_, _, err := r.put(alice, machine, fmt.Sprint(n), orders(n+1), now)
		check(t, err)
	}
	if _, _, err := r.put(alice, machine, "more", orders(5000), now); !errors.Is(err, ErrLimit) {
		t.Errorf("got %v", err)
	}
	_, _, renewed := r.put(alice, machine, "0", orders(1), now)
	_, _, other := r.put(bob, machine, "0", orders(5000), now)
	check(t, errors.Join(renewed, other))
}

func putBody(r *register, caller Caller, id, body string) error {
	request, err := ParseRequest([]byte(body))
	if err == nil {
		_, _, err = r.put(caller, machine, id, request, time.Now())
	}
	return err
}

func TestAWrongRequestNamesItsField(t *testing.T) {
	const good = `{"service": "orders.shop", "port": 1`
	for body, want := range map[string]string{
		``:                                    "the body must be JSON",
		`{"port": 1}`:                         "service: Required value",
		`{"service": "orders.shop"}`:          "port: Required value",
		`{"service": "resolver", "port": 53}`: "give the numbers only in ports, by the names [tcp udp]",
		`{"service": "resolver", "ports": {"grpc": 53}}`: `ports: Unsupported value: "grpc"`,
		good + `00000}`:                  "ports[http]: Invalid value: 100000",
		good + `, "prot": 1}`:            `unknown field "prot"`,
		good + `, "port": 2}`:            `duplicate field "port"`,
		good + `, "address": "1.1.1.1"}`: `address: "1.1.1.1" is not the caller's own address, 10.0.0.1`,
		good + `, "ttl": "soon"}`:        `ttl: Invalid value: "soon"`,
		good + `, "ttl": "1h"}`:          "must be between 2s and 5m0s",
		good + `, "state": "Up"}`:        `state: Unsupported value: "Up"`,
		good + `, "weight": 0}`:          "set state to Draining",
		good + `, "labels": {"a": "<"}}`: `labels[a]: Invalid value: "<"`,
	} {
		r := emptyRegister()
		if err := putBody(r, alice, "a", body); err == nil || !strings.Contains(err.Error(), want) || r.changed {
			t.Errorf("%s: got %v, want %s", body, err, want)
		}
	}
	if err := putBody(emptyRegister(), alice, "a b", good+"}"); err == nil || !strings.Contains(err.Error(), `id: Invalid value: "a b"`) {
		t.Errorf("an id with a space: got %v", err)
	}
}

func TestWrongServicesNameTheirField(t *testing.T) {
	check(t, ValidateServices(field.NewPath("s"), services).ToAggregate())
	users := []uint32{1}
	for want, s := range map[string]Service{
		"s[0].name":              {Name: "Orders", Users: users},
		"must list the users":    {Name: "a"},
		"s[0].workloads[0]":      {Name: "a", Workloads: []string{"spiffe://x/workload/a"}},
		"s[0].ports[0].protocol": {Name: "a", Users: users, Ports: []Port{{Name: "a", Port: 1, Protocol: "http"}}},
		"s[0].ports[1].port":     {Name: "a", Users: users, Ports: []Port{{Name: "a", Port: 1}, {Name: "b", Port: 1}}},
	} {
		if err := ValidateServices(field.NewPath("s"), []Service{s}).ToAggregate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// checkRecords checks that the records of a register are valid, and have each of its instances. An invalid record would stop the source.
func checkRecords(t *testing.T, r *register) {
	whole, err := r.table.Whole()
	check(t, err)
	sink := newSink(t)
	check(t, sink.Replace(whole))
	if records, _ := sink.log.Picture(); len(fromRecords(records)) != len(r.leases) {
		t.Fatalf("the records have %d endpoints for %d instances", len(fromRecords(records)), len(r.leases))
	}
}

func TestAnyOrderOfRequestsGivesValidRecords(t *testing.T) {
	r, random := emptyRegister(), rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		caller, id := []Caller{alice, bob}[random.IntN(2)], fmt.Sprint(random.IntN(4))
		switch random.IntN(3) {
		case 0:
			_ = r.delete(caller, id)
		case 1:
			_ = putBody(r, caller, id, fmt.Sprintf(`{"service": "orders.shop", "port": %d}`, random.IntN(5)))
		default:
			_ = putBody(r, caller, id, fmt.Sprintf(`{"service": "resolver", "ports": {"tcp": %d, "udp": %d}}`, random.IntN(5), random.IntN(5)))
		}
		checkRecords(t, r)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add("a", `{"service": "orders.shop", "port": 8080, "ttl": "10s", "state": "Draining", "weight": 3, "labels": {"version": "v2"}}`)
	f.Add("b", `{"service": "resolver", "ports": {"tcp": 53, "udp": 53}, "address": "10.0.0.1"}`)
	f.Fuzz(func(t *testing.T, id, body string) {
		r := emptyRegister()
		if err := putBody(r, alice, id, body); err != nil && r.changed {
			t.Fatalf("a refused request has changed the register: %v", err)
		}
		checkRecords(t, r)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheStateOfAnInstanceIsPublishedAndComesBackFromTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := newSink(t)
		s, stop := sink.run(Config{}, breakage{})
		defer stop()

		for _, want := range []string{stateUnhealthy, stateReady, stateDraining, stateUnhealthy} {
			put(t, s, alice, "a", Request{Service: "orders.shop", Port: 1, State: want})
			time.Sleep(time.Second) // simulated: the source collects changes
			synctest.Wait()

			records, _ := sink.log.Picture()
			if got := fromRecords(records); len(got) != 1 || got[0].State != want {
				t.Errorf("got %+v, want one instance that is %s", got, want)
			}
		}
	})
}
