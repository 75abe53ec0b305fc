package ledger

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
)

// opening is a new primary that refuses only its first write.
type opening struct {
	ledgerpb.LedgerClient
	asked int
}

func (o *opening) Append(context.Context, *ledgerpb.AppendRequest, ...grpc.CallOption) (*ledgerpb.AppendResponse, error) {
	if o.asked++; o.asked == 1 {
		return nil, status.Error(codes.FailedPrecondition, "no permit yet")
	}
	return &ledgerpb.AppendResponse{}, nil
}

// silent is a member behind a cut.
type silent struct{ ledgerpb.LedgerClient }

func (silent) Append(ctx context.Context, _ *ledgerpb.AppendRequest, _ ...grpc.CallOption) (*ledgerpb.AppendResponse, error) {
	<-ctx.Done()
	return nil, status.FromContextError(ctx.Err()).Err()
}

func TestANewPrimaryIsAskedAgainAfterASilentMemberUsedUpThePatience(t *testing.T) {
	c := &Client{
		cfg:     ClientConfig{Store: simStore, Members: []Peer{{Member: "new"}, {Member: "old"}}, Patience: attemptTimeout},
		clients: map[string]ledgerpb.LedgerClient{"new": &opening{}, "old": silent{}},
	}
	if _, err := c.Append(t.Context(), &ledgerpb.Write{Id: "a"}); err != nil {
		t.Errorf("the write failed, although the new primary is open: %v", err)
	}
}
