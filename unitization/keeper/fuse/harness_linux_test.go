package fuse

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/suite"
)

// patience limits every wait. The machine may be busy.
const patience = 2 * time.Minute

// The test binary also plays the keeper, a server, and a backend of that server.
func TestMain(m *testing.M) {
	Main()
	if len(os.Args) > 2 {
		if play, ok := map[string]func([]string){"unit": playUnit, "keeper": playKeeper, "server": playServer, "backend": playBackend}[os.Args[1]]; ok {
			play(os.Args[2:])
			syscall.Exit(0) // os.Exit(0) waits for a second under the race detector
		}
	}
	os.Exit(m.Run())
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// playServer listens, and then writes the time to the file commits until it gets SIGQUIT or SIGINT. Its arguments are a folder, and options.
func playServer(args []string) {
	commits, err := os.OpenFile(filepath.Join(args[0], "commits"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	check(err)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGQUIT, syscall.SIGINT)
	for _, option := range args[1:] {
		switch option {
		case "deaf":
			signals = nil
		case "nobody":
			check(syscall.Setuid(65534))
		case "unlocked":
			check(syscall.Close(3))
		case "backend":
			check(exec.Command(self, "backend", args[0]).Start())
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	for began := time.Now(); time.Since(began) < 2*patience; {
		fmt.Fprintf(commits, "%020d\n", bootTime())
		select {
		case <-signals:
			return
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// playBackend goes on after its server has ended.
func playBackend([]string) { time.Sleep(2 * patience) }

// anyCommand stands before a server's command to plant the bug brokenAnyCommand in the keeper.
const anyCommand = "anyCommand"

// playKeeper is fuse and keeper in one process. It starts a server, and carries out the commands on its standard input. Its arguments
// are a folder, and the server's command.
func playKeeper(args []string) {
	if os.Getpid() == 1 {
		check(syscall.Mount("proc", "/proc", "proc", 0, ""))
	}
	Init()
	cfg, argv := configIn(args[0]), args[1:]
	if argv[0] == anyCommand {
		cfg.brokenAnyCommand, argv = true, argv[1:]
	}
	f, err := New(cfg)
	check(err)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	_, err = f.Start(argv, syscall.SIGQUIT)
	check(err)
	check(f.Verify(ctx))
	fmt.Println("started")
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("done") {
			if lines.Text() == "orphan" {
				leaveOrphan()
				continue
			}
			permit, err := time.ParseDuration(lines.Text())
			check(err)
			_ = f.Set(time.Now().Add(permit)) // on a busy machine, the timer may fire before the answer
		}
		stop()
	}()
	<-ctx.Done()
	check(f.Stop(context.Background(), syscall.SIGINT))
	syscall.Exit(7)
}

// leaveOrphan starts a process whose parent ends, and waits until that process is reaped.
func leaveOrphan() {
	pid, err := exec.Command("sh", "-c", "sleep 0.05 & echo $!").Output()
	check(err)
	for ; err == nil; time.Sleep(5 * time.Millisecond) {
		_, err = os.Stat("/proc/" + strings.TrimSpace(string(pid)))
	}
}

func configIn(dir string) Config { return Config{Folder: dir, DataDir: filepath.Join(dir, "data")} }

// machine has the folders of one member. At the end of the test, it kills what is left of that member.
type machine struct {
	testing.TB
	cfg Config
}

func newMachine(t testing.TB) *machine {
	m := &machine{t, configIn(t.TempDir())}
	m.must(os.Mkdir(m.cfg.DataDir, 0o700))
	t.Cleanup(func() {
		for _, lock := range []string{fuseLock, serverLock} {
			m.must(endHolders(context.Background(), m.path(lock), syscall.SIGKILL))
		}
	})
	return m
}

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *machine) path(name string) string { return filepath.Join(m.cfg.Folder, name) }

func (m *machine) fuse() *Fuse {
	m.Helper()
	f, err := New(m.cfg)
	m.must(err)
	m.Cleanup(f.Close)
	return f
}

func (m *machine) executable() string {
	path, err := os.Executable()
	m.must(err)
	return path
}

// server returns the command of the stand-in server.
func (m *machine) server(options ...string) []string {
	return append([]string{m.executable(), "server", m.cfg.Folder}, options...)
}

// script returns a command that runs the stand-in server from a shell, in a line that begins with prefix.
func (m *machine) script(prefix string) []string {
	return append([]string{"sh", "-c", prefix + ` "$@"; exit`, "script"}, m.server()...)
}

// start starts a server, and waits for its first commit.
func (m *machine) start(f *Fuse, argv []string) <-chan Exit {
	m.Helper()
	exit, err := f.Start(argv, syscall.SIGQUIT)
	m.must(err)
	m.commits()
	return exit
}

func (m *machine) exit(exit <-chan Exit) Exit {
	m.Helper()
	select {
	case e := <-exit:
		if m.serverLives() {
			m.Error("the exit is reported, but a process of the server lives")
		}
		return e
	case <-time.After(patience):
		m.Fatal("the server doesn't end")
		return Exit{}
	}
}

func (m *machine) eventually(what string, holds func() bool) {
	m.Helper()
	await.Poll{Within: patience, Every: 5 * time.Millisecond}.Must(m, what, holds)
}

func (m *machine) serverLives() bool { return len(m.holders(serverLock)) > 0 }

// holders returns the other processes that hold a lock.
func (m *machine) holders(lock string) (pids []int) {
	for _, pid := range holders(m.path(lock)) {
		if pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

// signal sends a signal to the one process that holds a lock.
func (m *machine) signal(lock string, signal syscall.Signal) {
	m.Helper()
	pids := m.holders(lock)
	if len(pids) != 1 {
		m.Fatalf("got the holders %v of %s, want one", pids, lock)
	}
	m.must(syscall.Kill(pids[0], signal))
}

// stop stops the one process that holds a lock, and waits until it has stopped.
func (m *machine) stop(lock string) {
	m.Helper()
	m.signal(lock, syscall.SIGSTOP)
	pid := m.holders(lock)[0]
	m.eventually("the process has stopped", func() bool { return strings.HasPrefix(status(pid)["State"], "T") })
}

// lastCommit returns a time on the boot clock.
func (m *machine) lastCommit() (at time.Duration) {
	text, _ := os.ReadFile(m.path("commits"))
	if lines := strings.Split(string(text), "\n"); len(lines) > 1 {
		_, _ = fmt.Sscanf(lines[len(lines)-2], "%d", &at)
	}
	return at
}

// commits waits for another commit.
func (m *machine) commits() {
	m.Helper()
	now := bootTime()
	m.eventually("the server commits", func() bool { return m.lastCommit() > now })
}

// outlives reports whether the server still commits after some time. It returns false as soon as the server has ended.
func (m *machine) outlives(limit time.Duration) bool {
	for end := bootTime() + limit; m.lastCommit() < end; time.Sleep(20 * time.Millisecond) {
		if !m.serverLives() {
			return false
		}
	}
	return true
}

// keeperProcess is a keeper that the test can stop and kill.
type keeperProcess struct {
	*machine
	cmd     *exec.Cmd
	input   io.Writer
	answers *bufio.Scanner
}

func (m *machine) keeper(attributes *syscall.SysProcAttr, argv []string) *keeperProcess {
	m.Helper()
	cmd := exec.Command(self, append([]string{"keeper", m.cfg.Folder}, argv...)...)
	output, theirs, err := os.Pipe()
	m.must(err)
	log, err := os.Create(m.path("keeper.log"))
	m.must(err)
	cmd.SysProcAttr, cmd.Stdout, cmd.Stderr = attributes, theirs, log
	input, err := cmd.StdinPipe()
	m.must(err)
	m.must(cmd.Start())
	_, _ = theirs.Close(), log.Close()
	m.Cleanup(func() {
		_, _, _ = cmd.Process.Kill(), cmd.Wait(), output.Close()
		if text, _ := os.ReadFile(log.Name()); m.Failed() {
			m.Logf("the keeper's log:\n%s", text)
		}
	})
	m.must(output.SetReadDeadline(time.Now().Add(patience)))
	k := &keeperProcess{m, cmd, input, bufio.NewScanner(output)}
	k.says("started")
	return k
}

func (k *keeperProcess) says(want string) {
	k.Helper()
	if !k.answers.Scan() || k.answers.Text() != want {
		k.Fatalf("the keeper says %q (%v), want %q", k.answers.Text(), k.answers.Err(), want)
	}
}

func (k *keeperProcess) do(command string) {
	k.Helper()
	fmt.Fprintln(k.input, command)
	k.says("done")
}

// container returns the attributes of a process 1 with its own mounts.
func container(t testing.TB) *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	probe := exec.Command("true")
	probe.SysProcAttr = attributes
	if err := probe.Run(); err != nil {
		suite.Need(t, fmt.Errorf("a PID namespace needs root: %w", err))
	}
	return attributes
}

func needRoot(t testing.TB) {
	if os.Getuid() != 0 {
		suite.Need(t, fmt.Errorf("changing the user needs root, and this is user %d", os.Getuid()))
	}
}
