// Package redis is the adapter for registries in Redis: Dubbo's layout as source and sink, and home-made layouts as source. See DESIGN.md.
package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/planted"
)

const (
	// timeout bounds connecting, and each request.
	timeout = 10 * time.Second
	// keysPerRequest is the number of keys that one pipeline reads.
	keysPerRequest = 100
)

// faults are the bugs that tests plant.
type faults struct {
	// trustWritersClock ends an entry when its own deadline has passed.
	trustWritersClock planted.Fault
	// neverExpire keeps entries that aren't renewed.
	neverExpire planted.Fault
	// trustOldEntries counts the entries of the first read as alive, whatever their deadline.
	trustOldEntries planted.Fault
	// believeSilentLoss removes entries at once that have vanished without a message.
	believeSilentLoss planted.Fault
	// refusalIsEmpty takes a key that the user may not read for an empty one.
	refusalIsEmpty planted.Fault
}

// Adapter returns the adapter for Redis.
func Adapter() registry.Adapter { return adapter(faults{}) }

func adapter(f faults) registry.Adapter {
	return registry.Adapter{
		Type:  v1alpha1.RegistryRedis,
		Grace: time.Minute,
		Open: func(conn registry.Connection) (registry.Client, error) {
			goredis.SetLogger(quiet{})
			settings := conn.Spec.Redis.WithDefaults()
			c := &client{conn: conn, database: int(settings.Database), sentinelPrimary: settings.SentinelPrimary, faults: f}
			c.life, c.end = context.WithCancel(context.Background())
			if settings.Custom != nil {
				c.layout = customLayout(*settings.Custom, conn.Pace)
			} else {
				c.layout = dubboLayout(*settings.Dubbo, conn.Pace)
			}
			c.ledger = newLedger(c.layout, f)
			if settings.Custom != nil {
				return c, nil
			}
			return &dubboClient{client: c, protocol: settings.Dubbo.Protocol}, nil
		},
	}
}

// quiet replaces the library's logger, which writes to the standard error. The library also returns the errors that it logs.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

type client struct {
	conn     registry.Connection
	database int
	layout   *layout
	ledger   *ledger
	faults   faults
	// sentinelPrimary is empty unless the spec's addresses are Sentinels.
	sentinelPrimary string
	// life ends with Close.
	life context.Context
	end  context.CancelFunc

	mu sync.Mutex
	// shared serves all calls except Watch. It is nil before the first call, and after a failure.
	shared *goredis.Client
	// checked is when a call last began to check that shared is the primary.
	checked time.Time
}

// Close implements registry.Client.
func (c *client) Close() {
	c.end()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shared != nil {
		c.shared.Close()
		c.shared = nil
	}
}

// Read implements registry.Client. It asks the primary, as Watch does, because a replica may lag.
func (c *client) Read(ctx context.Context, service string) ([]registry.Instance, error) {
	var instances []registry.Instance
	err := c.do(ctx, func(server *goredis.Client) error {
		key, several, err := c.layout.keysOf(service)
		if err != nil {
			return err
		}
		keys := []string{key}
		if several {
			if keys, err = c.scan(ctx, server, key, nil); err != nil {
				return err
			}
		}
		now := time.Now()
		return c.fetch(ctx, server, keys, func(key string, items []item) {
			for _, entry := range c.ledger.peek(key, items, now) {
				if entry.Service == service {
					instances = append(instances, entry.Instance)
				}
			}
		})
	})
	return instances, err
}

// do calls f with the shared connections. If the server is lost, or is no longer the primary, the next call looks for the primary again.
func (c *client) do(ctx context.Context, f func(*goredis.Client) error) error {
	server, err := c.sharedServer(ctx)
	if err != nil {
		return err
	}
	if c.checkIsDue() {
		_, err = c.checkPrimary(ctx, server)
	}
	if err == nil {
		err = f(server)
	}
	if errors.Is(err, source.ErrLost) && ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.shared == server {
			c.shared = nil
			server.Close()
		}
	}
	return err
}

func (c *client) sharedServer(ctx context.Context) (*goredis.Client, error) {
	c.mu.Lock()
	server := c.shared
	c.mu.Unlock()
	if server != nil {
		return server, nil
	}
	server, err := c.primary(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.life.Err() != nil:
		server.Close()
		return nil, net.ErrClosed
	case c.shared != nil:
		server.Close()
	default:
		c.shared = server
	}
	return c.shared, nil
}

func (c *client) newServer(address string, onConnect func(context.Context, *goredis.Conn) error) *goredis.Client {
	return goredis.NewClient(c.options(address, onConnect))
}

func (c *client) options(address string, onConnect func(context.Context, *goredis.Conn) error) *goredis.Options {
	return &goredis.Options{
		Addr:      address,
		Dialer:    func(ctx context.Context, _, address string) (net.Conn, error) { return c.conn.Connect(ctx, address) },
		OnConnect: onConnect,
		Username:  c.conn.Credentials.Username,
		Password:  c.conn.Credentials.Password,
		DB:        c.database,
		// With version 2 of the protocol, the library sends no commands of its own, and follows no hints to other servers.
		Protocol:        2,
		DisableIdentity: true,
		// The reader and the writer retry, with their own pauses.
		MaxRetries:            -1,
		DialerRetries:         1,
		DialTimeout:           timeout,
		ReadTimeout:           timeout,
		WriteTimeout:          timeout,
		ContextTimeoutEnabled: true,
		PoolSize:              8,
	}
}

// isRefusal reports whether an error is an answer of Redis.
func isRefusal(err error) bool {
	var answer goredis.Error
	return errors.As(err, &answer)
}

// explain says what failed, and what to do. It returns nil for nil.
func (c *client) explain(doing string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, errMode) {
		return fmt.Errorf("%s: %w", doing, err)
	}
	var answer goredis.Error
	if !errors.As(err, &answer) {
		return fmt.Errorf("%s: %w: %w", doing, source.ErrLost, err)
	}
	text := answer.Error()
	code, _, _ := strings.Cut(text, " ")
	if password := c.conn.Credentials.Password; password != "" {
		text = strings.ReplaceAll(text, password, "***") // Redis repeats the arguments of a command that it doesn't know
	}
	switch {
	case slices.Contains([]string{"LOADING", "READONLY", "BUSY", "MASTERDOWN"}, code):
		return fmt.Errorf("%s: %w: %.300q", doing, source.ErrLost, text)
	case code == "NOPERM":
		return fmt.Errorf("%s: Redis answered %.300q: give the user the rights that docs/guides/connect/registries/redis.md lists", doing, text)
	case code == "NOAUTH", code == "WRONGPASS":
		return fmt.Errorf("%s: Redis answered %.300q: check the user and the password that spec.credentials names", doing, text)
	}
	return fmt.Errorf("%s: Redis answered %.300q", doing, text)
}

// commands are the methods that a pool and a single connection have in common.
type commands interface {
	Scan(ctx context.Context, cursor uint64, match string, count int64) *goredis.ScanCmd
	Pipeline() goredis.Pipeliner
}

// scan returns the layout's keys that match a pattern of Redis. It calls between, which may be nil, after each request. KEYS would block the
// server for the whole search.
func (c *client) scan(ctx context.Context, server commands, pattern string, between func() error) ([]string, error) {
	found := map[string]bool{}
	for cursor := uint64(0); ; {
		keys, next, err := server.Scan(ctx, cursor, pattern, 1000).Result()
		if err != nil {
			return nil, c.explain(fmt.Sprintf("scanning for the keys %q", pattern), err)
		}
		for _, key := range keys {
			if _, ok := c.layout.keys.service(key); ok {
				found[key] = true
			}
		}
		if cursor = next; cursor == 0 {
			return slices.Collect(maps.Keys(found)), nil
		}
		if between != nil {
			if err := between(); err != nil {
				return nil, err
			}
		}
	}
}

// fetch reads keys, and passes the items of each to got. A key that doesn't exist has no items.
func (c *client) fetch(ctx context.Context, server commands, keys []string, got func(key string, items []item)) error {
	for chunk := range slices.Chunk(keys, keysPerRequest) {
		pipe := server.Pipeline()
		results := make([]func() ([]item, error), len(chunk))
		for i, key := range chunk {
			results[i] = request(ctx, pipe, c.layout.keyType, key)
		}
		if _, err := pipe.Exec(ctx); err != nil && !isAboutOneKey(err) {
			return c.explain("reading keys", err)
		}
		for i, key := range chunk {
			items, err := results[i]()
			switch {
			case goredis.HasErrorPrefix(err, "WRONGTYPE"):
				items = []item{{wrongType: true}}
			case errors.Is(err, goredis.Nil), c.faults.refusalIsEmpty.Active() && isRefusal(err):
				items = nil
			case err != nil:
				return c.explain(fmt.Sprintf("reading the key %.300q", key), err)
			}
			got(key, items)
		}
	}
	return nil
}

func isAboutOneKey(err error) bool {
	return errors.Is(err, goredis.Nil) || goredis.HasErrorPrefix(err, "WRONGTYPE") || goredis.HasErrorPrefix(err, "NOPERM")
}
