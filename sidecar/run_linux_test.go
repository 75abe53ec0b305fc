package sidecar

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/sidecar/internal/child"
)

// status returns what the instance's status page says about the program. It is zero while the page doesn't answer.
func (r *running) status() RunStatus {
	response, err := http.Get("http://" + r.config.Listen.Admin + "/status")
	if err != nil {
		return RunStatus{}
	}
	defer response.Body.Close()

	var page struct{ Run RunStatus }
	r.must(json.NewDecoder(response.Body).Decode(&page))
	return page.Run
}

func (r *running) awaitState(want string) {
	r.Helper()
	eventually(r, "the state has "+want, func() bool { return strings.Contains(r.status().Program, want) })
}

func newUnitForSingle(t *testing.T) *unit {
	t.Parallel()
	suite.Need(t, child.CheckIsolation())
	return newUnit(t)
}

func TestAProgramThatAlwaysRunsGetsItsCellAndSignalsAndGivesItsStatus(t *testing.T) {
	u := newUnit(t)
	command := u.script(`trap "exit 7" HUP; (note $PENTAD_CELL; exec sleep 600) & wait`)
	standby := u.run(u.configFor(west, Run{Instance: "w1"}), Program{Command: command})
	u.awaitJournal(west)

	standby.signals <- syscall.SIGHUP
	standby.wantExit(7)
}

func TestAStopEndsWithSIGTERMOrElseSIGKILL(t *testing.T) {
	for script, want := range map[string]int{`note start; exec sleep 600`: 0, `trap "" TERM; note start; sleep 600`: 137} {
		u, run := newUnit(t), Run{Instance: "e1"}
		if want != 0 {
			run.StopTimeout.Duration = 50 * time.Millisecond
		}
		r := u.run(u.configFor(east, run), Program{Command: u.script(script)})
		u.awaitJournal("start")

		r.stop()
		r.wantExit(want)
	}
}

func TestAnActiveProgramMovesWithItsUnit(t *testing.T) {
	u := newUnit(t)
	next := u.run(u.configFor(west, Run{When: Active, Instance: "w1"}), u.daemon("w1"))
	old := u.run(u.configFor(east, Run{When: Active, Instance: "e1"}), u.daemon("e1"))
	next.awaitState("waiting, because another cell is active")
	u.awaitJournal("start e1")

	u.freeze()
	eventually(t, "east is drained", u.drained)
	if got := u.journal(); got != "start e1, stop e1" {
		t.Fatalf("the freeze was acknowledged after %q", got)
	}

	u.openIn(west)
	u.awaitJournal("start e1, stop e1, start w1")
	old.awaitState("waiting, because another cell is active")
}

func TestAnActiveProgramStartsAgainAfterAnAbort(t *testing.T) {
	u := newUnit(t)
	u.run(u.configFor(east, Run{When: Active, Instance: "e1"}), u.daemon("e1"))
	u.awaitJournal("start e1")

	u.freeze()
	eventually(t, "east is drained", u.drained)
	u.openIn(east)
	u.awaitJournal("start e1, stop e1, start e1")
}

func TestASingleProgramIsHandedOverWithoutOverlap(t *testing.T) {
	u := newUnitForSingle(t)
	first := u.run(u.configFor(east, Run{When: Single, Instance: "e1"}), u.daemon("e1"))
	u.awaitJournal("start e1")
	u.run(u.configFor(west, Run{When: Single, Instance: "w1"}), u.daemon("w1"))
	u.run(u.configFor(east, Run{When: Single, Instance: "e2"}), u.daemon("e2")).awaitState("instance e1 in cell rz01.east has the lease")

	first.stop()
	first.wantExit(0)
	u.awaitJournal("start e1, stop e1, start e2")

	u.freeze()
	eventually(t, "east is drained", u.drained)
	u.openIn(west)
	u.awaitJournal("start e1, stop e1, start e2, stop e2, start w1")
	if n := u.currentLease().GetInterruptions(); n != 0 {
		t.Errorf("%d runs count as interrupted", n)
	}
}

func TestASingleProgramPausesWithoutServers(t *testing.T) {
	u := newUnitForSingle(t)
	r := u.run(u.configFor(east, Run{When: Single, Instance: "e1"}), u.daemon("e1"))
	u.awaitJournal("start e1")

	u.locked(func() { u.noServers = true })
	u.awaitJournal("start e1, stop e1")
	if age := time.Since(time.UnixMilli(u.currentLease().GetChangedAtUnixMs())); age >= joblease.Lasts {
		t.Errorf("it has stopped %s after the last renewal", age)
	}

	u.locked(func() { u.noServers = false })
	u.awaitJournal("start e1, stop e1, start e1")
	r.awaitState("running")
}

// runApart runs a command in east. RunProgram gets a process of its own, because the kernel kills that process if it is late.
func (u *unit) runApart(when When, command []string) (_ *os.Process, output *os.File) {
	config, err := json.Marshal(u.configFor(east, Run{When: when, Instance: "e1"}))
	u.must(err)

	cmd := exec.Command("/proc/self/exe", command...)
	cmd.Env = append(os.Environ(), asRun+"="+string(config))
	pipe, err := cmd.StdoutPipe()
	u.must(err)
	u.must(cmd.Start())

	u.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd.Process, pipe.(*os.File)
}

func TestWithoutPermitsAnActiveProgramFollowsTheIsolation(t *testing.T) {
	t.Parallel()
	keeps, stops := newUnit(t), newUnit(t)
	stops.locked(func() { stops.stops = true })

	for _, u := range []*unit{keeps, stops} {
		u.runApart(Active, u.daemon("e1").Command)
		u.awaitJournal("start e1")
		u.locked(func() { u.noServers = true })
	}
	stops.awaitJournal("start e1, stop e1")

	stops.locked(func() { stops.noServers = false })
	stops.awaitJournal("start e1, stop e1, start e1")
	keeps.awaitJournal("start e1")
}

func TestAllProcessesOfASingleProgramEndInTimeIfPentadRunIsStopped(t *testing.T) {
	u := newUnitForSingle(t)
	process, output := u.runApart(Single, u.script(`trap "" TERM; (setsid sleep 600 &); note start; sleep 600`))
	u.awaitJournal("start")

	// All processes have inherited the pipe, so it ends with the last of them.
	u.must(process.Signal(syscall.SIGSTOP))
	u.must(output.SetReadDeadline(time.Now().Add(patience)))
	_, err := io.Copy(io.Discard, output)
	u.must(err)

	const slowTest = time.Second // this test may itself be late to notice the end
	if age := time.Since(time.UnixMilli(u.currentLease().GetChangedAtUnixMs())); age > joblease.Lasts+slowTest {
		t.Errorf("they have ended %s after the last renewal", age)
	}
}

func (u *unit) cron(cell, instance string, when When, script string) *running {
	job := Program{Command: u.script(script), When: when, Job: "invoices", Skip: true}
	return u.run(u.configFor(cell, Run{Instance: instance, Listen: "0.0.0.0:7500", Target: "127.0.0.1:3000"}), job)
}

func TestAScheduledActiveJobRunsInEachInstanceOfTheActiveCell(t *testing.T) {
	u := newUnit(t)
	u.cron(west, "w1", Active, "note w1").wantExit(0)
	u.cron(east, "e1", Active, "note e1").wantExit(0)
	u.cron(east, "e2", Active, "note e2; exit 3").wantExit(3)
	u.awaitJournal("e1, e2")
}

func TestAScheduledSingleJobStaysWithItsHolder(t *testing.T) {
	u := newUnitForSingle(t)
	for range 2 {
		u.cron(west, "w1", Single, "note w1").wantExit(0)
		u.cron(east, "e1", Single, "note e1").wantExit(0)
		u.cron(east, "e2", Single, "note e2").wantExit(0)
	}
	u.awaitJournal("e1, e1")
}

func TestAScheduledJobThatAMoveStopsIsReported(t *testing.T) {
	u := newUnitForSingle(t)
	job := u.cron(east, "e1", Single, "note start; sleep 600")
	u.awaitJournal("start")
	u.cron(east, "e1", Single, "note overlap").wantExit(0)

	u.freeze()
	if _, err := job.result(); !errors.Is(err, ErrInterrupted) || u.currentLease().GetInterruptions() != 1 {
		t.Errorf("got %v and the lease %v, want an interruption", err, u.currentLease())
	}

	waiting := u.cron(east, "e1", Single, "note frozen")
	waiting.stop()
	if _, err := waiting.result(); !errors.Is(err, ErrInterrupted) {
		t.Errorf("a job that is stopped before it begins: got %v", err)
	}
	u.awaitJournal("start")
}
