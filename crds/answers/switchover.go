package answers

// Explanation describes the progress of a switchover.
type Explanation struct {
	// Waiting says what the switchover waits for, and what an operator can do.
	Waiting string `json:"waiting"`
	// Details are the last reports of the processes that the switchover waits for, or that a report is missing.
	Details []string `json:"details,omitempty"`
	// Steps are the steps that would follow if the switchover began now. Empty after it has begun.
	Steps []SwitchoverStep `json:"steps,omitempty"`
	// Precheck has the checks of the plan's stores that have keepers. Empty after the switchover has begun.
	Precheck []StorePrecheck `json:"precheck,omitempty"`
	// Moves has the measurements of these stores. Empty before the switchover has begun.
	Moves []StoreMove `json:"moves,omitempty"`
}

// SwitchoverStep is a step of a switchover that has not begun.
type SwitchoverStep struct {
	Phase string `json:"phase"`
	// Does describes the step.
	Does string `json:"does"`
	// Problems are reasons why the step would be delayed or fail. Empty: all checks pass.
	Problems []string `json:"problems,omitempty"`
	// Takes is the expected duration of the step.
	Takes string `json:"takes"`
}
