package upstreams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/xds-relay/serve"
)

const (
	// keepUnused is how long a key or a name stays that no data plane uses. While the upstream is away, a key stays for keepAway.
	keepUnused, keepAway = 10 * time.Minute, 7 * 24 * time.Hour
	// firstAnswer is serve.Supplement.Wait. It is well below the 15 s for which data planes wait.
	firstAnswer = 5 * time.Second
)

// Config configures a Cache. All fields but Servers are required.
type Config struct {
	Servers Servers
	// Dir is the folder for the last answers. The Cache deletes all other folders in it.
	Dir string
	// Place and Identity are those of the relay.
	Place    process.Place
	Identity *identity.Source
	Log      *slog.Logger

	// Tests replace the system's network, and firstAnswer.
	network *outbound.Network
	wait    time.Duration
}

// Cache holds the resources of all upstreams of a relay. It is a prometheus.Collector.
type Cache struct {
	cfg       Config
	upstreams []*upstream
	// nothing is the feed for streams whose key doesn't fit. It never answers.
	nothing *feed.Log
	// wake gets a value when there are new keys.
	wake chan struct{}

	mu sync.Mutex
	// added contains the keys that Run has not started yet.
	added []*key
}

// upstream is a Server with its keys.
type upstream struct {
	Server
	rules []rule
	place process.Place
	// conn is shared by the streams of all keys.
	conn *grpc.ClientConn
	log  *slog.Logger
	// warnings limits the log lines that the server and data planes can cause.
	warnings *rate.Limiter
	// accepted and refused count responses.
	accepted, refused atomic.Uint64

	// The lock of the Cache guards keys, and keyless, the number of streams whose key didn't fit.
	keys    map[owner]*key
	keyless int
}

// New reads the stored answers. It opens no connection.
func New(cfg Config) (*Cache, error) {
	if err := cfg.Servers.Validate(); err != nil {
		return nil, err
	}
	cfg.network, cfg.wait = cmp.Or(cfg.network, outbound.System()), cmp.Or(cfg.wait, firstAnswer)
	c := &Cache{cfg: cfg, nothing: feed.NewLog(answersID, feed.Filter{}, feed.Options{}), wake: make(chan struct{}, 1)}
	for i, s := range cfg.Servers {
		if _, err := s.TLS.load(cfg.Identity); err != nil {
			return nil, process.Usagef("upstreams[%d].%w", i, err)
		}
		s.Limits = s.Limits.withDefaults()
		u := &upstream{
			Server: s, place: cfg.Place, log: cfg.Log.With("upstream", s.Name), warnings: rate.NewLimiter(rate.Every(10*time.Second), 20),
			keys: make(map[owner]*key),
		}
		for _, r := range s.Keys {
			compiled, _ := r.compile() // Validate has checked it
			u.rules = append(u.rules, compiled)
		}
		c.upstreams = append(c.upstreams, u)
	}
	if err := c.load(); err != nil {
		return nil, fmt.Errorf("read the stored answers of upstreams: %w", err)
	}
	return c, nil
}

// load opens the stored keys, newest first, and deletes those that the configuration no longer allows.
func (c *Cache) load() error {
	entries, err := os.ReadDir(c.cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range slices.Backward(entries) {
		if !entry.IsDir() {
			continue
		}
		dir := filepath.Join(c.cfg.Dir, entry.Name())
		disk, err := feed.OpenSet(dir, feed.Options{Log: c.cfg.Log})
		if err != nil {
			return err
		}
		o := ownerOf(disk)
		if i := slices.IndexFunc(c.upstreams, func(u *upstream) bool {
			return u.Name == o.Upstream && u.Prefix == o.Prefix && u.keys[o] == nil && len(u.keys) < u.Limits.Keys
		}); i >= 0 {
			_, err = c.add(c.upstreams[i], o, dir, disk)
		} else {
			err = os.RemoveAll(dir)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Cache) add(u *upstream, o owner, dir string, disk *feed.Set) (*key, error) {
	k, err := newKey(u, o, dir, disk)
	if err == nil {
		u.keys[o], c.added = k, append(c.added, k)
		poke(c.wake)
	}
	return k, err
}

// Run follows the upstreams until ctx ends, and returns when the last answers are saved.
func (c *Cache) Run(ctx context.Context) (err error) {
	for _, u := range c.upstreams {
		if u.conn, err = u.connection(c.cfg.Identity, c.cfg.network); err != nil {
			return fmt.Errorf("upstream %s: %w", u.Name, err)
		}
		defer u.conn.Close()
	}
	var running sync.WaitGroup
	defer running.Wait()
	ticker := time.NewTicker(time.Minute)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-ticker.C:
			c.expire(now)
		case <-c.wake:
			c.mu.Lock()
			for _, k := range c.added {
				running.Go(func() { k.run(ctx) })
			}
			c.added = nil
			c.mu.Unlock()
		}
	}
}

// expire removes the keys and names that no data plane uses any more.
func (c *Cache) expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.upstreams {
		for _, k := range u.keys {
			if connected := k.expire(now); connected && k.use.idle(now, keepUnused) || k.use.idle(now, keepAway) {
				u.remove(k)
			}
		}
	}
}

// Supplement is serve.Config.Supplement: it returns what an upstream adds to a stream, or nil if no rule matches the SPIFFE id.
func (c *Cache) Supplement(id, class string) *serve.Supplement {
	for _, u := range c.upstreams {
		if name := keyOf(u.rules, id); name != "" {
			return c.attach(u, owner{Upstream: u.Name, Prefix: u.Prefix, Key: name, Class: class})
		}
	}
	return nil
}

func (c *Cache) attach(u *upstream, o owner) *serve.Supplement {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &serve.Supplement{Name: u.Name, Prefix: u.Prefix, Assignment: assignmentOf, Collides: func(added, own []byte) bool {
		err := collision(added, own)
		if err != nil {
			u.warn(o, "a data plane doesn't get a listener of the upstream", "error", err)
		}
		return err != nil
	}}
	k, err := c.open(u, o)
	if err != nil {
		u.warn(o, "a data plane gets only Pentad's resources", "error", err)
		u.keyless++
		s.Resources, s.Request = c.nothing, func(string, []string) {}
		s.Close = func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			u.keyless--
		}
		return s
	}
	k.use.streams++
	demands := make(map[string]demand)
	s.Name, s.Resources, s.Wait = u.Name+"/"+k.Key, k.store.feed, c.cfg.wait
	s.Request = func(typeURL string, names []string) {
		demands[typeURL] = k.request(typeURL, demands[typeURL], names)
	}
	s.Close = func() {
		for typeURL, d := range demands {
			k.request(typeURL, d, nil)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		k.use = use{k.use.streams - 1, time.Now()}
	}
	return s
}

// open finds or creates a key. At the limit, it replaces the one that has been unused for longest. The caller holds the lock.
func (c *Cache) open(u *upstream, o owner) (*key, error) {
	if k := u.keys[o]; k != nil {
		return k, nil
	}
	if len(u.keys) >= u.Limits.Keys {
		var oldest *key
		for _, k := range u.keys {
			if k.use.streams == 0 && (oldest == nil || k.use.left.Before(oldest.use.left)) {
				oldest = k
			}
		}
		if oldest == nil {
			return nil, u.errFull()
		}
		u.remove(oldest)
	}
	// The folder is new, because that of a removed key with the same name may not be deleted yet.
	dir := filepath.Join(c.cfg.Dir, fmt.Sprintf("%016x-%08x", time.Now().UnixNano(), rand.Uint32()))
	disk, err := feed.OpenSet(dir, feed.Options{Log: u.log})
	if err != nil {
		u.warn(o, "can't store the answers of the upstream: they are lost when the relay restarts", "error", err)
		if disk, err = feed.OpenSet("", feed.Options{}); err != nil {
			return nil, err
		}
	}
	return c.add(u, o, dir, disk)
}

func (u *upstream) errFull() error {
	return fmt.Errorf("all %d keys were in use: let more workloads share a key, or raise limits.keys", u.Limits.Keys)
}

func (u *upstream) remove(k *key) {
	delete(u.keys, k.owner)
	close(k.ended)
}

func (u *upstream) warn(o owner, message string, args ...any) {
	if u.warnings.Allow() {
		u.log.Warn(message, append(args, "key", o.Key, "class", o.Class)...)
	}
}
