package child

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
)

const (
	patience = time.Minute
	// asParent makes the test's executable a parent like pentad run. Its value says whether to isolate the program.
	asParent = "PENTAD_TEST_PARENT"
	// tree is a program that ignores SIGTERM, and whose grandchild has left its session and its parent.
	tree = `trap "" TERM; (setsid sh -c 'echo ready; exec sleep 600' &); sleep 600`
)

func TestMain(m *testing.M) {
	Main()
	if isolate, ok := os.LookupEnv(asParent); ok {
		os.Exit(runParent(isolate == "true"))
	}
	m.Run()
}

// runParent runs the program in its arguments. It passes SIGUSR1 on, and kills the program at SIGUSR2.
func runParent(isolate bool) int {
	signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)

	p, err := Start(Spec{Command: os.Args[1:], Env: []string{"GREETING=hello"}, Isolate: isolate})
	if err != nil {
		fmt.Println(err)
		return 1
	}

	for {
		select {
		case <-p.Done():
			return p.Status()
		case got := <-signals:
			if got == syscall.SIGUSR2 {
				p.Kill()
			} else {
				p.Signal(syscall.SIGUSR1)
			}
		}
	}
}

// parent is a process that runs a program. All processes of the program inherit the pipe from which output reads.
type parent struct {
	*testing.T
	cmd    *exec.Cmd
	output *bufio.Reader
}

func startParent(t *testing.T, isolate bool, command ...string) *parent {
	t.Helper()
	if isolate {
		suite.Need(t, CheckIsolation())
	}
	return startAs(t, nil, isolate, command...)
}

func startAs(t *testing.T, user *syscall.Credential, isolate bool, command ...string) *parent {
	t.Helper()
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	_ = output.SetReadDeadline(time.Now().Add(patience))

	cmd := exec.Command("/proc/self/exe", command...)
	cmd.Env = append(os.Environ(), fmt.Sprint(asParent, "=", isolate))
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", input, input
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = output.Close()
	})
	return &parent{t, cmd, bufio.NewReader(output)}
}

func (p *parent) awaitReady() {
	p.Helper()
	if line, err := p.output.ReadString('\n'); line != "ready\n" {
		p.Fatalf("the program wrote %q, %v", line, err)
	}
}

// awaitEnd returns the parent's status and the remaining output, when no process has the pipe any more.
func (p *parent) awaitEnd() (status int, output string) {
	p.Helper()
	rest, err := io.ReadAll(p.output)
	if err != nil {
		p.Fatalf("some process still runs: %v", err)
	}
	_ = p.cmd.Wait()
	return p.cmd.ProcessState.ExitCode(), string(rest)
}

func inBothModes(t *testing.T, test func(t *testing.T, isolate bool)) {
	t.Run("plain", func(t *testing.T) { test(t, false) })
	t.Run("isolated", func(t *testing.T) { test(t, true) })
}

func TestStatusAndOutputAreThoseOfTheProgram(t *testing.T) {
	inBothModes(t, func(t *testing.T, isolate bool) {
		for _, c := range []struct {
			script, output string
			status         int
		}{
			{`echo $GREETING`, "hello\n", 0},
			{`echo failed >&2; exit 7`, "failed\n", 7},
			{`kill -TERM $$`, "", 143},
			{`kill -HUP $$`, "", 129}, // the parent ignores this signal and the next, and the program must not inherit that
			{`kill -PIPE $$`, "", 141},
			{`(exit 9 &); exit 3`, "", 3},
			{`test -e /proc/self/fd/3`, "", 1},
		} {
			if status, output := startParent(t, isolate, "sh", "-c", c.script).awaitEnd(); status != c.status || output != c.output {
				t.Errorf("%s: got %d and %q, want %d and %q", c.script, status, output, c.status, c.output)
			}
		}
	})
}

func TestAProgramThatCannotStartIsNamed(t *testing.T) {
	status, output := startParent(t, false, "/dev/null").awaitEnd()
	if status != cannotStart || !strings.Contains(output, "/dev/null") {
		t.Errorf("got %d and %q", status, output)
	}
}

func TestSignalsReachTheProgram(t *testing.T) {
	inBothModes(t, func(t *testing.T, isolate bool) {
		p := startParent(t, isolate, "sh", "-c", `trap "exit 5" USR1; (echo ready; exec sleep 600) & wait`)
		p.awaitReady()

		_ = p.cmd.Process.Signal(syscall.SIGUSR1)
		if status, _ := p.awaitEnd(); status != 5 {
			t.Errorf("got status %d, want that of the program's trap", status)
		}
	})
}

func TestKillEndsTheWholeTree(t *testing.T) {
	inBothModes(t, func(t *testing.T, isolate bool) {
		p := startParent(t, isolate, "sh", "-c", tree)
		p.awaitReady()

		_ = p.cmd.Process.Signal(syscall.SIGUSR2)
		if status, _ := p.awaitEnd(); status != 137 {
			t.Errorf("got status %d, want 137", status)
		}
	})
}

func TestTheWholeTreeEndsWithItsParent(t *testing.T) {
	inBothModes(t, func(t *testing.T, isolate bool) {
		p := startParent(t, isolate, "sh", "-c", tree)
		p.awaitReady()

		_ = p.cmd.Process.Kill()
		p.awaitEnd()
	})
}

// initOf returns the only child of a process.
func initOf(t *testing.T, parent int) int {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		if pid, err := strconv.Atoi(strings.TrimSpace(string(children))); err == nil {
			return pid
		}
	}
	t.Skip("this kernel doesn't list the children of a process")
	return 0
}

func TestAnIsolatedTreeEndsWithItsParentEvenIfInitHangs(t *testing.T) {
	p := startParent(t, true, "sh", "-c", tree)
	p.awaitReady()

	if err := errors.Join(syscall.Kill(initOf(t, p.cmd.Process.Pid), syscall.SIGSTOP), p.cmd.Process.Kill()); err != nil {
		t.Fatal(err)
	}
	p.awaitEnd()
}

func TestAnOrdinaryUserIsolatesAProgramThatGetsNoCapabilities(t *testing.T) {
	var user *syscall.Credential
	uid := os.Getuid()
	if uid == 0 {
		uid = 65534
		user = &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}
	}
	if status, output := startAs(t, user, true, "true").awaitEnd(); status != 0 {
		t.Skipf("user %d can't create a namespace: %s", uid, output)
	}

	p := startAs(t, user, true, "sh", "-c", `id -u; grep CapEff /proc/self/status; `+tree)
	for _, want := range []string{fmt.Sprintln(uid), "CapEff:\t0000000000000000\n"} {
		if got, err := p.output.ReadString('\n'); got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	p.awaitReady()

	if err := errors.Join(syscall.Kill(initOf(t, p.cmd.Process.Pid), syscall.SIGSTOP), p.cmd.Process.Kill()); err != nil {
		t.Fatal(err)
	}
	p.awaitEnd()
}
