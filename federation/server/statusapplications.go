package server

import (
	"iter"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/internal/control/overview"
)

// ApplicationProblem names an Application that is Stalled, or not Ready after its rollout.
type ApplicationProblem = overview.ApplicationProblem

func applicationProblems(all iter.Seq[*v1alpha1.Application]) (found []ApplicationProblem) {
	for app := range all {
		is := func(condition string) bool { return meta.IsStatusConditionTrue(app.Status.Conditions, condition) }
		c := meta.FindStatusCondition(app.Status.Conditions, rollout.Stalled)
		if c != nil && (is(rollout.Stalled) || is(rollout.Reconciling) && app.Status.Phase == v1alpha1.ApplicationRolledOut) {
			found = append(found, ApplicationProblem{Name: app.Name, Reason: c.Reason})
		}
	}
	return found
}
