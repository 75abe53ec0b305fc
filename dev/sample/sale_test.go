package sample

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/process/loopback"
)

func TestWorkersEndCallsAtTheirCapacity(t *testing.T) {
	var w workers
	var last time.Time
	now := time.Unix(1000, 0)
	for range 2 * Capacity {
		last = w.take(now)
	}
	if got := last.Sub(now); got != 2*time.Second {
		t.Errorf("twice the capacity takes %s, want 2s", got)
	}
	if later := now.Add(time.Minute); w.take(later).Sub(later) != workTime {
		t.Error("idle workers have saved up time")
	}
}

func TestEachFourthCallHasTheSameMixOfPages(t *testing.T) {
	got := map[Page]int{}
	for n := range uint64(1000) {
		got[pageOf(n*gatewayEvery)]++
	}
	for _, page := range Pages() {
		if want := 10 * page.Percent; got[page] < want-5 || got[page] > want+5 {
			t.Errorf("%s: got %d of 1000 calls, want %d", page.Name, got[page], want)
		}
	}
}

func TestBothSidesOfASaleFollowTheScene(t *testing.T) {
	scene, records := filepath.Join(t.TempDir(), "scene.json"), t.TempDir()
	in := Instance{Name: "catalog-1", Service: "catalog", Listen: loopback.Address(t)}
	server, err := NewServer(ServerConfig{
		Name: "sample-hz-a", Place: here(), Listen: Listen{Admin: loopback.Address(t)}, Instances: []Instance{in}, Scene: scene,
	}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	run(t, server)
	load, err := NewLoad(LoadConfig{
		Name: "load-hz-a", Place: here(), Listen: Listen{Admin: loopback.Address(t)}, Services: []string{"catalog"}, Records: records,
		Sale: &Sale{Service: "catalog", Scene: scene},
	}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	load.targets["catalog"], load.watch = "passthrough:///"+in.Listen, func(*record.Writer, *slog.Logger) {}
	stop := run(t, load)
	crowds := map[string]Crowd{"hz-a": {Rate: 8 * float64(Capacity), Addresses: []string{in.Listen}}}
	for _, act := range []struct {
		scene Scene
		want  string
	}{
		{Scene{Rates: map[string]float64{"hz-a": 20}}, `"center":"hz-a"`},
		{Scene{Rates: map[string]float64{"hz-a": 20}, Failing: map[string]int{"hz-a": 100}}, record.CauseAnswer},
		{Scene{Crowds: crowds}, record.CauseOverloaded},
	} {
		if err := act.scene.Save(scene); err != nil {
			t.Fatal(err)
		}
		until(t, "record with "+act.want, func() bool {
			names, _ := filepath.Glob(filepath.Join(records, "*")) // the pattern is valid
			return slices.ContainsFunc(names, func(name string) bool {
				data, err := os.ReadFile(name)
				return err == nil && strings.Contains(string(data), act.want)
			})
		})
	}
	stop()
	ended, _ := readAll(t, records)
	for _, r := range ended {
		if r.Importance < 1 || r.Importance > 4 || r.Cause != record.CauseDeadline && (r.Center != "hz-a" || r.Instance != in.Name) {
			t.Fatalf("got %+v, want its importance and instance, also after a failure", r)
		}
	}
}
