package recovery

import "pentad.dev/pentad/crds/v1alpha1"

// Coverage says what a run does about one thing that applications keep outside their stores.
type Coverage struct {
	Name string `json:"name"`
	// Covered says that the run calls a hook for it, and that the last such step has not failed or been left out.
	Covered bool `json:"covered"`
	// Verdict says the same in words, with the reason.
	Verdict string `json:"verdict"`
}

// OtherState returns the coverage of each entry in status.otherState. Pentad sees only a hook's answer, never the state itself.
func OtherState(r *v1alpha1.RecoveryStatus) (all []Coverage) {
	for _, state := range r.OtherState {
		var last *v1alpha1.StepStatus
		for i := range r.Steps {
			if state.Hook != "" && r.Steps[i].Hook == state.Hook {
				last = &r.Steps[i]
			}
		}

		c := Coverage{Name: state.Name}
		switch {
		case state.Hook == "":
			c.Verdict = "not covered: Pentad doesn't move it"
		case last == nil:
			c.Verdict = "not covered: no step calls the hook " + state.Hook + " in this mode"
		case last.Phase == v1alpha1.StepDone:
			c.Covered, c.Verdict = true, "covered: the hook "+state.Hook+" has reported success"
		case r.Phase.Ended() || last.Phase == v1alpha1.StepFailed || last.Phase == v1alpha1.StepSkipped:
			c.Verdict = "not covered: step " + last.Name + " is not done"
		default:
			c.Covered, c.Verdict = true, "to be covered by the hook "+state.Hook
		}
		all = append(all, c)
	}
	return all
}

// uncovered names the state that a run leaves behind.
func uncovered(r *v1alpha1.RecoveryStatus) (names []string) {
	for _, c := range OtherState(r) {
		if !c.Covered {
			names = append(names, c.Name)
		}
	}
	return names
}

// beyondRPO returns the end of the RPO's message, which says what the figure leaves out.
func (r *run) beyondRPO() string {
	if names := uncovered(r.RecoveryStatus); len(names) > 0 {
		return "; only stores count, and this was not moved: " + few(names)
	}
	return ""
}
