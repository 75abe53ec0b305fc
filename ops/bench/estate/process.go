//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// proc is a measured process: a server, a relay, or this one, which runs the agents.
type proc struct {
	role, name string
	admin      string // the address of its admin endpoint
	pid        int
	// kill returns when the process has ended.
	kill func()
}

// start runs a server or a relay with its configuration file. If it ends by itself, the run fails.
func (e *estate) start(ctx context.Context, p *proc) error {
	out, err := os.OpenFile(e.logFile(p.name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	ctx, cancel := context.WithCancel(ctx)
	// This process stands for hundreds of machines. With only an equal share of the CPU, its agents would time out first.
	cmd := exec.CommandContext(ctx, "nice", "-n", "5", e.pentad, p.role, "--config", e.path(p.name+".json"))
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		cancel()
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	ended := make(chan struct{})
	p.pid, p.kill = cmd.Process.Pid, func() { cancel(); <-ended }
	e.spawn(ctx, p.name, func(context.Context) error {
		defer close(ended)
		_ = cmd.Wait() // ProcessState has the result
		text, _ := os.ReadFile(out.Name())
		return fmt.Errorf("%s; its log ends with:\n%s", cmd.ProcessState, text[max(0, len(text)-1000):])
	})
	return nil
}

// get returns the answer of the admin endpoint.
func (p *proc) get(ctx context.Context, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.admin+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %s", p.name, path, strings.TrimSpace(string(body)))
	}
	return body, err
}

// heap collects garbage, and returns the bytes of the remaining heap and stacks.
func (p *proc) heap(ctx context.Context) (float64, error) {
	text, err := p.get(ctx, "/debug/pprof/heap?gc=1&debug=1")
	heap, heapErr := numberAfter(text, "# HeapAlloc =")
	stacks, stacksErr := numberAfter(text, "# Stack =")
	return heap + stacks, cmp.Or(err, heapErr, stacksErr)
}

// peak returns the highest resident memory so far, in bytes.
func (p *proc) peak() (float64, error) {
	kib, err := numberIn(fmt.Sprintf("/proc/%d/status", p.pid), "VmHWM:")
	return kib * 1024, err
}

// cpu returns the CPU time so far, in seconds. See proc_pid_stat(5).
func (p *proc) cpu() (float64, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.pid))
	if err != nil {
		return 0, err
	}
	const utime, ticksPerSecond = 11, 100 // utime counts the fields after the name
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	user, userErr := strconv.ParseFloat(fields[utime], 64)
	system, systemErr := strconv.ParseFloat(fields[utime+1], 64)
	return (user + system) / ticksPerSecond, cmp.Or(userErr, systemErr)
}

// availableMemory returns the bytes that the machine has available, at most the limit of this process's cgroups (version 2).
func availableMemory() (float64, error) {
	kib, err := numberIn("/proc/meminfo", "MemAvailable:")
	free := kib * 1024
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it, only the root's limit is read
	_, own, _ := strings.Cut(strings.TrimSpace(string(groups)), "0::")
	for dir := filepath.Join("/sys/fs/cgroup", own); dir != "/"; dir = filepath.Dir(dir) {
		if limit, err := numberIn(filepath.Join(dir, "memory.max"), ""); err == nil {
			free = min(free, limit)
		}
	}
	return free, err
}

func numberIn(file, label string) (float64, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	return numberAfter(text, label)
}

func numberAfter(text []byte, label string) (n float64, err error) {
	_, rest, _ := strings.Cut(string(text), label)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		return 0, fmt.Errorf("read the number after %q: %w", label, err)
	}
	return n, nil
}
