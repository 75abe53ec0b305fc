package applications

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
)

var release = manifest.New(&v1alpha1.ApplicationSpec{}, nil)

// scene is a Courier's Shelf, Applier and feed of reports, in simulated time.
type scene struct {
	t       *testing.T
	courier *Courier
	stop    func()

	mu      sync.Mutex
	shelf   map[string][]byte
	broken  error
	puts    int
	fetches int
	sets    []string
	reports map[string][]byte
}

func inScene(t *testing.T, test func(*testing.T, *scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{t: t, shelf: map[string][]byte{}, stop: func() {}}
		s.restart()
		defer func() { s.stop() }()
		test(t, s)
	})
}

func (s *scene) restart() {
	s.stop()
	s.reports = map[string][]byte{}
	s.courier = New(Config{
		Cluster: "a", Shelf: s, Log: slog.New(slog.DiscardHandler),
		Fetch: func(context.Context, string, string) ([]byte, error) { s.fetches++; return release.Encode(), nil },
		Write: func(key string, value []byte) error { s.locked(func() { s.reports[key] = value }); return nil },
		Query: func(context.Context, []*modelpb.ShiftQuery) []*modelpb.QueryResult {
			return []*modelpb.QueryResult{{Value: 0.5}, {Error: "no\ndata"}}
		},
	})
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan error)
	go func() { done <- s.courier.Run(ctx, s) }()
	s.stop = func() { cancel(); <-done }
}

func (s *scene) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *scene) Load(context.Context) (values map[string][]byte, err error) {
	s.locked(func() { values, err = maps.Clone(s.shelf), s.broken })
	return values, err
}

func (s *scene) Put(_ context.Context, name string, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.puts++; s.broken == nil {
		if s.shelf[name] = value; value == nil {
			delete(s.shelf, name)
		}
	}
	return s.broken
}

func (s *scene) Run(context.Context) error { return nil }

func (s *scene) Set(key string, o *application.Order) {
	if o != nil && o.Run != nil {
		key += fmt.Sprint("=", o.Run.Number)
	}
	s.locked(func() { s.sets = append(s.sets, key) })
}

func order(name string, number int64) application.Order {
	return application.Order{Application: name, UID: "u", Incarnation: "1", Assignment: v1alpha1.Assignment{
		Cluster: "a", Run: &v1alpha1.Variant{ReleaseRef: v1alpha1.ReleaseRef{Number: number, Digest: release.Digest()}},
	}}
}

func (s *scene) intent(incarnation, revision uint64, all ...application.Order) {
	b := feed.Batch{Reset: true, To: feed.Position{Incarnation: incarnation, Seq: revision}}
	for _, o := range all {
		value, _ := json.Marshal(o)
		b.Records = append(b.Records, &feed.Record{Kind: application.KindAssignment, Key: o.Cluster + "/" + o.Application, Value: value})
	}
	s.courier.Apply(b)
}

// gets checks what the Applier gets within a minute. A key without a release is gone.
func (s *scene) gets(want ...string) {
	s.t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()
	var got []string
	s.locked(func() { got, s.sets = s.sets, nil })
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Fatalf("the Applier got %q, want %q", got, want)
	}
}

func (s *scene) report(key string) (r application.Report) {
	s.locked(func() { r, _ = application.DecodeReport(key, s.reports[key]) })
	return r
}

func TestARestartedAgentHasOrdersAndContentButNoReports(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		content := func(fetches int) {
			t.Helper()
			s.gets("shop=2")
			if _, err := s.courier.Content(t.Context(), "shop", release.Digest()); err != nil || s.fetches != fetches {
				t.Fatalf("got %v after %d fetches, want %d", err, s.fetches, fetches)
			}
			s.gets()
		}
		s.intent(1, 9, order("shop", 2))
		content(1)
		s.courier.Report("shop", &application.Report{UID: "u"})
		s.restart()
		content(1)
		if got := s.report("shop"); got.UID != "" {
			t.Errorf("got the old report %+v", got)
		}
		s.locked(func() { s.shelf[bundlePrefix+"0"] = []byte("damaged") })
		s.restart()
		content(2)
		s.intent(1, 10)
		s.gets("shop")
		if s.shelf[bundlePrefix+"0"] != nil {
			t.Error("a release without an order is still stored")
		}
		s.restart()
		s.gets()
	})
}

func TestNoEarlierOrderComesBack(t *testing.T) {
	inScene(t, func(_ *testing.T, s *scene) {
		s.intent(1, 9, order("shop", 2))
		s.gets("shop=2")
		s.restart()
		old := order("shop", 1)
		s.intent(1, 8, old) // from a server that is behind
		s.gets("shop=2")
		s.intent(0, 0) // the copy of the intent was removed
		s.gets()
		s.intent(2, 3, old, order("deleted", 1)) // from a backup
		s.gets()
		old.Incarnation, old.UID = "2", ""
		s.intent(2, 4, old) // invalid
		s.gets()
		old.UID = "u"
		s.intent(2, 5, old) // confirmed
		s.gets("shop=1")
	})
}

func TestAnOrderWaitsUntilItIsStoredAndSaysWhy(t *testing.T) {
	for _, restart := range []bool{false, true} {
		inScene(t, func(t *testing.T, s *scene) {
			s.gets()
			s.locked(func() { s.broken = errors.New("exceeded quota") })
			if restart {
				s.restart()
			}
			s.intent(1, 1, order("shop", 1))
			s.gets()
			if got := s.report("shop"); !strings.Contains(got.Unknown, "exceeded quota") || got.Order != "" {
				t.Errorf("got %+v, want the reason", got)
			}
			s.locked(func() { s.broken = nil })
			s.gets("shop=1")
			if got := s.report("shop"); got.Unknown != "" {
				t.Errorf("got %+v after the repair", got)
			}
		})
	}
}

func TestManyOrdersNeedFewWrites(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		var all []application.Order
		var want []string
		for i := range 1000 {
			all, want = append(all, order(fmt.Sprintf("%04d", i), 1)), append(want, fmt.Sprintf("%04d=1", i))
		}
		s.intent(1, 1, all...)
		s.gets(want...)
		all[7].Run.Number, all[8].Weight = 2, 5
		s.intent(1, 2, all...)
		s.gets("0007=2")
		if s.puts != pages+1 {
			t.Errorf("got %d writes, want %d", s.puts, pages+1)
		}
	})
}

func TestOnlyAnOrderThatChangesTheClusterWaitsForItsWrite(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		tried, provisional, good, pulled := order("shop", 1), order("shop", 1), order("shop", 1), order("shop", 1)
		tried.Run, tried.Next = nil, tried.Run
		provisional.Provisional = true
		pulled.Next, pulled.Pull = order("shop", 2).Run, true
		triedAgain := pulled
		triedAgain.Pull = false

		for i, step := range []struct {
			order  application.Order
			writes int
		}{{tried, 0}, {provisional, 1}, {good, 1}, {triedAgain, 1}, {pulled, 2}, {order("shop", 2), 3}} {
			s.intent(1, uint64(i+1), step.order)
			synctest.Wait()
			if len(s.sets) != i+1 || s.puts != step.writes {
				t.Fatalf("step %d: got the orders %q after %d writes, want %d writes", i, s.sets, s.puts, step.writes)
			}
		}

		// What may wait is stored soon.
		s.sets = nil
		s.intent(1, 7, order("shop", 2), application.Order{Application: "new", UID: "u", Assignment: tried.Assignment})
		s.gets("new")
		s.restart()
		s.gets("new", "shop=2")
	})
}

func TestResultsAreReportedOnlyWithTheirOrder(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		o := order("shop", 2)
		o.Queries = map[int]string{3: "second", 1: "first"}
		s.courier.Report("shop", &application.Report{Order: order("shop", 1).Hash()})
		s.intent(1, 1, o)
		s.gets("shop=2")
		if got := s.report("shop"); got.Results != nil {
			t.Errorf("got %+v for an earlier order", got)
		}
		s.courier.Report("shop", &application.Report{Order: o.Hash()})
		before, want := s.report("shop"), []application.Result{{Query: "first", Value: 0.5}, {Query: "second", Error: "no data"}}
		s.gets()
		if got := s.report("shop"); !slices.Equal(got.Results, want) || got.Round == before.Round {
			t.Errorf("got %+v after %+v, want another round with %+v", got, before, want)
		}
		s.intent(1, 2, order("shop", 2))
		s.gets()
		if got := s.report("shop"); got.Results != nil {
			t.Errorf("got %+v without queries", got)
		}
	})
}

func TestReportsStayWithinTheirLimits(t *testing.T) {
	inScene(t, func(t *testing.T, s *scene) {
		run := &application.Outcome{Problems: slices.Repeat([]application.Problem{{Object: "o", Message: strings.Repeat("界", 5000)}}, 100)}
		s.courier.Report("shop", &application.Report{Run: run})
		if size := len(s.reports["shop"]); size > 9<<10 || len(s.report("shop").Run.Problems) == 0 || len(run.Problems) != 100 {
			t.Errorf("got %d bytes", size)
		}
		run.Workloads = make([]application.Workload, 50_000)
		s.courier.Report("shop", &application.Report{Run: run})
		if got := s.report("shop"); got.Unknown == "" || got.Run != nil {
			t.Error("a report that no feed takes doesn't become unknown")
		}
	})
}

func TestOnlyAnAgentThatNeverDeployedHasNothingToRemove(t *testing.T) {
	for _, deployed := range []bool{false, true} {
		var got *application.Report
		r := Refuser{Why: "why", Deployed: deployed, Report: func(_ string, r *application.Report) { got = r }}
		r.Set("shop", &application.Order{Assignment: v1alpha1.Assignment{Remove: true}})
		if got.Removed == deployed || (got.Unknown == "why") != deployed {
			t.Errorf("deployed %t: got %+v", deployed, got)
		}
	}
}

func TestADamagedPageIsRefusedOrUnchanged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		want := page{At: feed.Position{Incarnation: random.Uint64(), Seq: random.Uint64()}, Orders: orders{"shop": new(order("shop", random.Int64()))}}
		value := want.encode()
		for _, damaged := range []bool{false, true} {
			if got, err := decodePage(value); !reflect.DeepEqual(got, want) && (err == nil || !damaged) {
				t.Fatalf("got %+v, %v, want %+v", got, err, want)
			}
			value[random.IntN(len(value))]++
		}
	}
}

func FuzzDecodePage(f *testing.F) {
	f.Add(page{Orders: orders{"shop": new(order("shop", 1)), "none": nil}}.encode())
	f.Fuzz(func(t *testing.T, value []byte) {
		p, err := decodePage(value)
		for key, o := range p.Orders {
			if o == nil || err != nil {
				t.Errorf("got order %q: %v with error %v", key, o, err)
			}
		}
	})
}

func TestTheApplierLearnsThatItsReleaseIsGood(t *testing.T) {
	good, provisional := order("a", 1), order("a", 1)
	provisional.Provisional = true
	if sameWork(&good, &provisional) || good.Hash() != provisional.Hash() {
		t.Error("want new work with the same hash")
	}
}
