package permit

import (
	"context"
	"errors"

	"pentad.dev/pentad/unitization/permit/permitpb"
)

// Errors of a Grantor. Package stream converts them to the status codes in permit.proto. All other errors become UNAVAILABLE.
var (
	// ErrSessionClosed means that the session gets no more permits, and the holder must open another one (FAILED_PRECONDITION).
	ErrSessionClosed = errors.New("session closed")
	// ErrUnregistered means that the session is not in the log.
	ErrUnregistered = errors.New("session not registered")
	// ErrDenied means that the holder may not have permits for the cells or stores that it names (PERMISSION_DENIED).
	ErrDenied = errors.New("permit denied")
	// ErrMalformed means that a message is invalid (INVALID_ARGUMENT).
	ErrMalformed = errors.New("malformed")
)

// Holder is the side of a stream that gets permits. Guards, clients of stores and Hops are holders.
type Holder interface {
	// Granted receives each answer, in order, from one goroutine. After a change of the peer, an answer may be older than the
	// previous one (in Revision and in `since`), and may end earlier. The holder must never accept a lower `since` for a shard.
	Granted(*Permit)
	// Closed returns the freezes for which everything below the holder refuses writes and has none in progress. They are sent with
	// the next request. Closed and Rendered are called from several goroutines.
	Closed() []uint64
	// Rendered returns the intent revision that a relay's data planes are configured from. Other holders return 0.
	Rendered() uint64
}

// Waker is a Holder that sometimes needs a new request at once: whenever the channel has a value.
type Waker interface{ Wakes() <-chan struct{} }

// Releaser is a Holder that can report, when its client stops, that it has given up all its rights: it has no write in progress and
// will accept none. The client then tells its peer, so that no process waits for the end of the permit.
type Releaser interface{ Released() bool }

// Tester is a Holder that reports the uid of the load test whose data it keeps out of real stores, or an empty string.
type Tester interface{ LoadTest() string }

// Grantor gives permits to holders. Hop and stream.Root are grantors.
type Grantor interface {
	// Open registers a holder. The lease belongs to one stream, and is closed with it. Errors are ErrSessionClosed, ErrDenied and
	// ErrMalformed. Any other error means that this grantor can't answer now.
	Open(ctx context.Context, open *permitpb.Open) (Lease, error)
}

// Lease is the state that a grantor keeps for one stream.
type Lease interface {
	// Answer answers a request that has just arrived. Requests arrive one after the other. Errors are the same as for Grantor.Open.
	Answer(ctx context.Context, ask *permitpb.Ask) (*permitpb.Answer, error)
	// Hints has a value whenever the holder should send a new request.
	Hints() <-chan struct{}
	// Close reports that the stream has ended. Permits that were given over it remain valid until they end.
	Close()
}
