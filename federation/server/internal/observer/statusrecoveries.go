package observer

import (
	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/recovery"
)

func (s *Observer) planStatuses() (all []overview.PlanStatus) {
	for p := range v1alpha1.List[*v1alpha1.RecoveryPlan](s.Machine.View().Lookup()) {
		if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionReady); c != nil {
			all = append(all, overview.PlanStatus{Name: p.Name, Ready: c.Status})
		}
	}
	return all
}

func (s *Observer) recoveryStatuses() (all []overview.RecoveryStatus) {
	for r := range v1alpha1.List[*v1alpha1.Recovery](s.Machine.View().Lookup()) {
		if !r.Status.Phase.Ended() {
			all = append(all, overview.RecoveryStatus{
				Name: r.Name, Place: r.Status.Evacuate.Place(), Mode: r.Spec.Mode, Failback: r.Spec.Failback, Phase: r.Status.Phase, Message: r.Status.Message,
			})
		}
	}
	return all
}

func (s *Observer) failingEntries() (names []string) {
	for e := range v1alpha1.List[*v1alpha1.Entry](s.Machine.View().Lookup()) {
		if meta.IsStatusConditionFalse(e.Status.Conditions, v1alpha1.ConditionReady) {
			names = append(names, e.Name)
		}
	}
	return names
}

func recoveryEstate(v contract.View) recovery.Estate {
	return recovery.Estate{World: v.World(), Ownership: v.Ownership(), Lookup: v.Lookup(), Incarnation: v.Incarnation()}
}
