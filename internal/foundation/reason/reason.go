// Package reason has the codes by which programs decide, where a message is only for people.
//
// Some stored statuses and some answers of released builds have no field for a code. released.go has their texts, and reads the
// codes from them. See docs/contributing/reasons.md.
package reason

// Code says why something is in its state.
type Code string

// None means that no code applies.
const None Code = ""

// Codes of Switchovers, Recoveries and their steps.
const (
	// Unserved means that a switchover ended while a new cell had no ready instance.
	Unserved Code = "Unserved"
	// MovesChanged means that a step waits for a new approval.
	MovesChanged Code = "MovesChanged"
	// AsPlanned means that a run has ended without a flaw.
	AsPlanned Code = "AsPlanned"
)

// Codes of the checks of shifts and rollouts.
const (
	// CheckNotTried means that no agent has reported a result of the query.
	CheckNotTried Code = "CheckNotTried"
	// CheckFailed means that the check has failed the rollout.
	CheckFailed Code = "CheckFailed"
	// CheckHolds means that the rollout waits for the check.
	CheckHolds Code = "CheckHolds"
)

// Codes of a cluster's failures.
const (
	// SourceFailed means that the agent can't read a source.
	SourceFailed Code = "SourceFailed"
	// NoPermits means that a relay or the agent gets no permits.
	NoPermits Code = "NoPermits"
)

// Codes of failed connections.
const (
	// ConnectionRefused means that nothing listens, or that a firewall rejects the connection.
	ConnectionRefused Code = "ConnectionRefused"
	// BadCertificate means that one end doesn't accept the other's certificate.
	BadCertificate Code = "BadCertificate"
	// UnknownHost means that the host name can't be resolved.
	UnknownHost Code = "UnknownHost"
	// PeerRefused means that two servers reach each other, but one refuses the other.
	PeerRefused Code = "PeerRefused"
)

// RemedyError keeps a remedy apart from its cause, so that a caller can give another remedy.
type RemedyError struct {
	Cause  error
	Remedy string
}

func (e *RemedyError) Error() string { return e.Cause.Error() + ": " + e.Remedy }
func (e *RemedyError) Unwrap() error { return e.Cause }
