package sidecar

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

const (
	east, west = "rz01.east", "rz01.west"
	// asRun makes the test's executable run the program in its arguments. Its value is the configuration.
	asRun = "PENTAD_TEST_RUN"
)

var eventually = await.Poll{Within: patience, Every: 2 * time.Millisecond}.Must

func TestMain(m *testing.M) {
	Main()
	if text, ok := os.LookupEnv(asContainer); ok {
		runAsContainer(text)
	}
	if text, ok := os.LookupEnv(asRun); ok {
		var config Config
		if err := json.Unmarshal([]byte(text), &config); err != nil {
			panic(err)
		}
		_, err := RunProgram(context.Background(), config, Program{Command: os.Args[1:]}, slog.New(slog.DiscardHandler))
		panic(err) // the test kills this process before
	}
	m.Run()
}

// unit is a relay for one unit with one shard, hold and isolation Keep. The test moves it between east, where it begins, and west.
type unit struct {
	*place
	leasepb.UnimplementedLeasesServer
	journalPath string

	mu       sync.Mutex
	owned    *permitpb.Range
	sessions map[*holderSession]bool
	lease    *leasepb.Lease
	// noServers makes all calls about leases fail, and permits end. storeless takes the Store from the unit, and stops
	// gives it isolation Stop.
	noServers, storeless, stops bool
}

// holderSession is the stream of one guard.
type holderSession struct {
	unit   *unit
	cell   string
	hints  chan struct{}
	closed []uint64
}

func newUnit(t *testing.T) *unit {
	t.Helper()
	address := loopback.Address(t)
	u := &unit{place: newPlace(t, address), journalPath: filepath.Join(t.TempDir(), "journal"), sessions: map[*holderSession]bool{}}
	u.owned = &permitpb.Range{Unit: "rz01", Cells: []string{east}, Since: 1}

	permits, err := stream.NewServer(stream.ServerConfig{
		Grantor:   u,
		Authorize: func(context.Context, *permitpb.Open) error { return nil },
		Rules:     u.rules,
	})
	u.must(err)
	own, err := identity.Load(u.issue(identity.RoleRelay, "east/relay-1"))
	u.must(err)

	server := grpc.NewServer(identity.ServerOptions(own.ServerCredentials(identity.RoleWorkload))...)
	permitpb.RegisterPermitsServer(server, permits)
	leasepb.RegisterLeasesServer(server, u)
	listener := loopback.Listen(t, address)
	go func() { _ = server.Serve(listener) }() // it ends with the test
	t.Cleanup(server.Stop)
	return u
}

func (u *unit) must(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

func (u *unit) locked(do func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	do()
}

func (u *unit) rules() (*permitpb.RulesResponse, <-chan struct{}) {
	rules := &permitpb.Rules{Unitization: "shop", Shards: 1, HoldMs: 120_000, Services: []*permitpb.Service{{Name: "shop"}}}
	u.locked(func() {
		if u.storeless {
			rules.StorelessUnits = []string{"rz01"}
		}
	})
	return &permitpb.RulesResponse{Rules: []*permitpb.Rules{rules}}, nil
}

func (u *unit) Open(_ context.Context, open *permitpb.Open) (permit.Lease, error) {
	s := &holderSession{unit: u, cell: open.GetCells()[0], hints: make(chan struct{}, 1)}
	u.locked(func() { u.sessions[s] = true })
	return s, nil
}

func (s *holderSession) Hints() <-chan struct{} { return s.hints }

func (s *holderSession) Close() { s.unit.locked(func() { delete(s.unit.sessions, s) }) }

func (s *holderSession) Answer(_ context.Context, ask *permitpb.Ask) (*permitpb.Answer, error) {
	s.unit.mu.Lock()
	defer s.unit.mu.Unlock()

	if s.unit.noServers {
		return nil, status.Error(codes.Unavailable, "no server answers")
	}

	s.closed = ask.GetClosed()
	owned := s.unit.owned
	m := &permitpb.Map{Unitization: "shop", Shards: 1, Epoch: owned.Since, Keep: !s.unit.stops, Ranges: []*permitpb.Range{owned}}
	return &permitpb.Answer{Number: ask.GetNumber(), Revision: owned.Since, HoldsNs: int64(5 * time.Second), Maps: []*permitpb.Map{m}}, nil
}

// Call applies the rules of the servers to the unit's only lease.
func (u *unit) Call(_ context.Context, r *leasepb.Request) (*leasepb.Response, error) {
	u.mu.Lock()
	defer u.mu.Unlock()

	owns := func(cell string) bool { return slices.Contains(slices.Concat(u.owned.Cells, u.owned.Left), cell) }
	switch {
	case u.noServers:
		return nil, status.Error(codes.Unavailable, "no server answers")
	case r.GetAction() == leasepb.Action_ACTION_READ:
		return &leasepb.Response{Lease: u.lease, HolderActive: owns(u.lease.GetCell()), NowUnixMs: time.Now().UnixMilli()}, nil
	}

	facts := joblease.Facts{Version: []byte(rand.Text()[:16]), At: time.Now(), Owns: owns(r.GetCell()), Open: !u.owned.Frozen}
	next, err := joblease.Apply(u.lease, r, facts)
	if err != nil {
		return &leasepb.Response{Refusal: err.Error()}, nil
	}
	u.lease = next
	return &leasepb.Response{}, nil
}

func (u *unit) currentLease() (lease *leasepb.Lease) {
	u.locked(func() { lease = u.lease })
	return lease
}

func (u *unit) tell(next *permitpb.Range) {
	u.mu.Lock()
	defer u.mu.Unlock()

	next.Unit, next.Since = "rz01", u.owned.Since+1
	u.owned = next
	for s := range u.sessions {
		select {
		case s.hints <- struct{}{}:
		default:
		}
	}
}

func (u *unit) freeze() { u.tell(&permitpb.Range{Frozen: true, Left: []string{east}}) }

func (u *unit) openIn(cell string) { u.tell(&permitpb.Range{Cells: []string{cell}}) }

// drained reports whether all guards in east have acknowledged the freeze.
func (u *unit) drained() bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	for s := range u.sessions {
		if s.cell == east && !slices.Contains(s.closed, u.owned.Since) {
			return false
		}
	}
	return true
}

// configFor returns the configuration of an instance.
func (u *unit) configFor(cell string, run Run) Config {
	return Config{
		Relays:       u.config.Relays,
		DataDir:      u.TempDir(),
		Certificates: u.issue(identity.RoleWorkload, "cell/"+cell),
		Guard:        &Guard{Service: "shop"},
		Listen:       Listen{Admin: loopback.Address(u)},
		Run:          &run,
	}
}

// script returns a command in which note writes a line to the journal.
func (u *unit) script(text string) []string {
	return []string{"sh", "-c", `note() { echo "$*" >>"$0"; }; ` + text, u.journalPath}
}

// daemon returns a command that notes its start, and its stop after SIGTERM.
func (u *unit) daemon(name string) Program {
	return Program{Command: u.script(`trap "note stop ` + name + `; exit 0" TERM; (note start ` + name + `; exec sleep 600) & wait`)}
}

func (u *unit) journal() string {
	text, _ := os.ReadFile(u.journalPath)
	return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", ", ")
}

func (u *unit) awaitJournal(want string) {
	u.Helper()
	if !(await.Poll{Within: patience, Every: 2 * time.Millisecond}).True(func() bool { return len(u.journal()) >= len(want) }) ||
		u.journal() != want {
		u.Fatalf("the journal has %q, want %q", u.journal(), want)
	}
}

// running is a call of RunProgram.
type running struct {
	*unit
	config  Config
	signals chan os.Signal
	// stop is like SIGTERM for pentad run.
	stop func()
	done chan struct{}

	exit int
	err  error
}

func (u *unit) run(config Config, p Program) *running {
	ctx, stop := context.WithCancel(context.Background())
	r := &running{unit: u, config: config, signals: make(chan os.Signal, 1), stop: stop, done: make(chan struct{})}
	p.Signals = r.signals

	go func() {
		defer close(r.done)
		r.exit, r.err = RunProgram(ctx, config, p, slog.New(slog.NewTextHandler(u.Output(), nil)).With("instance", config.Run.Instance))
	}()
	u.Cleanup(func() {
		select {
		case r.signals <- syscall.SIGKILL: // it saves the wait for callers
		default:
		}
		stop()
		<-r.done
	})
	return r
}

func (r *running) result() (int, error) {
	r.Helper()
	select {
	case <-r.done:
	case <-time.After(patience):
		r.Fatal("RunProgram has not returned")
	}
	return r.exit, r.err
}

func (r *running) wantExit(want int) {
	r.Helper()
	if got, err := r.result(); got != want || err != nil {
		r.Fatalf("got status %d, %v, want %d", got, err, want)
	}
}
