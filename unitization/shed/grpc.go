package shed

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/orca"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/loadtest"
)

// UnaryServerInterceptor holds each call until the limit has room for it, or refuses it. A call is in flight until its handler returns,
// also if its caller has left. The context of the handler has the importance of the call.
//
// Put it before the interceptors that do expensive work. It may come before or after orca.CallMetricsServerOption.
func (l *Limiter) UnaryServerInterceptor() grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		importance := l.importance(ctx, metadata.ValueFromIncomingContext(ctx, HeaderImportance))
		if l.exempt.Read(info.FullMethod) {
			return handler(WithImportance(ctx, importance), req)
		}
		ticket, err := l.Acquire(ctx, info.FullMethod, importance)
		if err != nil {
			return nil, refuseCall(ctx, err)
		}
		inner := &admittedContext{Context: ctx, importance: importance, ticket: ticket}
		defer func() { ticket.end(!inner.ignored.Load()) }()
		reply, err := handler(inner, req)
		if err != nil && IsRefusal(err) {
			// The handler returns the refusal of another service. A retry of this call would load that service again.
			return nil, markRefused(ctx, &Refusal{Importance: importance}, err)
		}
		return reply, err
	}
}

// refuseCall returns the status for an error of Acquire.
func refuseCall(ctx context.Context, err error) error {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return markRefused(ctx, refusal, err)
	}
	return status.FromContextError(err).Err()
}

// markRefused sets the trailer of a refusal, and returns err.
func markRefused(ctx context.Context, r *Refusal, err error) error {
	// Clients ignore a call with two load reports, so the application's recorder must carry the metric if there is one.
	recorder := orca.CallMetricsRecorderFromContext(ctx)
	if recorder != nil {
		recorder.SetNamedMetric(Metric, 1)
	}
	_ = grpc.SetTrailer(ctx, r.Trailer(recorder == nil)) // it fails only outside of a gRPC server
	return err
}

// StreamServerInterceptor puts the importance of a stream into the context of its handler. Streams are neither held nor measured, so a
// server needs this interceptor only if the handlers of streams call other services.
func (l *Limiter) StreamServerInterceptor() grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		ctx := ss.Context()
		importance := l.importance(ctx, metadata.ValueFromIncomingContext(ctx, HeaderImportance))
		return handler(srv, &serverStream{ss, WithImportance(ctx, importance)})
	}
}

type serverStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *serverStream) Context() context.Context { return s.ctx }

// UnaryClientInterceptor sends the importance and the mark in the context with each call. If it has neither, it changes nothing.
func UnaryClientInterceptor() grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption) error {
		return invoke(OutgoingContext(ctx), method, req, reply, cc, opts...)
	}
}

// StreamClientInterceptor does for streams what UnaryClientInterceptor does for other calls.
func StreamClientInterceptor() grpc.StreamClientInterceptor {
	return func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, streamer grpc.Streamer,
		opts ...grpc.CallOption) (grpc.ClientStream, error) {
		return streamer(OutgoingContext(ctx), desc, cc, method, opts...)
	}
}

// OutgoingContext returns ctx with its importance and its mark in the metadata of outgoing gRPC calls. They replace earlier values.
func OutgoingContext(ctx context.Context) context.Context {
	value, ok := outgoing(ctx)
	if !ok {
		return ctx
	}
	md, ok := metadata.FromOutgoingContext(ctx) // it returns a copy
	if !ok {
		md = metadata.MD{}
	}
	md.Set(HeaderImportance, value)
	if mark := loadtest.Mark(ctx); mark != "" {
		md.Set(loadtest.Header, mark)
	}
	return metadata.NewOutgoingContext(ctx, md)
}
