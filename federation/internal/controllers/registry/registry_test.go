package registry

import (
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// The agent needs 8 seconds for its first list, and then reports another count every second.
func TestABusyRegistryIsWrittenOnceAMinute(t *testing.T) {
	created := time.Unix(1e9, 0)
	r := &v1alpha1.Registry{
		ObjectMeta: metav1.ObjectMeta{Name: "old", UID: "u", CreationTimestamp: metav1.NewTime(created)},
		Spec:       v1alpha1.RegistrySpec{Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: "a"}}}},
	}
	feeds, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	log := feeds.Log(model.ReportsFeed("a"))
	if _, err := log.Begin(1, nil); err != nil {
		t.Fatal(err)
	}
	var got []string
	reconcile := open(contract.Env{Feeds: feeds, Connected: func(string) (bool, bool) { return true, true }}).NewReconciler()
	for second := range 100 {
		if second >= 8 {
			value, _ := model.Encode(&modelpb.RegistryReport{Registry: "old", Uid: "u", Import: &modelpb.ImportReport{
				State: modelpb.RegistryState_REGISTRY_STATE_SYNCED, Services: 2, Instances: uint32(second),
			}})
			if _, err := log.Commit(feed.Change{Kind: model.KindRegistryReport, Key: "old", Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		now := created.Add(time.Duration(second) * time.Second)
		result, err := reconcile(t.Context(), contract.Request[*v1alpha1.Registry]{Object: r, Now: now})
		if err != nil {
			t.Fatal(err)
		}
		if status, ok := result.Status.(*v1alpha1.RegistryStatus); ok {
			for _, c := range status.Conditions {
				got = append(got, fmt.Sprint(c.Type, " ", c.Reason, ": ", c.Message))
			}
			if errs := step(nil, r, contract.Step[*v1alpha1.Registry]{Proposed: &v1alpha1.Registry{Status: *status}, At: now}); len(errs) > 0 {
				t.Fatal(errs)
			}
		}
	}
	want := []string{"Imported Synced: a imports 13 instances of 2 services", "Imported Synced: a imports 73 instances of 2 services"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
