package storage

import (
	"context"
	"errors"
	"time"
)

// ErrCompacted means that the requested history is no longer available. A client gets 410 Gone, and lists again.
var ErrCompacted = errors.New("history is compacted")

// State is a set of keys with one common revision, which grows with each change. It contains only what Storage needs
// from the replicated intent. So tests can replace it by a replica that is behind or wrong.
type State interface {
	// Local returns this replica's present state, which may be outdated.
	Local() View
	// Consistent returns a view that includes every write acknowledged before the call. Its error is returned to the
	// client unchanged.
	Consistent(ctx context.Context) (View, error)
	// At returns the state at an exact revision, which Local must have reached. It may return ErrCompacted.
	At(revision uint64) (View, error)
	// Reach waits until Local has reached a revision, or until ctx is done.
	Reach(ctx context.Context, revision uint64) error
	// Watch returns a cursor on the events after a revision. It may return ErrCompacted.
	Watch(revision uint64) (Cursor, error)
	// Compacted returns the newest revision whose history is no longer available, or 0 if that is unknown.
	Compacted() uint64
	// Propose replicates one write. If another write came first, that is in the Outcome and isn't an error. An error is
	// returned to the client unchanged.
	Propose(ctx context.Context, w Write) (Outcome, error)
}

// View is the immutable state at one revision.
type View interface {
	Revision() uint64
	Get(key string) (Item, bool)
	// Range calls yield for the keys with a prefix, in order, until yield returns false. It begins at start unless that
	// is empty.
	Range(prefix, start string, yield func(Item) bool)
}

// Item is a stored value with the revision at which it was written. The value must not be modified.
type Item struct {
	Key      string
	Value    []byte
	Revision uint64
}

// Event is one change. Value is nil if the key was deleted, and Prev is nil if it was created.
type Event struct {
	Revision    uint64
	Key         string
	Value, Prev []byte
}

// Cursor reads the history in order. It never delays the writer, and needn't be closed.
type Cursor interface {
	// Next waits for events. It returns them with the revision up to which the reader has now seen everything. If tick
	// fires first, it returns that revision without events. It returns ErrCompacted if the reader was too slow, or the
	// error of ctx.
	Next(ctx context.Context, tick <-chan time.Time) ([]Event, uint64, error)
}

// Write is a compare-and-swap. It sets the key to the value, or deletes the key if the value is nil, but only if the
// key's last revision is Expect. If Expect is 0, the key must not exist.
type Write struct {
	Key    string
	Value  []byte
	Expect uint64
	// before is the value at that revision, for the audit trail.
	before []byte
}

// Outcome is the answer to a Write.
type Outcome struct {
	// OK is true if the write was applied, at Revision.
	OK       bool
	Revision uint64
	// Current is the key's present item if another write came first, or nil if the key doesn't exist. After an applied
	// write, it is the stored item if that differs from the given value.
	Current *Item
}
