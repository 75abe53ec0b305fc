package answers

import "time"

// Shift is the answer of /v1/shifts/NAME: the plan of a TrafficShift, with the load and the instances that the server sees now.
type Shift struct {
	About
	Name     string `json:"name"`
	Phase    string `json:"phase"`
	PlanHash string `json:"planHash"`
	// Warnings say which weights can't apply, and which peaks don't fit. Show them before the rest.
	Warnings []string `json:"warnings,omitempty"`
	// Message says what the shift did last, and Since when. Waits is why it can't go on now.
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	Waits   string    `json:"waits,omitempty"`
	// Start is empty if the shift begins at its approval. Both times have the offset of the spec.
	Start    string `json:"start,omitempty"`
	End      string `json:"end"`
	TimeZone string `json:"timeZone,omitempty"`
	// Hold is how long each step is watched.
	Hold string `json:"hold"`
	// Services has the services of the spec, and then the services with a declared capacity that they call.
	Services []ShiftService `json:"services"`
	// Moves describes each move of shards.
	Moves  []string     `json:"moves,omitempty"`
	Checks []ShiftCheck `json:"checks,omitempty"`
	// Problems would stop the shift if nothing changed.
	Problems []ShiftProblem `json:"problems,omitempty"`
	// Proposal is the plan with the extension that waits for approval, if there is one.
	Proposal *Shift `json:"proposal,omitempty"`
}

// ShiftService is one service of a shift. Loads are in calls a second, and shares are fractions of 1.
type ShiftService struct {
	Name string `json:"name"`
	// Called says that the shift doesn't steer the service, but one that calls it.
	Called bool `json:"called,omitempty"`
	// Unknown is why the present load is unknown.
	Unknown string  `json:"unknown,omitempty"`
	Demand  float64 `json:"demand"`
	Peak    float64 `json:"peak"`
	// Capacity says when and at which release the capacity of an instance was measured, or that it wasn't.
	Capacity string `json:"capacity,omitempty"`
	// Dropped describes the drops in force.
	Dropped string        `json:"dropped,omitempty"`
	Centers []ShiftCenter `json:"centers"`
	// Steps has the share of each center after each remaining step of the ramp.
	Steps []map[string]float64 `json:"steps,omitempty"`
	// Deaths says for each region what its death would shed at the peak, after the ramp.
	Deaths []ShiftDeath `json:"deaths,omitempty"`
}

// ShiftCenter is one service of a shift in one center.
type ShiftCenter struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	// Share is the share that arrives now, and Goal the share after the ramp.
	Share float64 `json:"share"`
	Goal  float64 `json:"goal"`
	// Load arrives now. AtPeak arrives at the peak after the ramp.
	Load   float64 `json:"load"`
	AtPeak float64 `json:"atPeak"`
	// Safe is what the warm instances carry.
	Safe float64 `json:"safe"`
	// Ready and Warm count instances. Needed is how many carry AtPeak.
	Ready  int `json:"ready"`
	Warm   int `json:"warm"`
	Needed int `json:"needed"`
	// Limit is why an autoscaler can't reach the planned load.
	Limit string `json:"limit,omitempty"`
}

// ShiftDeath is what the death of a region would shed. It assumes that the region's callers move to the others, and that each other center
// has its present instances, or the ones that it needs if these are more.
type ShiftDeath struct {
	Region string `json:"region"`
	// Lacking is the load that the other regions have no room for.
	Lacking float64 `json:"lacking"`
	// Dropped describes the drops. Unshed is the part of Lacking that they don't cover, because it is protected.
	Dropped string  `json:"dropped,omitempty"`
	Unshed  float64 `json:"unshed,omitempty"`
}

// ShiftCheck is a check of a shift.
type ShiftCheck struct {
	// Check describes the check.
	Check string `json:"check"`
	// Answer is good, bad or unknown.
	Answer string `json:"answer"`
	Why    string `json:"why"`
}

// ShiftProblem is a field of a TrafficShift that would stop it.
type ShiftProblem struct {
	Field   string `json:"field"`
	Message string `json:"message"`
}
