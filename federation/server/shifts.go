package server

import (
	"fmt"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/shifts"
)

func (s *Core) openShifts() (err error) {
	s.shifts, err = shifts.New(shifts.Config{
		View: s.machine.View, Feeds: s.feeds, Loads: s.loads, Silent: s.silent, Propose: s.proposeHere, Log: s.log,
		Leads: func() bool { return s.leaderTerm.Load() != nil },
	})
	return err
}

// ShiftStatus is a traffic shift in a line.
type ShiftStatus struct {
	Name    string              `json:"name"`
	Phase   v1alpha1.ShiftPhase `json:"phase"`
	Message string              `json:"message"`
	// Drops says that data planes drop calls for it.
	Drops bool `json:"drops,omitempty"`
}

func (s *Core) shiftStatuses() (all []ShiftStatus) {
	for o := range v1alpha1.ShiftsOf(s.machine.View().Lookup()) {
		if phase := o.Status.Phase; phase == v1alpha1.ShiftScheduled || phase.Running() {
			drops := slices.ContainsFunc(o.Status.Services, func(s v1alpha1.ShiftedService) bool { return len(s.Dropped) > 0 })
			all = append(all, ShiftStatus{Name: o.Name, Phase: phase, Message: o.Status.Message, Drops: drops})
		}
	}
	return all
}

// shift explains a TrafficShift.
func (s *servicePages) shift(w http.ResponseWriter, r *http.Request) {
	found, ok := s.shifts.Explain(r.PathValue("name"))
	if !ok {
		refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound,
			fmt.Sprintf("server %s knows no such traffic shift: `kubectl get trafficshifts` lists them", s.config.Name))
		return
	}
	found.About = s.about(s.machine.View().Lookup())
	answer(w, found)
}
