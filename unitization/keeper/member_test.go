package keeper

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/link"
)

// scene is a machine in a test.
type scene struct {
	*machine
	t *testing.T
}

// onMachine runs a test on the machine of a member. setUp may change the machine before the keeper starts.
func onMachine(t *testing.T, self string, setUp func(*machine), test func(scene)) {
	resolved := filepath.Join(t.TempDir(), resolvedName)
	synctest.Test(t, func(t *testing.T) {
		w := newMachine(self)
		if w.resolved = resolved; setUp != nil {
			setUp(w)
		}
		w.boot()
		defer w.shutDown()
		test(scene{w, t})
		w.with(func() {
			if w.violation != "" {
				t.Error(w.violation)
			}
		})
	})
}

func (s scene) obeys(orders ...fence.Order) {
	s.t.Helper()
	for _, o := range orders {
		if _, err := s.carry(o, time.Minute); err != nil {
			s.t.Fatalf("%s: %v", marked(o), err)
		}
	}
}

func (s scene) fails(o fence.Order, want string) {
	s.t.Helper()
	if _, err := s.carry(o, 5*time.Second); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("%s: got the error %v, want one with %q", marked(o), err, want)
	}
}

func (s scene) wantOpen(want bool) {
	s.t.Helper()
	var got bool
	s.with(func() { got = s.open })
	if role, _ := s.keeper.member.Role(); got != want || role.Open != want {
		s.t.Fatalf("the database is open: %v, and the role says so: %v; want %v", got, role.Open, want)
	}
}

func (s scene) wantCalls(want string) {
	s.t.Helper()
	var got string
	if s.with(func() { got = strings.Join(s.calls, " ") }); got != want {
		s.t.Fatalf("got the calls %q, want %q", got, want)
	}
}

func (s scene) wantOwnWrites(want uint64) {
	s.t.Helper()
	var got uint64
	if s.with(func() { got = s.own }); got != want {
		s.t.Fatalf("the member has %d writes of its own, want %d", got, want)
	}
}

func (s scene) findings() fence.Findings {
	s.t.Helper()
	time.Sleep(time.Second)
	f, err := s.keeper.member.Findings(context.Background())
	if err != nil {
		s.t.Fatal(err)
	}
	return f
}

func (s scene) wantCheck(name string, light fence.Light, text string) {
	s.t.Helper()
	checks := s.findings().Checks
	if !slices.ContainsFunc(checks, func(c fence.Check) bool {
		return c.Name == name && c.Light == light && strings.Contains(c.Finding+" "+c.Remedy, text)
	}) {
		s.t.Fatalf("got %+v, want the %s check %s with %q", checks, light, name, text)
	}
}

func (s scene) resolve() {
	s.t.Helper()
	if err := os.WriteFile(s.resolved, nil, 0o600); err != nil {
		s.t.Fatal(err)
	}
	time.Sleep(2 * time.Second)
}

func (s scene) byHand() {
	s.promoteByHand(func(_, _ fence.Order) bool { return false })
	time.Sleep(time.Second)
}

func TestAStoreMovesAwayAndBack(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing, standing)
		s.wantOpen(true)
		s.obeys(fence2, catchUp2)
		s.wantOpen(false)
		s.obeys(promote2, open2, fence3, catchUp3, promote3, open3)
		s.wantOpen(true)
		s.wantCalls("Open Fence Follow Follow Fence CatchUp Promote Open")
		moves := s.findings().Moves
		if len(moves) != 2 || moves[0].Loss == nil || moves[0].Loss.Transactions != 3 || moves[1].Pause == nil || moves[1].Pause.Opened.Unix() != 12 {
			s.t.Fatalf("got the moves %+v, want a loss of 3 in the first, and the pause of token 12 in the second", moves)
		}
		if want := (fence.Part{Action: fence.Promote, Name: "work", Took: 2 * tick}); !slices.Contains(moves[1].Parts, want) {
			s.t.Errorf("got the parts %+v, want %+v among them", moves[1].Parts, want)
		}
		s.with(func() {
			if stored, err := readMoves(bytes.NewReader(s.journal)); err != nil || len(stored) != 2 || stored[1].Pause == nil {
				s.t.Errorf("the journal has %+v, %v", stored, err)
			}
		})
	})
}

func TestAnOldPrimaryThatLostNothingSaysSo(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing, unfence1, fence2)
		s.with(func() { s.own = 0 })
		s.obeys(promote2)
		if loss := s.findings().Moves[1].Loss; loss == nil || *loss != (fence.Loss{Token: 6, Compared: true}) {
			s.t.Errorf("got the loss %+v, want an empty one under token 6", loss)
		}
	})
}

func TestALossIsUnknownWithoutAProofAboutTheOldData(t *testing.T) {
	for want, replace := range map[string]func(*machine){
		"was replaced":    func(w *machine) { w.own, w.epoch = 0, promote2.Token }, // by a copy of the new primary
		"did not compare": func(w *machine) { w.own, w.empty = 0, true },
	} {
		onMachine(t, "a", nil, func(s scene) {
			s.obeys(standing, unfence1, fence2)
			s.with(func() { replace(s.machine) })
			s.obeys(promote2)
			if loss := s.findings().Moves[1].Loss; loss == nil || loss.Token != 6 || !strings.Contains(loss.Uncounted, want) {
				s.t.Errorf("got the loss %+v, want an unknown one under token 6 with %q", loss, want)
			}
		})
	}
}

func TestTasksForOthersAreRefused(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		for want, edit := range map[string]func(*fence.Task){
			"of store users":         func(t *fence.Task) { t.Order.Store = "users" },
			"for member b":           func(t *fence.Task) { t.Self = "b" },
			"names the driver mysql": func(t *fence.Task) { t.Driver = "mysql" },
		} {
			task := s.task(standing)
			edit(&task)
			if _, err := s.keeper.member.Carry(context.Background(), task); !errors.Is(err, link.ErrRefused) || !strings.Contains(err.Error(), want) {
				s.t.Errorf("got %v, want a refusal with %q", err, want)
			}
			s.wantCheck(fence.CheckOrder, fence.Red, want)
		}
		s.wantCalls("")
	})
}

func TestALowerTokenIsRefusedAfterARestart(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing, fence2)
		s.boot()
		if _, err := s.carry(unfence1, time.Second); !errors.Is(err, fence.ErrLowerToken) {
			s.t.Errorf("got %v, want ErrLowerToken", err)
		}
	})
}

func TestEachDecisionIsAuditedOnce(t *testing.T) {
	var log bytes.Buffer
	m, err := newMember(parts{
		core: core{store: "orders", self: "a", driver: "model"}, agent: "agent/a-vm", log: slog.New(slog.NewTextHandler(&log, nil)), metrics: newMetrics(),
		build: func(fence.Site) (fence.Database, error) { return nil, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []fence.Order{fence2, fence2, fence1, fence1} {
		_ = m.accept(newMachine("a").task(o))
	}
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], `caller=agent/a-vm request="Fence (token 7, step 1)" switchover=s2 decision=accepted`) ||
		!strings.Contains(lines[1], `decision=refused reason="the member has stored a higher token`) {
		t.Errorf("got the log\n%s", log.String())
	}
}

func TestAStoreThatNamesAStandbyCanBeDeclaredAgain(t *testing.T) {
	wrong := order(fence.Open, "b", 0, "", 0)
	for self, want := range map[string]string{"a": "but a is a primary", "b": "that member is a standby"} {
		onMachine(t, self, nil, func(s scene) {
			s.fails(wrong, want)
			s.wantCalls("")
			s.boot()
			s.obeys(standing)
			s.wantOpen(self == "a")
		})
	}
}

func TestAnOpenPrimaryRefusesAnotherOneUnderTokenZero(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		s.fails(order(fence.Open, "b", 0, "", 0), "only a switchover can name another primary")
	})
}

func TestANewKeeperOpensAfterASwitchoverOnlyDataWithItsToken(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.fails(open3, "the database has the token 0 instead of 12")
		s.obeys(order(fence.Fence, "", 13, "s4", 1))
		s.fails(order(fence.Unfence, "a", 14, "s4", 2), "may be empty")
	})
	onMachine(t, "a", func(w *machine) { w.epoch = 12 }, func(s scene) { s.obeys(open3) })
}

func TestUnfenceOpensAMemberThatMissedTheFence(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing, unfence1)
		s.wantOpen(true)
		s.with(func() { s.open = false })
		s.obeys(unfence1)
		s.wantCalls("Open Promote Open Open")
	})
}

func TestARestartedKeeperStaysClosedUntilItGetsAnOrder(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		s.boot()
		time.Sleep(time.Minute)
		s.wantOpen(false)
		s.wantCheck(fence.CheckOrder, fence.Yellow, "no order since its start")
		s.obeys(standing)
		s.wantOpen(true)
	})
}

func TestACrashedPrimaryOpensAgainWithoutACall(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		s.with(func() { s.endServer(fuse.Exit{Err: errors.New("killed")}) })
		synctest.Wait()
		s.wantOpen(false)
		time.Sleep(time.Second)
		s.wantOpen(true)
	})
}

func TestTheEndOfThePermitClosesThePrimaryUntilTheNextOne(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing)
		time.Sleep(time.Minute)
		s.wantCalls("Open")
		s.with(func() { s.noPermits = true })
		time.Sleep(7 * time.Second)
		s.wantOpen(false)
		s.fails(standing, "no permit")
		if _, _, err := s.keeper.Status(context.Background()); err != nil {
			s.t.Errorf("the closed server doesn't run: %v", err)
		}
		s.with(func() { s.noPermits = false })
		time.Sleep(200 * time.Millisecond)
		s.wantOpen(true)
	})
}

func TestAFencedMemberOutlivesItsPermit(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.obeys(standing, fence2)
		time.Sleep(time.Minute)
		if starts := s.keeper.member.server.starts(); starts != 1 {
			s.t.Errorf("the server was started %d times, want once", starts)
		}
	})
}

func TestAStoreThatGetsHoldsPermitClosesWithoutOne(t *testing.T) {
	onMachine(t, "a", func(w *machine) { w.holdsPermit, w.noPermits = false, true }, func(s scene) {
		s.obeys(standing)
		time.Sleep(time.Minute)
		s.wantOpen(true)
		s.with(func() { s.holdsPermit = true })
		s.fails(standing, "no permit")
		s.wantOpen(false)
	})
}

func TestAStepGoesOnWithoutItsCaller(t *testing.T) {
	copying := func(_ context.Context, _ fence.Action, step fence.Step) error {
		for minute := range 60 {
			step.Doing("copy", fmt.Sprint(minute, " of 60 GB"))
			time.Sleep(time.Minute)
		}
		return nil
	}
	onMachine(t, "b", func(w *machine) { w.before = copying }, func(s scene) {
		if _, err := s.carry(open3, time.Second); !errors.Is(err, fence.ErrUnderWay) {
			s.t.Fatalf("got %v, want ErrUnderWay", err)
		}
		if got, want := s.keeper.member.Doing(), "Follow: copy, 0 of 60 GB"; got != want {
			s.t.Errorf("got %q, want %q", got, want)
		}
		time.Sleep(59*time.Minute + 30*time.Second)
		s.obeys(open3)
		s.wantCalls("Follow")
	})
}

func TestANewerOrderWaitsForTheEndOfTheStepThatItCancels(t *testing.T) {
	slowToEnd := func(ctx context.Context, action fence.Action, _ fence.Step) error {
		if action != fence.Open {
			return nil
		}
		<-ctx.Done()
		time.Sleep(45 * time.Second)
		return nil
	}
	onMachine(t, "a", func(w *machine) { w.before = slowToEnd }, func(s scene) {
		s.fails(standing, "under way")
		s.fails(fence2, "under way")
		time.Sleep(30 * time.Second)
		s.wantCheck(fence.CheckOrder, fence.Red, "the driver may hang: Open: work, without progress for over 30s")
		s.obeys(fence2)
		s.wantOpen(false)
	})
}

func TestAStepThatHangsIsReportedAndRepeated(t *testing.T) {
	hangs := func(ctx context.Context, _ fence.Action, _ fence.Step) error {
		<-ctx.Done()
		return ctx.Err()
	}
	onMachine(t, "a", func(w *machine) { w.before = hangs }, func(s scene) {
		if _, err := s.carry(fence2, time.Minute); !errors.Is(err, fence.ErrTimeout) {
			s.t.Fatalf("got %v, want ErrTimeout", err)
		}
		s.wantCheck(fence.CheckOrder, fence.Red, "Fence fails")
		s.wantCalls("Fence Fence")
	})
}

func TestAFollowerThatHasStoppedFollowsAgain(t *testing.T) {
	onMachine(t, "b", nil, func(s scene) {
		s.obeys(standing)
		time.Sleep(time.Minute)
		s.with(func() { s.source = "" })
		time.Sleep(time.Minute)
		s.wantCalls("Follow Follow")
	})
}

func TestFollowRepairsAServerThatCannotStart(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.damaged = true }, func(s scene) {
		time.Sleep(time.Minute)
		s.wantCheck(fence.CheckProcess, fence.Red, "damaged")
		if starts := s.keeper.member.server.starts(); starts > 20 {
			s.t.Errorf("the server was started %d times in a minute", starts)
		}
		s.obeys(open3)
	})
}

func TestStrayWritesStayUntilAnOperatorDecides(t *testing.T) {
	for _, inForce := range []fence.Order{standing, open3} {
		onMachine(t, "b", nil, func(s scene) {
			s.obeys(inForce)
			s.resolve() // too early, so it must not count
			s.byHand()
			s.wantOpen(false)
			s.boot()
			s.fails(inForce, "writes that the primary lacks")
			s.wantCheck(fence.CheckStray, fence.Red, "create the file "+s.resolved)
			s.wantOwnWrites(1)
			s.resolve()
			s.obeys(inForce)
			s.wantOwnWrites(0)
		})
	}
}

func TestAMemberWithStrayWritesTakesNoPartInASwitchover(t *testing.T) {
	onMachine(t, "b", nil, func(s scene) {
		s.obeys(standing)
		s.byHand()
		for _, o := range []fence.Order{fence2, catchUp2, promote2} {
			s.fails(o, "promoted by hand: save the writes")
		}
		s.wantOwnWrites(1)
		s.obeys(open3) // a later switchover decides
		if loss := s.findings().Moves[1].Loss; loss == nil || loss.Transactions != 1 {
			s.t.Errorf("got the loss %+v, want one transaction", loss)
		}
	})
}

func TestAnOperatorCanMakeAMemberWithStrayWritesThePrimary(t *testing.T) {
	onMachine(t, "b", nil, func(s scene) {
		s.obeys(standing)
		s.byHand()
		s.fails(fence2, "promoted by hand")
		s.resolve()
		s.obeys(fence2, catchUp2, promote2)
		s.wantOwnWrites(1)
		s.obeys(open2)
	})
}

func TestAFullDiskDelaysNoFenceAndLosesNoWrites(t *testing.T) {
	onMachine(t, "a", func(w *machine) { w.diskFull = true }, func(s scene) {
		s.obeys(standing, fence2)
		s.wantCheck(checkJournal, fence.Yellow, "no space left")
		s.fails(open2, "no space left")
		s.wantOwnWrites(3)
		s.with(func() { s.diskFull = false })
		s.obeys(open2)
	})
}

func TestAnEmptyFolderJoinsAsAStandbyButIsNeverOpened(t *testing.T) {
	onMachine(t, "b", func(w *machine) { w.empty = true }, func(s scene) { s.obeys(standing) })
	onMachine(t, "a", func(w *machine) { w.empty = true }, func(s scene) {
		s.fails(standing, "the data folder is empty")
		s.with(func() { s.empty = false }) // the operator mounts the disk
		time.Sleep(10 * time.Second)
		s.wantOpen(true)
	})
}

func TestAPromoteWhoseServerEndsWhileTheClaimIsStoredIsNotReported(t *testing.T) {
	onMachine(t, "b", nil, func(s scene) {
		s.obeys(standing, fence2, catchUp2)
		time.Sleep(time.Second)
		time.AfterFunc(4*tick+tick/2, func() { s.with(func() { s.endServer(fuse.Exit{Err: errors.New("killed")}) }) })
		s.fails(promote2, "killed")
		time.Sleep(time.Second)
		s.obeys(promote2, open2)
	})
}

func TestAPrimaryThatGetsItsKeeperAfterAnAbortOpensWhenAnOperatorAgrees(t *testing.T) {
	onMachine(t, "a", nil, func(s scene) {
		s.fails(unfence1, "create the file "+s.resolved)
		s.wantOpen(false)

		s.resolve()
		s.obeys(unfence1)
		s.wantOpen(true)
	})
}
