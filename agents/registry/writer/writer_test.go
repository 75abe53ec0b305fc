package writer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

const second = time.Second

func TestAnEntryHasItsNativeNameOriginAndWeight(t *testing.T) {
	inWorld(t, func(w *world) {
		endpoints := writertest.Endpoints("10.0.0.1:80", "10.0.0.2:80")
		endpoints[1].Weight = 3
		w.Export("a1-k8s/nacos", writertest.Service{Name: "com-foo.default", Native: "com.Foo", Origin: []string{"other/x/y"}, Endpoints: endpoints})
		w.start()
		w.expect(second, "com.Foo 10.0.0.1:80", "com.Foo 10.0.0.2:80")
		w.stop()
		e := w.registry.entries["com.Foo 10.0.0.2:80 "+self]
		if got, want := fmt.Sprint(e.Origin, " ", e.Weight), "other/x/y,estate/a1-k8s/nacos,"+self+" 150"; got != want {
			w.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestWhatCannotBeWrittenIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		one := writertest.Endpoints("10.0.0.1:80")
		w.BindToUnits("bound.default")
		w.Export("a1-vm/file",
			writertest.Service{Name: "bound.default", Endpoints: one},
			writertest.Service{Name: "far.default", Endpoints: one, Origin: slices.Repeat([]string{"other/x/y"}, 7)},
			writertest.Service{Name: "alias.default", Native: "orders", Endpoints: writertest.Endpoints("10.0.0.2:80")},
			writertest.Service{Name: "orders.default", Endpoints: one})
		w.start()
		w.expect(second, "orders 10.0.0.1:80")
		got := strings.Join(w.writer.Status().Problems, "\n")
		for _, want := range []string{"bound.default is bound to units", "would have 9 steps", "only orders.default is written"} {
			if !strings.Contains(got, want) {
				w.Errorf("the problems lack %q:\n%s", want, got)
			}
		}
	})
}

func TestAFailoverWritesTheNewEntriesBeforeItDeletesTheOld(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("b1-vm/file", "orders", "10.2.0.1:80")
		w.start()
		w.expect(2*second, "orders 10.2.0.1:80")
		w.registry.with(func() {
			w.registry.fail = func(verb string, _ registry.Entry) error {
				return map[string]error{"put": errors.New("no right")}[verb]
			}
		})
		w.set("a1-vm/file", "orders", "10.1.0.1:80")
		if s := w.expectState(5*second, "FAILED", 1); !strings.Contains(s.Err.Error(), `10.1.0.1:80 of "orders": no right`) {
			w.Errorf("got the error %v", s.Err)
		}
		w.registry.with(func() { w.registry.fail = nil })
		w.expect(refusedPause, "orders 10.1.0.1:80")
		w.expectState(0, "SYNCED", 1)
	})
}

func TestASilentClusterIsDrainedWhileALiveOneServes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("a1-k8s/k8s", "orders", "10.1.0.1:80")
		w.set("b1-vm/file", "orders", "10.2.0.1:80")
		w.start()
		w.expect(2*second, "orders 10.1.0.1:80")
		w.SetSilent("a1-k8s", true)
		w.expect(time.Hour, "orders 10.1.0.1:80 draining", "orders 10.2.0.1:80")
		w.SetSilent("a1-k8s", false)
		w.expect(3*second, "orders 10.1.0.1:80")
	})
}

func TestEntriesStayUntilTheirClusterIsHeardAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("b1-vm/file", "orders", "10.2.0.1:80")
		w.start()
		w.expect(second, "orders 10.2.0.1:80")
		w.Catalog = writertest.NewCatalog(w.T, "a1-vm", "b1-vm")
		w.start()
		w.expect(time.Hour, "orders 10.2.0.1:80")
		w.Apply("b1-vm/file", feed.Batch{Reset: true})
		w.expect(3 * second)
	})
}

func TestALayoutWithoutStatesGetsOnlyEndpointsThatShouldTakeCalls(t *testing.T) {
	inWorld(t, func(w *world) {
		w.registry.stateless = true
		w.start()
		s := writertest.Service{Name: "orders.default", Endpoints: writertest.Endpoints("10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80")}
		s.Endpoints[1].State, s.Endpoints[2].State = unhealthy, draining
		w.Export("a1-vm/file", s)
		w.expect(2*second, "orders 10.0.0.1:80")
		s.Endpoints[0].State = unhealthy
		w.Export("a1-vm/file", s)
		w.expect(2*second, "orders 10.0.0.1:80", "orders 10.0.0.2:80")
	})
}

func keepsEntriesWhileTheCatalogIsNotFresh(w *world) bool {
	w.set("a1-vm/file", "orders", "10.0.0.1:80", "10.0.0.2:80")
	w.start()
	time.Sleep(2 * second)
	w.SetState(mirror.LastKnownGood)
	w.set("a1-vm/file", "orders", "10.0.0.2:80", "10.0.0.3:80")
	time.Sleep(time.Hour)
	return slices.Equal(w.own(), []string{"orders 10.0.0.1:80 draining", "orders 10.0.0.2:80", "orders 10.0.0.3:80"})
}

func TestNothingIsDeletedWhileTheCatalogIsNotFresh(t *testing.T) {
	inWorld(t, func(w *world) {
		if !keepsEntriesWhileTheCatalogIsNotFresh(w) {
			w.Fatalf("got the entries %q", w.own())
		}
		w.SetState(mirror.Fresh)
		w.expect(second, "orders 10.0.0.2:80", "orders 10.0.0.3:80")
	})
}

func TestACopyFromTheDiskIsNotWritten(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("a1-vm/file", "orders", "10.0.0.1:80")
		w.SetState(mirror.LastKnownGood)
		w.start()
		w.expectState(time.Hour, "WAITING", 0)
	})
}

// holdRemoval withdraws 30 of 100 entries, and returns the code.
func holdRemoval(w *world) string {
	w.Export("a1-vm/file", services(0, 100, true)...)
	w.start()
	w.expectState(5*second, "SYNCED", 100)
	w.Export("a1-vm/file", services(0, 30, false)...)
	return w.expectState(time.Minute, "HELD", 100).RemovalCode
}

func TestACodeConfirmsOneRemovalAlthoughOtherEntriesChange(t *testing.T) {
	inWorld(t, func(w *world) {
		w.spec.Export.ConfirmedRemoval = holdRemoval(w)
		w.Export("a1-vm/file", slices.Concat(services(30, 33, false), services(100, 101, true))...)
		w.expectState(time.Hour, "HELD", 101)
		w.start()
		w.expectState(5*second, "SYNCED", 68)
		w.Export("a1-vm/file", services(40, 60, false)...)
		w.expectState(time.Minute, "HELD", 68)
		w.start()
		w.expectState(time.Minute, "HELD", 68)
	})
}

func TestACodeIsInvalidIfItIsOldOrTheRemovalHasGrown(t *testing.T) {
	for _, meanwhile := range []func(*world){
		func(*world) { time.Sleep(2 * codePeriod) },
		func(w *world) { w.Export("a1-vm/file", services(30, 41, false)...) },
	} {
		inWorld(t, func(w *world) {
			w.spec.Export.ConfirmedRemoval = holdRemoval(w)
			meanwhile(w)
			w.start()
			w.expectState(time.Minute, "HELD", 100)
		})
	}
}

func TestARemovalEndsWhenTheEndpointsComeBack(t *testing.T) {
	inWorld(t, func(w *world) {
		holdRemoval(w)
		w.Export("a1-vm/file", services(0, 25, true)...)
		w.expectState(2*second, "SYNCED", 95)
	})
}

func TestARemovalInQuickStepsIsOneRemoval(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Export("a1-vm/file", services(0, 100, true)...)
		w.start()
		time.Sleep(5 * second)
		for i := 0; i < 100; i += 10 {
			w.Export("a1-vm/file", services(i, i+10, false)...)
			time.Sleep(second / 2)
		}
		w.expectState(time.Minute, "HELD", 90)
	})
}

// exportMany exports 500 services over a network with jitter, and returns the most writes in any second.
func exportMany(w *world) int {
	random := rand.New(rand.NewPCG(1, 2))
	w.registry.delay = func() time.Duration { return time.Duration(random.Int64N(int64(20 * time.Millisecond))) }
	w.Export("a1-vm/file", services(0, 500, true)...)
	w.start()
	w.expectState(6*second, "SYNCED", 500)
	return busiest(w.writes())
}

func TestNoSecondHasMoreWritesThanTheBudget(t *testing.T) {
	inWorld(t, func(w *world) {
		if got := exportMany(w); got > 100 {
			w.Errorf("got %d writes in a second, want at most 100", got)
		}
	})
}

func TestAChangeOvertakesTheFirstExport(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Export("a1-vm/file", services(0, 1000, true)...)
		w.start()
		time.Sleep(second)
		w.set("a1-vm/file", "new", "10.0.0.1:80")
		if time.Sleep(second / 4); !slices.Contains(w.own(), "new 10.0.0.1:80") {
			w.Errorf("the change waits behind %d writes", w.writer.Status().Pending)
		}
	})
}

func TestAnEntryChangesAtMostOnceASecond(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start()
		for range 50 {
			w.set("a1-vm/file", "orders")
			time.Sleep(30 * time.Millisecond)
			w.set("a1-vm/file", "orders", "10.0.0.1:80")
			time.Sleep(40 * time.Millisecond)
		}
		w.expect(2*second, "orders 10.0.0.1:80")
		if writes := w.writes(); busiest(writes) != 1 {
			w.Errorf("got the writes %v", writes)
		}
	})
}

func TestRenewalsLimitTheEntries(t *testing.T) {
	inWorld(t, func(w *world) {
		w.registry.renewEvery, w.spec.Export.WritesPerSecond = 10*second, 10
		w.Export("a1-vm/file", services(0, 100, true)...)
		w.start()
		if s := w.expectState(time.Minute, "FAILED", 80); !strings.Contains(s.Err.Error(), "20 entries are left out: raise it to 13") {
			w.Errorf("got the error %v", s.Err)
		}
		writes, last := w.writes(), map[string]time.Time{}
		for _, write := range writes {
			if before, ok := last[write.key]; ok && write.at.Sub(before) > 11*second {
				w.Errorf("%s was renewed after %v", write.key, write.at.Sub(before))
			}
			last[write.key] = write.at
		}
		if got := busiest(writes); got > 10 {
			w.Errorf("got %d writes in a second, want at most 10", got)
		}
		w.spec.Export.WritesPerSecond = 13
		w.start()
		w.expectState(time.Minute, "SYNCED", 100)
	})
}

func TestChangesGoOnWhileRenewalsAreLate(t *testing.T) {
	inWorld(t, func(w *world) {
		w.registry.renewEvery = 10 * second
		w.Export("a1-vm/file", services(0, 100, true)...)
		w.start()
		w.expectState(5*second, "SYNCED", 100)
		w.spec.Export.WritesPerSecond = 5
		w.start()
		time.Sleep(time.Minute)
		w.Export("a1-vm/file", services(0, 2, false)...)
		if s := w.expectState(5*second, "FAILED", 98); !strings.Contains(s.Err.Error(), "renewals are late") {
			w.Errorf("got the error %v", s.Err)
		}
	})
}

func TestAPausedWriterOnlyRenewsTheEntriesThatAreThere(t *testing.T) {
	inWorld(t, func(w *world) {
		w.registry.renewEvery = 10 * second
		w.set("a1-vm/file", "orders", "10.0.0.1:80", "10.0.0.2:80")
		w.start()
		time.Sleep(2 * second)
		w.paused.Store(true)
		w.set("a1-vm/file", "orders", "10.0.0.3:80")
		w.registry.with(func() { delete(w.registry.entries, "orders 10.0.0.2:80 "+self) })
		w.writes()
		w.expect(30*second, "orders 10.0.0.1:80")
		if writes := w.writes(); len(writes) != 3 || writes[0].verb != "renew" {
			w.Errorf("got the writes %v, want 3 renewals", writes)
		}
		w.paused.Store(false)
		w.expect(2*second, "orders 10.0.0.3:80")
	})
}

func TestALostRegistryIsNotFlooded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start()
		time.Sleep(second)
		requests := 0
		w.registry.with(func() { w.registry.fail = func(string, registry.Entry) error { requests++; return source.ErrLost } })
		w.Export("a1-vm/file", services(0, 100, true)...)
		w.expectState(time.Minute, "LOST", 0)
		w.registry.with(func() {
			if w.registry.fail = nil; requests > 40 {
				w.Errorf("got %d requests in a minute", requests)
			}
		})
		w.expectState(lastRetry+2*second, "SYNCED", 100)
	})
}

func TestAnEntryFollowsAtOnceWhenAnImportedInstanceLeaves(t *testing.T) {
	inWorld(t, func(w *world) {
		native := registry.Entry{Service: "orders", Instance: registry.Instance{Host: "10.0.0.1", Port: 80}}
		w.registry.entries[key(native)] = native
		w.set("a1-vm/file", "orders", "10.0.0.1:80")
		w.start()
		w.expect(second)
		w.set("a1-vm/old", "orders", "10.0.0.1:80")
		w.expect(10 * second)
		w.registry.with(func() { clear(w.registry.entries) })
		w.set("a1-vm/old", "orders")
		w.expect(second, "orders 10.0.0.1:80")
	})
}

// Whatever happens to the catalog, the registry and the requests, the entries are right once it has stopped.
func TestTheEntriesConvergeAfterRandomFaults(t *testing.T) {
	seeds := uint64(10)
	if suite.Soak() {
		seeds = 2000
	}
	for seed := range seeds {
		inWorld(t, func(w *world) {
			random, network := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
			w.spec.Export.WritesPerSecond, w.registry.renewEvery = 5, time.Duration(seed%2)*20*second
			w.registry.delay = func() time.Duration { return time.Duration(network.Int64N(int64(300 * time.Millisecond))) }
			w.registry.fail = func(verb string, e registry.Entry) error {
				switch network.IntN(30) {
				case 0:
					return errors.New("refused")
				case 1:
					if verb == "put" {
						w.registry.entries[key(e)] = e // only the answer is lost
					}
					return source.ErrLost
				}
				return nil
			}
			w.start()
			wanted := map[string][]string{}
			for range 200 {
				switch name := fmt.Sprint("s", random.IntN(3)); random.IntN(20) {
				case 0:
					w.registry.with(func() { clear(w.registry.entries) })
				case 1:
					w.paused.Store(random.IntN(3) == 0)
				case 2:
					w.SetState([]mirror.State{mirror.Fresh, mirror.LastKnownGood}[random.IntN(2)])
				default:
					wanted[name] = nil
					for i := range 3 {
						if random.IntN(2) == 0 {
							wanted[name] = append(wanted[name], fmt.Sprintf("10.0.0.%d:80", i+1))
						}
					}
					w.set("a1-vm/file", name, wanted[name]...)
				}
				time.Sleep(time.Duration(random.Int64N(int64(second))))
			}
			w.registry.with(func() { w.registry.fail = nil })
			w.paused.Store(false)
			w.SetState(mirror.Fresh)
			var want []string
			for name, addresses := range wanted {
				for _, at := range addresses {
					want = append(want, name+" "+at)
				}
			}
			slices.Sort(want)
			w.Logf("seed %d", seed)
			w.expect(3*listEvery, want...)
			if got := busiest(w.writes()); got > 5 {
				w.Errorf("got %d writes in a second, want at most 5", got)
			}
			w.stop()
			if c := w.writer.core; c.entries != len(want) || c.promised != 0 || len(c.removal.waiting) != 0 {
				w.Errorf("the core counts %d entries, %d promised and %d waiting, want %d entries", c.entries, c.promised, len(c.removal.waiting), len(want))
			}
		})
	}
}

// The conformance suite finds the other planted bugs with real servers.
func TestPlantedBugsOfTimingAreFound(t *testing.T) {
	suite.Planted(t)
	inWorld(t, func(w *world) {
		if w.broken = BreakBudget; exportMany(w) <= 100 {
			w.Error("BreakBudget is not found")
		}
	})
	inWorld(t, func(w *world) {
		if w.broken = BreakStale; keepsEntriesWhileTheCatalogIsNotFresh(w) {
			w.Error("BreakStale is not found")
		}
	})
}
