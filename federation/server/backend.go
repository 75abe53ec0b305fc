package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

const (
	// electionsWaited is how many election timeouts a request waits for a leader, counted from the loss of the last
	// one. Requests thus survive a change of leader, while a lost quorum is reported soon.
	electionsWaited = 5
	// retryPause is the time between two attempts to reach the leader.
	retryPause = 20 * time.Millisecond
	// requestTimeout is the time limit of a whole request.
	requestTimeout = 10 * time.Second
	// slowRequestTimeout replaces it for a write that is large, or behind a large one. The API server's library ends
	// each write after 34 s, without a reason.
	slowRequestTimeout = 30 * time.Second
)

// backend gives access to the replicated intent: through this server's own node if it leads, else through the leader.
type backend struct {
	node    *consensus.Node
	machine *intent.FSM
	peers   *peers
	// check returns an error if an encoded command may not enter the log.
	check func([]byte) error
	// enrolled returns an error while this server belongs to no cluster, and so can neither read nor write.
	enrolled   func() error
	leaderless *leaderless
	// patience is how long a request waits without a leader before it fails; attempt limits a single try.
	patience, attempt time.Duration

	// appending has the large commands on their way into this node's log, and forwarding those on their way to the leader.
	appending, forwarding *largeWrites
	connectLarge          func(address string) (*grpc.ClientConn, error)
}

var _ storage.Backend = (*backend)(nil)

// call is an operation that only the leader can do, either this server or another. It may be repeated, so both variants
// must be idempotent.
type call struct {
	here  func(context.Context) error
	there func(context.Context, intentpb.IntentClient) error
	// member replaces there for calls of the Membership service.
	member func(context.Context, intentpb.MembershipClient) error
	writes bool
	// large means that the request or the answer may take long, so that an attempt must not be cut short.
	large bool
}

// State implements storage.Backend.
func (b *backend) State() *intent.FSM { return b.machine }

// Propose implements storage.Backend. It retries an attempt with an unknown outcome: the command's id ensures that it
// is applied once.
func (b *backend) Propose(ctx context.Context, command *intentpb.Command) (intent.Result, error) {
	data, err := intent.Encode(storage.WithActor(ctx, b.machine.View(), command))
	if err != nil {
		return intent.Result{}, fmt.Errorf("%w: %w", storage.ErrNotWritten, err)
	}

	var result []byte
	large := carriesLarge(b.machine.View(), command, len(data))
	err = b.atLeader(ctx, call{
		here: func(ctx context.Context) (err error) {
			result, err = b.propose(ctx, data)
			return err
		},
		there: func(ctx context.Context, leader intentpb.IntentClient) error {
			if refusal, refused := b.precheck(data); refused {
				result = refusal
				return nil
			}

			response, err := b.forwarding.do(ctx, data, func(ctx context.Context) (*intentpb.ProposeResponse, error) {
				if large {
					return b.forwardLarge(ctx, data)
				}
				return leader.Propose(ctx, &intentpb.ProposeRequest{Command: data})
			})
			result = response.GetResult()
			return err
		},
		writes: true,
		large:  large,
	})
	if err != nil {
		return intent.Result{}, err
	}
	return intent.DecodeResult(result)
}

// propose checks a command and replicates it through this node. If the state machine refuses the command, the refusal
// is the result, not an error.
func (b *backend) propose(ctx context.Context, data []byte) (result []byte, err error) {
	if err := b.check(data); err != nil {
		if result, refused := b.machine.Refusal(err); refused {
			return result, nil
		}
		return nil, err
	}
	response, err := b.replicate(ctx, data)
	return response.GetResult(), err
}

// replicate appends a checked command to this node's log, and waits for its result.
func (b *backend) replicate(ctx context.Context, data []byte) (*intentpb.ProposeResponse, error) {
	return b.appending.do(ctx, data, func(ctx context.Context) (*intentpb.ProposeResponse, error) {
		index, result, err := b.node.Propose(ctx, data)
		return &intentpb.ProposeResponse{Result: result, Index: index}, err
	})
}

// precheck refuses a command that the leader's older build cannot check. Such a leader would log a command that its own
// replica refuses and others apply.
func (b *backend) precheck(data []byte) (refusal []byte, refused bool) {
	name, _, _ := b.node.Leader()
	leader := b.machine.Server(name)
	if leader == nil || leader.GetLevel() >= b.machine.Knows() {
		return nil, false
	}
	err := b.check(data)
	if above := (*intent.LevelError)(nil); !errors.As(err, &above) || above.Needs <= leader.GetLevel() {
		return nil, false
	}
	return b.machine.Refusal(err)
}

// ReadRevision implements storage.Backend.
func (b *backend) ReadRevision(ctx context.Context) (revision uint64, err error) {
	err = b.atLeader(ctx, call{
		here: func(ctx context.Context) error {
			_, err := b.node.ReadIndex(ctx)
			revision = b.machine.Revision()
			return err
		},
		// Reads that wait at this server share one call to the leader.
		there: func(ctx context.Context, leader intentpb.IntentClient) (err error) {
			id, _, _ := b.node.Leader()
			revision, err = b.node.ReadThrough(ctx, id, func(ctx context.Context) (uint64, error) {
				response, err := leader.ReadRevision(ctx, &intentpb.ReadRevisionRequest{})
				return response.GetRevision(), err
			})
			return err
		},
	})
	return revision, err
}

// atLeader repeats the call until it succeeds, ctx ends, or there was no leader for too long.
func (b *backend) atLeader(ctx context.Context, c call) error {
	if err := b.enrolled(); err != nil {
		return err
	}

	began, limit := time.Now(), b.attemptLimit(c, 0, false)
	unknown := false // whether an attempt may have taken effect
	for {
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := b.once(attempt, c)
		cancel()
		if err == nil || !retryable(err) {
			return finalError(unknown, err)
		}
		unknown = unknown || c.writes && mayHaveHappened(err)
		if b.leaderless.duration() > b.patience {
			return gaveUp(unknown, storage.ErrNoQuorum, err)
		}

		pause(ctx, retryPause)
		limit = b.attemptLimit(c, time.Since(began), b.node.Replicating())
		if limit == 0 || ctx.Err() != nil {
			return gaveUp(unknown, storage.ErrNotWritten, err)
		}
	}
}

// attemptLimit returns how long the next attempt of a call may take, or 0 if the call has waited long enough.
// replicating says whether a large message of the log is moving.
func (b *backend) attemptLimit(c call, waited time.Duration, replicating bool) time.Duration {
	switch {
	case c.large:
		return max(slowRequestTimeout-waited, 0)
	case c.writes && replicating:
		return min(max(slowRequestTimeout-waited, 0), b.attempt)
	default:
		return min(max(requestTimeout-waited, 0), b.attempt)
	}
}

// finalError returns the error for the caller when a retry cannot help. If an earlier attempt may have taken effect,
// the error says so, even when the last attempt was refused.
func finalError(unknown bool, err error) error {
	if err != nil && unknown {
		return gaveUp(unknown, nil, err)
	}
	return markNotWritten(err)
}

// gaveUp returns the error for the caller after the last retry: either that nothing was written, or that the outcome is
// unknown.
func gaveUp(unknown bool, sure, last error) error {
	if unknown {
		return fmt.Errorf("the leader was lost or did not answer in time, so the write may or may not have happened: "+
			"read the object before you try again: %w", last)
	}
	return fmt.Errorf("%w (%w)", sure, last)
}

func (b *backend) once(ctx context.Context, c call) error {
	if b.node.IsLeader() {
		return c.here(ctx)
	}
	leader, _, _ := b.node.Leader()
	at := b.peers.get(leader)
	switch {
	case at == nil:
		return fmt.Errorf("%w, and no leader is known", consensus.ErrNotLeader)
	case c.member != nil:
		return c.member(ctx, at.members)
	}
	return c.there(ctx, at.intent)
}

// markNotWritten adds storage.ErrNotWritten to errors whose kind implies that nothing was written.
func markNotWritten(err error) error {
	refused := errors.Is(err, consensus.ErrDiskFull) || errors.Is(err, consensus.ErrTooLarge) || errors.Is(err, intent.ErrCommand)
	switch status.Code(err) {
	case codes.ResourceExhausted, codes.InvalidArgument, codes.PermissionDenied, codes.Unauthenticated:
		refused = true
	}
	if refused {
		return fmt.Errorf("%w: %w", storage.ErrNotWritten, plain{err})
	}
	return err
}

// plain is an error of a gRPC call, printed without the text that gRPC adds.
type plain struct{ error }

func (p plain) Error() string { return status.Convert(p.error).Message() }
func (p plain) Unwrap() error { return p.error }

// retryable reports whether another attempt, perhaps at another leader, may succeed.
func retryable(err error) bool {
	switch {
	case errors.Is(err, consensus.ErrNotLeader), errors.Is(err, consensus.ErrNoQuorum), errors.Is(err, consensus.ErrOutcomeUnknown),
		errors.Is(err, context.DeadlineExceeded):
		return true
	}
	switch status.Code(err) {
	case codes.FailedPrecondition, codes.Unavailable, codes.Aborted, codes.DeadlineExceeded:
		return true
	}
	return false
}

// mayHaveHappened reports whether a failed attempt may still have taken effect.
func mayHaveHappened(err error) bool {
	switch {
	case errors.Is(err, consensus.ErrNotLeader):
		return false
	case errors.Is(err, consensus.ErrOutcomeUnknown), errors.Is(err, context.DeadlineExceeded):
		return true
	}
	switch status.Code(err) {
	case codes.Unavailable, codes.Aborted, codes.DeadlineExceeded:
		return true
	}
	return false
}
