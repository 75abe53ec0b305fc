package fence

import (
	"context"
	"errors"
	"fmt"
)

var (
	// ErrLowerToken means that the member has stored a higher token than the token of the call, so the order is obsolete.
	ErrLowerToken = errors.New("the member has stored a higher token")
	// ErrGarbage means that the member's answer is invalid, or does not fit the call.
	ErrGarbage = errors.New("invalid answer")
	// ErrTimeout means that no answer arrived in time. The member may have acted or not.
	ErrTimeout = errors.New("no answer in time")
	// ErrUnderWay means that the member still works on the step, and goes on without the caller. The next call joins it.
	ErrUnderWay = errors.New("the step is under way")
)

// Request is a call to a member.
type Request struct {
	Store, Member string
	Token         uint64
	// Switchover is the UID of the switchover that gave the order, and Step the number of the order. They are for the member's log.
	Switchover string
	Step       int
	// Position is the position that CatchUp must reach.
	Position Position
}

// Driver controls one member of a store. In every call except Status, the member stores the token durably before it acts. If it has
// stored a higher one, it refuses the call with ErrLowerToken (rule 15). Every call is idempotent, may be made from any goroutine,
// ends with its context, and returns the member's state afterwards. Other errors are ErrTimeout, ErrGarbage, and errors of the
// connection.
type Driver interface {
	// Fence makes the member refuse all writes and report its position, which grows after that only by CatchUp.
	Fence(context.Context, Request) (State, error)
	// CatchUp copies everything up to a position from members that were fenced with this token or a higher one.
	CatchUp(context.Context, Request) (State, error)
	// Promote makes the member the primary, which is still closed.
	Promote(context.Context, Request) (State, error)
	// Open makes the primary accept writes.
	Open(context.Context, Request) (State, error)
	// Unfence makes the previous primary accept writes again.
	Unfence(context.Context, Request) (State, error)
	// Status returns the member's state.
	Status(context.Context, Request) (State, error)
}

// Call makes the call of a driver that belongs to an action.
func Call(ctx context.Context, d Driver, a Action, r Request) (State, error) {
	switch a {
	case Status:
		return d.Status(ctx, r)
	case Fence:
		return d.Fence(ctx, r)
	case CatchUp:
		return d.CatchUp(ctx, r)
	case Promote:
		return d.Promote(ctx, r)
	case Open:
		return d.Open(ctx, r)
	case Unfence:
		return d.Unfence(ctx, r)
	}
	return State{}, fmt.Errorf("action: %s: no call of a driver belongs to it", a)
}
