package oracle

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	halt, shutdown = syscall.SIGKILL, syscall.SIGTERM
	// tick is the first pause of a wait.
	tick = 2 * time.Millisecond
	// answerLimit is how long a step waits for what a healthy server does at once. glanceLimit is for questions that need no answer.
	answerLimit, glanceLimit = 5 * time.Second, time.Second
	// stepSchema is the default database of a step's sessions, by which a later step finds them.
	stepSchema = "information_schema"
)

// Driver drives one member.
type Driver struct {
	config mysql.Config
	pings  family.Probe
	site   fence.Site
	allow  outbound.AllowList

	noting sync.Mutex
	// startedClosed says that no step has begun to open the server since Prepare. crowded says that a step has turned applications away,
	// because they left no connections for the other members.
	startedClosed, crowded atomic.Bool
	// probing says that Prepare runs a private server in the data directory.
	probing atomic.Bool
	relay   family.RelayMeter
	stalls  family.StallMeter
	lag     family.LagMeter[set]
	logins  family.Logins
}

var (
	_ fence.Database = (*Driver)(nil)
	_ fence.Stopper  = (*Driver)(nil)
	_ fence.Lookout  = (*Driver)(nil)
)

// Serves reports whether a command starts MySQL, and not MariaDB. Both may be called mysqld, so it runs the command with --version. If that
// fails, the data directory decides.
func Serves(config mysql.Config, command []string) bool {
	if len(command) == 0 || filepath.Base(command[0]) == "mariadbd" {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), 6*answerLimit)
	defer cancel()
	out, err := family.Command(ctx, nil, command[0], slices.Concat(command[1:], []string{"--version"})...).Output()
	if err != nil || !bytes.Contains(out, []byte(" Ver ")) {
		return hasData(config.DataDir)
	}
	return !bytes.Contains(out, []byte("MariaDB"))
}

// New returns the driver for a member, without connecting to its server.
func New(config mysql.Config, site fence.Site) (*Driver, error) {
	switch err := config.Validate(); {
	case err != nil:
		return nil, err
	case len(config.CopyCommand) > 0:
		return nil, fmt.Errorf("copyCommand: names %q, but MySQL makes copies with its clone plugin: remove the field", config.CopyCommand[0])
	case site.Server == nil || len(site.Command) == 0:
		return nil, errors.New("the driver mysql starts its server itself: add the command, as in pentad keeper --config FILE -- mysqld")
	}
	config.User, site.Log = cmp.Or(config.User, "pentad"), cmp.Or(site.Log, slog.New(slog.DiscardHandler))
	allow, err := outbound.ParseAllowList(config.Allow)
	return &Driver{config: config, site: site, allow: allow}, err
}

// Close implements fence.Database. No connection outlives a call.
func (d *Driver) Close() {}

// Status implements fence.Database. The position counts what the member has applied, without errant transactions.
func (d *Driver) Status(ctx context.Context) (bool, fence.Position, error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return false, fence.Position{}, err
	}
	defer s.Close()
	n, _ := d.notes() // damaged notes must not hide an open member
	v, err := look(ctx, s)
	return v.open, v.position(n.Origin.stray(v)), err
}

// Foreign implements fence.Lookout.
func (d *Driver) Foreign(ctx context.Context, task fence.Task) (fence.ForeignServer, bool) {
	if d.probing.Load() {
		return fence.ForeignServer{}, false
	}
	return family.Foreign(d.config.DataDir, task, func(own fence.Member) (open bool, err error) {
		err = d.visit(ctx, own, glanceLimit, func(ctx context.Context, s *session) error {
			return s.QueryRowContext(ctx, "SELECT NOT @@read_only").Scan(&open)
		})
		return open, err
	})
}

// run is one step, with its session.
type run struct {
	*Driver
	fence.Step
	db *session
	id string
}

// step runs the parts of a step until one fails.
func (d *Driver) step(ctx context.Context, step fence.Step, parts ...func(*run, context.Context) error) error {
	r := &run{Driver: d, Step: step}
	if r.Doing == nil {
		r.Doing = func(string, string) {}
	}
	defer r.disconnect()
	for _, part := range parts {
		if err := part(r, ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) disconnect() {
	if r.db != nil {
		r.db.Close()
	}
	r.db = nil
}

// connect starts the server if necessary, and waits for it. A step that closes the member halts a server that may be open and can't be used.
func (r *run) connect(ctx context.Context) error {
	if r.site.Server.PID() == 0 {
		r.Doing("start", "")
		if err := r.site.Server.Start(ctx); err != nil {
			return err
		}
	}
	if r.startedClosed.Load() || opens(r.Task) {
		return r.enter(ctx)
	}
	return r.orHalt(ctx, r.enter)
}

func opens(task fence.Task) bool {
	return task.Action() == fence.Open || task.Action() == fence.Unfence
}

// enter opens the step's session, however long the server's recovery takes.
func (r *run) enter(ctx context.Context) error {
	r.disconnect()
	err := until(ctx, func() (_ bool, err error) {
		switch r.db, err = r.local(ctx, stepSchema); {
		case err == nil || refused(err):
			return true, err
		case r.site.Server.PID() == 0:
			return true, fmt.Errorf("the server has ended: read its error log: %w", err)
		}
		return false, nil
	})
	if err != nil {
		return err
	}
	var dataDir string
	if err := r.db.QueryRowContext(ctx, "SELECT @@datadir, CONNECTION_ID()").Scan(&dataDir, &r.id); err != nil {
		return err
	}
	if !family.SameFile(dataDir, r.config.DataDir) {
		return fmt.Errorf("dataDir: is %q, but the server at %s uses %q: correct dataDir or socket", r.config.DataDir, r.config.Socket, dataDir)
	}
	return r.endEarlierSteps(ctx)
}

// orHalt restarts the server unless do succeeds in time. A new server is closed, has no sessions, and doesn't replicate.
func (r *run) orHalt(ctx context.Context, do func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	err := do(limited)
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.site.Log.Warn("halting the server, because the driver can't close it or stop its replication", "error", err)
	r.Doing("restart", "")
	if err := r.site.Server.Stop(ctx, halt); err != nil {
		return err
	}
	return r.connect(ctx)
}

// until calls done until it returns true or an error. The pauses grow with the wait.
func until(ctx context.Context, done func() (bool, error)) error {
	for began := time.Now(); ; {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if !backoff.Sleep(ctx, min(tick+time.Since(began)/10, 250*time.Millisecond)) {
			return ctx.Err()
		}
	}
}
