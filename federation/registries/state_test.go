package registries

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestReportsBecomeConditions(t *testing.T) {
	const synced, lost, held = modelpb.RegistryState_REGISTRY_STATE_SYNCED, modelpb.RegistryState_REGISTRY_STATE_LOST, modelpb.RegistryState_REGISTRY_STATE_HELD
	registry := &v1alpha1.Registry{ObjectMeta: metav1.ObjectMeta{Name: "old", UID: "u", Generation: 2}, Spec: v1alpha1.RegistrySpec{
		Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: "a"}, {Name: "b"}}},
		Export: &v1alpha1.RegistryExport{Cluster: "b"},
	}}
	const counts = "a imports 3 instances of 1 service; b imports 3 instances of 1 service"
	for name, c := range map[string]struct {
		// edit changes the report of a cluster.
		cluster            string
		edit               func(*modelpb.RegistryReport)
		silent             string
		imported, exported string
	}{
		"all works": {imported: "True Synced " + counts, exported: "True Synced b exports 20 entries"},
		"one cluster fails": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) { r.Import.State, r.Import.Error = lost, "no\x1b[answer" },
			imported: "False Lost b: no [answer; " + counts,
		},
		"nothing matches": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) {
				r.Import, r.Export = &modelpb.ImportReport{State: synced, Error: "a typo"}, &modelpb.ExportReport{State: synced, Error: "a typo"}
			},
			imported: "False Empty b: a typo; a imports 3 instances of 1 service; b imports 0 instances of 0 services",
			exported: "False Empty b: a typo; b exports 0 entries",
		},
		"a part matches nothing": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) { r.Import.Error = "a typo" }, imported: "True Synced b: a typo; " + counts,
		},
		"bad entries": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) { r.Import.LeftOut, r.Import.Collisions = 2, []string{"A and a"} },
			imported: "True Synced " + counts + ", and leaves out 2 (names collide: A and a)",
		},
		"a removal waits": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) {
				r.Export.State, r.Export.Removal, r.Export.RemovalCode = held, 15, "c0de"
			},
			exported: "False Held the removal of 15 entries waits, with the code c0de: run `pentad registry confirm old`; b exports 20 entries",
		},
		"an older generation": {cluster: "a", edit: func(r *modelpb.RegistryReport) { r.Generation = 1 }, imported: "False Waiting " + counts},
		"an earlier Registry with this name": {
			cluster: "b", edit: func(r *modelpb.RegistryReport) { r.Uid = "earlier" }, exported: "False Waiting b exports 0 entries",
		},
		"a cluster that doesn't export": {
			cluster: "a", edit: func(r *modelpb.RegistryReport) { r.Export.State = lost }, exported: "True Synced b exports 20 entries",
		},
		"a silent agent": {silent: "a", imported: "False Silent a: the cluster's agent isn't heard: see `pentad status`; " + counts},
	} {
		feeds, err := feed.OpenSet("", feed.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, cluster := range []string{"a", "b"} {
			report := &modelpb.RegistryReport{
				Registry: "old", Uid: "u", Generation: 2,
				Import: &modelpb.ImportReport{State: synced, Services: 1, Instances: 3}, Export: &modelpb.ExportReport{State: synced, Entries: 20},
			}
			if cluster == c.cluster {
				c.edit(report)
			}
			value, _ := model.Encode(report)
			if _, err := feeds.Log(model.ReportsFeed(cluster)).Begin(1, []feed.Change{{Kind: model.KindRegistryReport, Key: "old", Value: value}}); err != nil {
				t.Fatal(err)
			}
		}
		conditions := Conditions(State(registry, feeds, func(cluster string) bool { return cluster != c.silent }))
		for i, want := range []string{c.imported, c.exported} {
			if got := fmt.Sprintf("%s %s %s", conditions[i].Status, conditions[i].Reason, conditions[i].Message); want != "" && got != want {
				t.Errorf("%s:\n got %s\nwant %s", name, got, want)
			}
		}
	}
}
