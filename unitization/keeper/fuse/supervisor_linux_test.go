package fuse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process"
)

// playUnit is a fuse, and also its keepers. Its arguments are a directory with the file config, and the server's command.
func playUnit(args []string) {
	if os.Getpid() == 1 {
		check(syscall.Mount("proc", "/proc", "proc", 0, ""))
	}
	Init()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if p := Connect(); p != nil {
		if err := playChild(ctx, p, args[0], args[1:]); err != nil {
			p.Fail(err)
		}
		return
	}
	path := filepath.Join(args[0], "config")
	config, err := os.ReadFile(path)
	check(err)
	if err := Supervise(ctx, path, config, slog.Default()); err != nil {
		_, usage := errors.AsType[*process.UsageError](err)
		fmt.Printf("usage %t: %v\n", usage, err)
		os.Exit(2)
	}
}

// playChild is a keeper that keeps a server running. Its configuration is a word that may name a fault. Its note counts the keepers.
func playChild(ctx context.Context, p *Parent, dir string, server []string) error {
	welcome, err := p.Hello()
	check(err)
	config, fixed := string(welcome.Config), map[string]string{"dataDir": "here"}
	switch config {
	case "refused":
		return process.Usagef("a field is wrong")
	case "moved":
		fixed["dataDir"] = "there"
	case "later":
		_, err := p.call(ctx, call{Op: opTakeOver, Version: version + 1})
		return err
	case "hasty":
		return p.Disarm()
	}
	if err := p.TakeOver(fixed); err != nil {
		return err
	}
	left, err := p.Attach(configIn(dir))
	check(err)
	switch config {
	case "unbound":
		return errors.New("the port is in use")
	case "hangs":
		<-ctx.Done()
	case "copies":
		program := exec.Command(self, "backend", dir)
		held, err := lockFile(filepath.Join(dir, "token"))
		check(err)
		program.ExtraFiles, program.SysProcAttr = []*os.File{held}, &syscall.SysProcAttr{Setpgid: true}
		check(program.Start())
	case "listens":
		_, err := process.Listen(map[string]string{"grpc": "no address"})
		check(err)
	}
	n, _ := strconv.Atoi(string(left.Note.Data))
	p.Remember(Note{Data: fmt.Append(nil, n+1), Shutdown: syscall.SIGINT})
	if p.Ready(); config == "crashes" {
		panic("a bug")
	}
	go func() {
		for news, err := p.News(ctx); err == nil; news, err = p.News(ctx) {
			if fmt.Println("news:", news.ReloadFailure); news.Leave {
				p.Fail(errors.New("replaced"))
			}
		}
	}()
	fmt.Printf("armed %t, expired %t\n", !left.Deadline.IsZero(), left.Expired)
	for exit := left.Exit; ; exit = nil {
		if exit == nil {
			check(p.Disarm())
			if exit, err = p.Start(server, syscall.SIGQUIT); err != nil {
				<-ctx.Done()
				return nil
			}
		}
		check(p.Verify(context.Background()))
		if config == "armed" {
			check(p.Set(time.Now().Add(10 * time.Second)))
		}
		fmt.Printf("keeper %d runs %s%s\n", n+1, config, os.Getenv("BUILD"))
		if permit, err := time.ParseDuration(config); err == nil && left.Deadline.IsZero() {
			left.Deadline = time.Now().Add(permit)
			_ = p.Set(left.Deadline) // on a busy machine, the timer may fire before the answer
			fmt.Println("the timer is set")
			check(syscall.Kill(os.Getpid(), syscall.SIGSTOP))
		}
		select {
		case how := <-exit:
			fmt.Println("the server has expired:", errors.Is(how.Err, ErrExpired))
		case <-ctx.Done():
			return p.Stop(context.Background(), syscall.SIGINT)
		}
	}
}

// unit is a fuse that was started through the symbolic link "program".
type unit struct {
	*machine
	cmd *exec.Cmd
}

func startUnit(t *testing.T, config string, options ...func(*exec.Cmd)) *unit {
	u := &unit{machine: newMachine(t)}
	u.configure(config)
	u.must(os.Symlink(u.executable(), u.path("program")))
	log, err := os.Create(u.path("log"))
	u.must(err)
	defer log.Close()
	u.cmd = exec.Command(u.path("program"), append([]string{"unit", u.cfg.Folder}, u.server()...)...)
	u.cmd.Stdout, u.cmd.Stderr = log, log
	for _, option := range options {
		option(u.cmd)
	}
	u.must(u.cmd.Start())
	t.Cleanup(func() {
		if _, _ = u.cmd.Process.Kill(), u.cmd.Wait(); t.Failed() {
			t.Logf("the log:\n%s", u.read("log"))
		}
	})
	return u
}

func (u *unit) configure(config string) {
	u.must(os.WriteFile(u.path("config"), []byte(config), 0o600))
}

// install replaces the program, as a package manager does.
func (u *unit) install(content string) {
	u.must(errors.Join(os.WriteFile(u.path("new"), []byte(content), 0o700), os.Rename(u.path("new"), u.path("program"))))
}

func (u *unit) reload() { u.must(u.cmd.Process.Signal(syscall.SIGHUP)) }

func (u *unit) read(name string) string {
	text, _ := os.ReadFile(u.path(name))
	return string(text)
}

func (u *unit) logs(text string) {
	u.Helper()
	u.eventually("the log has "+text, func() bool { return strings.Contains(u.read("log"), text) })
}

func (u *unit) keeperPID() int {
	pid, err := strconv.Atoi(strings.TrimSpace(u.read(PIDFile)))
	u.must(err)
	return pid
}

func (u *unit) killKeeper() { u.must(syscall.Kill(u.keeperPID(), syscall.SIGKILL)) }

// sameServer waits for the first keeper. The function that it returns checks that the server of that time still commits.
func (u *unit) sameServer() func() {
	u.logs("keeper 1 runs")
	want := fmt.Sprint(u.holders(serverLock))
	return func() {
		if u.Failed() {
			return
		}
		u.commits()
		if got := fmt.Sprint(u.holders(serverLock)); got != want {
			u.Errorf("got the server %s, want %s", got, want)
		}
	}
}

func TestAKilledKeeperReturnsWithItsOwnProgramAndConfiguration(t *testing.T) {
	u := startUnit(t, "first")
	defer u.sameServer()()
	u.configure("refused")
	u.install("half a download")
	for n := 2; n < 5; n++ {
		u.killKeeper()
		u.logs(fmt.Sprintf("keeper %d runs first\n", n))
	}
}

func TestAKeeperThatKeepsCrashingIsStartedLessOftenUntilAReload(t *testing.T) {
	u := startUnit(t, "crashes")
	u.logs("in=200ms")
	u.configure("mended")
	u.reload()
	u.logs("runs mended")
}

func TestAReloadStartsTheProgramAndTheConfigurationOnDisk(t *testing.T) {
	u := startUnit(t, "first")
	defer u.sameServer()()
	old := u.keeperPID()
	u.configure("second")
	u.install(fmt.Sprintf("#!/bin/sh\nBUILD=-upgraded exec %q \"$@\"\n", u.executable()))
	u.reload()
	u.logs("keeper 2 runs second-upgraded")
	if len(status(old)) > 0 || u.keeperPID() == old {
		t.Errorf("the old keeper %d is left, or still is in the file", old)
	}
}

func TestAReloadThatFailsCostsNoServer(t *testing.T) {
	for _, c := range []struct {
		config, program, want string
		// next is the keeper that runs afterwards.
		next int
	}{
		{"refused", "", "news: a field is wrong", 1},
		{"moved", "", `news: dataDir: a reload can't change "here" to "there"`, 1},
		{"later", "", "news: the running fuse speaks version 1 of its protocol, and the new keeper version 2", 1},
		{"hasty", "", `news: the call "set" comes from a keeper that has not taken over`, 1},
		{"unbound", "", "news: the new keeper has ended: the port is in use", 2},
		{"crashes", "", "news: the new keeper has ended: exit status 2", 3},
		{"no program", "half a download", "exec format error", 1},
		{"another program", "#!/bin/sh\n", "has ended without starting a keeper", 1},
	} {
		t.Run(c.config, func(t *testing.T) {
			u := startUnit(t, "first")
			defer u.sameServer()()
			if u.configure(c.config); c.program != "" {
				u.install(c.program)
			}
			u.reload()
			u.logs(c.want)
			u.logs(fmt.Sprintf("keeper %d runs first", c.next))
			u.killKeeper()
			u.logs(fmt.Sprintf("keeper %d runs first", c.next+1))
		})
	}
}

func TestANewKeeperThatHangsIsGivenUpBeforeThePermitEnds(t *testing.T) {
	t.Parallel()
	u := startUnit(t, "armed")
	defer u.sameServer()()
	u.configure("hangs")
	u.reload()
	u.logs("did not become ready")
	u.logs("keeper 2 runs armed")
}

func TestAKeeperIsRestartedWhileAReloadHangs(t *testing.T) {
	u := startUnit(t, "first")
	defer u.sameServer()()
	u.install("#!/bin/sh\necho hanging; exec sleep 600\n")
	u.reload()
	u.logs("hanging")
	u.killKeeper()
	u.logs("keeper 2 runs first")
}

func TestTheErrorOfTheFirstKeeperEndsTheFuse(t *testing.T) {
	for config, want := range map[string]string{"refused": "usage true: a field is wrong\n", "unbound": "usage false: the port is in use\n"} {
		u := startUnit(t, config)
		if err := u.cmd.Wait(); err == nil || u.read("log") != want {
			t.Errorf("got %v, want the log %q", err, want)
		}
	}
}

func TestTheEndOfTheFuseEndsTheServerAndTheKeeper(t *testing.T) {
	for name, c := range map[string]struct{ keeper, timer, fuse syscall.Signal }{
		"SIGTERM":                           {fuse: syscall.SIGTERM},
		"SIGTERM to the keeper":             {keeper: syscall.SIGTERM},
		"SIGTERM between two keepers":       {keeper: syscall.SIGKILL, fuse: syscall.SIGTERM},
		"SIGTERM with a stopped keeper":     {keeper: syscall.SIGSTOP, fuse: syscall.SIGTERM},
		"SIGKILL":                           {fuse: syscall.SIGKILL},
		"SIGKILL with all children stopped": {keeper: syscall.SIGSTOP, timer: syscall.SIGSTOP, fuse: syscall.SIGKILL},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startUnit(t, "first")
			u.logs("keeper 1 runs")
			keeper := u.keeperPID()
			u.signal(fuseLock, c.timer)
			u.must(errors.Join(syscall.Kill(keeper, c.keeper), u.cmd.Process.Signal(c.fuse)))
			err := u.cmd.Wait()
			if c.fuse != syscall.SIGKILL && (err != nil || u.serverLives() || u.read(PIDFile) != "") {
				t.Errorf("got %v, the server %v and the keeper %q", err, u.holders(serverLock), u.read(PIDFile))
			}
			u.eventually("all have ended", func() bool { return !u.serverLives() && len(descriptors(keeper)) == 0 })
		})
	}
}

func TestTheProgramsOfADeadKeeperEndBeforeTheNextOneStarts(t *testing.T) {
	u := startUnit(t, "copies")
	defer u.sameServer()()
	defer func() { u.must(endHolders(t.Context(), u.path("token"), syscall.SIGKILL)) }()
	u.killKeeper()
	u.logs("keeper 2 runs") // it needs the program's lock
}

func TestEachKeeperGetsThePassedListenersAndTheServerDoesNot(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	socket, err := listener.(*net.TCPListener).File()
	check(err)
	defer socket.Close()
	u := startUnit(t, "listens", func(cmd *exec.Cmd) {
		cmd.ExtraFiles, cmd.Env = []*os.File{socket}, append(os.Environ(), "LISTEN_FDS=1", "LISTEN_FDNAMES=grpc")
	})
	u.logs("keeper 1 runs")
	u.reload()
	u.logs("keeper 2 runs")
	server := u.holders(serverLock)[0]
	env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", server))
	u.must(err)
	if got := fmt.Sprint(descriptors(server)); strings.Contains(string(env), "LISTEN_FDS") || strings.Contains(got, descriptors(u.cmd.Process.Pid)["3"]) {
		t.Errorf("the server has the listener or its variable: %s", got)
	}
}

func TestTheDeadlineOutlivesItsKeeper(t *testing.T) {
	u := startUnit(t, "1s")
	u.logs("the timer is set")
	u.killKeeper()
	u.logs("armed true")
	u.eventually("the timer ends the server", func() bool {
		return strings.Contains(u.read("log"), "has expired: true") || strings.Contains(u.read("log"), "expired true")
	})
	u.commits()
}

func TestTheTimerNeedsNoFuseAndTheServerReturns(t *testing.T) {
	u := startUnit(t, "700ms")
	u.logs("the timer is set")
	u.stop(keeperLock)
	if u.outlives(patience) {
		t.Fatal("the server still commits")
	}
	u.killKeeper()
	u.signal(keeperLock, syscall.SIGCONT)
	u.logs("keeper 2 runs")
	u.commits()
}

func TestAsProcessOneAKeeperIsReplacedAndAHaltedServerReturns(t *testing.T) {
	u := startUnit(t, "500ms", func(cmd *exec.Cmd) { cmd.SysProcAttr = container(t) })
	u.logs("the timer is set")
	if u.outlives(patience) {
		t.Fatal("the server still commits")
	}
	fuse := fmt.Sprint(u.holders(keeperLock)[0])
	u.eventually("the keeper continues", func() bool {
		for _, name := range names("/proc") { // the file has the id inside the container
			if pid, _ := strconv.Atoi(name); status(pid)["PPid"] == fuse {
				_ = syscall.Kill(pid, syscall.SIGCONT)
			}
		}
		return strings.Contains(u.read("log"), "has expired: true")
	})
	u.commits()
	same := u.sameServer()
	u.configure("second")
	u.reload()
	u.logs("keeper 2 runs second")
	same()
	u.must(errors.Join(u.cmd.Process.Signal(syscall.SIGTERM), u.cmd.Wait()))
}

// A running fuse can't be upgraded, so these names must never change.
func TestVersionOneOfTheProtocolStays(t *testing.T) {
	const note, failed = `"note":{"data":{},"shutdown":2}`, `"failure":{"text":"t","usage":true,"expired":true}`
	for want, message := range map[string]any{
		`{"id":1,"op":"o","version":1,"fixed":{"a":"b"},"folder":"f","dataDir":"d",` +
			note + `,"timer":5,"command":["c"],"pid":7,"signal":3,` + failed + `}`: &call{},
		`{"id":1,"welcome":{"version":1,"config":"YQ==","replaces":true,"pid":7,"armed":true,` + note + `},"news":{"leave":true,"reloadFailure":"r"},` +
			note + `,"timer":5,"pid":7,"expired":true,"stopped":true,` + failed + `}`: &reply{},
	} {
		check(json.Unmarshal([]byte(want), message))
		if got, err := json.Marshal(message); err != nil || string(got) != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
	got := fmt.Sprintln(pipesVariable, opHello, opTakeOver, opAttach, opReady, opFail, opNews, opRemember, opSet, opStart, opWait, opVerify, opStop, opCancel)
	if want := "PENTAD_FUSE_FD hello takeOver attach ready fail news remember set start wait verify stop cancel\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
