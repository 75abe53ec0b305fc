package answers

import (
	"time"
)

// Load says how many calls a service gets, as data planes report them. Rates are in calls a second.
type Load struct {
	// Known is false while reports are missing, and Why then gives the reason. The rates may then be too low.
	Known bool   `json:"known"`
	Why   string `json:"why,omitempty"`
	// Calls has an entry for each way that calls took lately, sorted by center, unit and caller.
	Calls []Calls `json:"calls,omitempty"`
	// Planned has the calls that planned shedding dropped lately. Calls includes them.
	Planned []PlannedDrops `json:"planned,omitempty"`
	// Marked is like Calls, for the calls of a load test. The other fields leave them out.
	Marked []Calls `json:"marked,omitempty"`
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

// EstateLoad is the answer of /v1/load: the calls to all services, by center.
type EstateLoad struct {
	About
	// Known is false while reports are missing, and Why then gives the reason. The rates may then be too low.
	Known bool   `json:"known"`
	Why   string `json:"why,omitempty"`
	// Centers is sorted by name. The load of a missing center is unknown: no relay reports there, and no other center calls it.
	Centers []CenterLoad `json:"centers"`
	// History has up to 15 minutes of samples for each service that the request names, the oldest first. A server takes one every five
	// seconds, while a TrafficShift that has not ended concerns the service.
	History map[string][]LoadSample `json:"history,omitempty"`
}

// CenterLoad is the load of one center, in calls a second.
type CenterLoad struct {
	Center string `json:"center"`
	// Calls were sent to the center's endpoints. They include the calls that Failed, and the calls that guards have Shed.
	Calls  float64 `json:"calls"`
	Failed float64 `json:"failed"`
	Shed   float64 `json:"shed"`
	// Unsent calls began in the center, and failed without reaching an endpoint. Samples don't have it.
	Unsent float64 `json:"unsent,omitempty"`
	// Partial is true if no relay of the center reports, so only calls from other centers are counted. Samples don't have it.
	Partial bool `json:"partial,omitempty"`
	// Safe is the load that the warm instances carry. Only samples have it.
	Safe float64 `json:"safe,omitempty"`
}

// LoadSample is the load of one service at one time.
type LoadSample struct {
	Time time.Time `json:"time"`
	// Known is false if reports were missing. The sample then has no figures.
	Known   bool         `json:"known"`
	Centers []CenterLoad `json:"centers,omitempty"`
	// Dropped calls were refused by the callers' own data planes.
	Dropped float64 `json:"dropped,omitempty"`
}
