package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/fence/access"
)

const (
	// requestWithin limits one request. etcd drops a proposal silently when its leader dies, so a step must not wait for long.
	requestWithin = 3 * time.Second
	// maxLogins limits the logins for one request. Each change of a role may outdate a login.
	maxLogins = 4
)

// errNoQuorum means that the member doesn't answer, or can't reach a majority. The request may still take effect.
var errNoQuorum = errors.New("doesn't answer, or has no quorum")

// errLearner means that the member doesn't vote, and serves neither writes nor linearizable reads.
var errLearner = errors.New("is a learner")

// client talks to exactly one member, through etcd's gRPC API. It repeats a request only after etcd has refused its login, because the
// fence relies on a role being created at most once.
type client struct {
	endpoint string
	login    access.Login
	conn     *grpc.ClientConn
	// session is the token of the login. It is nil before the login, and empty if etcd has no authentication.
	session atomic.Pointer[string]
}

func dial(endpoint string, login access.Login) (*client, error) {
	config, err := login.TLS()
	if err != nil {
		return nil, err
	}
	security := insecure.NewCredentials()
	if config != nil {
		security = credentials.NewTLS(config)
	}
	c := &client{endpoint: endpoint, login: login}
	c.conn, err = grpc.NewClient("passthrough:///"+endpoint,
		grpc.WithTransportCredentials(security), grpc.WithDisableServiceConfig(), grpc.WithNoProxy(), grpc.WithUnaryInterceptor(c.intercept),
		grpc.WithConnectParams(grpc.ConnectParams{
			MinConnectTimeout: requestWithin,
			Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
		}))
	if err != nil {
		return nil, fmt.Errorf("endpoint: %q: %w", endpoint, err)
	}
	return c, nil
}

func (c *client) close() { _ = c.conn.Close() }

func (c *client) auth() pb.AuthClient { return pb.NewAuthClient(c.conn) }

// intercept adds the time limit and the login to each request. It also makes a member without a leader refuse the request at once.
func (c *client) intercept(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
	options ...grpc.CallOption) error {
	send := func(session string) error {
		ctx, cancel := context.WithTimeout(ctx, requestWithin)
		defer cancel()
		if read, ok := request.(*pb.RangeRequest); !ok || !read.Serializable { // a local read needs no leader
			ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
		}
		if session != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, session)
		}
		return c.explain(invoke(ctx, method, request, reply, conn, options...))
	}
	if _, isLogin := request.(*pb.AuthenticateRequest); isLogin || c.login.PasswordFile == "" {
		return send("")
	}
	for logins := 1; ; logins++ {
		session, err := c.session.Load(), error(nil)
		if session == nil {
			if session, err = c.logIn(ctx); err != nil {
				return err
			}
		}
		err = send(*session)
		// A member that comes back with older data holds a request with a newer session until its log has caught up.
		if needsLogin(err) || errors.Is(err, errNoQuorum) {
			c.session.CompareAndSwap(session, nil)
		}
		if !needsLogin(err) || logins == maxLogins {
			return err
		}
	}
}

// logIn starts a new session.
func (c *client) logIn(ctx context.Context) (*string, error) {
	password, err := c.login.Password()
	if err != nil {
		return nil, err
	}
	answer, err := c.auth().Authenticate(ctx, &pb.AuthenticateRequest{Name: c.login.User, Password: password})
	if err != nil && !errors.Is(err, rpctypes.ErrAuthNotEnabled) {
		return nil, err
	}
	session := answer.GetToken()
	c.session.Store(&session)
	return &session, nil
}

func needsLogin(err error) bool {
	return errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrAuthOldRevision) || errors.Is(err, rpctypes.ErrUserEmpty)
}

// explain turns an error of gRPC into errNoQuorum or an error of the package rpctypes, and says what to do.
func (c *client) explain(err error) error {
	if err == nil {
		return nil
	}
	switch status.Convert(err).Message() {
	case rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner): // etcd 3.4 sends it with the code Unavailable
		return fmt.Errorf("etcd at %s %w", c.endpoint, errLearner)
	case "auth: revision in header is old": // early releases of 3.4 and 3.5 don't translate it
		err = rpctypes.ErrGRPCAuthOldRevision
	}
	// If the server notices the deadline before the client does, etcd 3.4 answers with the code Unknown and the text of Go's error.
	if s := status.Convert(err); s.Code() == codes.Unavailable || s.Code() == codes.DeadlineExceeded || s.Message() == context.DeadlineExceeded.Error() {
		return fmt.Errorf("etcd at %s %w: %s", c.endpoint, errNoQuorum, s.Message())
	}
	switch err = rpctypes.Error(err); {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("etcd at %s: %w: the user %q must read and write the key, and needs the role root with writers", c.endpoint, err, c.login.User)
	case errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, rpctypes.ErrCorrupt):
		return fmt.Errorf("etcd at %s: %w: %s", c.endpoint, err, alarmRemedy)
	case errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("etcd at %s: %w: check quorum.user and quorum.passwordFile", c.endpoint, err)
	}
	return fmt.Errorf("etcd at %s: %w", c.endpoint, err)
}
