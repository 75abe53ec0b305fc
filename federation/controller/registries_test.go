package controller

import (
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// declaredRegistry is an estate that contains a single Registry.
type declaredRegistry struct {
	v1alpha1.Lookup
	registry *v1alpha1.Registry
}

func (d declaredRegistry) Registries() iter.Seq[*v1alpha1.Registry] {
	return slices.Values([]*v1alpha1.Registry{d.registry})
}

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
	writer := &reporter{}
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
		for _, c := range writer.report(now, registryObservations(declaredRegistry{registry: r}, heardBy(1, 5), feeds, now)) {
			got = append(got, fmt.Sprint(c.GetType(), " ", c.GetReason(), ": ", c.GetMessage()))
			v1alpha1.SetReported(r, metav1.Condition{Type: c.GetType(), Status: metav1.ConditionTrue, Reason: c.GetReason(), Message: c.GetMessage()}, now)
		}
	}
	want := []string{"Imported Synced: a imports 13 instances of 2 services", "Imported Synced: a imports 73 instances of 2 services"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
