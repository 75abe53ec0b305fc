package v1alpha1

import (
	"cmp"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ShiftExtend is the subresource of a TrafficShift to which operators post a ShiftProposal.
const ShiftExtend = "extend"

// ShiftProposal proposes a later end or higher peaks for an approved shift. It takes effect when its hash is approved. It replaces an
// earlier proposal; without end and peaks, it only withdraws that one.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ShiftProposal struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// end is the new end with its offset, such as 2027-11-12T06:00:00+08:00.
	// +optional
	End string `json:"end,omitempty"`
	// peaks has the new peak of some of the shift's services, in calls a second.
	// +optional
	Peaks map[string]int64 `json:"peaks,omitempty"`
	// reason goes into the audit trail.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// ShiftExtension replaces the end and some peaks of a shift's spec.
type ShiftExtension struct {
	// planHash is the hash of the plan with these values. The approval of the extension must contain it.
	PlanHash string `json:"planHash"`
	// end replaces spec.end.
	End string `json:"end"`
	// peaks replaces the peaks of these services.
	// +optional
	Peaks map[string]int64 `json:"peaks,omitempty"`
}

func (p *ShiftProposal) validate(string) (errs field.ErrorList) {
	if len(p.Reason) > maxDecisionText {
		errs = append(errs, field.TooLong(field.NewPath("reason"), "", maxDecisionText))
	}
	if _, err := time.Parse(time.RFC3339, p.End); p.End != "" && err != nil {
		errs = append(errs, field.Invalid(field.NewPath("end"), p.End[:min(len(p.End), 64)], "must be a time as in 2027-11-12T06:00:00+08:00"))
	}
	path := field.NewPath("peaks")
	if len(p.Peaks) > MaxShiftServices {
		return append(errs, field.TooMany(path, len(p.Peaks), MaxShiftServices))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Peaks)) {
		errs = append(errs, validateCalls(path.Key(name), p.Peaks[name])...)
	}
	return errs
}

// SpecInForce returns the spec with the approved extension. The caller must not change it.
func (s *TrafficShift) SpecInForce() *TrafficShiftSpec {
	extension := s.Status.Extension
	if extension == nil {
		return &s.Spec
	}
	spec := s.Spec
	spec.End, spec.Services = extension.End, slices.Clone(spec.Services)
	for i, service := range spec.Services {
		spec.Services[i].Peak = cmp.Or(extension.Peaks[service.Name], service.Peak)
	}
	return &spec
}

// AsProposed returns a shallow copy of a shift with a proposal, as it would be after the approval.
func (s *TrafficShift) AsProposed() *TrafficShift {
	next := *s
	next.Status.Extension, next.Status.Proposal = s.Status.Proposal, nil
	return &next
}

// Extendable reports whether a shift in this phase is approved, and has not reached its end.
func (p ShiftPhase) Extendable() bool {
	return p == ShiftScheduled || p.Running() && p != ShiftReturning
}
