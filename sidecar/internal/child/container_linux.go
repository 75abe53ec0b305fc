package child

import (
	"errors"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// envContained tells a process that Contain has started it.
const envContained = "PENTAD_CONTAINED"

// Contain lets a container's own PID namespace isolate the program, which needs no privilege.
//
//	process 1 ──▶ this executable again, with the timer ──▶ init process ──▶ program
//
// In process 1, Contain starts the same command again, and never returns. It exits when that process has, and the kernel then kills
// the whole container. In the new process, Contain returns true. In any other, it returns false.
func Contain() (contained bool, err error) {
	if os.Getpid() != 1 {
		contained = os.Getenv(envContained) != "" && os.Getppid() == 1
		return contained, os.Unsetenv(envContained)
	}

	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)

	files := []*os.File{os.Stdin, os.Stdout, os.Stderr}
	second, err := os.StartProcess("/proc/self/exe", os.Args, &os.ProcAttr{Env: append(os.Environ(), envContained+"=1"), Files: files})
	if err != nil {
		return false, err
	}

	go func() {
		for s := range signals {
			if s == syscall.SIGQUIT { // the stop signal of some images, such as nginx's
				s = syscall.SIGTERM
			}
			_ = second.Signal(s) // it fails only after the end
		}
	}()
	debug.FreeOSMemory()

	for {
		var wait syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &wait, 0, nil); {
		case pid == second.Pid:
			os.Exit(exitStatus(wait))
		case err != nil && !errors.Is(err, syscall.EINTR):
			return false, err
		}
	}
}
