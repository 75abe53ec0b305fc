package sample

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
)

// scheme is the scheme of the targets. Tests without a relay use addresses instead.
const scheme = "xds:///"

// Load is a client of every service, in one center.
type Load struct {
	cfg       LoadConfig
	listeners process.Listeners
	log       *slog.Logger
	cut       *cut.Cut
	targets   map[string]string
	// guards contains the client side of the guards, by service. Only services of units have one.
	guards   map[string]*guard.Client
	identity *identity.Source
	// watch is watchBalancers, which changes gRPC for the whole process. Tests with two clients in one process leave it out.
	watch    func(*record.Writer, *slog.Logger)
	counting atomic.Bool
	requests atomic.Uint64
	failed   atomic.Uint64
	summary  summary
}

// NewLoad takes a valid configuration, and opens the listener (see process.Listen), which Run closes. It also registers the address
// schemes of relays with this process's gRPC (see package bootstrap).
func NewLoad(cfg LoadConfig, log *slog.Logger) (_ *Load, err error) {
	ipv4.Register()
	l := &Load{
		cfg: cfg, log: log, targets: map[string]string{}, guards: map[string]*guard.Client{}, watch: watchBalancers,
	}
	if l.cut, err = cut.FromEnv(cfg.Place); err != nil {
		return nil, err
	}
	if err := l.openGuards(); err != nil {
		return nil, err
	}
	for _, name := range cfg.Services {
		l.targets[name] = scheme + fullName(name, cfg.Namespace)
		if cfg.Proxy != "" {
			l.targets[name] = "passthrough:///" + cfg.Proxy
		}
	}
	l.listeners, err = process.Listen(cfg.addresses())
	return l, err
}

// openGuards creates the client side for each service of units.
func (l *Load) openGuards() error {
	if len(l.cfg.Writes) == 0 {
		return nil
	}
	var err error
	if l.identity, err = identity.Load(l.cfg.Certificates); err != nil {
		return process.Usagef("certificates: %w", err)
	}
	for _, w := range l.cfg.Writes {
		l.guards[w.Service], err = guard.NewClient(guard.ClientConfig{
			Relays: peers(l.cfg.Relays, l.identity, identity.RoleRelay), Service: fullName(w.Service, l.cfg.Namespace),
			Patience: l.cfg.patience(), Dial: l.cut.Dialer(), Log: l.log,
		})
		if err != nil {
			return fmt.Errorf("service %s: %w", w.Service, err)
		}
	}
	return nil
}

// connect creates the channel to a service.
func (l *Load) connect(name string) (*grpc.ClientConn, error) {
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(window)}
	if l.cut != nil {
		options = append(options, grpc.WithContextDialer(l.cut.Dial))
	}
	if l.cfg.Proxy != "" {
		options = append(options, grpc.WithAuthority(fullName(name, l.cfg.Namespace)))
	}
	if g := l.guards[name]; g != nil {
		options = append(options, grpc.WithChainUnaryInterceptor(g.UnaryClientInterceptor(), countAttempts))
	}
	return grpc.NewClient(l.targets[name], options...)
}

// Run calls the services until ctx ends.
func (l *Load) Run(ctx context.Context) error {
	writer, err := l.record()
	if err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return writer.Run(ctx) })
	group.Go(func() error { return l.cut.Run(ctx, l.log) })
	if l.identity != nil {
		group.Go(func() error { return l.identity.Run(ctx, l.log) })
	}
	for _, g := range l.guards {
		group.Go(func() error { return g.Run(ctx) })
	}
	group.Go(func() error {
		return process.Admin{
			Listener: l.listeners[adminListener], Metrics: process.NewMetrics(), Ready: l.ready, Status: l.status, Log: l.log,
		}.Run(ctx)
	})
	if l.cfg.Summary {
		group.Go(func() error { l.summary.run(ctx, os.Stdout, l.cfg.Region); return nil })
	}
	group.Go(func() error { return l.call(ctx, writer) })
	return errors.Join(group.Wait(), writer.Close())
}

// record creates the file for this run. It returns nil if nothing should be recorded.
func (l *Load) record() (*record.Writer, error) {
	if l.cfg.Records == "" {
		return nil, nil
	}
	writer, err := createRecords(l.cfg.Records, l.cfg.Name)
	if err != nil {
		return nil, err
	}
	opened := record.Line{What: record.Opened, At: record.Now(), Client: l.cfg.Center, Region: l.cfg.Region, PID: os.Getpid()}
	if err := writer.Write(opened); err != nil {
		return nil, err
	}
	l.watch(writer, l.log)
	return writer, nil
}

// call creates the channels. It waits until each service was reached once, and has taken a write if it takes any, and then begins
// to count.
func (l *Load) call(ctx context.Context, writer *record.Writer) error {
	conns := map[string]*grpc.ClientConn{}
	defer func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}()
	for name := range l.targets {
		conn, err := l.connect(name)
		if err != nil {
			return fmt.Errorf("channel to %s: %w", name, err)
		}
		conns[name] = conn
		conn.Connect()
	}
	for name, conn := range conns {
		if !becomesReady(ctx, conn) {
			return nil // ctx has ended
		}
		l.log.Info("service reached", "service", name)
	}
	var streams []*writes
	for _, w := range l.cfg.Writes {
		stream := newWrites(l, w, conns[w.Service], writer)
		if !stream.begins(ctx) {
			return nil
		}
		l.log.Info("service takes writes", "service", w.Service)
		streams = append(streams, stream)
	}
	if err := writer.Write(record.Line{What: record.Ready, At: record.Now()}); err != nil {
		return err
	}
	l.counting.Store(true)
	var all sync.WaitGroup
	var err error
	for name, conn := range conns {
		if sale := l.cfg.Sale; sale != nil && sale.Service == name {
			all.Go(func() { err = l.shop(ctx, writer, conn) })
			continue
		}
		all.Go(func() {
			l.openLoop(ctx, l.cfg.rate(), func(n uint64) { l.one(writer, name, conn, n) })
		})
	}
	for _, stream := range streams {
		all.Go(func() { stream.run(ctx) })
	}
	if l.listeners[FrontListener] != nil {
		all.Go(func() { l.serveFront(ctx, conns["orders"]) })
	}
	all.Wait()
	return err
}

func becomesReady(ctx context.Context, conn *grpc.ClientConn) bool {
	for {
		state := conn.GetState()
		if state == connectivity.Ready {
			return true
		}
		if state == connectivity.Idle {
			conn.Connect()
		}
		if !conn.WaitForStateChange(ctx, state) {
			return false
		}
	}
}

// openLoop sends requests at the given rate, independent of the answers. It returns when the last request has ended.
func (l *Load) openLoop(ctx context.Context, rate float64, one func(n uint64)) {
	var requests sync.WaitGroup
	defer requests.Wait()
	ticker := time.NewTicker(time.Duration(float64(time.Second) / rate))
	defer ticker.Stop()
	for n := uint64(0); ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			requests.Go(func() { one(n) })
		}
	}
}

// one makes a request. The request has its own deadline and continues when the load generator stops, so that stopping causes no
// errors.
func (l *Load) one(writer *record.Writer, name string, conn *grpc.ClientConn, n uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), l.cfg.deadline())
	defer cancel()
	var to peer.Peer
	id := writer.Start(name, record.Now())
	origin, err := services()[name].call(ctx, conn, n, grpc.Peer(&to))
	line := record.Line{End: record.Now(), Center: origin.GetCenter(), Instance: origin.GetInstance()}
	if to.Addr != nil {
		line.Peer = to.Addr.String()
	}
	if l.cfg.Summary {
		l.summary.add(origin, err)
	}
	l.end(writer, id, line, err)
}

// end counts and records a request with its result.
func (l *Load) end(writer *record.Writer, id uint64, line record.Line, err error) {
	l.requests.Add(1)
	if err != nil {
		l.failed.Add(1)
		line.Code, line.Cause = status.Code(err).String(), cause(err, line.Peer != "")
		line.Error = status.Convert(err).Message()
	}
	writer.End(id, line)
}

func (l *Load) ready() error {
	if !l.counting.Load() {
		return errors.New("some services have not been reached yet")
	}
	return nil
}

func (l *Load) status() any {
	return map[string]any{"name": l.cfg.Name, "requests": l.requests.Load(), "failed": l.failed.Load()}
}
