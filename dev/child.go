package dev

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// Role is the role of a child. If the child is Pentad, it is also the subcommand that runs it.
type Role string

// The roles, in the order in which they start. They stop in the reverse order.
const (
	RoleServer  Role = "server"
	RoleRelay   Role = "relay"
	RoleAgent   Role = "agent"
	RoleKeeper  Role = "keeper" // "pentad keeper", with its fuse and its database
	RoleSample  Role = "sample"
	RolePython  Role = "python" // an instance of the shop's service
	RoleSidecar Role = "sidecar"
	RoleInbound Role = "inbound" // the Envoy in front of such an instance
	RoleGateway Role = "gateway"
	RoleLoad    Role = "load"
	RoleEnvoy   Role = "envoy" // an Envoy, and the client that uses it
)

var startOrder = [...]Role{
	RoleServer, RoleRelay, RoleAgent, RoleKeeper, RoleSample, RolePython, RoleSidecar, RoleInbound, RoleGateway, RoleLoad, RoleEnvoy,
}

// Spec describes how to start a child.
type Spec struct {
	// Name identifies the child in the supervisor, and names its log.
	Name string
	Role Role
	process.Place
	// Binary is the executable. If it is empty, the supervisor's executable is used. Supervisor.Use changes it.
	Binary string
	// command is the subcommand, if it isn't the role.
	command Role
	// Args are the arguments of the executable.
	Args []string
	// Env is added to the environment of this process.
	Env []string
	// Listeners are bound before the start, and passed to the child under these names. The one named adminListener shows whether
	// the child is ready.
	Listeners []Listener
	// envoyAdmin shows whether an Envoy is ready. Envoy binds its addresses itself.
	envoyAdmin string
	// dir is the folder in which the child runs. If it is empty, that is the supervisor's.
	dir string
	// user is the user that the child runs as. If it is nil, that is the supervisor's.
	user *system.User
}

// Listener is a name with an address, which never changes.
type Listener struct {
	Name    string
	Address string
}

// State is the state of a child.
type State string

// The states of a child. It is Killed or Stopped only if the supervisor's own Kill or Stop ended it. After any other end it is
// Exited.
const (
	StateNew     State = "new"
	StateRunning State = "running"
	StateKilled  State = "killed"
	StateStopped State = "stopped"
	StateExited  State = "exited"
)

// Event is a change of a child's state.
type Event struct {
	Process string
	Role    Role
	process.Place
	State State
	PID   int
	// At is when the change began: at the start, or when the signal was sent. After an unexpected end it is the same as Done.
	At record.Time
	// Done is when the process had started (fork), or had ended (its exit status was collected, after its sockets were closed).
	Done record.Time
	// Detail says how the process ended.
	Detail string
}

// child is one child with all its restarts.
type child struct {
	spec Spec

	mu    sync.Mutex
	state State
	cmd   *exec.Cmd
	gone  chan struct{} // closed after the exit status was collected
	end   State         // the state after the end, if the supervisor ends the process
	asked record.Time
	exit  string
}

// bindFor is how long to retry a busy port. The children of a killed supervisor end a moment after it.
const bindFor = 2 * time.Second

// bind opens the child's listeners. If another process uses a port, the UsageError names it.
func (c *child) bind() ([]*net.TCPListener, error) {
	var listeners []*net.TCPListener
	for _, l := range c.spec.Listeners {
		listener, err := listenPatiently(l.Address)
		if err != nil {
			closeAll(listeners)
			return nil, process.Usagef("can't bind port %s of %s (%s %s, listener %s): %w",
				l.Address, c.spec.Name, c.spec.Role, c.spec.Center, l.Name, process.ExplainListen(l.Address, err))
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

func listenPatiently(address string) (*net.TCPListener, error) {
	var listener net.Listener
	err := whileBusy(func() (err error) {
		// Go sets SO_REUSEADDR, so neither the port's reservation nor old connections of the previous listener matter.
		listener, err = net.Listen("tcp", address)
		return err
	})
	if err != nil {
		return nil, err
	}
	return listener.(*net.TCPListener), nil
}

// whileBusy repeats bind while its port is in use, for at most bindFor.
func whileBusy(bind func() error) error {
	for deadline := time.Now().Add(bindFor); ; time.Sleep(50 * time.Millisecond) {
		if err := bind(); !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return err
		}
	}
}

func closeAll(listeners []*net.TCPListener) {
	for _, l := range listeners {
		_ = l.Close()
	}
}

// oneThread is the default for children that don't sync to disk. Many processes share few cores, where a second thread would mostly look
// for work.
const oneThread = "GOMAXPROCS=1"

// fewCores is the number of cores up to which oneThread also pays for children that sync, although each sync delays their other work.
const fewCores = 4

// sharedCores returns the environment of a child that syncs to disk.
func (s *Site) sharedCores() []string {
	if s.cfg.ShareCores && runtime.NumCPU() <= fewCores && os.Getenv("GOMAXPROCS") == "" {
		return []string{oneThread}
	}
	return nil
}

// command prepares the process. After the start, the caller must close the returned files.
func (c *child) command(binary, logs string, listeners []*net.TCPListener) (*exec.Cmd, []*os.File, error) {
	var files []*os.File
	fail := func(err error) (*exec.Cmd, []*os.File, error) {
		for _, f := range files {
			_ = f.Close()
		}
		return nil, nil, err
	}
	cmd := exec.Command(cmp.Or(c.spec.Binary, binary), c.spec.Args...)
	if cmd.Dir = c.spec.dir; cmd.Dir != "" {
		var err error
		if cmd.Path, err = filepath.Abs(cmd.Path); err != nil {
			return fail(err)
		}
	}
	var names []string
	for i, l := range listeners {
		file, err := l.File()
		if err != nil {
			return fail(err)
		}
		files = append(files, file)
		names = append(names, c.spec.Listeners[i].Name)
	}
	cmd.ExtraFiles = slices.Clone(files) // file descriptors from 3 on
	log, err := os.OpenFile(filepath.Join(logs, c.spec.Name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return fail(err)
	}
	files = append(files, log)
	cmd.Stdout, cmd.Stderr = log, log
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "LISTEN_") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.Env = append(cmd.Env, fmt.Sprintf("LISTEN_FDS=%d", len(names)), "LISTEN_FDNAMES="+strings.Join(names, ":"))
	if c.spec.Role != RoleServer && c.spec.Role != RoleSample && c.spec.Role != RoleKeeper && os.Getenv("GOMAXPROCS") == "" {
		cmd.Env = append(cmd.Env, oneThread)
	}
	cmd.Env = append(cmd.Env, c.spec.Env...)
	return cmd, files, nil
}

// signal sends a signal to the child. end is the child's state after the process has ended.
func (c *child) signal(signal syscall.Signal, end State) (gone <-chan struct{}, running bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != StateRunning {
		return nil, false
	}
	if c.end != StateKilled { // if Kill follows Stop, the state is Killed
		c.end = end
	}
	c.asked = record.Now()
	_ = c.cmd.Process.Signal(signal) // an error means that it has ended, and its exit status is being collected
	return c.gone, true
}
