package stream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// ClientConfig configures a Client.
type ClientConfig struct {
	// Peers are the processes to request permits from, in order of preference. Required.
	Peers []Peer
	// Open describes the holder. If its session is empty, NewSession creates one. Required.
	Open *permitpb.Open
	// Holder receives the permits. It may also implement permit.Waker, permit.Releaser and permit.Tester. Required.
	Holder Holder
	// Clock is the holder's clock. With nil, it is permit.SystemClock.
	Clock permit.Clock
	// Every is the time between requests. With 0, it is one second. Permits that are valid for a short time are requested more
	// often.
	Every time.Duration
	// Timeout is how long the client waits for an answer before it also tries new streams. With 0, it is 1.5 seconds. It is shorter
	// for permits that are valid for a short time.
	Timeout time.Duration
	// Return is how long the client stays with a peer before it tries a preferred one again. With 0, it is ten seconds.
	Return time.Duration
	// NewSession creates the id of the next session after this one is closed. With nil, it is a random UUID.
	NewSession func() string
	// Dial may be nil.
	Dial Dialer
	// Log may be nil.
	Log *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer
}

// Validate checks the configuration.
func (c ClientConfig) Validate() error {
	switch {
	case c.Open == nil:
		return errors.New("permit client: open: is required")
	case c.Open.GetHolder() == permitpb.Holder_HOLDER_UNSPECIFIED:
		return errors.New("permit client: open.holder: is required")
	case c.Holder == nil:
		return errors.New("permit client: holder: is required")
	case c.Every < 0 || c.Timeout < 0 || c.Return < 0:
		return fmt.Errorf("permit client: every %s, timeout %s, return %s: must not be negative",
			c.Every, c.Timeout, c.Return)
	}
	return validatePeers("permit client: peers", c.Peers)
}

// Client keeps a holder supplied with permits: it sends a request to one of its peers about once a second, and passes each answer
// to the holder.
type Client struct {
	cfg   ClientConfig
	count *clientCounters
	kick  chan struct{}
	wakes <-chan struct{}
	peers []peerState
	// conns are the open connections, by peer. Only the link to that peer uses its connection.
	conns   []*grpc.ClientConn
	patient time.Duration

	mu     sync.Mutex
	id     string
	peer   string
	last   *permit.Permit
	reason error
}

// ClientStatus is the state of a client as operators see it.
type ClientStatus struct {
	// Peer is the name of the peer that answers now. It is empty if none answers.
	Peer string `json:"peer,omitempty"`
	// Session is the id of the client's session.
	Session string `json:"session"`
	// Revision is the revision of the last answer.
	Revision uint64 `json:"revision,omitempty"`
	// Left is the remaining time of the last answer.
	Left time.Duration `json:"left"`
	// Error says why the last stream ended.
	Error string `json:"error,omitempty"`
}

// RenewEvery is the default time between two requests of a holder.
const RenewEvery = time.Second

// NewClient fails if the configuration is invalid.
func NewClient(cfg ClientConfig) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Clock == nil {
		cfg.Clock = permit.SystemClock()
	}
	if cfg.Every == 0 {
		cfg.Every = RenewEvery
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = 1500 * time.Millisecond
	}
	if cfg.Return == 0 {
		cfg.Return = 10 * time.Second
	}
	if cfg.NewSession == nil {
		cfg.NewSession = uuid.NewString
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	c := &Client{
		cfg: cfg, count: newClientCounters(cfg.Metrics), kick: make(chan struct{}, 1),
		peers: make([]peerState, len(cfg.Peers)), conns: make([]*grpc.ClientConn, len(cfg.Peers)), id: cfg.Open.GetSession(),
	}
	if w, ok := cfg.Holder.(permit.Waker); ok {
		c.wakes = w.Wakes()
	}
	if c.id == "" {
		c.id = cfg.NewSession()
	}
	return c, nil
}

// Ask makes the client send a request now. It never blocks. Several calls may cause only one request.
func (c *Client) Ask() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// Status returns the state of the client.
func (c *Client) Status() ClientStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := ClientStatus{Peer: c.peer, Session: c.id, Left: max(0, c.last.Left(c.cfg.Clock.Now()))}
	if c.last != nil {
		st.Revision = c.last.Revision
	}
	if c.reason != nil {
		st.Error = c.reason.Error()
	}
	return st
}

func (c *Client) session() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.id
}

// Run requests permits until ctx ends. Then it tells the peer if the holder has given up all its rights. It may be called only
// once.
func (c *Client) Run(ctx context.Context) error {
	defer func() {
		for i := range c.conns {
			c.disconnect(i)
		}
	}()

	for ctx.Err() == nil {
		for r := c.search(ctx, nil); r != nil; {
			l := r.link
			nearer, err := c.serve(ctx, l, r.permit)
			if err != nil && ctx.Err() == nil {
				c.failed(l.index, l.session, err)
			}

			if errors.Is(err, errSilent) {
				r = c.search(ctx, l)
			} else {
				l.close()
				r = nearer
			}
		}
	}
	return nil
}

// failed records why a session's stream to a peer has ended.
func (c *Client) failed(i int, session string, err error) {
	c.count.failed.Inc()

	p := &c.peers[i]
	repeated := p.err != nil && p.err.Error() == err.Error()
	p.failed(err)
	p.empty = errors.Is(err, errEmpty)

	c.mu.Lock()
	defer c.mu.Unlock()
	if !repeated && !errors.Is(c.reason, err) { // log each reason once, not at each try
		c.cfg.Log.Info("permit stream ended", "peer", c.cfg.Peers[i].Name, "error", err)
	}
	c.peer = ""
	c.reason = err

	// Several peers may report the end of the same session.
	if status.Code(err) == codes.FailedPrecondition && session == c.id {
		c.id = c.cfg.NewSession()
		c.cfg.Log.Warn("the permit session was closed, opening another one", "session", session, "next", c.id)
	}
}

// take passes an answer to the holder.
func (c *Client) take(l *link, p *permit.Permit) {
	c.mu.Lock()
	had := c.last.Left(c.cfg.Clock.Now()) > 0
	// An answer without a right must not replace a permit that is still valid.
	use := p.Holds > 0 || p.Revision > 0 && !had
	c.peer = c.cfg.Peers[l.index].Name
	if use {
		c.last = p
	}
	if p.Holds > 0 {
		c.reason = nil
	}
	c.mu.Unlock()
	if p.Holds > 0 {
		c.count.granted.Inc()
		clear(c.peers)
		c.patient = 0
	} else {
		c.count.empty.Inc()
	}
	if use {
		c.cfg.Holder.Granted(p)
	}
}
