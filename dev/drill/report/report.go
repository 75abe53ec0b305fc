package report

import (
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/internal/presentation/timeline"
)

// Report is the report of a drill. Times are seconds since the beginning of the drill. Durations are milliseconds.
type Report struct {
	Version string    `json:"version"`
	Started time.Time `json:"started"`
	Seconds float64   `json:"seconds"`
	Machine Machine   `json:"machine"`
	Load    Load      `json:"load"`
	// Interrupted says why the drill was not completed. It is empty if it was.
	Interrupted string `json:"interrupted,omitempty"`
	// Pass determines the exit status: the promises were kept, and in a strict drill also the bounds for speed.
	Pass    bool           `json:"pass"`
	Strict  bool           `json:"strict,omitempty"`
	Verdict oracle.Verdict `json:"verdict"`
	Bounds  oracle.Bounds  `json:"bounds"`
	Figures Figures        `json:"figures"`
	Steps   []Step         `json:"steps"`
	Centers []Center       `json:"centers"`
	Marks   []Mark         `json:"marks"`
	Changes []Change       `json:"changes"`
	// Timeline shows the owners of shards. Only the story about units has one.
	Timeline *timeline.Chart `json:"-"`
}

// Machine describes the machine on which the drill ran.
type Machine struct {
	CPUs      int    `json:"cpus"`
	MemoryMB  int    `json:"memoryMB"`
	Kernel    string `json:"kernel"`
	Processes int    `json:"processes"`
	// RoundTrips lists the simulated round trips between regions. It is empty without distance.
	RoundTrips string `json:"roundTrips,omitempty"`
}

// Load is the traffic during the drill.
type Load struct {
	// Rate is the number of requests a second from each client to each service. Writes is the number of writes a second for each
	// shard.
	Rate   float64 `json:"rate"`
	Writes float64 `json:"writes"`
	// Peak is the highest load of a sale, in calls a second. Rate does not apply to these calls.
	Peak int `json:"peak,omitempty"`
	// Transfers is the number of transfers a second to each store of a bank. Such a story has no other load.
	Transfers int `json:"transfers,omitempty"`
}

// Figures contains the main figures of the drill.
type Figures struct {
	Requests int `json:"requests"`
	// Failed counts all failures except those in flight at killed processes.
	Failed   int `json:"failed"`
	InFlight int `json:"inFlight"`
	Unknown  int `json:"unknown"`
	// Sharded counts failures of sharded services while the owner was moving or lost.
	Sharded    int     `json:"sharded,omitempty"`
	ErrorRatio float64 `json:"errorRatio"`
	// Spread is the time from an endpoint's change to the last data plane.
	Spread Distribution `json:"spread"`
	// Detection is the time from an instance's sudden death until the last data plane stopped using it.
	Detection Distribution `json:"detection"`
	Elections []Election   `json:"elections"`
	// Writes are the acknowledged writes of the drill's writers.
	Writes Distribution `json:"writes"`
	// Units is missing if the story has no units.
	Units *Units `json:"units,omitempty"`
	// Gateways is missing if the drill ran without them.
	Gateways *Gateways `json:"gateways,omitempty"`
	// Sale is missing if the story is no sale.
	Sale *Sale `json:"sale,omitempty"`
	// Bank is missing if the story has no real databases.
	Bank *Bank `json:"bank,omitempty"`
}

// Distribution summarizes durations, in milliseconds.
type Distribution struct {
	Count int     `json:"count"`
	P50   float64 `json:"p50"`
	P99   float64 `json:"p99"`
	Max   float64 `json:"max"`
}

// Election is the death of a leader.
type Election struct {
	Step string `json:"step"`
	Old  string `json:"old"`
	New  string `json:"new"`
	// LeaderMS is the time until there was a new leader, and WriteMS the time until the next acknowledged write. They are negative
	// if that never happened.
	LeaderMS float64 `json:"leaderMS"`
	WriteMS  float64 `json:"writeMS"`
}

// Step is one step of the drill.
type Step struct {
	Number       int                  `json:"number"`
	Name         string               `json:"name"`
	What         string               `json:"what"`
	From         float64              `json:"from"`
	To           float64              `json:"to"`
	Requests     int                  `json:"requests"`
	Failed       int                  `json:"failed"`
	InFlight     int                  `json:"inFlight"`
	Unknown      int                  `json:"unknown"`
	Sharded      int                  `json:"sharded,omitempty"`
	Causes       map[string]int       `json:"causes,omitempty"`
	Latency      Distribution         `json:"latency"`
	Spread       Distribution         `json:"spread"`
	Matrix       map[string]Served    `json:"matrix"`
	Notes        []string             `json:"notes,omitempty"`
	Expectations []oracle.Expectation `json:"expectations,omitempty"`
}

// Served counts the successful answers to a center's client, by the center that answered.
type Served map[string]int

// Center is the row of a center in the timeline.
type Center struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	// Buckets are BucketSeconds wide, and begin with the drill.
	Buckets []Bucket `json:"buckets"`
}

// BucketSeconds is the timeline's resolution.
const BucketSeconds = 0.25

// Bucket counts the requests that a center's client began in this period.
type Bucket struct {
	Own      int `json:"own,omitempty"`      // answered in the client's own center
	Region   int `json:"region,omitempty"`   // in another center of its region
	Far      int `json:"far,omitempty"`      // in another region
	InFlight int `json:"inFlight,omitempty"` // lost with a killed process, or while the owner of the data was moving or lost
	Failed   int `json:"failed,omitempty"`
}

// Total returns the height of a bucket.
func (b Bucket) Total() int { return b.Own + b.Region + b.Far + b.InFlight + b.Failed }

// Mark is an event in the timeline.
type Mark struct {
	At     float64 `json:"at"`
	Kind   string  `json:"kind"`
	Center string  `json:"center,omitempty"`
	Text   string  `json:"text"`
}

// Kinds of marks.
const (
	MarkKill   = "kill"   // the drill killed a process
	MarkLost   = "lost"   // a process ended unexpectedly
	MarkStart  = "start"  // a process started
	MarkLeader = "leader" // there is a new leader
	MarkPolicy = "policy" // a step wrote intent
	MarkStory  = "story"  // an event of a sale, with a short text
	MarkStep   = "step"   // a TrafficShift changed weights or drops
)

// Change is a change of an endpoint.
type Change struct {
	At       float64  `json:"at"`
	Step     string   `json:"step"`
	What     string   `json:"what"`
	Instance string   `json:"instance"`
	SpreadMS float64  `json:"spreadMS"`
	Last     string   `json:"last,omitempty"`
	Missing  []string `json:"missing,omitempty"`
}
