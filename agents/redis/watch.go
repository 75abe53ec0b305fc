package redis

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry"
)

const (
	// trackingChannel is the channel on which Redis 6 and later name changed keys. See https://redis.io/commands/client-tracking.
	trackingChannel = "__redis__:invalidate"
	pingEvery       = 5 * time.Second
)

var errFlushed = errors.New("a database of Redis was flushed, so the agent reads all keys again")

// watch is one run of Watch.
type watch struct {
	*client
	// server is a single connection. A pool would reconnect, and so hide a restart of Redis.
	server *goredis.Conn
	out    registry.Observer
	// doubts passes the result of each check of the primary to the goroutine that calls out.
	doubts chan error

	mu sync.Mutex
	// hinted has the keys that must be read again. True: a writer has announced a removal.
	hinted map[string]bool
	wake   chan struct{}
}

// Watch implements registry.Client. It subscribes before it reads, so it misses no change in between.
func (c *client) Watch(ctx context.Context, out registry.Observer) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer context.AfterFunc(c.life, func() { fail(nil) })()

	pool, err := c.primary(ctx)
	if err != nil {
		return err
	}
	w := &watch{client: c, server: pool.Conn(), out: out, doubts: make(chan error), hinted: map[string]bool{}, wake: make(chan struct{}, 1)}
	defer w.server.Close()
	listener := c.newServer(pool.Options().Addr, w.track)
	messages := listener.Subscribe(ctx)
	tasks.Go(func() {
		<-ctx.Done()
		pool.Close()
		listener.Close()
		messages.Close()
	})

	switch err := w.subscribe(ctx, messages); {
	case err == nil:
		tasks.Go(func() { fail(registry.Guard(func() error { return w.listen(ctx, messages) })) })
		tasks.Go(func() { fail(w.ping(ctx, messages)) })
	case c.layout.channels == "" && isRefusal(err):
		c.conn.Log.Info("Redis doesn't report changed keys, so changes wait for the next poll", "reason", c.explain("tracking keys", err))
	default:
		return c.explain("subscribing to changes", err)
	}
	tasks.Go(func() { fail(registry.Guard(func() error { return w.followPrimary(ctx, pool) })) })
	fail(w.run(ctx))
	return context.Cause(ctx)
}

// track asks Redis to name the changed keys of a layout whose writers announce nothing.
func (w *watch) track(ctx context.Context, conn *goredis.Conn) error {
	if w.layout.channels != "" {
		return nil
	}
	id, err := conn.ClientID(ctx).Result()
	if err != nil {
		return err
	}
	return conn.Process(ctx, goredis.NewStatusCmd(ctx, "client", "tracking", "on", "redirect", id, "bcast", "prefix", w.layout.keys.prefix()))
}

// subscribe returns when Redis has confirmed the subscription.
func (w *watch) subscribe(ctx context.Context, messages *goredis.PubSub) (err error) {
	if w.layout.channels != "" {
		err = messages.PSubscribe(ctx, w.layout.channels)
	} else {
		err = messages.Subscribe(ctx, trackingChannel)
	}
	if err == nil {
		_, err = messages.ReceiveTimeout(ctx, timeout)
	}
	return err
}

// listen turns messages into hints, until the connection fails.
func (w *watch) listen(ctx context.Context, messages *goredis.PubSub) error {
	for {
		received, err := messages.ReceiveTimeout(ctx, pingEvery+timeout)
		if err != nil {
			// Redis reports a flush as a message without keys. The library has no type for that message.
			if strings.HasSuffix(err.Error(), "message payload: <nil>") {
				return errFlushed
			}
			return w.explain("waiting for changes", err)
		}
		if message, ok := received.(*goredis.Message); ok {
			w.hint(message.Channel, message.Payload == unregistered)
			for _, key := range message.PayloadSlice {
				w.hint(key, false)
			}
		}
	}
}

// ping makes Redis send something regularly, so that listen notices a dead connection.
func (w *watch) ping(ctx context.Context, messages *goredis.PubSub) error {
	for sleep(ctx, pingEvery) {
		if err := messages.Ping(ctx); err != nil {
			return w.explain("waiting for changes", err)
		}
	}
	return nil
}

func (w *watch) hint(key string, announced bool) {
	if _, ok := w.layout.keys.service(key); !ok || key == trackingChannel {
		return
	}
	w.mu.Lock()
	w.hinted[key] = w.hinted[key] || announced
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *watch) run(ctx context.Context) error {
	w.ledger.restart(time.Now())
	whole := map[string][]registry.Instance{}
	err := w.readAll(ctx, func() error { return nil }, func(c changes) {
		for _, entry := range c.put {
			whole[entry.Service] = append(whole[entry.Service], entry.Instance)
		}
	})
	if err != nil {
		return err
	}
	w.ledger.start()
	w.out.Whole(whole, true)

	poll := time.NewTimer(w.layout.poll)
	defer poll.Stop()
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case doubt := <-w.doubts:
			w.out.Problem(doubt)
		case <-poll.C:
			err = w.readAll(ctx, func() error { return w.readHinted(ctx) }, w.report)
			poll.Reset(w.layout.poll)
		case <-w.wake:
			began := time.Now()
			if err = w.readHinted(ctx); w.layout.channels == "" {
				// Redis also names a key after each renewal. The pause keeps the load of these reads low.
				sleep(ctx, min(3*time.Since(began), 500*time.Millisecond))
			}
		}
	}
	return err
}

// readAll reads the keys that Redis has, and the keys that it had. It calls between after each request, so fresh changes needn't wait.
func (w *watch) readAll(ctx context.Context, between func() error, report func(changes)) error {
	keys, err := w.scan(ctx, w.server, w.layout.keys.glob("*"), between)
	if err != nil {
		return err
	}
	// Redis checks the right to read a key even if the key is missing. So an empty list proves that the user may read (rule 10).
	keys = append(append(keys, w.ledger.known()...), w.layout.keys.key("pentad-probe"))
	slices.Sort(keys)
	for chunk := range slices.Chunk(slices.Compact(keys), keysPerRequest) {
		if err := w.read(ctx, chunk, nil, report); err != nil {
			return err
		}
		if err := between(); err != nil {
			return err
		}
	}
	return nil
}

func (w *watch) readHinted(ctx context.Context) error {
	w.mu.Lock()
	hinted := w.hinted
	w.hinted = map[string]bool{}
	w.mu.Unlock()
	return w.read(ctx, slices.Collect(maps.Keys(hinted)), hinted, w.report)
}

func (w *watch) read(ctx context.Context, keys []string, announced map[string]bool, report func(changes)) error {
	now := time.Now() // before the request: if this process stalls, no entry may seem older than it is
	return w.fetch(ctx, w.server, keys, func(key string, items []item) { report(w.ledger.update(key, items, now, announced[key])) })
}

func (w *watch) report(c changes) {
	for _, entry := range c.put {
		w.out.Put(entry.Service, entry.Instance)
	}
	for _, entry := range c.deleted {
		w.out.Delete(entry.Service, entry.ID)
	}
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
