package link

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// roleSilence is how long WatchRole waits for the next message.
const roleSilence = 3 * roleEvery

// loopback is allowed because a keeper may run on its agent's machine. The address comes from the API, so link-local and metadata addresses
// stay forbidden.
var loopback = outbound.AllowList{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// ClientConfig configures a Client.
type ClientConfig struct {
	// Store is the name of the Store, and Member the member's center. The peer must have the certificate of that member's keeper.
	Store, Member string
	// Address is host:port of the keeper.
	Address string
	// Identity is the caller: an agent, or a workload that only watches the role.
	Identity *identity.Source
	// Dial opens connections. With nil, they are TCP connections.
	Dial peering.Dialer
}

// Client calls one keeper. It is safe for concurrent use.
type Client struct {
	address string
	conn    *grpc.ClientConn
	keeper  keeperpb.KeeperClient
	nonce   atomic.Pointer[[]byte]
	level   atomic.Uint32
}

// Dial returns a Client, which connects when it is first used.
func Dial(cfg ClientConfig) (*Client, error) {
	if cfg.Store == "" || cfg.Member == "" || cfg.Address == "" || cfg.Identity == nil {
		return nil, errors.New("store, member, address and identity must all be set")
	}
	config := cfg.Identity.Client(identity.RoleWorkload)
	notRevoked := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		id, err := identity.FromCertificate(state.PeerCertificates[0])
		if err != nil {
			return err
		}
		return errors.Join(isKeeper(id, cfg.Store, cfg.Member), notRevoked(state))
	}
	network := outbound.System()
	if cfg.Dial != nil {
		network.Connect = func(ctx context.Context, _, address string) (net.Conn, error) { return cfg.Dial(ctx, address) }
	}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return network.Dial(ctx, address, loopback)
	}
	conn, err := peering.Dial(cfg.Address, config, dial, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponse)))
	if err != nil {
		return nil, err
	}
	return &Client{address: cfg.Address, conn: conn, keeper: keeperpb.NewKeeperClient(conn)}, nil
}

// Close ends all calls.
func (c *Client) Close() { _ = c.conn.Close() }

// Nonce returns the nonce in the keeper's last answer to Carry or Status, also if that answer was an error. It is nil before the first answer.
func (c *Client) Nonce() []byte {
	if nonce := c.nonce.Load(); nonce != nil {
		return *nonce
	}
	return nil
}

// Level returns the highest level of a Task that both the keeper and this process can read, according to the answer that Nonce is from.
func (c *Client) Level() uint32 { return min(c.level.Load(), Level) }

// FetchNonce asks the keeper for its nonce, unless it is known. The keeper answers also if its database hangs.
func (c *Client) FetchNonce(ctx context.Context) (nonce []byte, err error) {
	if c.Nonce() == nil {
		_, err = c.Carry(ctx, nil, 0)
	}
	if nonce = c.Nonce(); nonce == nil {
		return nil, err
	}
	return nonce, nil
}

// Carry passes a signed Task to the keeper, and returns the member's state as soon as the step ends. If the step takes longer than wait, Carry
// returns fence.ErrUnderWay with the step's progress. Other errors are ErrOtherNonce, ErrRefused, and the errors of a fence.Driver.
func (c *Client) Carry(ctx context.Context, task *keeperpb.SignedTask, wait time.Duration) (fence.State, error) {
	return c.state(c.keeper.Carry(ctx, &keeperpb.CarryRequest{Task: task, WaitMs: uint32(min(max(wait, 0), maxWait).Milliseconds())}))
}

// Status returns the member's state.
func (c *Client) Status(ctx context.Context) (fence.State, error) {
	return c.state(c.keeper.Status(ctx, &keeperpb.StatusRequest{}))
}

// remoteError has the keeper's text, and matches the error that the keeper's outcome stands for.
type remoteError struct {
	text string
	kind error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.kind }

func (c *Client) state(a *keeperpb.Answer, err error) (fence.State, error) {
	if err != nil {
		return fence.State{}, c.failed(err)
	}
	nonce := a.GetNonce()
	if len(nonce) != NonceSize {
		return fence.State{}, fmt.Errorf("%w: the keeper's nonce has %d bytes, but must have %d", fence.ErrGarbage, len(nonce), NonceSize)
	}
	c.level.Store(a.GetLevel())
	c.nonce.Store(&nonce)
	if a.GetOutcome() == keeperpb.Outcome_OUTCOME_DONE {
		return fence.State{Token: a.GetToken(), Position: decodePosition(a.GetPosition()), Open: a.GetOpen(), Primary: a.GetPrimary()}, nil
	}
	remote := remoteError{text: shorten(a.GetDetail())}
	for _, known := range outcomes {
		if a.GetOutcome() == known.outcome {
			remote.kind = known.err
		}
	}
	return fence.State{}, remote
}

// failed describes a call without an answer.
func (c *Client) failed(err error) error {
	if status.Code(err) == codes.DeadlineExceeded {
		return fmt.Errorf("keeper %s: %w", c.address, fence.ErrTimeout)
	}
	return fmt.Errorf("keeper %s: %s", c.address, shorten(status.Convert(err).Message()))
}

// Findings is a keeper's answer to the call Findings.
type Findings struct {
	fence.Findings
	// Doing is the step that is under way, with its progress.
	Doing string
	// Open says that the member accepts writes.
	Open bool
	// Level is the highest level of a Task that the keeper can read. It is 0 for a keeper of level 4.
	Level uint32
	// ClockAhead is how far the keeper's clock is ahead of the caller's. It may be wrong by half of RoundTrip.
	ClockAhead time.Duration
	// RoundTrip is the time of the call, without the time that it spent in the keeper.
	RoundTrip time.Duration
}

// Findings returns what the keeper has found.
func (c *Client) Findings(ctx context.Context) (Findings, error) {
	began := time.Now()
	r, err := c.keeper.Findings(ctx, &keeperpb.FindingsRequest{})
	if err != nil {
		return Findings{}, c.failed(err)
	}
	// The offset is computed as in NTP (RFC 5905, section 8).
	received, sent := time.UnixMicro(r.GetReceivedUnixUs()), time.UnixMicro(r.GetSentUnixUs())
	f := Findings{Doing: shorten(r.GetDoing()), Open: r.GetOpen(), Level: r.GetLevel(), RoundTrip: max(time.Since(began)-sent.Sub(received), 0)}
	f.ClockAhead = received.Sub(began) - f.RoundTrip/2
	if err := json.Unmarshal(r.GetFindings(), &f.Findings); err != nil {
		return Findings{}, fmt.Errorf("%w: the keeper's findings: %w", fence.ErrGarbage, err)
	}
	return f, nil
}

// WatchRole calls take with the member's role, and again whenever it changes. It returns an error when ctx ends, when the connection fails, or
// when the keeper has been silent for three seconds. The role is then unknown, and the caller should call WatchRole again after a pause.
func (c *Client) WatchRole(ctx context.Context, take func(Role)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(roleSilence, func() { cancel(fmt.Errorf("keeper %s: %w", c.address, fence.ErrTimeout)) })
	defer silence.Stop()
	stream, err := c.keeper.Role(ctx, &keeperpb.RoleRequest{})
	var last *Role
	for err == nil {
		var r *keeperpb.RoleResponse
		if r, err = stream.Recv(); err != nil {
			break
		}
		silence.Reset(roleSilence)
		if role := (Role{Open: r.GetOpen(), Token: r.GetToken()}); last == nil || role != *last {
			last = &role
			take(role)
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return c.failed(err)
}
