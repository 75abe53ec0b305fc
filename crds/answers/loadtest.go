package answers

import "time"

// LoadTest is the answer of /v1/loadtests/NAME, and the leader's answer to a heartbeat.
type LoadTest struct {
	About
	Name     string `json:"name"`
	Phase    string `json:"phase"`
	PlanHash string `json:"planHash"`
	// Reason says why the test has stopped, and Message describes the last change of the phase.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Open says that the test runs, and that relays have told their gateways. Send load only while it is true.
	Open bool `json:"open"`
	// Waits is why the test isn't open yet.
	Waits    string       `json:"waits,omitempty"`
	Warnings []string     `json:"warnings,omitempty"`
	Checks   []ShiftCheck `json:"checks,omitempty"`
	// SampledAt is when the server read the figures of Services, which are in the order of the chain.
	SampledAt time.Time       `json:"sampledAt,omitzero"`
	Services  []TestedService `json:"services"`
}

// TestedService is one service in the chain of a load test.
type TestedService struct {
	Name string `json:"name"`
	// Policy names its ServicePolicy, and Calls has the policy's calls. Unitization is empty for a service without units.
	Policy      string   `json:"policy,omitempty"`
	Calls       []string `json:"calls,omitempty"`
	Unitization string   `json:"unitization,omitempty"`
	// Release is APPLICATION/NUMBER. It is empty if no Application deploys the service, and during a rollout.
	Release string `json:"release,omitempty"`
	// Unknown is why the load is unknown. The figures may then be too low.
	Unknown string `json:"unknown,omitempty"`
	// TestedLoad is the sum of Centers, and of the calls that reached no endpoint.
	TestedLoad
	Centers map[string]TestedLoad `json:"centers,omitempty"`
}

// TestedLoad has the instances of a service and their calls.
type TestedLoad struct {
	Ready int `json:"ready"`
	// Real and Marked are running totals. Only the difference between two answers of one server means something.
	Real   CallSums `json:"real"`
	Marked CallSums `json:"marked"`
	// RealRate and MarkedRate are for one second, over the last two or three reports of each data plane.
	RealRate   CallSums `json:"realRate"`
	MarkedRate CallSums `json:"markedRate"`
}

// CallSums counts calls as Calls does.
type CallSums struct {
	Issued    float64 `json:"issued"`
	Succeeded float64 `json:"succeeded"`
	Failed    float64 `json:"failed"`
	Shed      float64 `json:"shed"`
	Dropped   float64 `json:"dropped"`
	// LatencySeconds is the sum over LatencyCalls calls. Only Envoys measure it.
	LatencySeconds float64 `json:"latencySeconds"`
	LatencyCalls   float64 `json:"latencyCalls"`
	// Utilisation is the sum over UtilisationCalls calls.
	Utilisation      float64 `json:"utilisation"`
	UtilisationCalls float64 `json:"utilisationCalls"`
}
