package observer

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

func TestStatusNamesBrokenApplications(t *testing.T) {
	app := func(name string, phase v1alpha1.ApplicationPhase, reconciling, stalled metav1.ConditionStatus, reason string) *v1alpha1.Application {
		a := &v1alpha1.Application{}
		a.Name, a.Status.Phase = name, phase
		a.Status.Conditions = []metav1.Condition{{Type: "Reconciling", Status: reconciling, Reason: reason}, {Type: "Stalled", Status: stalled, Reason: reason}}
		return a
	}
	got := applicationProblems(slices.Values([]*v1alpha1.Application{
		{},
		app("good", "RolledOut", "False", "False", "RolledOut"), app("busy", "RollingOut", "True", "False", "RollingOut"),
		app("crashing", "RolledOut", "True", "False", "NotReady"), app("refused", "Checking", "False", "True", "Refused"),
	}))
	want := []overview.ApplicationProblem{{Name: "crashing", Reason: "NotReady"}, {Name: "refused", Reason: "Refused"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
