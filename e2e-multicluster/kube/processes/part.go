//go:build linux

package processes

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"pentad.dev/pentad/e2e-multicluster/netns"
)

// part is a running process of a cluster's software.
type part struct {
	name, log string
	cmd       *exec.Cmd
	// gone is closed when the process has ended.
	gone chan struct{}
}

// startPart starts a program of the folder programs with flags in a namespace. Its output is added to a log named after it.
func startPart(ns *netns.Namespace, programs, dir, name string, flags ...string) (*part, error) {
	p := &part{name: name, log: filepath.Join(dir, name+".log"), gone: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.cmd = exec.Command(filepath.Join(programs, name), flags...)
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, log, log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a Ctrl-C is for the test alone
	if err := ns.Start(p.cmd); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	go func() {
		_ = p.cmd.Wait()
		close(p.gone)
	}()
	return p, nil
}

// ended returns an error with the end of the log if the process has ended.
func (p *part) ended() error {
	select {
	case <-p.gone:
		const enough = 600
		text, _ := os.ReadFile(p.log)
		return fmt.Errorf("%s ended: %s (%s): %s", p.name, p.cmd.ProcessState, p.log, bytes.TrimSpace(text[max(0, len(text)-enough):]))
	default:
		return nil
	}
}

func (p *part) kill() {
	_ = p.cmd.Process.Kill() // an error says that it has ended
	<-p.gone
}
