package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/remote"
	"pentad.dev/pentad/process/backoff"
)

const (
	// maxMessage limits a response or a push. An instance takes about 500 bytes.
	maxMessage = 64 << 20
	// attempts limits how often a request is sent to a server that is overloaded, or has not registered the session yet.
	attempts = 8
)

// object is the body of a request.
type object = map[string]any

// session is a gRPC connection that a server has registered. Subscriptions belong to it, so it never reconnects.
type session struct {
	// address is the server's HTTP address, and grpcAddress is the address of this connection.
	address, grpcAddress string
	conn                 *grpc.ClientConn
	// ctx ends with the session. Its cause says why.
	ctx    context.Context
	cancel context.CancelCauseFunc
	done   chan struct{}
}

// connect opens a session. One goroutine calls pushed for each push, until the session is closed. An error of pushed ends the session.
func (c *client) connect(ctx context.Context, address string, pushed func(*message) error) (*session, error) {
	hostname, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, fmt.Errorf("the port of %q is not a number", address)
	}
	s := &session{address: address, grpcAddress: net.JoinHostPort(hostname, strconv.Itoa(port+int(c.settings.GRPCPortOffset))), done: make(chan struct{})}
	security := insecure.NewCredentials()
	if c.conn.TLS != nil {
		security = credentials.NewTLS(c.conn.TLS)
	}
	s.conn, err = grpc.NewClient("passthrough:///"+s.grpcAddress, grpc.WithTransportCredentials(security), grpc.WithContextDialer(c.conn.Dial),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{}), grpc.MaxCallRecvMsgSize(maxMessage)))
	if err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	ctx, cancel := context.WithTimeout(ctx, remote.RequestTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { s.cancel(s.lost(ctx.Err())) })
	defer stop()

	stream, err := s.setUp(ctx, c.settings.Namespace)
	go func() {
		defer close(s.done)
		if stream != nil {
			s.cancel(registry.Guard(func() error { return s.receive(stream, pushed) }))
		}
		_ = s.conn.Close()
	}()
	if err == nil {
		// The server registers the session some time after the setup. Until then it refuses requests, and request repeats them.
		_, err = s.request(ctx, "HealthCheckRequest", "", object{})
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// setUp opens the stream on which the server sends its own requests.
func (s *session) setUp(ctx context.Context, namespace string) (grpc.ClientStream, error) {
	if _, err := s.request(ctx, "ServerCheckRequest", "", object{}); err != nil {
		return nil, err
	}
	stream, err := s.conn.NewStream(s.ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/BiRequestStream/requestBiStream")
	if err == nil {
		err = send(stream, "ConnectionSetupRequest", object{
			"clientVersion": "Pentad", "tenant": namespace,
			"labels": object{"source": "sdk", "module": "naming", "AppName": "pentad"},
		})
	}
	if err != nil {
		return nil, s.lost(err)
	}
	return stream, nil
}

// receive answers the server's requests until the stream ends.
func (s *session) receive(stream grpc.ClientStream, pushed func(*message) error) error {
	for {
		var p payload
		if err := stream.RecvMsg(&p); err != nil {
			return s.failure(err)
		}
		m, err := decodeMessage(p)
		if err != nil {
			return err
		}
		switch p.kind {
		case "NotifySubscriberRequest":
			if err := pushed(m); err != nil {
				return err
			}
		case "ClientDetectionRequest":
		case "ConnectResetRequest": // It may name another server, but only spec.addresses are trusted.
			return s.lost(errors.New("the server asks its client to reconnect"))
		default:
			continue
		}
		if err := send(stream, strings.TrimSuffix(p.kind, "Request")+"Response", object{"requestId": m.RequestID, "resultCode": 200}); err != nil {
			return s.lost(err)
		}
	}
}

func send(stream grpc.ClientStream, kind string, body object) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return stream.SendMsg(&payload{kind: kind, body: text})
}

// request returns a successful response. If the server doesn't answer, the session ends.
func (s *session) request(ctx context.Context, kind, token string, body object) (*message, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	retry := backoff.Backoff{First: 20 * time.Millisecond, Longest: 2 * time.Second}
	for attempt := 1; ; attempt++ {
		m, err := s.invoke(ctx, &payload{kind: kind, token: token, body: text})
		switch {
		case err != nil:
			return nil, err
		case m.ResultCode == 200:
			return m, nil
		case (m.ErrorCode == codeUnregistered || m.ErrorCode == codeOverloaded) && attempt < attempts:
		case m.ErrorCode == codeUnregistered || m.ErrorCode == codeStarting:
			err = s.lost(fmt.Errorf("%.200q", m.Message))
			s.cancel(err)
			return nil, err
		default:
			return nil, &refusal{address: s.grpcAddress, request: kind, code: m.ErrorCode, text: m.Message}
		}
		if !backoff.Sleep(ctx, backoff.Jitter(retry.Next(), 1, 1.5)) {
			return nil, s.lost(ctx.Err())
		}
	}
}

func (s *session) invoke(ctx context.Context, request *payload) (*message, error) {
	limited, cancel := context.WithTimeout(ctx, remote.RequestTimeout)
	defer cancel()
	var response payload
	if err := s.conn.Invoke(limited, "/Request/request", request, &response); err != nil {
		if ctx.Err() != nil {
			return nil, s.failure(err)
		}
		s.cancel(s.failure(err))
		return nil, context.Cause(s.ctx)
	}
	return decodeMessage(response)
}

// failure explains an error of gRPC.
func (s *session) failure(err error) error {
	switch status.Code(err) {
	case codes.ResourceExhausted:
		return fmt.Errorf("a message of %s exceeds a limit: %w", s.grpcAddress, err)
	case codes.Unimplemented:
		return fmt.Errorf("%s is not the gRPC port of Nacos 2 or 3: check spec.addresses and spec.nacos.grpcPortOffset", s.grpcAddress)
	}
	return s.lost(err)
}

func (s *session) lost(cause error) error { return remote.Lost(s.grpcAddress+" (gRPC)", cause) }

// close ends the session, and waits for its goroutine.
func (s *session) close() {
	s.cancel(s.lost(net.ErrClosed))
	<-s.done
}
