package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
	"pentad.dev/pentad/unitization/route"
	"pentad.dev/pentad/unitization/shed"
)

// The headers, in lower case as gRPC sends them.
const (
	// HeaderShard carries the shard of the request. The client side sets it.
	HeaderShard = "x-pentad-shard"
	// HeaderCell carries the cell that a refusal named. It is for routing, and guards ignore it.
	HeaderCell = "x-pentad-cell"
)

const defaultDrain = 5 * time.Second

// Config configures a Guard.
type Config struct {
	// Cells lists the workload's own cells by name (<unit>.<center>). The guard uses only these to identify itself, and the relay
	// compares them with the certificate (rule 8 of ownership). Required.
	Cells []string
	// Service is the name of the workload's service in the Unitization. Required.
	Service string
	// Relays are the relays to get permits and routing rules from, in order of preference. Required.
	Relays []stream.Peer
	// Name identifies the instance in logs and metrics. It must be unique in the process. Required.
	Name string
	// Cluster and Center say where the workload runs. Every cell must be in Center. Center is required.
	Cluster, Center string
	// Clock measures the time of permits. With nil, it is permit.SystemClock.
	Clock permit.Clock
	// Every is the time between requests for permits. With 0, it is one second.
	Every time.Duration
	// Drain is how long Run waits for writes in progress after its context has ended. With 0, it is five seconds.
	Drain time.Duration
	// Observer is called for each decision on a write, and for ranges that open and close here. Many goroutines call it at the same
	// time, while the request waits, so it must be fast, and must not call the guard. It may be nil.
	Observer func(Event)
	// Limiter makes the interceptors and Handler shed overload by importance. A request passes it before the guard checks the permit,
	// so a request that waits delays no freeze. A held request gives up its place. With nil, there is no limit.
	Limiter *shed.Limiter
	// Ready returns why the workload can't serve a request now, or nil. Handler and the unary interceptor call it for each request, and
	// treat an error like a freeze. Call Guard.Recheck when its result changes. It may be nil.
	Ready func() error
	// Dial may be nil.
	Dial stream.Dialer
	// Log may be nil.
	Log *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer

	// broken is used only by tests.
	broken breakage
	// paused is used only by tests. It is called after the map is read and before the write is counted.
	paused func()
}

// Validate checks the configuration.
func (c Config) Validate() error {
	switch {
	case len(c.Cells) == 0:
		return errors.New("guard: cells: are required")
	case c.Service == "":
		return errors.New("guard: service: is required")
	case c.Name == "":
		return errors.New("guard: name: is required")
	case c.Center == "":
		return errors.New("guard: center: is required")
	case len(c.Relays) == 0:
		return errors.New("guard: relays: are required")
	case c.Every < 0:
		return fmt.Errorf("guard: every: %s: must not be negative", c.Every)
	case c.Drain < 0:
		return fmt.Errorf("guard: drain: %s: must not be negative", c.Drain)
	}
	for _, cell := range c.Cells {
		if unit, center, _ := strings.Cut(cell, "."); unit == "" || center != c.Center {
			return fmt.Errorf("guard: cells: %q: must be <unit>.%s, since the guard is in center %s", cell, c.Center, c.Center)
		}
	}
	return nil
}

// Guard refuses the writes to a workload that its cell may not accept now.
type Guard struct {
	cfg    Config
	client *stream.Client
	rules  *stream.RulesClient
	wakes  chan struct{}

	// state contains everything that Check reads. Only a goroutine that holds mu may replace it.
	state atomic.Pointer[state]
	// closing says that a freeze waits for writes in progress, so that the guard must send a request when they have ended.
	closing atomic.Bool
	// idle gets a value, while the guard drains, when a shard has no more writes in progress.
	idle chan struct{}
	// keyless says that a writer has shown no key since the state was last replaced.
	keyless atomic.Bool
	// followers and room have their own locks.
	followers followers
	room      waitingRoom

	mu sync.Mutex
	// tables contains the routing rules. It is nil before the first ones.
	tables *route.Tables
	// received is the message from which tables was compiled. It is nil if a later one was ignored.
	received *permitpb.RulesResponse
	// taken is the last message that was compiled into tables.
	taken *permitpb.RulesResponse
	// newRules is closed and replaced when tables changes.
	newRules chan struct{}
	// reported contains the freezes in the last request.
	reported []uint64
	// doors contains the ranges that were reported to Observer as open.
	doors map[door]bool
	// ending fires when the first permit of an open range ends.
	ending   *time.Timer
	refusals refusals
}

// state contains everything that a decision needs. It is immutable.
type state struct {
	// methods are the methods of the service. Before the first rules it is nil, so that every method is a write.
	methods *route.Methods
	// own is the map of the service's Unitization, or nil if it is unknown.
	own *owned
	// all contains the maps by Unitization.
	all map[string]*owned
	// draining says that the guard admits no more writes, for good.
	draining bool
	// hold is how long a request may wait, and storeless says that the unit of the guard's first cell has no Store.
	hold      time.Duration
	storeless bool
	marks
}

// New fails if the configuration is invalid.
func New(cfg Config) (*Guard, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Clock == nil {
		cfg.Clock = permit.SystemClock()
	}
	if cfg.Drain == 0 {
		cfg.Drain = defaultDrain
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Log = cfg.Log.With("cluster", cfg.Cluster, "center", cfg.Center, "cell", strings.Join(cfg.Cells, " "))
	cfg.Cells = slices.Clone(cfg.Cells)
	g := &Guard{cfg: cfg, wakes: make(chan struct{}, 1), idle: make(chan struct{}, 1), doors: map[door]bool{},
		ending: time.NewTimer(time.Hour), newRules: make(chan struct{})}
	g.room.exit = rate.NewLimiter(releasedPerSecond, releasedAtOnce)
	g.state.Store(&state{})
	var err error
	g.client, err = stream.NewClient(stream.ClientConfig{
		Peers: cfg.Relays, Holder: holder{g}, Clock: cfg.Clock, Every: cfg.Every, Dial: cfg.Dial, Log: cfg.Log,
		Metrics: cfg.Metrics,
		Open: &permitpb.Open{
			Holder: permitpb.Holder_HOLDER_GUARD, Name: cfg.Name, Cluster: cfg.Cluster, Center: cfg.Center, Cells: cfg.Cells, MarksFor: cfg.Service,
		},
	})
	if err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	g.rules, err = stream.NewRulesClient(stream.RulesConfig{
		Peers: cfg.Relays, Take: g.takeRules, KeyForms: keyForms(), Dial: cfg.Dial, Log: cfg.Log,
	})
	if err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	g.register(cfg.Metrics)
	return g, nil
}

// Run keeps the permit until ctx ends. Then it drains: it refuses new writes, waits for those in progress, and tells the relay that
// it has given up its rights. After that, the guard refuses all writes for good. Stop the workload's server only after Run has
// returned. Until then, clients get refusals, after which they use another cell, instead of broken connections.
func (g *Guard) Run(ctx context.Context) error {
	// Keep getting permits while writes are in progress, so that a freeze is acknowledged when they have ended.
	held, release := context.WithCancel(context.WithoutCancel(ctx))
	defer release()
	var wg sync.WaitGroup
	var held1, rules error
	wg.Go(func() { held1 = g.client.Run(held) })
	wg.Go(func() { rules = g.rules.Run(held) })
	wg.Go(func() { g.watchDoors(held) })
	wg.Go(func() { g.sweepStreams(held) })
	<-ctx.Done()
	g.drain()
	release()
	wg.Wait()
	return errors.Join(unlessDone(held1), unlessDone(rules))
}

func unlessDone(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// drain refuses new writes and waits for those in progress.
func (g *Guard) drain() {
	g.mu.Lock()
	s := *g.state.Load()
	s.draining = true
	g.replace(&s)
	g.tellDoors(g.cfg.Clock.Now())
	g.mu.Unlock()
	late := time.NewTimer(g.cfg.Drain)
	defer late.Stop()
	for g.InFlight() > 0 {
		select {
		case <-g.idle:
		case <-late.C:
			g.cfg.Log.Warn("some writes have not ended, so the guard keeps its permit until that ends", "writes", g.InFlight())
			return
		}
	}
}

// InFlight returns the number of writes in progress.
func (g *Guard) InFlight() int64 {
	var n int64
	for _, m := range g.state.Load().all {
		for i := range m.counts {
			n += m.counts[i].flight.Load()
		}
	}
	return n
}

// Ready returns an error while the guard refuses every request, because it has neither rules nor a map for its service. It doesn't depend on a
// valid permit, because reads need none.
func (g *Guard) Ready() error {
	if s := g.state.Load(); s.methods == nil && s.own == nil {
		return fmt.Errorf("the guard refuses all requests, because no relay has sent a Unitization with the service %q", g.cfg.Service)
	}
	return nil
}

// Status returns the state of the guard's permit, for operators.
func (g *Guard) Status() stream.ClientStatus { return g.client.Status() }

// replace makes s the state. The caller must hold mu.
func (g *Guard) replace(s *state) {
	s.own = nil
	var table *route.Table
	if g.tables != nil {
		table = g.tables.Service(g.cfg.Service)
	}
	switch {
	case table != nil:
		s.methods, s.own = table.Methods(g.cfg.Service), s.all[table.Unitization()]
	case len(s.all) == 1:
		// The right to write must not depend on routing rules. If there is only one map, it belongs to the service.
		for _, m := range s.all {
			s.own = m
		}
		if g.tables != nil {
			table = g.tables.Unitization(s.own.unitization)
		}
	}
	g.refreshMarks(&s.marks, table)

	s.hold, s.storeless = 0, false
	for _, rules := range g.taken.GetRules() {
		if table != nil && rules.GetUnitization() == table.Unitization() {
			unit, _, _ := strings.Cut(g.cfg.Cells[0], ".")
			s.hold = time.Duration(rules.GetHoldMs()) * time.Millisecond
			s.storeless = slices.Contains(rules.GetStorelessUnits(), unit)
		}
	}

	g.state.Store(s)
	g.Recheck()
}

// takeRules receives the routing rules from the relay. Invalid rules only end a load test.
func (g *Guard) takeRules(r *permitpb.RulesResponse) {
	g.mu.Lock()
	defer g.mu.Unlock()
	tables := nextTables(g.tables, r, g.cfg.Log)
	if tables == g.tables {
		g.received = nil
	} else {
		close(g.newRules)
		g.tables, g.received, g.newRules = tables, r, make(chan struct{})
		g.taken = r
	}
	s := *g.state.Load()
	s.methods = nil
	g.replace(&s)
}
