package keeper

import (
	"context"
	"errors"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

var maintenanceStart = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// The values of fence.Task.Urgent.
const ofDisaster, routine = true, false

// inMaintenance brings orders to a member in maintenance, and checks the error of each.
func (s scene) inMaintenance(urgent bool, want error, orders ...fence.Order) {
	s.t.Helper()
	for _, o := range orders {
		s.with(func() { s.intent = o })
		task := s.task(o)
		task.Maintenance, task.Urgent = maintenanceStart, urgent
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		_, err := s.keeper.member.Carry(ctx, task)
		if cancel(); !errors.Is(err, want) {
			s.t.Fatalf("%s: got the error %v, want %v", marked(o), err, want)
		}
	}
}

// onMaintainedMachine runs a test after a member has carried out the standing order, and has confirmed a maintenance.
func onMaintainedMachine(t *testing.T, self string, test func(scene)) {
	onMachine(t, self, nil, func(s scene) {
		s.obeys(standing)
		s.inMaintenance(routine, nil, standing)
		s.wantCheck(fence.CheckMaintenance, fence.Red, fence.ConfirmMaintenance(maintenanceStart))
		test(s)
	})
}

func (s scene) stopByHand() {
	s.t.Helper()
	s.with(func() { s.endServer(fuse.Exit{}) })
	s.wantRunning(false)
}

// wantRunning checks whether the server runs after the keeper has had ample time to start it.
func (s scene) wantRunning(want bool) {
	s.t.Helper()
	time.Sleep(time.Minute)
	if got := s.keeper.member.server.PID() != 0; got != want {
		s.t.Fatalf("the server runs: %t, want %t", got, want)
	}
}

func TestAServerInMaintenanceStartsOnlyOnRequest(t *testing.T) {
	onMaintainedMachine(t, "a", func(s scene) {
		s.wantCalls("Open")
		s.wantOpen(true)
		s.stopByHand()
		s.boot()
		s.wantRunning(false)
		s.inMaintenance(routine, errMaintenance, standing)
		s.keeper.member.requestStart()
		s.wantRunning(true)
		s.wantOpen(true)
		s.stopByHand()
		s.obeys(standing)
		s.wantOpen(true)
	})
}

func TestAPrimaryInMaintenanceClosesAndReturnsWithItsPermit(t *testing.T) {
	onMaintainedMachine(t, "a", func(s scene) {
		for _, granted := range []bool{false, true} {
			s.with(func() { s.noPermits = !granted })
			s.wantRunning(true)
			s.wantOpen(granted)
		}
	})
}

func TestAStandbyInMaintenanceSitsOutAPlannedMove(t *testing.T) {
	onMaintainedMachine(t, "b", func(s scene) {
		s.inMaintenance(routine, errMaintenance, fence3, catchUp3, promote3, open3)
		s.wantCalls("Follow")
		s.obeys(open3)
		s.wantCalls("Follow Follow")
	})
}

func TestADisasterStartsAndOpensAMemberInMaintenance(t *testing.T) {
	onMaintainedMachine(t, "b", func(s scene) {
		s.stopByHand()
		s.inMaintenance(ofDisaster, nil, fence2, catchUp2, promote2, open2)
		s.wantOpen(true)
		s.stopByHand() // the maintenance goes on
	})
}

func TestAPrimaryInMaintenanceThatMissedADisasterClosesAndKeepsItsWrites(t *testing.T) {
	onMaintainedMachine(t, "a", func(s scene) {
		s.inMaintenance(routine, errMaintenance, open2)
		s.wantOpen(false)
		s.keeper.member.requestStart()
		s.wantRunning(true)
		s.wantOwnWrites(3)
		s.obeys(open2)
		s.wantOwnWrites(0)
	})
}

func TestAnAbortedDisasterReopensAPrimaryInMaintenance(t *testing.T) {
	for name, seen := range map[string][]fence.Order{"after its fence": {fence1}, "that missed the fence": nil} {
		t.Run(name, func(t *testing.T) {
			onMaintainedMachine(t, "a", func(s scene) {
				s.inMaintenance(ofDisaster, nil, seen...)
				s.before = func(ctx context.Context, action fence.Action, _ fence.Step) error {
					if server := s.keeper.site.Server; action == fence.Promote { // PostgreSQL closes by a restart
						return errors.Join(server.Stop(ctx, 0), server.Start(ctx))
					}
					return nil
				}
				s.inMaintenance(routine, nil, unfence1)
				s.wantOpen(true)
			})
		})
	}
}

func TestAStandbyInMaintenanceThatIsPromotedByHandIsHalted(t *testing.T) {
	onMaintainedMachine(t, "b", func(s scene) {
		s.byHand()
		s.wantRunning(false)
		s.wantCheck(fence.CheckStray, fence.Red, "")
	})
}
