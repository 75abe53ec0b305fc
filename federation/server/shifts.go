package server

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

// ShiftStatus is a traffic shift in a line.
type ShiftStatus = overview.ShiftStatus

func (s *Core) shiftStatuses() (all []ShiftStatus) {
	for o := range v1alpha1.ShiftsOf(s.machine.View().Lookup()) {
		if phase := o.Status.Phase; phase == v1alpha1.ShiftScheduled || phase.Running() {
			drops := slices.ContainsFunc(o.Status.Services, func(s v1alpha1.ShiftedService) bool { return len(s.Dropped) > 0 })
			all = append(all, ShiftStatus{Name: o.Name, Phase: phase, Message: o.Status.Message, Drops: drops})
		}
	}
	return all
}
