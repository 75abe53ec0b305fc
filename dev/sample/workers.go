package sample

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/shed"
)

// The capacity of an instance in a sale comes from workers that sleep, so it is the same on every machine.
const (
	workersPerInstance = 2
	workTime           = 80 * time.Millisecond
	// Capacity is the highest number of calls a second that such an instance answers.
	Capacity = workersPerInstance * int(time.Second) / int(workTime)
)

// Trailers of a failed call, which say where it failed. An answer says that in its Origin.
const (
	trailerCenter   = "x-sample-center"
	trailerInstance = "x-sample-instance"
)

// workers is a queue before a fixed number of workers. It computes when each call ends, so a late timer costs no capacity.
type workers struct {
	mu sync.Mutex
	// free has the time at which each worker has done all its calls.
	free [workersPerInstance]time.Time
}

// take gives a call to the worker that is free first, and returns when the call ends.
func (w *workers) take(now time.Time) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortFunc(w.free[:], time.Time.Compare)
	if w.free[0].Before(now) {
		w.free[0] = now
	}
	w.free[0] = w.free[0].Add(workTime)
	return w.free[0]
}

// saleInterceptors returns the interceptors of an instance in a sale. Calls pass the adaptive limit, and then wait for a worker.
func (s *Server) saleInterceptors(in Instance) ([]grpc.UnaryServerInterceptor, error) {
	limiter, err := shed.New(shed.Config{})
	if err != nil {
		return nil, err
	}
	sign := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		reply, err := handler(ctx, req)
		if err != nil {
			_ = grpc.SetTrailer(ctx, metadata.Pairs(trailerCenter, s.cfg.Center, trailerInstance, in.Name)) // the call may have ended
		}
		return reply, err
	}
	queue := &workers{}
	work := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		if strings.HasPrefix(info.FullMethod, "/"+grpc_health_v1.Health_ServiceDesc.ServiceName+"/") {
			return handler(ctx, req) // health checks don't notice a bad release
		}
		time.Sleep(time.Until(queue.take(time.Now())))
		if rand.IntN(100) < s.scene.now().Failing[s.cfg.Center] {
			return nil, status.Error(codes.Internal, "this release has a bug")
		}
		return handler(ctx, req)
	}
	return []grpc.UnaryServerInterceptor{sign, limiter.UnaryServerInterceptor(), work}, nil
}
