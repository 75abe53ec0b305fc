package switchover

import (
	"reflect"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestRedoKeepsTheFactsOnlyUntilTheCommit(t *testing.T) {
	old := &v1alpha1.Switchover{
		Spec: v1alpha1.SwitchoverSpec{
			Mode: v1alpha1.SwitchoverDisaster, Evacuate: &v1alpha1.Evacuation{Region: "hangzhou"},
			OldPrimaries: []v1alpha1.OldPrimary{{Store: "orders", Fact: v1alpha1.OldPrimaryPoweredOff}},
		},
		Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseAborted, StorePlan: []v1alpha1.PlannedStore{{Store: "orders", Primary: "hz-a", ToPrimary: "sh-a"}}},
	}
	old.Name = "flood"
	want := *old.Spec.DeepCopy()
	want.WithoutStandby = []string{"orders"}
	if got, err := redoSpec(old, []string{"orders"}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("before the commit: got %+v and %v, want %+v", got, err, want)
	}
	if _, err := redoSpec(old, []string{"order"}); err == nil || !strings.Contains(err.Error(), `a store "order"`) {
		t.Errorf("with another store: got %v", err)
	}

	old.Status.Phase, old.Status.CommitEpoch = v1alpha1.PhaseOpened, "7"
	want.Evacuate, want.OldPrimaries, want.Supersedes, want.Stores = nil, nil, "flood", []v1alpha1.StoreTarget{{Store: "orders", ToPrimary: "sh-a"}}
	if got, err := redoSpec(old, []string{"orders"}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("after the commit: got %+v and %v, want %+v", got, err, want)
	}
}
