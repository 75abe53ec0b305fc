package checkup

// Unproven is a store that declares more than was observed at its members.
type Unproven struct {
	Store   string `json:"store"`
	Finding string `json:"finding"`
	Remedy  string `json:"remedy"`
	// Triggers names the RecoveryPlans whose trigger has the action Run, and can only propose because of this.
	Triggers []string `json:"triggers,omitempty"`
	// Pending says that the estate still trusts the declaration, until its level rises.
	Pending bool `json:"pending,omitempty"`
}
