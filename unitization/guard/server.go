package guard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/shed"
)

// UnaryServerInterceptor checks each call. A write is in progress until its handler returns. Work that the handler leaves to other
// goroutines is not included. If the Unitization has hold, a call waits through a freeze.
func (g *Guard) UnaryServerInterceptor() grpc.UnaryServerInterceptor {
	check := g.checkUnary()
	if g.cfg.Limiter == nil {
		return check
	}
	limit := g.cfg.Limiter.UnaryServerInterceptor()
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		return limit(ctx, req, info, func(ctx context.Context, req any) (any, error) { return check(ctx, req, info, handler) })
	}
}

func (g *Guard) checkUnary() grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		if beside(info.FullMethod) {
			return handler(ctx, req)
		}
		s := g.state.Load()
		d := g.holdCall(ctx, s.methods.Read(info.FullMethod), s.requestOf(ctx), req)
		d.accept()
		g.tell(&d, info.FullMethod)
		if r := d.Refusal(); r != nil {
			shed.IgnoreLatency(ctx)
			_ = grpc.SetTrailer(ctx, r.trailer()) // it fails only outside of a gRPC server
			return nil, r
		}
		defer d.Release()
		seen := d
		reply, err := handler(context.WithValue(ctx, decisionKey{}, func() Decision { return seen }), req)
		return reply, ours(err)
	}
}

// StreamServerInterceptor checks each call at its start, and a write again at each received message: routes are chosen at the start
// of a stream, and a stream outlives a switchover. A message is in progress until the handler receives the next one, or returns. A
// handler that continues to work on an earlier message must call Permission.Check before it writes. A refused message ends the call
// with the refusal, whatever the handler returns. A stream also ends when its shard moves away: see Follow.
func (g *Guard) StreamServerInterceptor() grpc.StreamServerInterceptor {
	check := g.checkStream()
	if g.cfg.Limiter == nil {
		return check
	}
	withImportance := g.cfg.Limiter.StreamServerInterceptor()
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		return withImportance(srv, ss, info, func(srv any, ss grpc.ServerStream) error { return check(srv, ss, info, handler) })
	}
}

func (g *Guard) checkStream() grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		if beside(info.FullMethod) {
			return handler(srv, ss)
		}
		shards := metadata.ValueFromIncomingContext(ss.Context(), HeaderShard)
		d := g.checkCall(ss.Context(), info.FullMethod)
		g.tell(&d, info.FullMethod)
		if r := d.Refusal(); r != nil {
			ss.SetTrailer(r.trailer())
			return r
		}
		ctx, stop := g.follow(ss.Context(), shards, streamKindOf(d.Read, false))
		defer stop()
		followed := followedStream{ss, ctx, d.Read}
		s := &serverStream{ServerStream: followed, guard: g, method: info.FullMethod, now: d}
		s.ctx = context.WithValue(ctx, decisionKey{}, s.decision)
		defer s.end()
		err := ours(handler(srv, s))
		if r := s.refusal(); r != nil {
			return r
		}
		return cmp.Or(followed.moved(), err)
	}
}

// trailer lets a gateway repeat a refused call at the right cell: it can't read the details of a status. Only calls that have not reached
// their handler get it, because the gateway repeats all messages.
func (r *Refusal) trailer() metadata.MD {
	if r.Reason != WrongCell || r.Cell == "" {
		return nil
	}
	return metadata.Pairs(headerReason, string(r.Reason), HeaderCell, r.Cell)
}

// serverStream checks the messages of a stream.
type serverStream struct {
	grpc.ServerStream
	ctx    context.Context
	guard  *Guard
	method string

	mu sync.Mutex
	// now is the decision on the last message.
	now   Decision
	ended bool
}

func (s *serverStream) Context() context.Context { return s.ctx }

func (s *serverStream) RecvMsg(m any) error {
	if s.guard.cfg.broken.has(brokenStreamStart) {
		return s.ServerStream.RecvMsg(m)
	}
	s.mu.Lock()
	// A handler that waits for a message has finished the previous one. Otherwise a silent stream would delay a freeze.
	s.now.Release()
	s.mu.Unlock()
	if err := s.ServerStream.RecvMsg(m); err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		if hasMoved(s.ctx) && !s.now.Read { // the caller gets the refusal that its next message would get
			s.now = s.guard.still(s.now.Shard, s.guard.cfg.Clock.Now())
		}
		return err
	}
	d := s.guard.checkCall(s.ctx, s.method)
	s.guard.tell(&d, s.method)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		d.Release()
		return context.Canceled
	}
	s.now = d
	if r := d.Refusal(); r != nil {
		return r
	}
	return nil
}

func (s *serverStream) decision() Decision {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

func (s *serverStream) refusal() *Refusal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now.Refusal()
}

func (s *serverStream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.Release()
	s.ended = true
}

// beside reports whether a method belongs to the server and not to the service. Health checks and reflection change nothing and
// have no shard.
func beside(method string) bool {
	return strings.HasPrefix(method, "/grpc.health.v1.Health/") || strings.HasPrefix(method, "/grpc.reflection.")
}

// ours removes the details from a refusal that a handler got from another service and returns. With them, the caller would assume
// that this service has done nothing.
func ours(err error) error {
	var own *Refusal
	if err == nil || errors.As(err, &own) {
		return err
	}
	if _, refused := RefusalOf(err); !refused {
		return err
	}
	return status.Errorf(codes.FailedPrecondition, "another service refused: %s", status.Convert(err).Message())
}

type decisionKey struct{}

// Permission lets a handler check the guard's decision on its own request.
type Permission struct {
	Decision
	guard *Guard
}

// Permission returns the permission of the request that ctx belongs to, or false if the request did not pass a guard.
func (g *Guard) Permission(ctx context.Context) (Permission, bool) {
	of, ok := ctx.Value(decisionKey{}).(func() Decision)
	if !ok {
		return Permission{}, false
	}
	d := of()
	d.count = nil
	return Permission{d, g}, true
}

// Check decides again now, and returns nil or a *Refusal. It decides as for a write, also if the request only reads. It also refuses
// a write if the shard has moved away and back since the request began, and a read whose shard is unknown.
func (p Permission) Check() error {
	d := p.guard.still(p.Shard, p.guard.cfg.Clock.Now())
	if r := d.Refusal(); r != nil {
		return r
	}
	if p.noShard {
		return &Refusal{Reason: BadShard, Unitization: d.Unitization, Shard: -1, Detail: "the request was admitted as a read without a shard, so it may not write"}
	}
	if p.Marked && !slices.Contains(p.guard.state.Load().shadowed, d.Unit) {
		return &Refusal{Reason: NoShadow, Unitization: d.Unitization, Shard: d.Shard, Detail: "the load test has ended, or the unit's Store has no shadow"}
	}
	if d.Since != p.Since && !p.Read {
		return &Refusal{
			Reason: Frozen, Unitization: d.Unitization, Shard: d.Shard, Since: d.Since, Unit: d.Unit,
			Detail: "the shard has moved since the request began",
		}
	}
	return nil
}
