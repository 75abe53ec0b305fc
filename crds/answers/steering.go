package answers

// Steering is what a running TrafficShift does to the calls of a service.
type Steering struct {
	// Shift is the name of the TrafficShift.
	Shift string `json:"shift"`
	// Rows has the percentage of the calls for each target center, by the center of the callers. The row for * applies to all other
	// centers. Without rows, the policy decides.
	Rows map[string]map[string]float64 `json:"rows,omitempty"`
	// Drops has the percentage of the calls that data planes drop, by importance.
	Drops map[int32]float64 `json:"drops,omitempty"`
}
