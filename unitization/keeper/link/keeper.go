package link

import (
	"context"
	"errors"

	"pentad.dev/pentad/unitization/fence"
)

var (
	// ErrOtherNonce means that a Task was signed for an earlier start of the keeper. A server must sign it again.
	ErrOtherNonce = errors.New("the task was signed for an earlier start of the keeper")
	// ErrRefused means that a Task is invalid, has no valid signature, is for another member, or was replaced by a later one.
	ErrRefused = errors.New("the keeper refuses the task")
)

// Keeper is the part of "pentad keeper" that a Server calls. All methods must be safe for concurrent use.
type Keeper interface {
	// Carry starts the step of a Task, or joins it if it runs. It returns the member's state as soon as the step ends. If ctx ends first, it
	// returns fence.ErrUnderWay or the context's error at once, and the step goes on. It returns fence.ErrLowerToken for an obsolete order.
	//
	// The Server has checked the signature, the store and the member, and makes one call at a time. The agent repeats the Task in force every
	// two seconds, also after it has succeeded, so a repeated Task must be cheap. A Task may differ from the last one although its order is
	// the same, because an operator has edited the Store.
	Carry(context.Context, fence.Task) (fence.State, error)
	// Status returns the member's state. It doesn't wait for a running step.
	Status(context.Context) (fence.State, error)
	// Findings returns the results of the checks, and the last moves. The agent calls it every few seconds, and after each step.
	Findings(context.Context) (fence.Findings, error)
	// Doing describes the running step for people, such as "Follow: copy, 120 of 800 MB". It is empty if no step runs. It must not block.
	Doing() string
	// Role returns the member's role, and a channel that is closed when the role changes. It must not block.
	Role() (Role, <-chan struct{})
}

// Role says whether applications can write to a member.
type Role struct {
	// Open says that the member accepts writes.
	Open bool
	// Token is the highest token that the member has stored. If two members are open, the member with the higher token is the primary.
	Token uint64
}

// Name returns the name of the workload in the certificate of a member's keeper.
func Name(store, member string) string { return "store/" + store + "." + member }
