package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
	"pentad.dev/pentad/unitization/route"
)

// ClientConfig configures a Client.
type ClientConfig struct {
	// Relays are the relays to get the routing rules from, in order of preference. Required.
	Relays []stream.Peer
	// Service is the name of the called service in the Unitization. Required.
	Service string
	// Patience is how long a refused call is repeated, counted from its start and within its deadline. With 0, it is repeated only
	// once, and only if the refusal names another cell.
	Patience time.Duration
	// Observer is called for each refusal and its consequence. It must be fast. It may be nil.
	Observer func(Event)
	// Dial may be nil.
	Dial stream.Dialer
	// Log may be nil.
	Log *slog.Logger
}

// Validate checks the configuration.
func (c ClientConfig) Validate() error {
	switch {
	case len(c.Relays) == 0:
		return errors.New("guard client: relays: are required")
	case c.Service == "":
		return errors.New("guard client: service: is required")
	case c.Patience < 0:
		return fmt.Errorf("guard client: patience: %s: must not be negative", c.Patience)
	}
	return nil
}

// Client is for the callers of a service: it adds the shard to each call, and repeats calls that a guard refuses.
type Client struct {
	cfg    ClientConfig
	rules  *stream.RulesClient
	tables atomic.Pointer[route.Tables]
	// ready is closed when the first rules have arrived.
	ready chan struct{}
	once  sync.Once
	count struct{ calls, refused, readdressed, retried, givenUp atomic.Uint64 }
}

// Stats contains counts since the start.
type Stats struct {
	// Calls counts calls to services of units. Each call counts once, however often it was tried.
	Calls uint64 `json:"calls"`
	// Refused counts all refused attempts, also those that were repeated with success.
	Refused uint64 `json:"refused"`
	// Readdressed counts attempts that were sent to the cell in a refusal, Retried those that routing sent.
	Readdressed uint64 `json:"readdressed"`
	Retried     uint64 `json:"retried"`
	// GivenUp counts calls that failed with a refusal.
	GivenUp uint64 `json:"givenUp"`
}

// NewClient fails if the configuration is invalid.
func NewClient(cfg ClientConfig) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	c := &Client{cfg: cfg, ready: make(chan struct{})}
	var err error
	c.rules, err = stream.NewRulesClient(stream.RulesConfig{
		Peers: cfg.Relays, Take: c.takeRules, KeyForms: keyForms(), Dial: cfg.Dial, Log: cfg.Log,
	})
	if err != nil {
		return nil, fmt.Errorf("guard client: %w", err)
	}
	return c, nil
}

// Run updates the rules until ctx ends. After that, calls use the last ones.
func (c *Client) Run(ctx context.Context) error { return unlessDone(c.rules.Run(ctx)) }

// Stats returns the counts.
func (c *Client) Stats() Stats {
	return Stats{
		c.count.calls.Load(), c.count.refused.Load(), c.count.readdressed.Load(), c.count.retried.Load(),
		c.count.givenUp.Load(),
	}
}

func (c *Client) takeRules(r *permitpb.RulesResponse) {
	if tables := nextTables(c.tables.Load(), r, c.cfg.Log); tables != nil {
		c.tables.Store(tables)
		c.once.Do(func() { close(c.ready) })
	}
}

// ErrNoRules means that the deadline of a call ended before the first rules had arrived.
var ErrNoRules = errors.New("no relay has sent the routing rules yet")

// table returns the routing table of the service, or nil if it does not belong to units. It waits for the first rules.
func (c *Client) table(ctx context.Context) (*route.Table, error) {
	select {
	case <-c.ready:
	default:
		select {
		case <-c.ready:
		case <-ctx.Done():
			return nil, fmt.Errorf("service %s: %w: %w", c.cfg.Service, ErrNoRules, ctx.Err())
		}
	}
	return c.tables.Load().Service(c.cfg.Service), nil
}

// KeyCountError means that a call does not have exactly one sharding key.
type KeyCountError struct {
	Header string
	Values int
}

func (e *KeyCountError) Error() string {
	return fmt.Sprintf("header %s: it has %d values, but must have one, the sharding key", e.Header, e.Values)
}

// stamp returns the shard to send, from the values of the key's header. It returns "" if no shard is necessary: the Unitization has
// only one, or the call is a read without a key.
func stamp(t *route.Table, keys []string, read bool) (string, error) {
	if t.Shards() == 1 || len(keys) == 0 && read {
		return "", nil
	}
	if len(keys) != 1 {
		return "", &KeyCountError{t.Header(), len(keys)}
	}
	shard, err := t.Shard(keys[0])
	if err != nil {
		return "", err
	}
	return route.FormatShard(shard), nil
}
