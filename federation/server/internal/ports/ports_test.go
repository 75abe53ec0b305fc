package ports

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestAPortThatOneClusterRenamesIsNamedForAllThatExportIt(t *testing.T) {
	feeds, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	declared := []feed.Change{{Kind: "Center", Key: "c", Value: []byte(`{"spec":{"region":"r"}}`)}}
	for i, cluster := range []string{"a", "b"} {
		declared = append(declared, feed.Change{Kind: model.KindCluster, Key: cluster, Value: []byte(`{"spec":{"center":"c"}}`)})
		value, err := model.Encode(&modelpb.Service{
			Name: "orders", CreatedUnixMs: int64(i), Ports: []*modelpb.Port{{Name: []string{"grpc", "rpc"}[i], Number: 9000}},
		})
		if err != nil {
			t.Fatal(err)
		}
		_, err = feeds.Log(model.FeedID(cluster, "vm")).Begin(1, []feed.Change{{Kind: model.KindService, Key: "orders", Value: value}})
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err = feeds.Log(feed.IntentID).Begin(1, declared)
	if err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	ports := New(feeds, registry)
	ports.Read(feeds.IDs())
	conflicts := ports.ByCluster()
	for cluster, port := range map[string]string{"a": "grpc/9000", "b": "rpc/9000"} {
		if all := conflicts[cluster]; len(all) != 1 || !strings.Contains(all[0], "service orders: cluster "+cluster+" declares port "+port) {
			t.Errorf("cluster %s: %q", cluster, all)
		}
	}
	if families, err := registry.Gather(); err != nil || len(families) != 1 || families[0].GetMetric()[0].GetGauge().GetValue() != 1 {
		t.Errorf("the metric is %v, %v", families, err)
	}
	_, err = feeds.Log("b/vm").Commit(feed.Change{Kind: model.KindService, Key: "orders"})
	if err != nil {
		t.Fatal(err)
	}
	ports.Read([]feed.ID{"b/vm"})
	if conflicts = ports.ByCluster(); len(conflicts) > 0 {
		t.Errorf("with one export left there is a conflict: %v", conflicts)
	}
}

func TestPortConflictsAgreeWithAWholeCatalog(t *testing.T) {
	rng, names := rand.New(rand.NewPCG(1, 2)), []string{"a", "b", "c"}
	ports, whole := New(nil, prometheus.NewRegistry()), catalog.New()
	apply := func(id feed.ID, reset bool, r *feed.Record) {
		batch := feed.Batch{Reset: reset, Records: []*feed.Record{r}}
		ports.apply(id, batch)
		whole.Apply(id, batch)
	}
	apply(feed.IntentID, true, &feed.Record{Kind: "Center", Key: "c", Value: []byte(`{"spec":{"region":"r"}}`)})
	conflicts := 0
	for step := range 2000 {
		cluster, name := names[rng.IntN(3)], names[rng.IntN(3)]
		value, err := model.Encode(&modelpb.Service{
			Name: name, CreatedUnixMs: rng.Int64N(9), Ports: []*modelpb.Port{{Name: "grpc", Number: 1 + rng.Uint32N(2)}},
		})
		if err != nil {
			t.Fatal(err)
		}
		id, r := model.FeedID(cluster, "vm"), &feed.Record{Kind: model.KindService, Key: name, Value: value}
		if rng.IntN(8) == 0 {
			id, r = feed.IntentID, &feed.Record{Kind: model.KindCluster, Key: cluster, Value: []byte(`{"spec":{"center":"c"}}`)}
		}
		if rng.IntN(4) == 0 {
			r.Value = nil
		}
		apply(id, id != feed.IntentID && rng.IntN(8) == 0, r)
		for _, name := range names {
			var want []catalog.Conflict
			if s, ok := whole.Service(name); ok {
				want = s.Conflicts
			}
			if got := ports.of[name]; fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("step %d, service %s: got %v, want %v", step, name, got, want)
			}
			if _, kept := ports.catalog.Service(name); kept && !portsDiffer(ports.exports[name]) {
				t.Fatalf("step %d: service %s is kept decoded, although its exports agree", step, name)
			}
			conflicts += len(want)
		}
	}
	if conflicts == 0 {
		t.Error("there was never a conflict")
	}
}
