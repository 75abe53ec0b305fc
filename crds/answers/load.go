package answers

// Load says how many calls a service gets, as data planes report them. Rates are in calls a second.
type Load struct {
	// Known is false while reports are missing, and Why then gives the reason. The rates may then be too low.
	Known bool   `json:"known"`
	Why   string `json:"why,omitempty"`
	// Calls has an entry for each way that calls took lately, sorted by center, unit and caller.
	Calls []Calls `json:"calls,omitempty"`
	// Planned has the calls that planned shedding dropped lately. Calls includes them.
	Planned []PlannedDrops `json:"planned,omitempty"`
}

// Calls are the calls from one center to the endpoints of one center and unit.
type Calls struct {
	// From is the center of the callers.
	From string `json:"from"`
	// Center got the calls. It is empty for dropped calls.
	Center string `json:"center,omitempty"`
	Unit   string `json:"unit,omitempty"`
	// Issued calls were sent to an endpoint. The instance's guard refused those that were Shed. Failed also includes calls that were
	// not sent, because they found no endpoint, no connection or an open circuit.
	Issued float64 `json:"issued"`
	Failed float64 `json:"failed"`
	Shed   float64 `json:"shed"`
	// Dropped calls were refused by the caller's own data plane.
	Dropped float64 `json:"dropped"`
	// LatencySeconds and Utilisation are means. They are missing if no data plane reported them.
	LatencySeconds *float64 `json:"latencySeconds,omitempty"`
	Utilisation    *float64 `json:"utilisation,omitempty"`
}

// PlannedDrops are the calls of one importance that the data planes of one center dropped.
type PlannedDrops struct {
	From       string  `json:"from"`
	Importance int     `json:"importance"`
	Dropped    float64 `json:"dropped"`
}
