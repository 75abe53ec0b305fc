package keeper

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

func (s scene) wantStarts(want int) {
	s.t.Helper()
	var got int
	if s.with(func() { got = s.starts }); got != want {
		s.t.Fatalf("the server was started %d times, want %d", got, want)
	}
}

// No order arrives after the replacements, as if the agent were away.
func TestAPrimaryKeepsItsServerAndItsRoleUnderNewKeepers(t *testing.T) {
	for name, c := range map[string]struct {
		setUp  func(*machine)
		orders []fence.Order
	}{
		"with a permit":    {nil, []fence.Order{standing}},
		"without a permit": {func(w *machine) { w.holdsPermit = false }, []fence.Order{standing}},
		"after an Unfence": {nil, []fence.Order{standing, fence1, unfence1}},
		"after two moves":  {nil, allOrders},
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, "a", c.setUp, func(s scene) {
				s.obeys(c.orders...)
				var starts int
				s.with(func() { starts = s.starts })
				for _, life := range []time.Duration{0, tick, time.Minute} {
					s.replace(time.Second)
					_, changed := s.keeper.member.Role()
					s.wantOpen(true)
					select {
					case <-changed:
						s.t.Fatal("the role has changed, so sidecars would end their connections")
					case <-time.After(life):
					}
				}
				s.wantStarts(starts)
				s.wantCheck(fence.CheckOrder, fence.Green, "")
			})
		})
	}
}

func TestANewKeeperWithoutAPermitKeepsTheDeadline(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		s.with(func() { s.noPermits = true })
		s.replace(0)
		for _, open := range []bool{true, false} {
			time.Sleep(3 * time.Second)
			s.wantOpen(open)
		}
	})
}

func TestAPrimaryWhosePermitEndsBetweenTwoKeepersReturns(t *testing.T) {
	for _, maintained := range []bool{false, true} {
		onMachine(t, "a", nil, func(s scene) {
			s.obeys(standing)
			s.maintained = maintained
			s.obeys(standing)
			s.replace(time.Minute)
			s.wantOpen(false)
			time.Sleep(time.Minute)
			s.wantOpen(true)
			s.wantStarts(2)
		})
	}
}

func TestANewKeeperLeavesAServerInMaintenanceStopped(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		s.maintained = true
		s.obeys(standing)
		s.replace(0) // before the maintenance is on disk
		time.Sleep(time.Minute)
		s.wantOpen(true)
		s.with(func() {
			s.keeper.die()
			s.endServer(fuse.Exit{})
		})
		s.replace(time.Minute)
		time.Sleep(time.Minute)
		s.wantStarts(1)
	})
}

func TestANewKeeperFinishesAFenceWithoutTheAgent(t *testing.T) {
	onMachine(t, "a", func(w *machine) { w.holdsPermit = false }, func(s scene) {
		s.obeys(standing)
		_, _ = s.carry(fence1, 0)
		s.replace(0)
		time.Sleep(time.Second)
		s.wantOpen(false)
		s.wantCalls("Open Fence")
	})
}

func TestANewKeeperAdoptsAServerWhoseClaimWasNotStored(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		time.Sleep(tick / 2)
		s.replace(0)
		s.obeys(standing)
		s.wantStarts(1)
	})
}

func TestANewKeeperClosesAPrimaryWithoutAFittingOrder(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		var old fuse.Note
		s.with(func() { old = s.note })
		s.obeys(fence1, unfence1)
		s.with(func() {
			s.keeper.die()
			s.note = old
		})
		s.replace(0)
		time.Sleep(time.Second)
		s.wantOpen(false)
	})
}

func TestAnOldPrimaryThatMayNotOpenAgainIsClosed(t *testing.T) {
	onMachine(t, "a", func(w *machine) { w.holdsPermit = false }, func(s scene) {
		s.obeys(standing)
		time.Sleep(time.Second)
		_, _ = s.carry(open2, tick/2) // Follow takes the claim, and is cancelled before the driver's call
		s.fails(open3, "no order has promoted it")
		s.wantOpen(false)
	})
}

func TestANewKeeperKeepsStrayWritesThatWereSeenButNotStored(t *testing.T) {
	onMachine(t, "b", nil, func(s scene) {
		s.obeys(standing, catchUp1)
		s.promoteByHand(func(followed, o fence.Order) bool { return o.UID == followed.UID })
		_, _, _ = s.keeper.member.look(context.Background())
		s.replace(0)
		s.fails(unfence1, "writes")
		s.wantOwnWrites(1)
	})
}

func TestAReloadWaitsForAShortStepOnly(t *testing.T) {
	for took, want := range map[time.Duration]error{restLimit / 2: nil, 2 * restLimit: fence.ErrUnderWay} {
		onMachine(t, "b", func(w *machine) {
			w.before = func(context.Context, fence.Action, fence.Step) error {
				time.Sleep(took)
				return nil
			}
		}, func(s scene) {
			_, _ = s.carry(standing, time.Second)
			s.keeper.member.rest(context.Background())
			if _, got := s.carry(standing, 0); !errors.Is(got, want) {
				s.t.Errorf("a step of %s: got %v, want %v", took, got, want)
			}
		})
	}
}

// storedHandover is what the first release with a handover writes, with a field of a later one.
const storedHandover = `{"task":{"order":{"store":"orders"},"self":"a","driver":"postgres","holdsPermit":true},"open":true,"answers":true,
	"halt":3,"shutdown":2,"wasPrimary":true,"unfenced":{"token":"6"},"stray":true,"strayIn":"s2","disaster":"s1","requested":true,"later":1}`

func TestTheHandoverOfOtherReleasesIsRead(t *testing.T) {
	want := handover{
		Task: &fence.Task{Order: fence.Order{Store: "orders"}, Self: "a", Driver: "postgres", HoldsPermit: true}, Open: true, Answers: true,
		Halt: syscall.SIGQUIT, Shutdown: syscall.SIGINT, WasPrimary: true, Unfenced: markedOrder{Token: 6}, Disaster: "s1", Requested: true,
		Stray: true, StrayIn: "s2",
	}
	if got, err := decodeHandover(fuse.Note{Data: []byte(storedHandover)}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}

func FuzzAHandoverSurvivesTheNextKeeper(f *testing.F) {
	f.Add([]byte(storedHandover))
	for _, o := range allOrders {
		task := newMachine("a").task(o)
		data, _ := json.Marshal(handover{Task: &task, Unfenced: marked(o)})
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		first, err := decodeHandover(fuse.Note{Data: data})
		if err == nil {
			data, err = json.Marshal(first)
		}
		if err != nil {
			return
		}
		second, err := decodeHandover(fuse.Note{Data: data})
		if again, _ := json.Marshal(second); err != nil || string(again) != string(data) {
			t.Errorf("got %s (%v), want %s", again, err, data)
		}
	})
}
