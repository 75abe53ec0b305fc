package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/suite"
)

func TestTheServerEndsWithItsPermitWhateverHappensToPentad(t *testing.T) {
	for name, signals := range map[string]struct{ fuse, keeper syscall.Signal }{
		"the keeper is stopped":                            {0, syscall.SIGSTOP},
		"the keeper is killed":                             {0, syscall.SIGKILL},
		"both are stopped":                                 {syscall.SIGSTOP, syscall.SIGSTOP},
		"the fuse is stopped, and the keeper killed":       {syscall.SIGSTOP, syscall.SIGKILL},
		"the fuse is killed, and the keeper stopped":       {syscall.SIGKILL, syscall.SIGSTOP},
		"the fuse gets SIGTERM, and the keeper is stopped": {syscall.SIGTERM, syscall.SIGSTOP},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			k := m.keeper(nil, m.server())
			fuse, err := os.FindProcess(m.holders(fuseLock)[0])
			m.must(err)
			k.do("600ms")
			// On a busy machine, the fuse may have ended already.
			if signals.keeper == syscall.SIGKILL {
				_ = fuse.Signal(signals.fuse)
			}
			m.must(k.cmd.Process.Signal(signals.keeper))
			_ = fuse.Signal(signals.fuse)
			if m.outlives(patience) {
				t.Error("the server still commits")
			}
		})
	}
}

func TestTheTimerFiresEarlyButNoEarlier(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	exit := m.start(f, m.server())
	const permit = Early + 200*time.Millisecond
	before := bootTime()
	_ = f.Set(time.Now().Add(permit)) // on a busy machine, the timer may fire before the answer
	if latest := bootTime() + permit - Early; f.deadline > latest {
		t.Errorf("the timer is set %s too late", f.deadline-latest)
	}
	if got := m.exit(exit); !errors.Is(got.Err, ErrExpired) || got.Stopped {
		t.Errorf("got %+v, want ErrExpired", got)
	}
	if lived := bootTime() - before; lived < 190*time.Millisecond {
		t.Errorf("the server was halted after %s", lived)
	}
}

func TestALaterDeadlineAndDisarmReplaceTheTimer(t *testing.T) {
	for name, replace := range map[string]func(*Fuse) error{
		"Set": func(f *Fuse) error { return f.Set(time.Now().Add(time.Hour)) }, "Disarm": (*Fuse).Disarm,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// On a busy machine, the first deadline may pass before it is replaced. Then try again with a later one.
			for permit := 200 * time.Millisecond; ; permit *= 2 {
				m := newMachine(t)
				f := m.fuse()
				m.start(f, m.server())
				began := time.Now()
				err := errors.Join(f.Set(began.Add(Early+permit)), replace(f))
				if time.Since(began) > permit/2 {
					continue
				}
				if m.must(err); !m.outlives(Early + permit) {
					t.Error("the server has ended at the first deadline")
				}
				return
			}
		})
	}
}

func TestADeadlineAlsoHoldsForLaterServers(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	m.must(f.Set(time.Time{}))
	if _, err := f.Start(m.server(), syscall.SIGQUIT); !errors.Is(err, ErrExpired) {
		t.Fatalf("a start after the deadline: got %v", err)
	}
	m.must(f.Set(time.Now().Add(Early + 500*time.Millisecond)))
	exit, err := f.Start(m.server(), syscall.SIGQUIT)
	if err == nil {
		err = m.exit(exit).Err
	}
	if !errors.Is(err, ErrExpired) {
		t.Fatalf("a start before the deadline: got %v", err)
	}
	m.must(f.Disarm())
	m.start(f, m.server())
}

func TestOneFuseProcessStartsOneServerAfterAnother(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	exit := m.start(f, m.server())
	first := f.remote
	if _, err := f.Start(m.server(), syscall.SIGQUIT); err == nil || !strings.Contains(err.Error(), fmt.Sprint(f.PID())) {
		t.Errorf("a second server: got %v", err)
	}
	m.must(f.Stop(t.Context(), syscall.SIGINT))
	if got := m.exit(exit); got != (Exit{Stopped: true}) || f.PID() != 0 {
		t.Errorf("got %+v and process %d", got, f.PID())
	}
	if err := errors.Join(f.Stop(t.Context(), syscall.SIGINT), f.Verify(t.Context())); !errors.Is(err, ErrNoServer) {
		t.Errorf("without a server: got %v", err)
	}
	exit, err := f.Start([]string{"sh", "-c", "exit 3"}, syscall.SIGQUIT)
	m.must(err)
	if got := m.exit(exit); got.Stopped || got.Err == nil || !strings.Contains(got.Err.Error(), "exit status 3") || f.remote != first {
		t.Errorf("got %+v", got)
	}
}

func TestTheChildrenOfAKilledServerAreKilledButNotAReaderOfTheLock(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	exit := m.start(f, m.server("backend"))
	lock, err := os.Open(m.path(serverLock))
	m.must(err)
	defer lock.Close()
	reader := exec.Command("sleep", "600")
	reader.Stdin = lock
	m.must(reader.Start())
	if got := m.holders(serverLock); len(got) != 2 {
		t.Errorf("got the holders %v, want the server and its backend", got)
	}
	m.must(syscall.Kill(f.PID(), syscall.SIGKILL))
	m.exit(exit)
	_ = reader.Process.Signal(syscall.SIGTERM)
	if err := reader.Wait(); !strings.Contains(err.Error(), "terminated") {
		t.Errorf("the reader has ended with %v", err)
	}
}

func TestAServerThatIgnoresItsSignalsIsKilled(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	f := m.fuse()
	exit := m.start(f, m.server("deaf"))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := f.Stop(ctx, syscall.SIGINT); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if got := m.exit(exit); !got.Stopped {
		t.Errorf("got %+v", got)
	}
}

func TestAFuseThatDoesNotAnswerIsKilled(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	exit := m.start(f, m.server())
	m.stop(fuseLock)
	f.remote.limit = 50 * time.Millisecond
	if err := f.Set(time.Now().Add(time.Hour)); err == nil || !strings.Contains(err.Error(), "did not answer") {
		t.Errorf("got %v", err)
	}
	m.exit(exit)
	m.start(f, m.server())
}

func TestADisarmedServerEndsWithItsKeeper(t *testing.T) {
	m := newMachine(t)
	m.must(m.keeper(nil, m.server()).cmd.Process.Kill())
	if m.outlives(patience) {
		t.Error("the server still commits")
	}
}

func TestANewKeeperEndsWhatTheOldOneHasLeft(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	k := m.keeper(nil, m.server("deaf", "backend"))
	m.stop(fuseLock)
	m.must(k.cmd.Process.Kill())
	_ = k.cmd.Wait()
	m.commits()
	f := m.fuse()
	if left := append(m.holders(fuseLock), m.holders(serverLock)...); len(left) > 0 {
		t.Fatalf("the processes %v are left", left)
	}
	m.start(f, m.server())
}

func TestASecondKeeperIsRefusedByName(t *testing.T) {
	m := newMachine(t)
	k := m.keeper(nil, m.server())
	alias := m.path("alias")
	m.must(os.Symlink(m.cfg.DataDir, alias))
	for folder, cfg := range map[string]Config{
		"folder " + m.cfg.Folder: {Folder: m.cfg.Folder, DataDir: t.TempDir()},
		"data folder " + alias:   {Folder: t.TempDir(), DataDir: alias},
	} {
		_, err := New(cfg)
		want := fmt.Sprintf("%s is in use by another keeper (process %d)", folder, k.cmd.Process.Pid)
		if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	m.commits()
}

func TestADataFolderThatWasReplacedIsLockedAgain(t *testing.T) {
	m := newMachine(t)
	f := m.fuse()
	m.must(errors.Join(os.Rename(m.cfg.DataDir, m.path("old")), os.Mkdir(m.cfg.DataDir, 0o700)))
	m.start(f, m.server())
	if _, err := New(Config{Folder: t.TempDir(), DataDir: m.cfg.DataDir}); err == nil || !strings.Contains(err.Error(), "is in use") {
		t.Errorf("got %v", err)
	}
}

func TestProgramsThatEscapeTheFuseAreRefusedByName(t *testing.T) {
	m := newMachine(t)
	setuid := m.path("setuid")
	m.must(errors.Join(os.WriteFile(setuid, nil, 0o700), os.Chmod(setuid, 0o700|os.ModeSetuid)))
	f := m.fuse()
	for program, want := range map[string]string{
		"/usr/lib/postgresql/15/bin/pg_ctl": "as another process", "mariadbd-safe": "as another process", "gosu": "changes the user", setuid: "setuid",
		m.path("missing"): "no such file",
	} {
		_, err := f.Start([]string{program}, syscall.SIGQUIT)
		if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.Contains(err.Error(), program) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", program, err, want)
		}
	}
}

// escapes returns commands whose servers would outlive the fuse, by a part of the error that names the cause.
func escapes() map[string]func(*machine) []string {
	return map[string]func(*machine) []string{
		"start the server with exec": func(m *machine) []string { return m.script("") },
		"has changed its user":       func(m *machine) []string { needRoot(m); return m.server("nobody") },
	}
}

func TestAServerThatWouldOutliveTheFuseIsEnded(t *testing.T) {
	commands := escapes()
	commands["has closed file descriptor 3"] = func(m *machine) []string { return m.server("unlocked") }
	for want, command := range commands {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			exit, err := m.fuse().Start(command(m), syscall.SIGQUIT)
			m.must(err)
			if err := m.exit(exit).Err; !errors.Is(err, ErrCommand) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestAScriptWithExecIsAccepted(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	k := m.keeper(nil, m.script("sleep 0.4; exec"))
	k.do("400ms")
	m.must(k.cmd.Process.Signal(syscall.SIGSTOP))
	if m.outlives(patience) {
		t.Error("the server still commits")
	}
}

func TestAsProcessOneTheKeeperReapsOrphansAndPassesSignalsOn(t *testing.T) {
	m := newMachine(t)
	k := m.keeper(container(t), m.server())
	k.do("orphan")
	m.must(k.cmd.Process.Signal(syscall.SIGTERM))
	if _ = k.cmd.Wait(); k.cmd.ProcessState.ExitCode() != 7 {
		t.Errorf("got %v, want the keeper's status 7", k.cmd.ProcessState)
	}
}

func TestInAContainerTheTimerEndsTheServer(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.keeper(container(t), m.server()).do("400ms")
	m.stop(keeperLock)
	if m.outlives(patience) {
		t.Error("the server still commits")
	}
}

func TestAContainerEndsWithItsKeeper(t *testing.T) {
	m := newMachine(t)
	k := m.keeper(container(t), m.server("deaf", "backend"))
	m.signal(keeperLock, syscall.SIGKILL)
	if _ = k.cmd.Wait(); k.cmd.ProcessState.ExitCode() != 128+9 || m.serverLives() {
		t.Errorf("got %v, and the processes %v", k.cmd.ProcessState, m.holders(serverLock))
	}
}

func TestTheFuseRefusesToBeProcessOne(t *testing.T) {
	cmd := &exec.Cmd{Path: newMachine(t).executable(), Args: []string{processName, fuseFlag}, SysProcAttr: container(t)}
	if said, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(said), "must not be process 1") {
		t.Errorf("got %q (%v)", said, err)
	}
}

// plantedLimit is how long a server must go on to show a planted bug.
const plantedLimit = 1500 * time.Millisecond

func TestPlantedFuseAsProcessOneLetsTheServerGoOn(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	container(t)
	m := newMachine(t)
	m.cfg.brokenProcessOne = true
	f := m.fuse()
	m.start(f, m.server())
	m.must(f.Set(time.Now().Add(400 * time.Millisecond)))
	if !m.outlives(plantedLimit) {
		t.Error("the planted bug was not found: the server has ended")
	}
}

func TestPlantedCommandsLetTheServerGoOn(t *testing.T) {
	suite.Planted(t)
	for name, command := range escapes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			k := m.keeper(nil, append([]string{anyCommand}, command(m)...))
			m.commits()
			// A keeper that runs would end the server itself. So it sets the timer far ahead and stops, and the test kills the fuse as the timer would.
			k.do("1h")
			m.stop(keeperLock)
			m.signal(fuseLock, syscall.SIGKILL)
			if !m.outlives(plantedLimit) {
				t.Error("the planted bug was not found: the server has ended")
			}
		})
	}
}
