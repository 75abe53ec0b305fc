package record

// FileExtension ends the names of record files.
const FileExtension = ".jsonl"

// The kinds of lines.
const (
	// Opened is the first line of a file: a client process started.
	Opened = "open"
	// Ready means that the client has reached every service once, and begins to count.
	Ready = "ready"
	// Started marks a request that was in progress at a flush.
	Started = "start"
	// Ended is a request with its result. Most requests have no Started line.
	Ended = "end"
	// Applied means that the endpoints from which the client chooses have changed.
	Applied = "applied"
	// Stalled means that the process did not run from At to End, because the machine was busy.
	Stalled = "stall"
	// Closed is the last line of a file if the process stopped in order. If it is missing, the process died.
	Closed = "close"
)

// The causes of failed requests, as the client saw them.
const (
	// CauseBroken means that the connection ended while the request was in flight.
	CauseBroken = "connection broken in flight"
	// CauseUnreachable means that every endpoint refused the connection, and nothing was sent.
	CauseUnreachable = "no endpoint reachable"
	// CauseNoEndpoints means that the client had no endpoint to choose from, or no resources at all, and nothing was sent.
	CauseNoEndpoints = "client without endpoints"
	// CauseDeadline means that no answer arrived in time.
	CauseDeadline = "deadline exceeded"
	// CauseAnswer means that the server answered with an error.
	CauseAnswer = "error answered"
	// CauseDropped means that the client's data plane or a gateway dropped the request, as xDS told it to.
	CauseDropped = "dropped by plan"
	// CauseOverloaded means that the adaptive limit of an instance refused the request.
	CauseOverloaded = "refused by the instance's limit"
	// CauseOther means that none of the others applies.
	CauseOther = "other"
)

// Line is one line of a record file. What determines which fields are set.
type Line struct {
	What string `json:"what"`
	// At is the time of the event. For a request, it is the start.
	At Time `json:"at"`

	// ID numbers the requests of a file.
	ID      uint64 `json:"id,omitempty"`
	Service string `json:"service,omitempty"`
	// End is when the answer or the error arrived.
	End Time `json:"end,omitempty"`
	// Peer is the address to which the request was sent, or empty if it was not sent.
	Peer string `json:"peer,omitempty"`
	// Center and Instance identify the instance that answered.
	Center   string `json:"center,omitempty"`
	Instance string `json:"instance,omitempty"`
	// Code is the gRPC status. It is empty for OK.
	Code  string `json:"code,omitempty"`
	Cause string `json:"cause,omitempty"`
	Error string `json:"error,omitempty"`

	// Write contains the additional fields of a write.
	Write

	// Sale contains the additional fields of a call in a sale.
	Sale

	// Addresses contains the client's endpoints in an Applied line.
	Addresses []string `json:"addresses,omitempty"`

	// Client is the client's center, and PID its process, in an Opened line.
	Client string `json:"client,omitempty"`
	Region string `json:"region,omitempty"`
	PID    int    `json:"pid,omitempty"`
}

// Sale contains the additional fields of a call in a sale. If an instance failed such a call, Center and Instance identify it.
type Sale struct {
	// Importance is 1 to 4. It is 0 for all other requests.
	Importance int `json:"importance,omitempty"`
	// Way is WayGateway or WayDirect. It is empty if the client's own data plane routed the call.
	Way string `json:"way,omitempty"`
}

// The ways of calls that the client's own data plane doesn't route.
const (
	WayGateway = "gateway"
	WayDirect  = "direct"
)

// Write contains the additional fields of a write.
type Write struct {
	// WriteID is the id that the client gave the write. It is unique in the estate, and the same for all attempts. It is empty if
	// the request is no write.
	WriteID     string `json:"write,omitempty"`
	Unitization string `json:"unitization,omitempty"`
	Shard       int    `json:"shard,omitempty"`
	User        string `json:"user,omitempty"`
	// Cell is the cell that answered.
	Cell string `json:"cell,omitempty"`
	// Sent counts the attempts. Refused counts those that a guard, a route or a closed store refused, independent of the final
	// result.
	Sent    int `json:"sent,omitempty"`
	Refused int `json:"refused,omitempty"`
	// Readdressed says whether the write was sent to the cell in a refusal.
	Readdressed bool `json:"readdressed,omitempty"`
	// Reason is the reason of the last refusal: that of a guard (FROZEN, WRONG_CELL, ...), or ReasonRoute.
	Reason string `json:"reason,omitempty"`
}

// ReasonRoute is the Reason if a route refused the write, since routes give no reason.
const ReasonRoute = "ROUTE"

// Request is a request as a reader returns it.
type Request struct {
	// File is the name of the record file, which identifies a client process.
	File string
	// Client is the client's center.
	Client           string
	Service          string
	Start, End       Time
	Peer             string
	Center, Instance string
	// Code is the gRPC status. It is empty for OK, and has no meaning while Open is true.
	Code, Cause, Error string
	Write
	Sale
	// Open says that the request never ended: its client died, or still waits.
	Open bool
}

// Unknown reports whether the result of a write is unknown: it never ended, or ended with an error other than a refusal.
func (r Request) Unknown() bool {
	return r.Open || r.Code != "" && r.Code != codeRefused
}

// codeRefused is the status of a refusal, after which the write was certainly not done.
const codeRefused = "FailedPrecondition"

// OK reports whether the request was answered without an error.
func (r Request) OK() bool { return !r.Open && r.Code == "" }
