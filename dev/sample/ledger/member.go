package ledger

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/fence/webhook"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	// tickEvery is how often the member checks its permit while it has to act on it. calmEvery is the longest interval otherwise.
	tickEvery = 50 * time.Millisecond
	calmEvery = time.Second
	// heartbeatEvery is the delay after which replicas learn what was acknowledged if no further write follows.
	heartbeatEvery = 100 * time.Millisecond
	// queued is the number of writes that may wait for their batch.
	queued = 4096
)

// Member is one member of a store.
type Member struct {
	cfg    Config
	log    *slog.Logger
	disk   *files
	client *stream.Client
	permit atomic.Pointer[permit.Permit]
	writes chan write

	mu   sync.Mutex
	core *core
	// news is closed and replaced after each change.
	news chan struct{}
	// failure is why the member must end; then failed is closed.
	failure error
	failed  chan struct{}
}

// New opens the member's directory, which Run closes. The member doesn't accept writes at first.
func New(cfg Config) (*Member, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Clock == nil {
		cfg.Clock = permit.SystemClock()
	}
	if cfg.Now == nil {
		cfg.Now = record.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	m := &Member{
		cfg: cfg, log: cfg.Log.With("store", cfg.Store, "center", cfg.Member),
		writes: make(chan write, queued), news: make(chan struct{}), failed: make(chan struct{}),
	}
	disk, entries, token, cut, err := openFiles(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("ledger %s of %s: %w", cfg.Member, cfg.Store, err)
	}
	disk.noSync = cfg.NoSync
	m.disk = disk
	if cut > 0 {
		m.log.Warn("cut an incomplete end off the log: it was never acknowledged", "bytes", cut, "entries", len(entries))
	}
	if err := m.assemble(entries, token); err != nil {
		return nil, errors.Join(err, disk.close())
	}
	return m, nil
}

func (m *Member) assemble(entries []entry, token uint64) (err error) {
	var peers []string
	for _, p := range m.cfg.Peers {
		peers = append(peers, p.Member)
	}
	m.core = newCore(m.cfg.Store, m.cfg.Member, peers, m.disk, entries, token)
	m.core.journal = &m.disk.journal
	m.core.asynchronous = m.cfg.Asynchronous
	m.core.now, m.core.broken, m.core.permit = m.cfg.Now, m.cfg.broken, m.held
	if m.cfg.gate == nil {
		m.client, err = stream.NewClient(stream.ClientConfig{
			Peers: m.cfg.Agents,
			Open: &permitpb.Open{
				Holder: permitpb.Holder_HOLDER_STORE, Name: m.cfg.Store + "." + m.cfg.Member, Center: m.cfg.Member,
				Stores: []string{m.cfg.Store},
			},
			Holder: holder{m}, Clock: m.cfg.Clock, Dial: m.cfg.Dial, Log: m.log,
		})
		if err != nil {
			return err
		}
	}
	started := Event{What: Started, At: m.cfg.Now(), Store: m.cfg.Store, Member: m.cfg.Member, Token: token}
	m.log.Info("ledger member opened", "token", token, "position", m.core.position().String())
	return m.disk.note(started)
}

// Run serves until ctx ends or the disk fails. After a disk failure nothing that the member reports is reliable, so its error must
// end the process. When Run returns, everything that it started has stopped.
func (m *Member) Run(ctx context.Context) error {
	// The member holds nothing for its callers, so it doesn't need to find out whether they are gone.
	options := append(peering.ServerOptions(), grpc.KeepaliveParams(keepalive.ServerParameters{}))
	if m.cfg.TLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(m.cfg.TLS)))
	}
	server := grpc.NewServer(options...)
	ledgerpb.RegisterLedgerServer(server, &service{member: m})
	ledgerpb.RegisterReplicationServer(server, &service{member: m})
	orders := &http.Server{Handler: webhook.NewHandler(driver{m}), ReadHeaderTimeout: time.Second}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return m.waitForFailure(ctx) })
	group.Go(func() error { return ignore(server.Serve(m.cfg.Listener), grpc.ErrServerStopped) })
	group.Go(func() error { return ignore(orders.Serve(m.cfg.WebhookListener), http.ErrServerClosed) })
	group.Go(func() error {
		<-ctx.Done()
		server.Stop()
		return orders.Close()
	})
	group.Go(func() error { m.batch(ctx); return nil })
	group.Go(func() error { m.tick(ctx); return nil })
	for _, p := range m.cfg.Peers {
		group.Go(func() error { m.lead(ctx, p); return nil })
	}
	if m.client != nil {
		group.Go(func() error { return m.client.Run(ctx) })
	}
	return errors.Join(group.Wait(), m.shut())
}

// errStopped is the error for handlers that run longer than Run: a server that stops closes its connections, but doesn't wait for
// handlers.
var errStopped = errors.New("the member has stopped")

// shut closes the files. No handler uses them at that moment or later.
func (m *Member) shut() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failure == nil {
		m.failure = errStopped
	}
	return m.disk.close()
}

func ignore(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

func (m *Member) waitForFailure(ctx context.Context) error {
	select {
	case <-ctx.Done():
		_ = m.do(func(c *core) { c.stepDown("the member stops"); c.refresh() })
		return nil
	case <-m.failed:
		return m.failure
	}
}

// look calls f to read the core. f may only change what the links have been sent.
func (m *Member) look(f func(*core)) (news <-chan struct{}, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failure != nil {
		return m.news, m.failure
	}
	f(m.core)
	return m.news, nil
}

// do calls f to change the core, and wakes everything that waits for changes. It returns an error only if the member must end.
func (m *Member) do(f func(*core)) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failure != nil {
		return m.failure
	}
	defer func() {
		switch failed := recover().(type) {
		case nil:
		case diskError:
			err = fmt.Errorf("ledger %s of %s: disk: %w", m.cfg.Member, m.cfg.Store, failed.err)
			m.failure = err
			close(m.failed)
		default:
			panic(failed)
		}
		close(m.news)
		m.news = make(chan struct{})
	}()
	f(m.core)
	m.core.refresh()
	return nil
}

// batch adds the waiting writes to the log, all at once.
func (m *Member) batch(ctx context.Context) {
	for {
		var all []write
		select {
		case <-ctx.Done():
			return
		case w := <-m.writes:
			all = append(all, w)
		}
		for more := true; more && len(all) < maxBatch; {
			select {
			case w := <-m.writes:
				all = append(all, w)
			default:
				more = false
			}
		}
		if err := m.do(func(c *core) { c.append(all) }); err != nil {
			for _, w := range all {
				w.done(result{err: fmt.Errorf("%w: %w", ErrUnknown, err)})
			}
		}
	}
}

// tick checks the permit regularly: it may name this member now, or have ended.
func (m *Member) tick(ctx context.Context) {
	timer := time.NewTimer(tickEvery)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		changes, left := false, time.Duration(0)
		if _, err := m.look(func(c *core) { changes, left = c.due(), c.permitted() }); err == nil && changes {
			_ = m.do((*core).tick)
		}
		switch {
		case changes || m.cfg.gate != nil: // a gate doesn't report changes
			timer.Reset(tickEvery)
		case left > 0:
			timer.Reset(min(left, calmEvery))
		default:
			timer.Reset(calmEvery)
		}
	}
}

// holder receives the permit from the agent's stream.
type holder struct{ *Member }

func (h holder) Granted(p *permit.Permit) {
	h.permit.Store(p)
	changes := false
	if _, err := h.look(func(c *core) { changes = c.due() }); err == nil && changes {
		_ = h.do((*core).tick)
	}
}

// Closed returns nothing: a store closes by orders, and at the end of its permit.
func (h holder) Closed() []uint64 { return nil }

func (h holder) Rendered() uint64 { return 0 }

// held returns the permit in the form that the core needs.
func (m *Member) held() (token uint64, left time.Duration, named bool) {
	if m.cfg.gate != nil {
		token, named = m.cfg.gate()
		return token, time.Second, named
	}
	p := m.permit.Load()
	if p == nil {
		return 0, 0, false
	}
	for _, s := range p.Stores {
		if s.GetStore() == m.cfg.Store {
			return s.GetToken(), p.Left(m.cfg.Clock.Now()), s.GetPrimary() == m.cfg.Member
		}
	}
	return 0, 0, false
}
