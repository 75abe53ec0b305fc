//go:build linux

package netns

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// entered is set in the environment of a process that Enter started.
const entered = "PENTAD_E2E_ENTERED"

// Enter runs this executable again in a network namespace of its own, with the same arguments, and returns its exit
// status. In that process it returns true at once, and does nothing.
func Enter() (inside bool, status int, err error) { return EnterWith(os.Args[1:]...) }

// EnterWith is Enter with other arguments.
func EnterWith(args ...string) (inside bool, status int, err error) {
	if os.Getenv(entered) != "" {
		return true, 0, nil
	}
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), entered+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	// A terminal's Ctrl-C reaches both; this one waits for what the other says.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	if err := cmd.Start(); err != nil {
		return false, 1, err
	}
	err = cmd.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return false, max(exit.ExitCode(), 1), nil
	}
	return false, 0, err
}
