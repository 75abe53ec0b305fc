package observer

import (
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/reports"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/control/overview"
)

// Status returns the part of the status that is about the estate. The server adds the part about itself.
func (s *Observer) Status() overview.Status {
	seen := s.surveyed(time.After(surveyPatience))
	view := s.Machine.View()
	declared := view.Lookup()

	return overview.Status{
		Undeclared:     s.undeclared(),
		Unreachable:    seen.unreachable,
		Misplaced:      seen.misplaced,
		Drains:         seen.drains,
		Shifts:         s.shiftStatuses(),
		Serving:        s.Serving(),
		Applications:   applicationProblems(v1alpha1.List[*v1alpha1.Application](declared)),
		Outages:        s.Outages(declared),
		Reconciling:    view.Ownership().Reconciling(),
		Feeds:          s.Feeds.ReportShared(reports.Withheld().Kinds),
		Clusters:       s.Clusters(),
		Stores:         s.storeStatuses(),
		Plans:          s.planStatuses(),
		Recoveries:     s.recoveryStatuses(),
		FailingEntries: s.failingEntries(),
		LoadTest:       s.activeLoadTest(),
		Changes:        changecontrol.Summarize(declared, time.Now()),
		Revision:       view.Revision(),
	}
}

func (s *Observer) shiftStatuses() (all []overview.ShiftStatus) {
	for o := range v1alpha1.ShiftsOf(s.Machine.View().Lookup()) {
		if phase := o.Status.Phase; phase == v1alpha1.ShiftScheduled || phase.Running() {
			drops := slices.ContainsFunc(o.Status.Services, func(s v1alpha1.ShiftedService) bool { return len(s.Dropped) > 0 })
			all = append(all, overview.ShiftStatus{Name: o.Name, Phase: phase, Message: o.Status.Message, Drops: drops})
		}
	}
	return all
}

func (s *Observer) activeLoadTest() *overview.LoadTestStatus {
	for o := range v1alpha1.List[*v1alpha1.LoadTest](s.Machine.View().Lookup()) {
		if o.Status.Phase.Active() {
			return &overview.LoadTestStatus{Name: o.Name, Phase: o.Status.Phase, Chain: o.Status.Chain, ApprovedBy: o.Status.ApprovedBy}
		}
	}
	return nil
}
