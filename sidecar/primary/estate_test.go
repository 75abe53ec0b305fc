package primary

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/xds-relay/members"
)

// patience limits every wait. The machine may be busy.
const patience = 2 * time.Minute

// estate has the store orders with the members a and b, a relay's service Members, and a workload. They use their real protocols.
type estate struct {
	testing.TB
	authority *ca.Authority
	intent    *feed.Log
	relay     *grpc.Server
	a, b      *site
	cfg       Config
	shadow    *v1alpha1.StoreShadow
}

func newEstate(t testing.TB) *estate {
	t.Helper()
	e := &estate{TB: t}
	var err error
	e.authority, err = ca.Create("pentad.test", time.Hour)
	e.must(err)
	feeds, err := feed.OpenSet("", feed.Options{})
	e.must(err)
	e.intent = feeds.Log(feed.IntentID)
	_, err = e.intent.Begin(1, nil)
	e.must(err)
	e.relay = grpc.NewServer(e.issue(identity.RoleRelay, "hz-a/relay").ServerOptions(identity.RoleWorkload)...)
	members.Register(e.relay, feeds)
	address := loopback.Address(t)
	listener := loopback.Listen(t, address)
	e.start(func(ctx context.Context) {
		context.AfterFunc(ctx, e.relay.Stop)
		_ = e.relay.Serve(listener)
	})
	own := e.issue(identity.RoleWorkload, "shop")
	conn, err := peering.Dial(address, own.Client(identity.RoleRelay), nil)
	e.must(err)
	t.Cleanup(func() { _ = conn.Close() })
	e.cfg = Config{
		Store: Store{Name: "orders", Listen: loopback.Address(t)}, Folder: t.TempDir(), Identity: own, Log: slog.New(slog.DiscardHandler),
		Relay: func() grpc.ClientConnInterface { return conn },
	}
	e.cfg.Store.Wait.Duration = patience
	e.a, e.b = e.newSite("a"), e.newSite("b")
	e.a.set(open(1))
	e.b.set(closed(1))
	e.declare(e.a, e.b)
	return e
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

// start calls run in a goroutine. It stops at the end of the test, or earlier by calling stop.
func (e *estate) start(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	e.Cleanup(stop)
	return stop
}

func (e *estate) issue(role identity.Role, name string) *identity.Source {
	dir := e.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	e.must(e.authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}, Validity: time.Hour}, files))
	source, err := identity.Load(files)
	e.must(err)
	return source
}

// declare writes the Store into the relay's intent.
func (e *estate) declare(sites ...*site) {
	store := v1alpha1.Store{Spec: v1alpha1.StoreSpec{Shadow: e.shadow}}
	for _, s := range sites {
		store.Spec.Members = append(store.Spec.Members, v1alpha1.StoreMember{Center: s.Name, MySQL: &v1alpha1.DatabaseDriver{Address: s.Address, Keeper: s.member.Keeper}})
	}
	value, err := json.Marshal(store)
	e.must(err)
	_, err = e.intent.Commit(feed.Change{Kind: v1alpha1.KindStore, Key: "orders", Value: value})
	e.must(err)
}

// forwarder starts a Forwarder.
func (e *estate) forwarder() (f *Forwarder, stop func()) {
	e.cfg.Listener, e.cfg.Metrics = loopback.Listen(e, e.cfg.Store.Listen), NewMetrics(prometheus.NewRegistry())
	f = New(e.cfg)
	f.askEvery = 20 * time.Millisecond
	return f, e.start(func(ctx context.Context) { _ = f.Run(ctx) })
}

func (e *estate) eventually(what string, holds func() bool) {
	e.Helper()
	await.Poll{Within: patience, Every: 2 * time.Millisecond}.Must(e, what, holds)
}

// site is a member. Its database sends the member's name, and then echoes its input. Its keeper reports the role that the test sets.
type site struct {
	link.Keeper // only Role is called
	member
	stopKeeper, stopDatabase func()

	mu      sync.Mutex
	role    link.Role
	changed chan struct{}
}

func (e *estate) newSite(name string) *site {
	s := &site{member: member{name, loopback.Address(e), loopback.Address(e)}, changed: make(chan struct{})}
	e.startKeeper(s, name)
	e.startDatabase(s)
	return s
}

// startKeeper starts a site's keeper with the certificate of the member called as.
func (e *estate) startKeeper(s *site, as string) {
	server, err := link.NewServer(link.ServerConfig{
		Store: "orders", Member: as, Agent: "vm", Identity: e.issue(identity.RoleWorkload, link.Name("orders", as)), Keeper: s, Log: e.cfg.Log,
	})
	e.must(err)
	listener := loopback.Listen(e, s.member.Keeper)
	s.stopKeeper = e.start(func(ctx context.Context) { _ = server.Serve(ctx, listener) })
}

func (e *estate) startDatabase(s *site) {
	listener := loopback.Listen(e, s.Address)
	s.stopDatabase = e.start(func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = listener.Close() })
		var sessions sync.WaitGroup
		defer sessions.Wait()
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			sessions.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
				fmt.Fprintln(conn, s.Name)
				_, _ = io.Copy(conn, conn)
			})
		}
	})
}

func (s *site) Role() (link.Role, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.role, s.changed
}

func (s *site) set(role link.Role) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.role, s.changed = role, make(chan struct{})
}

// client is a connection of the application.
type client struct {
	*net.TCPConn
	e     *estate
	lines *bufio.Reader
}

func (e *estate) connect() *client { return e.connectTo(e.cfg.Store.Listen) }

func (e *estate) connectTo(address string) *client {
	conn, err := net.Dial("tcp", address)
	e.must(err)
	e.Cleanup(func() { _ = conn.Close() })
	e.must(conn.SetDeadline(time.Now().Add(patience)))
	return &client{conn.(*net.TCPConn), e, bufio.NewReader(conn)}
}

// gets checks the next line. An empty line stands for the end of the connection.
func (c *client) gets(want string) *client {
	c.e.Helper()
	got, err := c.lines.ReadString('\n')
	if strings.TrimSpace(got) != want || err != nil && err != io.EOF {
		c.e.Fatalf("got %q (%v), want %q", got, err, want)
	}
	return c
}

func (c *client) works() {
	c.e.Helper()
	fmt.Fprintln(c, "ping")
	c.gets("ping")
}
