package dev_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// run runs `pentad dev` until the test ends.
func run(t *testing.T, cfg dev.Config) {
	t.Helper()
	out := &output{}
	cfg.Out = out
	d, err := dev.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- d.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	out.waitFor(t, "Ctrl-C stops everything")
}

// do runs an action that must succeed and say something.
func do(t *testing.T, data string, action dev.Action, name, want string) {
	t.Helper()
	var out strings.Builder
	if err := dev.Do(t.Context(), data, dev.Request{Action: action, Name: name, Timeout: patience}, &out); err != nil || !strings.Contains(out.String(), want) {
		t.Fatalf("%s %s: got %q and error %v, want %q", action, name, &out, err, want)
	}
}

func try(ctx context.Context, data string, action dev.Action, name string) error {
	return dev.Do(ctx, data, dev.Request{Action: action, Name: name, Timeout: time.Nanosecond}, &output{})
}

func processOf(t *testing.T, data, name string) dev.ProcessStatus {
	t.Helper()
	all, err := dev.Processes(t.Context(), data)
	i := slices.IndexFunc(all, func(p dev.ProcessStatus) bool { return p.Name == name })
	if i < 0 {
		t.Fatalf("no process %s in %v (error: %v)", name, all, err)
	}
	return all[i]
}

func TestKillAndStartTakeAProcessACenterOrARegion(t *testing.T) {
	data := filepath.Join(t.TempDir(), strings.Repeat("longer than the path of a socket ", 5))
	run(t, smallConfig(t, data))
	other := processOf(t, data, "server-sh-a").PID
	for name, target := range map[string]string{"agent-hz-a": "process agent-hz-a", "hz-a": "center hz-a", "hangzhou": "region hangzhou"} {
		do(t, data, dev.ActionKill, name, target+" is dead")
		do(t, data, dev.ActionKill, name, target+" is already dead")
		if got := processOf(t, data, "agent-hz-a"); got.State != dev.ProcessDead {
			t.Errorf("after kill %s: got %+v", name, got)
		}
		do(t, data, dev.ActionStart, name, target+" is ready")
		do(t, data, dev.ActionStart, name, target+" is already running")
	}
	if got := processOf(t, data, "server-sh-a").PID; got != other {
		t.Errorf("the server of another region has the PID %d, want %d", got, other)
	}
	usage(t, try(t.Context(), data, dev.ActionKill, "hz-c"), `"hz-c"`, "hangzhou, shanghai", "hz-a, sh-a", "relay-hz-a-2")
}

func TestStartSucceedsOnlyWhenEveryProcessIsReady(t *testing.T) {
	data := t.TempDir()
	run(t, smallConfig(t, data))
	do(t, data, dev.ActionKill, "hz-a", "dead")
	do(t, data, dev.ActionKill, "sh-a", "dead")
	unready := filepath.Join(data, "config", "server-hz-a.yaml.unready")
	if err := os.WriteFile(unready, []byte("no leader"), 0o644); err != nil {
		t.Fatal(err)
	}
	err := try(t.Context(), data, dev.ActionStart, "hz-a")
	if got := fmt.Sprint(err); !strings.Contains(got, "not ready after") || !strings.Contains(got, "dead (pentad dev start NAME): server-sh-a") {
		t.Errorf("got %v, want a timeout that names the dead server", err)
	}
	if got := processOf(t, data, "load-hz-a"); got.State == dev.ProcessDead {
		t.Errorf("a server that isn't ready keeps the rest of its center from starting: %+v", got)
	}
	out, done := &output{}, make(chan error, 1)
	go func() {
		done <- dev.Do(t.Context(), data, dev.Request{Action: dev.ActionStart, Name: "hz-a", Timeout: 2 * patience}, out)
	}()
	out.waitFor(t, "waiting for server-hz-a: no leader")
	if err := os.Remove(unready); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}

	t.Setenv("STANDIN_server", "fail")
	err = dev.Do(t.Context(), data, dev.Request{Action: dev.ActionStart, Name: "sh-a", Timeout: patience}, out)
	if got := fmt.Sprint(err); !strings.Contains(got, "server-sh-a ended before it was ready") || !strings.Contains(got, "server-sh-a.log") {
		t.Errorf("got %v, want the process that ended, and its log", err)
	}
}

func TestCutsAddUpAndHealEndsThoseInsideItsTarget(t *testing.T) {
	data := t.TempDir()
	run(t, smallConfig(t, data))
	inFile := func(places, processes int) {
		t.Helper()
		var file cut.File
		if err := process.LoadConfig(filepath.Join(data, "cut.json"), &file); err != nil || len(file.Cuts) != places || len(file.Isolated) != processes {
			t.Fatalf("got %v and %v (error: %v), want %d places and %d processes", file.Cuts, file.Isolated, err, places, processes)
		}
	}
	for _, name := range []string{"agent-hz-a", "hangzhou", "sh-a"} {
		do(t, data, dev.ActionCut, name, name+" is cut off")
	}
	do(t, data, dev.ActionCut, "sh-a", "already cut off")
	inFile(2, 1)
	if got, want := processOf(t, data, "agent-hz-a").Cuts, []string{"process agent-hz-a", "region hangzhou"}; !slices.Equal(got, want) {
		t.Errorf("got the cuts %q, want %q", got, want)
	}
	usage(t, try(t.Context(), data, dev.ActionHeal, "hz-a"), "pentad dev heal hangzhou")
	do(t, data, dev.ActionHeal, "hangzhou", "process agent-hz-a is no longer cut off")
	do(t, data, dev.ActionHeal, "hangzhou", "is not cut off")
	inFile(1, 0)
}

func TestACommandWithoutARunningEstateSaysSo(t *testing.T) {
	data := t.TempDir()
	usage(t, try(t.Context(), filepath.Join(data, "missing"), dev.ActionKill, "hz-a"), "no estate", "--data")
	if err := os.WriteFile(filepath.Join(data, "control.sock"), nil, 0o600); err != nil { // it refuses connections, as the socket of a killed estate does
		t.Fatal(err)
	}
	usage(t, try(t.Context(), data, dev.ActionKill, "hz-a"), "no estate", data)
	run(t, smallConfig(t, data))
	do(t, data, dev.ActionKill, "hz-a", "dead")
}

func TestEnvoyNoneRunsNoEnvoy(t *testing.T) {
	cfg := smallConfig(t, t.TempDir())
	cfg.Envoy = "none"
	run(t, cfg)
	usage(t, try(t.Context(), cfg.Data, dev.ActionKill, "envoy-hz-a"), "no region, center or process")
	t.Setenv("PENTAD_ENVOY", "none")
	if got := dev.FindEnvoy(); got != "" {
		t.Errorf("with PENTAD_ENVOY=none: found %q", got)
	}
}
