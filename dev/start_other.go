//go:build !linux || portable

package dev

import (
	"fmt"
	"os/exec"

	"pentad.dev/pentad/internal/foundation/system"
)

// watchdogScript waits for the end of its input, and then kills its own process group. It ignores SIGHUP, which the kernel sends to an
// orphaned group that has a paused process.
const watchdogScript = `trap '' HUP; read -r line; kill -s KILL 0`

// relaxTimers does nothing, because only Linux has a timer slack.
func relaxTimers() {}

// startChild starts a process in a new process group. The process ends with this one. Call release after it has ended.
//
// A shell leads the group as its watchdog, and reads from a pipe that the kernel closes when this process ends. That needs no help from
// the child, which may be Envoy or be paused. The watchdog names no process ID, so it can't hit one that was reused.
func startChild(cmd *exec.Cmd, _ Spec) (release func(), err error) {
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript, "pentad-watchdog")
	watchdog.SysProcAttr = system.InGroup(0)
	pipe, err := watchdog.StdinPipe()
	if err == nil {
		err = watchdog.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start its watchdog: %w", err)
	}
	release = func() {
		_ = pipe.Close()
		_ = watchdog.Wait() // it ends by its own signal
	}

	cmd.SysProcAttr = system.InGroup(watchdog.Process.Pid)
	if err := cmd.Start(); err != nil {
		release()
		return nil, err
	}
	return release, nil
}
