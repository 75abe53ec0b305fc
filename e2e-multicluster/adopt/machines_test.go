//go:build linux && e2e

package adopt

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/e2e-multicluster/netns"
)

var roundTrip = flag.Duration("round-trip", 30*time.Millisecond, "the round trip between regions")

// patience limits each command and each wait. It is long because the machine may be busy.
const patience = 6 * time.Minute

// pageAddresses has the address by which the tutorial and the scripts know each machine. The first letter says its region.
var pageAddresses = map[string]string{
	"e1": "10.1.0.5", "e2": "10.1.0.6", "e3": "10.1.0.7", "w1": "10.2.0.5", "w2": "10.2.0.6", "n1": "10.3.0.5",
}

// lab is the machines, and the operator's computer.
type lab struct {
	t       *testing.T
	dir     string
	network *netns.Network
	// local replaces the tutorial's addresses by those of the network.
	local   *strings.Replacer
	exports string
	running map[string]*exec.Cmd
}

// newLab boots all machines.
func newLab(t *testing.T) *lab {
	hub, err := netns.Own()
	must(t, err)

	var places []netns.Place
	for name := range pageAddresses {
		places = append(places, netns.Place{Name: name, Region: name[:1]})
	}
	slices.SortFunc(places, func(a, b netns.Place) int { return strings.Compare(a.Name, b.Name) })
	network, err := netns.NewNetwork(hub, places...)
	must(t, err)
	t.Cleanup(network.Close)
	must(t, network.Delay(*roundTrip/2))

	l := &lab{t: t, dir: t.TempDir(), network: network, running: map[string]*exec.Cmd{}}
	var pairs []string
	for name, address := range pageAddresses {
		pairs = append(pairs, address, l.address(name))
	}
	l.local = strings.NewReplacer(pairs...)
	l.prepareComputer()

	t.Cleanup(l.close)
	for name := range pageAddresses {
		l.boot(name)
		for path, variable := range programs {
			must(t, l.link(name, os.Getenv(variable), path))
		}
	}
	return l
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (l *lab) address(machine string) string { return l.network.Host(machine).Address.String() }

func (l *lab) prepareComputer() {
	for _, dir := range []string{"bin", "home", "shared"} {
		must(l.t, os.Mkdir(filepath.Join(l.dir, dir), 0o755))
	}
	for _, script := range []string{"ssh", "scp"} {
		path, err := filepath.Abs("testdata/" + script)
		must(l.t, errors.Join(err, os.Symlink(path, filepath.Join(l.dir, "bin", script))))
	}
	must(l.t, os.Symlink(os.Getenv("PENTAD_BINARY"), filepath.Join(l.dir, "bin", "pentad")))
}

// link makes a program of this machine appear on another. A bind mount would end with the first boot.
func (l *lab) link(machine, program, path string) error {
	root := fmt.Sprintf("/proc/%d/root", l.running[machine].Process.Pid)
	return exec.Command("install", program, filepath.Join(root, path)).Run()
}

// cgroup returns the path of a machine's cgroup, which is inside the test's own.
func (l *lab) cgroup(machine string) string {
	own, err := os.ReadFile("/proc/self/cgroup")
	must(l.t, err)
	_, path, _ := strings.Cut(string(own), "0::")

	root := "/sys/fs/cgroup"
	if _, err := os.Stat(root + "/unified"); err == nil {
		root += "/unified"
	}
	return filepath.Join(root, strings.TrimSpace(path), fmt.Sprintf("pentad-test-%d-%s", os.Getpid(), machine))
}

// boot returns when the machine's systemd answers.
func (l *lab) boot(machine string) {
	dir := filepath.Join(l.dir, machine)
	must(l.t, errors.Join(os.MkdirAll(dir, 0o755), os.Mkdir(l.cgroup(machine), 0o755)))
	group, err := os.Open(l.cgroup(machine))
	must(l.t, err)
	defer group.Close()

	cmd := exec.Command("bash", "testdata/boot.sh", dir, machine, filepath.Join(l.dir, "shared"))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC | syscall.CLONE_NEWCGROUP,
		Unshareflags: syscall.CLONE_NEWNS, // Go also makes the mounts private
		UseCgroupFD:  true,
		CgroupFD:     int(group.Fd()),
		Setsid:       true,
	}
	must(l.t, l.network.Host(machine).Start(cmd))
	l.running[machine] = cmd

	// Until systemd runs, a command would see this machine's own files.
	pid := strconv.Itoa(cmd.Process.Pid)
	l.await("the boot of "+machine, func() error {
		if name, err := os.ReadFile("/proc/" + pid + "/comm"); string(name) != "systemd\n" {
			return errors.Join(err, errors.New("systemd has not started"))
		}
		return nil
	})
	must(l.t, os.WriteFile(filepath.Join(dir, "pid"), []byte(pid), 0o600))
	l.until("ssh " + machine + " systemctl is-active basic.target")
}

// kill cuts machines off without a word to their peers, and then cuts their power.
func (l *lab) kill(machines ...string) {
	l.cut(machines...)
	for _, machine := range machines {
		l.powerOff(machine)
	}
}

// cut separates some machines from all others.
func (l *lab) cut(machines ...string) {
	for _, machine := range machines {
		for other := range pageAddresses {
			if !slices.Contains(machines, other) {
				must(l.t, errors.Join(l.network.Cut(machine, other), l.network.Cut(other, machine)))
			}
		}
	}
}

// revive is the reverse of kill.
func (l *lab) revive(machines ...string) {
	must(l.t, l.network.Heal())
	for _, machine := range machines {
		l.boot(machine)
	}
}

func (l *lab) powerOff(machine string) {
	cmd := l.running[machine]
	delete(l.running, machine)
	must(l.t, errors.Join(os.RemoveAll(filepath.Join(l.dir, machine, "pid")), cmd.Process.Kill()))
	_ = cmd.Wait() // it reports the signal

	var groups []string
	must(l.t, filepath.WalkDir(l.cgroup(machine), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			groups = append(groups, path)
		}
		return err
	}))
	for _, group := range slices.Backward(groups) {
		must(l.t, os.Remove(group))
	}
}

func (l *lab) close() {
	if l.t.Failed() {
		l.waitForPerson()
	}
	for machine := range l.running {
		if l.t.Failed() {
			log, _ := l.try("ssh " + machine + " journalctl --no-hostname --lines 60 | cut -c 1-300")
			l.t.Logf("the log of %s:\n%s", machine, log)
		}
		l.powerOff(machine)
	}
}

func (l *lab) environment() []string {
	return []string{
		"PATH=" + filepath.Join(l.dir, "bin") + ":/usr/local/bin:/usr/bin:/usr/sbin", "HOME=" + filepath.Join(l.dir, "home"), "MACHINES=" + l.dir,
	}
}

// waitForPerson keeps the machines for a look, if PENTAD_LAB names a file. That file is a script which runs its argument on the
// operator's computer. Its deletion ends the wait.
func (l *lab) waitForPerson() {
	file := os.Getenv("PENTAD_LAB")
	if file == "" {
		return
	}

	script := fmt.Sprintf("#!/bin/sh\nexec nsenter --net=/proc/%d/ns/net env -i -C %s/home %s bash -c \"$*\"\n",
		os.Getpid(), l.dir, strings.Join(l.environment(), " "))
	must(l.t, os.WriteFile(file, []byte(script), 0o700))
	l.t.Logf("The machines run until you delete %s. Try: %[1]s 'ssh e1 systemctl status'", file)

	for range time.Tick(time.Second) {
		if _, err := os.Stat(file); err != nil {
			return
		}
	}
}

// command prepares a script for the operator's computer.
func (l *lab) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", l.exports+l.local.Replace(script))
	cmd.Dir, cmd.Env, cmd.WaitDelay = filepath.Join(l.dir, "home"), l.environment(), time.Second
	return cmd
}

func (l *lab) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()

	output, err := l.command(ctx, script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("$ %s\n%s%w", script, output, err)
	}
	return string(output), err
}

// do runs a script that must succeed, and print each of some texts.
func (l *lab) do(script string, want ...string) string {
	l.t.Helper()
	start := time.Now()
	output, err := l.try(script)
	must(l.t, err)

	l.t.Logf("$ %s  # %.1f s\n%s", script, time.Since(start).Seconds(), output)
	l.expect(output, want)
	return output
}

// refuses runs a script that must fail, and print each of some texts.
func (l *lab) refuses(script string, want ...string) {
	l.t.Helper()
	output, err := l.try(script)
	if err == nil {
		l.t.Fatalf("$ %s\n%sit succeeded, want a refusal", script, output)
	}

	l.t.Log(err)
	l.expect(output, want)
}

func (l *lab) expect(output string, want []string) {
	l.t.Helper()
	for _, text := range want {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), l.local.Replace(text)) {
			l.t.Fatalf("the output lacks %q", text)
		}
	}
}

// until repeats a script until it succeeds.
func (l *lab) until(script string) {
	l.t.Helper()
	l.await(script, func() error {
		_, err := l.try(script)
		return err
	})
}

func (l *lab) await(what string, obstacle func() error) {
	l.t.Helper()
	end := time.Now().Add(patience)
	for range time.Tick(250 * time.Millisecond) {
		err := obstacle()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			l.t.Fatalf("waiting for %s: %v", what, err)
		}
	}
}

// provision runs a script of testdata on a machine.
func (l *lab) provision(machine, script, role string) {
	l.t.Helper()
	text, err := os.ReadFile("testdata/" + script)
	must(l.t, err)

	cmd := l.command(l.t.Context(), fmt.Sprintf("ssh %s 'cat >/tmp/script && cd / && bash /tmp/script %s </dev/null'", machine, role))
	cmd.Stdin = bytes.NewBufferString(l.local.Replace(string(text)))
	if output, err := cmd.CombinedOutput(); err != nil {
		l.t.Fatalf("%s %s on %s: %v\n%s", script, role, machine, err, output)
	}
}

// TestByHand tests nothing but the machines. It lends them to a person, with Gitea as the tutorial expects it.
func TestByHand(t *testing.T) {
	if os.Getenv("PENTAD_LAB") == "" {
		t.Skip("PENTAD_LAB names no file")
	}
	l := newLab(t)
	installGitea(l)
	l.waitForPerson()
}

func installGitea(l *lab) {
	l.provision("e2", "gitea.sh", "primary")
	l.provision("w2", "gitea.sh", "standby")
	l.provision("e1", "gitea.sh", "active")
	l.provision("w1", "gitea.sh", "passive")
	l.until("curl -fs http://10.1.0.5:3000/api/healthz")
}
