package v1alpha1

import (
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const maxOtherState, maxOtherStateName = 64, 256

// OtherState is something that an application keeps outside its stores.
type OtherState struct {
	// name says what it is, in at most 256 bytes, such as "attachments in /var/lib/gitea".
	Name string `json:"name"`
	// hook is the hook that moves it. A step of the plan must call that hook. Empty: nothing in the plan moves it.
	// +optional
	Hook string `json:"hook,omitempty"`
}

func validateOtherState(path *field.Path, spec *RecoveryPlanSpec) field.ErrorList {
	var hooks []string
	for _, stage := range spec.Stages {
		for _, step := range stage.Steps {
			hooks = append(hooks, step.Hook)
		}
	}

	return validateDistinct(path, spec.OtherState, maxOtherState, func(path *field.Path, state OtherState) field.ErrorList {
		errs := validateLength(path.Child("name"), state.Name, maxOtherStateName)
		if strings.TrimSpace(state.Name) == "" || strings.ContainsFunc(state.Name, unicode.IsControl) {
			errs = append(errs, field.Required(path.Child("name"), "must say in one line what the state is"))
		}
		if state.Hook != "" && !slices.Contains(hooks, state.Hook) {
			errs = append(errs, field.Invalid(path.Child("hook"), state.Hook, "no step calls this hook: add one, or remove the field"))
		}
		return errs
	})
}
