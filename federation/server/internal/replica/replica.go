// Package replica gives the parts of a server its copy of the intent, and a way to write to the log.
package replica

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// Replica is one server's access to the replicated intent.
type Replica struct {
	// Name is the name of the server.
	Name string
	// Machine is this server's copy. It may be behind: see CatchUp.
	Machine *intent.FSM
	// Backend reaches the leader.
	Backend storage.Backend
	// Now returns the time of day.
	Now func() time.Time
	Log *slog.Logger
}

// CatchUp waits until this replica has applied everything that was acknowledged before the call.
func (s *Replica) CatchUp(ctx context.Context) error {
	revision, err := s.Backend.ReadRevision(ctx)
	if err != nil {
		return err
	}
	return s.Machine.WaitRevision(ctx, revision)
}

// ErrRefused means that the request is refused, and a retry does not help.
var ErrRefused = errors.New("refused")

// Commit proposes a command, and marks a refusal with ErrRefused.
func (s *Replica) Commit(ctx context.Context, command *intentpb.Command) error {
	command.Id, command.ProposedAtUnixMs = NewID(), s.Now().UnixMilli()
	result, err := s.Backend.Propose(ctx, command)
	if err == nil && !result.OK {
		err = fmt.Errorf("%w: %w", ErrRefused, result.Errors().ToAggregate())
	}
	return err
}

// RefusalOf returns the text of an ErrRefused without its prefix, for callers that already know that it is a refusal.
func RefusalOf(err error) string { return strings.TrimPrefix(err.Error(), ErrRefused.Error()+": ") }

// NewID returns a random id for a command.
func NewID() []byte {
	id := make([]byte, intent.IDSize)
	_, _ = rand.Read(id) // it never fails
	return id
}
