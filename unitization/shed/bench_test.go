package shed

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// BenchmarkOverload sends 160 % of its capacity to a gRPC server on loopback, with the limit and without it. Importance 1 alone is 80 % of
// the capacity. The server's bottleneck is a pool of workers that sleep, so the result depends little on the machine. Run it with
// -benchtime 1x.
func BenchmarkOverload(b *testing.B) {
	b.Run("no limit", func(b *testing.B) { overload(b) })
	b.Run("limit", func(b *testing.B) { overload(b, limited(newLimiter(b, Config{}))) })
}

func overload(b *testing.B, opts ...grpc.ServerOption) {
	const workers, work, sigma = 8, 20 * time.Millisecond, 0.8
	pool := make(chan struct{}, workers)
	conn := dial(b, serve(b, func(context.Context) error {
		select { // like many handlers, it doesn't notice that its caller has left
		case pool <- struct{}{}:
		case <-b.Context().Done():
			return nil
		}
		defer func() { <-pool }()
		time.Sleep(time.Duration(float64(work) * math.Exp(sigma*rand.NormFloat64()-sigma*sigma/2)))
		return nil
	}, opts...), retrying("2"))
	capacity := workers / work.Seconds()
	for b.Loop() {
		offer(b.Context(), conn, 0.6*capacity, 5*time.Second)
		o := offer(b.Context(), conn, 1.6*capacity, 20*time.Second)
		b.ReportMetric(o.first.answeredPercent(), "%-of-importance-1")
		b.ReportMetric(o.all.answeredPercent(), "%-of-all")
		b.ReportMetric(float64(o.first.made), "calls-of-importance-1")
		b.ReportMetric(float64(o.latency(0.5).Milliseconds()), "p50-ms")
		b.ReportMetric(float64(o.latency(0.99).Milliseconds()), "p99-ms")
	}
}

// offer makes calls at random times, without waiting for earlier ones. Half of them have importance 1.
func offer(ctx context.Context, conn *grpc.ClientConn, perSecond float64, length time.Duration) *outcome {
	var o outcome
	var mu sync.Mutex
	var wg sync.WaitGroup
	random, start := rand.New(rand.NewPCG(1, 5)), time.Now()
	for at := time.Duration(0); at < length; at += time.Duration(random.ExpFloat64() / perSecond * float64(time.Second)) {
		due, importance := start.Add(at), Importance(max(1, random.IntN(6)-1))
		time.Sleep(time.Until(due))
		wg.Go(func() {
			ctx, cancel := context.WithDeadline(WithImportance(ctx, importance), due.Add(time.Second))
			defer cancel()
			err := call(ctx, conn)
			mu.Lock()
			defer mu.Unlock()
			tallies := []*tally{&o.all}
			if importance == 1 {
				tallies = append(tallies, &o.first)
			}
			for _, t := range tallies {
				if t.made++; err == nil {
					t.answered++
				}
			}
			if importance == 1 && err == nil {
				o.latencies = append(o.latencies, time.Since(due))
			}
		})
	}
	wg.Wait()
	return &o
}

// BenchmarkCall compares a gRPC call on loopback through the interceptor with one to a server that has none. The calls alternate, so that
// other load on the machine affects both.
func BenchmarkCall(b *testing.B) {
	conns := []*grpc.ClientConn{dial(b, serve(b, noWork)), dial(b, serve(b, noWork, limited(newLimiter(b, Config{}))))}
	ctx := WithImportance(b.Context(), 2)
	var spent [2]time.Duration
	for b.Loop() {
		for i, conn := range conns {
			start := time.Now()
			if err := call(ctx, conn); err != nil {
				b.Fatal(err)
			}
			spent[i] += time.Since(start)
		}
	}
	b.ReportMetric(float64(spent[0].Nanoseconds())/float64(b.N), "ns/plain-call")
	b.ReportMetric(float64(spent[1])/float64(spent[0]), "x-plain-call")
}

// BenchmarkInterceptor measures the interceptor alone, on all processors at once.
func BenchmarkInterceptor(b *testing.B) {
	intercept, info := newLimiter(b, Config{InitialLimit: 1000}).UnaryServerInterceptor(), &grpc.UnaryServerInfo{FullMethod: workMethod}
	ctx := metadata.NewIncomingContext(b.Context(), metadata.Pairs(HeaderImportance, "2"))
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			_, _ = intercept(ctx, nil, info, func(context.Context, any) (any, error) { return nil, nil })
		}
	})
}
