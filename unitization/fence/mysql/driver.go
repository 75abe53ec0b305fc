package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// halt ends all commits at once, and shutdown stops the server cleanly.
	halt, shutdown = syscall.SIGKILL, syscall.SIGTERM
	// tick is the time between two looks while writes are refused.
	tick = 2 * time.Millisecond
	// answerLimit is how long a step waits for an answer that a healthy server gives at once.
	answerLimit = 5 * time.Second
	// stepSchema is the default database of the sessions of steps. It tells them from the sessions of Status and Inspect in the process list.
	stepSchema = "information_schema"
)

// Driver drives one member. It implements fence.Database.
type Driver struct {
	config Config
	pings  family.Probe
	site   fence.Site
	allow  outbound.AllowList
	faults faults

	noting sync.Mutex
	// startedClosed says that the server has been closed since Prepare started it, and opened that this Driver has opened it since.
	// Neither is set if the Driver has found the server running.
	startedClosed, opened atomic.Bool
	spares                chan *session
	progress              atomic.Pointer[progress]
	turnLimit             time.Duration
	relay                 family.RelayMeter
	stalls                family.StallMeter
	ownStart              ownStart
	lag                   lagMeter
	logins                family.Logins
}

var _ fence.Database = (*Driver)(nil)

// faults break rules of stores in tests.
type faults struct {
	ignoreRelayLog planted.Fault // rule 9
	keepSemiSync   planted.Fault // rule 10
	killLeaderSoon planted.Fault // rule 10
	startOpen      planted.Fault // rule 11
	alwaysTruncate planted.Fault // rule 11
	skipReclaim    planted.Fault // rule 11
}

// New returns the driver for a member. It doesn't connect to the server.
func New(config Config, site fence.Site) (*Driver, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if site.Server == nil || len(site.Command) == 0 {
		return nil, errors.New("the driver mysql starts its server itself: add the command, as in pentad keeper --config FILE -- mariadbd")
	}
	allow, err := outbound.ParseAllowList(config.Allow)
	if err != nil {
		return nil, err
	}
	config.User, site.Log = cmp.Or(config.User, "pentad"), cmp.Or(site.Log, slog.New(slog.DiscardHandler))
	return &Driver{config: config, site: site, allow: allow, spares: make(chan *session, spareCount), turnLimit: turnLimit}, nil
}

// Status implements fence.Database. The position covers what the member has applied. After Fence, that includes its relay log.
func (d *Driver) Status(ctx context.Context) (open bool, at fence.Position, err error) {
	// A Fence beside this call may end its session.
	for range 3 {
		var v view
		if v, err = d.lookOnce(ctx); err == nil {
			return v.open, v.position(), nil
		}
	}
	return false, at, err
}

func (d *Driver) lookOnce(ctx context.Context) (view, error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return view{}, err
	}
	defer s.close()
	n, _ := d.notes() // the keeper must see an open member also if the notes are damaged
	v, err := s.look(ctx)
	v, _ = n.Origin.judge(v, nil)
	return v, err
}

// run is a step that has a session with the member's server.
type run struct {
	*Driver
	fence.Step
	db        *session
	sessionID uint64
	// stopWatching ends watchLocks.
	stopWatching func()
}

func (d *Driver) begin(ctx context.Context, step fence.Step) *run {
	if step.Doing == nil {
		step.Doing = func(string, string) {}
	}
	r := &run{Driver: d, Step: step}
	r.stopWatching = r.watchLocks(ctx)
	return r
}

func (r *run) end() {
	r.stopWatching()
	r.disconnect()
}

// step starts the server if necessary, connects to it, and calls do.
func (d *Driver) step(ctx context.Context, step fence.Step, do func(*run, context.Context) error) error {
	r := d.begin(ctx, step)
	defer r.end()
	if err := r.connect(ctx); err != nil {
		return err
	}
	return do(r, ctx)
}

func (r *run) disconnect() {
	if r.db != nil {
		r.db.close()
		r.db = nil
	}
}

// connect waits for the server, and removes what an interrupted step has left behind.
func (r *run) connect(ctx context.Context) error {
	r.disconnect()
	if r.site.Server.PID() == 0 {
		r.Doing("start", "")
		if err := r.site.Server.Start(ctx); err != nil {
			return err
		}
	}
	err := r.awaitServer(ctx)
	if err == nil {
		err = r.checkServer(ctx)
	}
	if err == nil {
		err = r.endEarlierSteps(ctx)
	}
	if err == nil {
		return r.finishCopy(ctx)
	}
	if ctx.Err() == nil && r.mustClose() {
		r.site.Log.Warn("ending the server, because it may be open and the driver can't use it", "error", err)
		return r.restart(ctx, halt)
	}
	return err
}

// mustClose reports whether the server may be open, although the step is one that closes it.
func (r *run) mustClose() bool {
	return (r.Action() == fence.Fence || r.Action() == fence.Follow) && !r.startedClosed.Load()
}

// awaitServer opens the step's session. It waits for a server that starts, however long its recovery takes.
func (r *run) awaitServer(ctx context.Context) (err error) {
	for began := time.Now(); ; {
		try, cancel := context.WithTimeout(ctx, answerLimit)
		r.db, err = r.local(try, stepSchema)
		cancel()
		switch {
		case err == nil || final(err) || (r.mustClose() || isError(err, errFull)) && time.Since(began) > answerLimit:
			return err
		case r.site.Server.PID() == 0:
			return fmt.Errorf("the server has ended: read its error log: %w", err)
		case sleep(ctx, 5*tick) != nil:
			return errors.Join(err, ctx.Err())
		}
	}
}

// restart ends the server with a signal. The server then starts closed.
func (r *run) restart(ctx context.Context, signal syscall.Signal) error {
	r.Doing("restart", "")
	r.disconnect()
	if err := r.site.Server.Stop(ctx, signal); err != nil {
		return err
	}
	if err := r.site.Server.Start(ctx); err != nil {
		return err
	}
	r.startedClosed.Store(true)
	return r.connect(ctx)
}

// checkServer returns an error unless the socket leads to a MariaDB that uses the configured data folder.
func (r *run) checkServer(ctx context.Context) error {
	var version, dataDir string
	if err := r.db.QueryRowContext(ctx, "SELECT @@version, @@datadir, CONNECTION_ID()").Scan(&version, &dataDir, &r.sessionID); err != nil {
		return err
	}
	if !strings.Contains(version, "MariaDB") {
		return fmt.Errorf("the server has the version %q: %w", version, errOracle)
	}
	if !sameFile(dataDir, r.config.DataDir) {
		return fmt.Errorf("dataDir: is %q, but the server at %s uses %q: correct dataDir or socket", r.config.DataDir, r.config.Socket, dataDir)
	}
	return nil
}

var errOracle = errors.New("the keeper's command starts MariaDB, not Oracle's MySQL: correct the command, dataDir or socket")

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
