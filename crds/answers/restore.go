package answers

// Reconciliation is what a restored estate waits for.
type Reconciliation struct {
	// Waiting are sentences that say what the estate waits for, and what an operator can do. Empty: it waits for nothing.
	Waiting []string `json:"waiting"`
	// Details are the last reports of agents about the stores that the estate waits for, or that a report is missing.
	Details []string `json:"details,omitempty"`
}
