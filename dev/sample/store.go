package sample

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/unitization/guard"
)

// storePatience is how long a handler waits for its store, whose primary may move at the same time as the shards. It is short
// because a write in progress delays a switchover.
const storePatience = time.Second

// ErrClosed means that a store takes no writes now, and has not written.
var ErrClosed = errors.New("store takes no writes now")

// Store keeps the data of units.
type Store interface {
	// Append writes once, however often it is called with the same id. It returns ErrClosed if it has not written. After any other
	// error, the result is unknown.
	Append(ctx context.Context, write *ledgerpb.Write) error
	// Find returns acknowledged writes, either the one with an id or the last ones of a shard, in the order in which they were
	// made.
	Find(ctx context.Context, request *ledgerpb.FindRequest) ([]*ledgerpb.Write, error)
}

// append writes the data of a request, with the permission with which the guard admitted it. If the store is closed, append returns
// a refusal that the caller's SDK understands: nothing was done, and another cell may soon accept the write.
func (h host) append(ctx context.Context, id, key, payload string) error {
	if h.store == nil {
		return nil
	}
	if id == "" {
		return status.Error(codes.InvalidArgument, "write: must not be empty: this id ensures that the write is done only once")
	}
	p := h.permission(ctx)
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	err := h.storeFor(ctx).Append(ctx, &ledgerpb.Write{
		Id: id, Shard: uint32(p.shard), Key: key, Since: p.since, Payload: []byte(payload),
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrClosed):
		return &guard.Refusal{
			Reason: guard.NoPermit, Unitization: p.unitization, Shard: p.shard, Since: p.since, Detail: err.Error(),
		}
	default: // the status of the last member would say more than is certain
		return status.Errorf(codes.Aborted, "the write may have been done or not, and may be sent again: %v", err)
	}
}

// find reads what was written. Without a store, it finds nothing.
func (h host) find(ctx context.Context, request *ledgerpb.FindRequest) ([]*ledgerpb.Write, error) {
	if h.store == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	return h.storeFor(ctx).Find(ctx, request)
}
