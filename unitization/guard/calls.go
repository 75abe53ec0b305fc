package guard

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/shed"
)

// UnaryClientInterceptor adds the shard to each call, and repeats the call if a guard refuses it. It also sends the importance and the
// mark in the context. It never repeats a call that was refused because of overload.
func (c *Client) UnaryClientInterceptor() grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption) error {
		ctx = shed.OutgoingContext(ctx)
		md, try, err := c.begin(ctx, method)
		if err != nil {
			return err
		}
		if try == nil {
			return invoke(ctx, method, req, reply, cc, opts...)
		}
		for {
			err := invoke(addressed(ctx, md, try.cell), method, req, reply, cc, opts...)
			if err == nil || !try.again(ctx, err) {
				return err
			}
		}
	}
}

// StreamClientInterceptor adds the shard, the importance and the mark to each call. If a stream is refused before it is open, as routes do, it is
// tried again. After that, its messages may already have been sent, so the caller gets the refusal.
func (c *Client) StreamClientInterceptor() grpc.StreamClientInterceptor {
	return func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, streamer grpc.Streamer,
		opts ...grpc.CallOption) (grpc.ClientStream, error) {
		ctx = shed.OutgoingContext(ctx)
		md, try, err := c.begin(ctx, method)
		if err != nil {
			return nil, err
		}
		if try == nil {
			return streamer(ctx, desc, cc, method, opts...)
		}
		for {
			s, err := streamer(addressed(ctx, md, try.cell), desc, cc, method, opts...)
			if err == nil {
				return &clientStream{ClientStream: s, try: try}, nil
			}
			if !try.again(ctx, err) {
				return nil, err
			}
		}
	}
}

// begin adds the headers to a call. It returns no attempts if the service does not belong to units.
func (c *Client) begin(ctx context.Context, method string) (metadata.MD, *attempts, error) {
	table, err := c.table(ctx)
	if err != nil {
		code := codes.DeadlineExceeded
		if errors.Is(err, context.Canceled) {
			code = codes.Canceled
		}
		return nil, nil, status.Error(code, err.Error())
	}
	if table == nil {
		return nil, nil, nil
	}
	md, _ := metadata.FromOutgoingContext(ctx)
	md = md.Copy()
	if md == nil {
		md = metadata.MD{}
	}
	shard, err := stamp(table, md.Get(table.Header()), table.Methods(c.cfg.Service).Read(method))
	if err != nil {
		return nil, nil, status.Error(codes.InvalidArgument, err.Error())
	}
	// Remove headers that the caller has set. Guards refuse a second value, and proxies may use either.
	md.Delete(HeaderShard)
	md.Delete(HeaderCell)
	if shard != "" {
		md.Set(HeaderShard, shard)
	}
	return md, c.attempts(method), nil
}

// addressed returns ctx with the headers, and with the cell if there is one.
func addressed(ctx context.Context, md metadata.MD, cell string) context.Context {
	if cell != "" {
		md = md.Copy()
		md.Set(HeaderCell, cell)
	}
	return metadata.NewOutgoingContext(ctx, md)
}

// clientStream counts a refusal that arrives over the stream.
type clientStream struct {
	grpc.ClientStream
	try      *attempts
	reported atomic.Bool
}

func (s *clientStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	if r, ok := refusedBefore(err); ok && s.reported.CompareAndSwap(false, true) {
		s.try.client.count.refused.Add(1)
		s.try.tell(CallRefused, r)
		s.try.giveUp(r)
	}
	return err
}
