package primary

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/xds-relay/members/memberspb"
)

// Config configures a Forwarder. All fields except Listener and Changed are required.
type Config struct {
	Store Store
	// Listener is bound to Store.Listen. Run closes it. Without one, the Forwarder only follows the primary.
	Listener net.Listener
	// Folder must exist. The Forwarder keeps the file store-NAME.json there.
	Folder string
	// Relay returns the connection to the relay that answered last.
	Relay    func() grpc.ClientConnInterface
	Identity *identity.Source
	Metrics  *Metrics
	Log      *slog.Logger
	// Changed is called when connections begin to go elsewhere. It must not block, or call the Forwarder.
	Changed func()
}

// Forwarder forwards the connections of one store.
type Forwarder struct {
	cfg     Config
	log     *slog.Logger
	metrics storeMetrics
	// askEvery is the constant of that name, except in tests.
	askEvery time.Duration
	// unsaved has a value when the choice has changed.
	unsaved     chan struct{}
	connections atomic.Int64
	// used says that a client has connected since the start, or since Forget.
	used atomic.Bool
	// addressless is the result of Addressless.
	addressless atomic.Bool
	// gaveUp is when a client last waited for the primary in vain. It is nil once another has reached it.
	gaveUp atomic.Pointer[time.Time]

	mu     sync.Mutex
	choice choice
	// roles has the members whose keepers answer. silent has the error of each other keeper, once it has been tried.
	roles  map[string]link.Role
	silent map[string]error
	// unknown says why the relay's last answer had no members.
	unknown error
	route   *route
	// shadow is nil unless the relay's last answer had one.
	shadow *memberspb.Shadow
}

// route says where connections go. When that changes, its context ends, and a new route replaces it.
type route struct {
	// to is the zero member while connections must wait.
	to     member
	ctx    context.Context
	cancel context.CancelFunc
}

func newRoute(to member) *route {
	ctx, cancel := context.WithCancel(context.Background())
	return &route{to, ctx, cancel}
}

// New returns a Forwarder that begins with the members on disk.
func New(cfg Config) *Forwarder {
	cfg.Store.Wait.Duration = cmp.Or(cfg.Store.Wait.Duration, defaultWait)
	cfg.Store.MaxConnections = cmp.Or(cfg.Store.MaxConnections, cfg.Store.defaultConnections())
	f := &Forwarder{
		cfg: cfg, log: cfg.Log.With("store", cfg.Store.Label()), metrics: cfg.Metrics.of(cfg.Store.Label()), askEvery: askEvery, unsaved: make(chan struct{}, 1),
		roles: map[string]link.Role{}, silent: map[string]error{}, unknown: errors.New("no relay has answered yet"), route: newRoute(member{}),
	}
	var err error
	if f.choice, err = load(f.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn("can't read the store's members from disk, so connections wait for a relay", "file", f.path(), "error", err)
	}
	return f
}

func (f *Forwarder) path() string { return f.cfg.Store.fileIn(f.cfg.Folder) }

func (s Store) fileIn(folder string) string { return filepath.Join(folder, "store-"+s.Label()+".json") }

// SavedToken returns the highest token that the Forwarder with this folder has seen, or 0. The Forwarder may run in another process.
func (s Store) SavedToken(folder string) uint64 {
	c, _ := load(s.fileIn(folder))
	return c.Token
}

func load(path string) (c choice, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err == nil {
		err = checkMembers(c.Members)
	}
	if err != nil {
		return choice{}, err
	}
	return c, nil
}

// Run forwards connections until ctx ends. It then closes all of them.
func (f *Forwarder) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	workers.Go(func() { f.follow(ctx) })
	if f.cfg.Listener != nil {
		workers.Go(func() { f.accept(ctx, &workers) })
	}
	for {
		select {
		case <-f.unsaved:
			f.save()
		case <-ctx.Done():
			workers.Wait()
			if len(f.unsaved) > 0 {
				f.save()
			}
			return nil
		}
	}
}

// save writes the choice to disk. Connections don't wait for that.
func (f *Forwarder) save() {
	f.mu.Lock()
	data, err := json.Marshal(f.choice)
	f.mu.Unlock()
	if err == nil {
		err = process.ReplaceFile(f.path(), data, 0o600)
	}
	if err != nil {
		f.log.Error("can't write the store's members to disk, so a restart may need a relay", "error", err)
	}
}

// update calls change with the lock held, and then chooses the primary again.
func (f *Forwarder) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.choice
	change()
	f.choice = f.choice.withRoles(f.roles)
	if !f.choice.equal(before) {
		select {
		case f.unsaved <- struct{}{}:
		default:
		}
	}
	f.metrics.keepers.Set(float64(len(f.roles)))
	to := f.choice.primary()
	// After a start, an old primary may answer first. So a new route waits until each keeper has answered or failed once.
	if to != f.route.to && len(f.roles)+len(f.silent) < len(f.choice.Members) {
		to = member{}
	}
	if f.cfg.Store.Shadow && f.shadow == nil {
		to = member{}
	} else if f.cfg.Store.Shadow && f.shadow.GetAddress() != "" {
		to = member{Name: "shadow", Address: f.shadow.GetAddress()}
	}
	if to == f.route.to {
		return
	}
	f.route.cancel()
	f.route = newRoute(to)
	if f.cfg.Changed != nil {
		f.cfg.Changed()
	}
	if to == (member{}) {
		f.metrics.open.Set(0)
		f.log.Warn("no member is open, so connections wait", "token", f.choice.Token)
		return
	}
	f.metrics.open.Set(1)
	f.log.Info("connections go to the primary", "center", to.Name, "address", to.Address, "token", f.choice.Token)
}

func (f *Forwarder) currentRoute() *route {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.route
}

// HasPrimary reports whether new connections go to a member at once.
func (f *Forwarder) HasPrimary() bool { return f.currentRoute().to != member{} }

// Addressless reports whether a relay has said that the Store's driver declares no addresses, as the driver webhook doesn't.
func (f *Forwarder) Addressless() bool { return f.addressless.Load() }

// Unreachable reports whether the last client, a short while ago, has waited for the primary in vain.
func (f *Forwarder) Unreachable() bool {
	at := f.gaveUp.Load()
	return at != nil && time.Since(*at) < failureCounts
}

// Forget makes Used and Unreachable speak only of later clients.
func (f *Forwarder) Forget() {
	f.used.Store(false)
	f.gaveUp.Store(nil)
}

// Used reports whether a client has connected since the start, or since Forget.
func (f *Forwarder) Used() bool { return f.used.Load() }

// Ready returns an error until the members are known. It doesn't depend on a primary, or each switchover would make all pods unready.
func (f *Forwarder) Ready() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.choice.Members) == 0 && !f.cfg.Store.Shadow { // real users need no shadow
		return fmt.Errorf("the members of store %s are not known: %w", f.cfg.Store.Name, f.unknown)
	}
	return nil
}

// Status describes a Forwarder on the sidecar's status page.
type Status struct {
	Name   string `json:"name"`
	Listen string `json:"listen"`
	// Primary is the center of the member that gets new connections. It is missing while they wait.
	Primary string `json:"primary,omitempty"`
	// Token is the highest token that a keeper has reported.
	Token       uint64         `json:"token,string"`
	Connections int64          `json:"connections"`
	Members     []MemberStatus `json:"members"`
	// Problem says why the relay doesn't confirm the members. The last known members stay in use.
	Problem string `json:"problem,omitempty"`
}

// MemberStatus is what a member's keeper reports.
type MemberStatus struct {
	Center  string `json:"center"`
	Address string `json:"address"`
	Open    bool   `json:"open"`
	Token   uint64 `json:"token,string"`
	// Problem says why the keeper doesn't answer. Open and Token then mean nothing.
	Problem string `json:"problem,omitempty"`
}

// Status returns the current state.
func (f *Forwarder) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := Status{Name: f.cfg.Store.Label(), Listen: f.cfg.Store.Listen, Primary: f.route.to.Name, Token: f.choice.Token, Connections: f.connections.Load()}
	if f.unknown != nil {
		s.Problem = f.unknown.Error()
	} else if f.cfg.Store.Shadow && f.shadow == nil {
		s.Problem = "the Store declares no shadow: set its spec.shadow"
	}
	for _, m := range f.choice.Members {
		role, answers := f.roles[m.Name]
		one := MemberStatus{Center: m.Name, Address: m.Address, Open: role.Open, Token: role.Token}
		if !answers {
			one.Problem = cmp.Or(f.silent[m.Name], errors.New("the keeper has not answered yet")).Error()
		}
		s.Members = append(s.Members, one)
	}
	return s
}
