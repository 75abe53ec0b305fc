package rollout

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

func TestFindingsChangeTheConditionsAndNoRollout(t *testing.T) {
	for kind, want := range map[application.FindingKind]metav1.ConditionStatus{
		application.Missing:   metav1.ConditionFalse,
		application.Failing:   metav1.ConditionFalse,
		application.Unchecked: metav1.ConditionUnknown,
		application.Note:      metav1.ConditionTrue,
		"OfANewerAgent":       metav1.ConditionTrue,
	} {
		e := running(t, "ab")
		e.site("b").finding = kind
		e.declare("v2").settle().is("RolledOut", "v2 v2")
		conditions := e.app.Status.Conditions
		e.require(meta.IsStatusConditionPresentAndEqual(conditions, v1alpha1.ConditionReady, want), "Ready is "+string(want))
		e.require(meta.IsStatusConditionTrue(conditions, Stalled) == (want == metav1.ConditionFalse), "only a lasting fault needs a person")

		e.site("b").finding = ""
		e.settle().says("Ready", "release 2")
	}
}

func TestAFaultIsWaitedForUntilTheDeadline(t *testing.T) {
	e := running(t, "ab")
	e.site("a").finding = application.Unchecked
	e.site("b").finding = application.Missing
	e.spend(1, "a", false).spend(2, "b", false).says(Reconciling, "b: "+workload+": a finding")
	e.spend(6, "b", false).says(Stalled, "a finding")
}
