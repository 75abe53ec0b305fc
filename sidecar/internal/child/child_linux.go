package child

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Process is a running program with everything that it has started.
type Process struct {
	init *os.Process
	// isolated and contained are those of the Spec.
	isolated, contained bool
	// control carries the numbers of signals to the init process. Closing it kills the program.
	control *os.File
	done    chan struct{}
	status  int
}

// CheckIsolation returns ErrNoIsolation if Start would fail for a Spec with Isolate.
func CheckIsolation() error {
	p, err := Start(Spec{Isolate: true})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoIsolation, err)
	}

	<-p.Done()
	if p.Status() != 0 {
		return fmt.Errorf("%w: its first process has exited with status %d", ErrNoIsolation, p.Status())
	}
	return nil
}

// Start starts a program. The executable must call Main first.
func Start(spec Spec) (*Process, error) {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()

	cmd := &exec.Cmd{
		Path:        "/proc/self/exe",
		Args:        append([]string{initName, initFlag}, spec.Command...),
		Env:         append(os.Environ(), spec.Env...),
		Stdin:       os.Stdin,
		Stdout:      os.Stdout,
		Stderr:      os.Stderr,
		ExtraFiles:  []*os.File{theirs},
		SysProcAttr: attributes(spec.Isolate),
	}
	p := &Process{isolated: spec.Isolate, contained: spec.Contained, control: ours, done: make(chan struct{})}

	started := make(chan error)
	go p.run(cmd, started)
	if err := <-started; err != nil {
		_ = ours.Close()
		return nil, err
	}
	return p, nil
}

// run keeps its thread until the init process has ended, because the kernel sends Pdeathsig when the parent thread ends.
func (p *Process) run(cmd *exec.Cmd, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	err := cmd.Start()
	p.init = cmd.Process
	if started <- err; err != nil {
		return
	}

	_ = cmd.Wait() // the status says everything
	status := cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() && p.contained {
		os.Exit(exitStatus(status)) // the init process has left orphans, and only the container's end kills them
	}

	p.status = exitStatus(status)
	_ = p.control.Close()
	close(p.done)
}

func attributes(isolate bool) *syscall.SysProcAttr {
	// In a session of its own, the program gets no Ctrl-C before its requests have been drained.
	a := &syscall.SysProcAttr{Setsid: true}
	if !isolate {
		return a
	}

	a.Pdeathsig = syscall.SIGKILL
	a.Cloneflags = syscall.CLONE_NEWPID | syscall.CLONE_NEWNS
	if !hasSysAdmin() {
		a.Cloneflags |= syscall.CLONE_NEWUSER
		a.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
		a.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}
		a.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN} // to mount /proc
	}
	return a
}

func hasSysAdmin() bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[0].Effective&(1<<unix.CAP_SYS_ADMIN) != 0
}

// exitStatus returns a status as shells do: 128 plus the number of a signal that has ended the process.
func exitStatus(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// Signal sends a signal to the program's first process.
func (p *Process) Signal(signal syscall.Signal) {
	_, _ = p.control.Write([]byte{byte(signal)}) // it fails only after the end
}

// Kill kills all processes of the program. It doesn't wait.
func (p *Process) Kill() {
	_ = p.control.Close()
	if p.isolated {
		_ = p.init.Kill()
	}
}

// Done is closed when all processes of the program have ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Status returns the exit status of the program's first process, after Done.
func (p *Process) Status() int { return p.status }
