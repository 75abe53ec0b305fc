// Package etcd is the adapter for etcd, with the layout of gRPC naming. DESIGN.md explains it.
package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// requestWithin limits one request to one server.
	requestWithin = 15 * time.Second
	// pingEvery is the time without an answer until a ping, and then until the connection counts as broken. By default, etcd ends a
	// connection whose pings are less than 5 s apart.
	pingEvery = 10 * time.Second
	// maxMessage limits one answer, in bytes.
	maxMessage = 64 << 20
)

// Adapter returns the adapter for etcd.
func Adapter() registry.Adapter {
	return registry.Adapter{Type: v1alpha1.RegistryEtcd, Grace: 10 * time.Second, Open: open}
}

// client uses etcd's gRPC API directly. etcd's own client would resume a broken watch without a sign, also after a restore (rule 15).
type client struct {
	layout      layout
	credentials registry.Credentials
	pace        registry.Pace
	servers     []*server
	// preferred is the index of the server that answered last. Watches and writes go there first.
	preferred atomic.Int32
}

type server struct {
	address string
	conn    *grpc.ClientConn

	mu sync.Mutex
	// token is empty before the login, and if etcd has no authentication.
	token    string
	loggedIn bool
}

func open(c registry.Connection) (registry.Client, error) {
	if len(c.Spec.Addresses) == 0 {
		return nil, errors.New("spec.addresses: must have at least one server of etcd")
	}
	security := insecure.NewCredentials()
	if c.TLS != nil {
		security = credentials.NewTLS(c.TLS)
	}
	opened := &client{layout: layout{prefix: c.Spec.Etcd.KeyPrefix(), self: c.Self}, credentials: c.Credentials, pace: c.Pace}
	for _, address := range c.Spec.Addresses {
		conn, err := grpc.NewClient("passthrough:///"+address,
			grpc.WithTransportCredentials(security), grpc.WithContextDialer(c.Dial), grpc.WithDisableServiceConfig(),
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingEvery, Timeout: pingEvery}),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage)),
			grpc.WithConnectParams(grpc.ConnectParams{
				MinConnectTimeout: requestWithin,
				Backoff:           backoff.Config{BaseDelay: c.Pace.Of(200 * time.Millisecond), Multiplier: 1.6, Jitter: 0.2, MaxDelay: c.Pace.Of(5 * time.Second)},
			}))
		if err != nil {
			opened.Close()
			return nil, fmt.Errorf("etcd at %s: %w", address, err)
		}
		opened.servers = append(opened.servers, &server{address: address, conn: conn})
	}
	return opened, nil
}

// Close implements registry.Client.
func (c *client) Close() {
	for _, s := range c.servers {
		_ = s.conn.Close()
	}
}

// anyServer calls f for one server after another, until one answers. It begins skip servers after the preferred one.
func (c *client) anyServer(ctx context.Context, skip int, f func(*server) error) (err error) {
	first := int(c.preferred.Load()) + skip
	for i := range c.servers {
		at := (first + i) % len(c.servers)
		if err = f(c.servers[at]); !errors.Is(err, source.ErrLost) || ctx.Err() != nil {
			if skip == 0 {
				c.preferred.Store(int32(at))
			}
			break
		}
	}
	return err
}

// request makes one request with a time limit. It logs in again once if the server no longer takes the token.
func (c *client) request(ctx context.Context, s *server, send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	for retried := false; ; retried = true {
		token, err := s.login(ctx, c.credentials)
		if err != nil {
			return c.explain(s, err)
		}
		err = send(outgoing(ctx, token))
		if retried || !needsLogin(err) || c.credentials.Username == "" {
			return c.failed(s, token, err)
		}
		s.forget(token)
	}
}

// failed explains an error, and drops the token if the server is lost. A simple token contains an index of etcd's log. A server that comes back
// with older data doesn't refuse such a token: it holds each request until its log reaches that index (isValidSimpleToken in etcd's server/auth).
func (c *client) failed(s *server, token string, err error) error {
	if err = c.explain(s, err); errors.Is(err, source.ErrLost) {
		s.forget(token)
	}
	return err
}

// outgoing adds the token to a request. It also makes a member without a leader refuse the request, and end a watch.
func outgoing(ctx context.Context, token string) context.Context {
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
	}
	return ctx
}

// login returns the token. It gets a new one for each new connection, for the reason that failed gives.
func (s *server) login(ctx context.Context, with registry.Credentials) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if with.Username == "" || s.loggedIn && s.conn.GetState() == connectivity.Ready {
		return s.token, nil
	}
	s.token, s.loggedIn = "", false
	answer, err := pb.NewAuthClient(s.conn).Authenticate(outgoing(ctx, ""), &pb.AuthenticateRequest{Name: with.Username, Password: with.Password})
	if err != nil && !errors.Is(rpctypes.Error(err), rpctypes.ErrAuthNotEnabled) {
		return "", err
	}
	s.token, s.loggedIn = answer.GetToken(), true
	return s.token, nil
}

// forget drops a token, unless another request has replaced it.
func (s *server) forget(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == token {
		s.token, s.loggedIn = "", false
	}
}

func needsLogin(err error) bool {
	err = rpctypes.Error(err)
	return errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrAuthOldRevision) || errors.Is(err, rpctypes.ErrUserEmpty)
}

// explain says what an error of gRPC means, and what to do.
func (c *client) explain(s *server, err error) error {
	switch code := status.Code(err); {
	case err == nil:
		return nil
	case code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled,
		status.Convert(err).Message() == context.DeadlineExceeded.Error(): // etcd 3.4 reports its own timeout with the code Unknown
		return fmt.Errorf("etcd at %s: %w: %s", s.address, source.ErrLost, status.Convert(err).Message())
	case code == codes.PermissionDenied:
		return fmt.Errorf("etcd at %s refuses the user %q: grant it the keys with the prefix %q", s.address, c.credentials.Username, c.layout.prefix)
	case needsLogin(err) || errors.Is(rpctypes.Error(err), rpctypes.ErrAuthFailed):
		return fmt.Errorf("etcd at %s refuses the login of the user %q: check spec.credentials, the user and the password", s.address, c.credentials.Username)
	}
	return fmt.Errorf("etcd at %s: %w", s.address, err)
}
