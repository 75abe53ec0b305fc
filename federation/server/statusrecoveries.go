package server

import (
	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/recovery"
)

// PlanStatus is a RecoveryPlan with its condition Ready.
type PlanStatus = overview.PlanStatus

// RecoveryStatus is a Recovery that has not ended.
type RecoveryStatus = overview.RecoveryStatus

func (s *Core) planStatuses() (all []PlanStatus) {
	for p := range v1alpha1.List[*v1alpha1.RecoveryPlan](s.machine.View().Lookup()) {
		if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionReady); c != nil {
			all = append(all, PlanStatus{Name: p.Name, Ready: c.Status})
		}
	}
	return all
}

func (s *Core) recoveryStatuses() (all []RecoveryStatus) {
	for r := range v1alpha1.List[*v1alpha1.Recovery](s.machine.View().Lookup()) {
		if !r.Status.Phase.Ended() {
			all = append(all, RecoveryStatus{
				Name: r.Name, Place: r.Status.Evacuate.Place(), Mode: r.Spec.Mode, Failback: r.Spec.Failback, Phase: r.Status.Phase, Message: r.Status.Message,
			})
		}
	}
	return all
}

func (s *Core) failingEntries() (names []string) {
	for e := range v1alpha1.List[*v1alpha1.Entry](s.machine.View().Lookup()) {
		if meta.IsStatusConditionFalse(e.Status.Conditions, v1alpha1.ConditionReady) {
			names = append(names, e.Name)
		}
	}
	return names
}

func recoveryEstate(v contract.View) recovery.Estate {
	return recovery.Estate{World: v.World(), Ownership: v.Ownership(), Lookup: v.Lookup(), Incarnation: v.Incarnation()}
}
