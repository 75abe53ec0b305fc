package guard

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/unitization/shed"
)

// limitedBench returns a guard with a permit, whose limit has one place, and the ticket that holds this place.
func limitedBench(t *testing.T) (*bench, *shed.Ticket) {
	limiter, err := shed.New(shed.Config{InitialLimit: 1})
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t, func(c *Config) { c.Limiter = limiter })
	b.grant(1, users(1, nil))
	running, err := limiter.Acquire(t.Context(), write, 1)
	if err != nil {
		t.Fatal(err)
	}
	return b, running
}

func TestAWriteIsCheckedAfterItHasWaitedForTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, running := limitedBench(t)
		result := make(chan error)
		go func() {
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(HeaderShard, "7"))
			_, err := b.UnaryServerInterceptor()(ctx, nil, &grpc.UnaryServerInfo{FullMethod: write},
				func(context.Context, any) (any, error) { return nil, nil })
			result <- err
		}()
		synctest.Wait()
		if got := b.InFlight(); got != 0 {
			t.Errorf("%d writes would delay a freeze, want 0", got)
		}
		b.grant(2, users(2, frozen))
		running.Done()
		if refusal, ok := RefusalOf(<-result); !ok || refusal.Reason != Frozen {
			t.Errorf("got %v, want FROZEN", refusal)
		}
	})
}

func TestAGuardWithALimiterShedsHTTPRequests(t *testing.T) {
	b, _ := limitedBench(t)
	request, response := httptest.NewRequest(http.MethodPost, "/orders", nil), httptest.NewRecorder()
	request.Header.Set(HeaderShard, "7")
	request.Header.Set(shed.HeaderImportance, "4")
	b.Handler(http.NotFoundHandler()).ServeHTTP(response, request)
	if response.Code != http.StatusTooManyRequests {
		t.Errorf("got %d, want 429", response.Code)
	}
}

func TestAClientSendsTheImportanceInTheContext(t *testing.T) {
	c, err := NewClient(ClientConfig{Service: "orders", Relays: newBench(t, nil).cfg.Relays})
	if err != nil {
		t.Fatal(err)
	}
	c.takeRules(rules())
	var sent metadata.MD
	ctx := metadata.AppendToOutgoingContext(shed.WithImportance(t.Context(), 3), "x-user-id", "107")
	err = c.UnaryClientInterceptor()(ctx, write, nil, nil, nil, func(ctx context.Context, _ string, _, _ any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
		sent, _ = metadata.FromOutgoingContext(ctx)
		return nil
	})
	if err != nil || shed.ParseImportance(sent.Get(shed.HeaderImportance)) != 3 || len(sent.Get(HeaderShard)) != 1 {
		t.Errorf("got %v and %v, want importance 3 and a shard", err, sent)
	}
}
