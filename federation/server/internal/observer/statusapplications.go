package observer

import (
	"iter"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/internal/control/overview"
)

func applicationProblems(all iter.Seq[*v1alpha1.Application]) (found []overview.ApplicationProblem) {
	for app := range all {
		is := func(condition string) bool { return meta.IsStatusConditionTrue(app.Status.Conditions, condition) }
		c := meta.FindStatusCondition(app.Status.Conditions, rollout.Stalled)
		if c != nil && (is(rollout.Stalled) || is(rollout.Reconciling) && app.Status.Phase == v1alpha1.ApplicationRolledOut) {
			found = append(found, overview.ApplicationProblem{Name: app.Name, Reason: c.Reason})
		}
	}
	return found
}

// Stalled returns the reason of each Application that is Stalled.
func (s *Observer) Stalled() map[string]string {
	reasons := map[string]string{}
	for app := range v1alpha1.List[*v1alpha1.Application](s.Machine.View().Lookup()) {
		if c := meta.FindStatusCondition(app.Status.Conditions, rollout.Stalled); c != nil && c.Status == metav1.ConditionTrue {
			reasons[app.Name] = c.Reason
		}
	}
	return reasons
}
