package v1alpha1

import (
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// EstateBreakGlass is the subresource of the Estate to which responders post a BreakGlassRequest.
	EstateBreakGlass = "break-glass"
	// BreakGlassFor is how long a broken glass lasts.
	BreakGlassFor = time.Hour
	// MaxEnvironments limits the environments of a ChangeFreeze, and of the Estate's approvals.
	MaxEnvironments = 64
	// MaxReason limits the reason for a change, in bytes.
	MaxReason = 1 << 10
)

// BrokenGlass lifts change freezes and second approvals for one user. It adds no role.
type BrokenGlass struct {
	// user is the responder or the admin.
	User string `json:"user"`
	// reason is the user's reason.
	Reason string `json:"reason"`
	// at is when it began.
	At metav1.Time `json:"at"`
	// until is when it ends.
	Until metav1.Time `json:"until"`
}

// BreakGlassRequest is the body of a POST to the subresource break-glass of the Estate.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type BreakGlassRequest struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// reason names the incident, in at most 1024 bytes. It is required unless end is set.
	// +optional
	Reason string `json:"reason,omitempty"`
	// end ends the caller's break-glass early.
	// +optional
	End bool `json:"end,omitempty"`
}

func (r *BreakGlassRequest) validate(string) field.ErrorList {
	path := field.NewPath("reason")
	if !r.End && strings.TrimSpace(r.Reason) == "" {
		return field.ErrorList{field.Required(path, "must name the incident, as in INC-42")}
	}
	return validateLength(path, r.Reason, MaxReason)
}

// ApprovalsIn returns how many different users must approve in the strictest of some environments: 1 or 2.
func (s *EstateSpec) ApprovalsIn(environments ...string) int {
	needed := 1
	if s.Approvals != nil {
		for _, environment := range environments {
			needed = max(needed, int((*s.Approvals)[environment]))
		}
	}
	return needed
}

func validateEstateControl(path *field.Path, spec *EstateSpec) (errs field.ErrorList) {
	if spec.Members != nil {
		errs = validateRoles(path.Child("members"), *spec.Members, RoleViewer, RoleEditor, RoleOperator, RoleResponder, RoleAdmin)
	}
	if spec.Approvals == nil {
		return errs
	}
	path, approvals := path.Child("approvals"), *spec.Approvals
	if len(approvals) > MaxEnvironments {
		return append(errs, field.TooMany(path, len(approvals), MaxEnvironments))
	}
	for _, name := range slices.Sorted(maps.Keys(approvals)) {
		errs = slices.Concat(errs, validateEnvironment(path, name), validateBetween(path.Key(name), approvals[name], 1, 2))
	}
	return errs
}
