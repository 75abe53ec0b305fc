package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/internal/hba"
)

// Driver is the fence.Database for PostgreSQL.
type Driver struct {
	config  Config
	site    fence.Site
	allowed outbound.AllowList
	data    dataFolder
	notes   *notebook
	pool    pool
	faults  faults

	unlogged unloggedMeter
	trials   trials
	stalls   stallMeter
	flushes  flushMeter
	logins   hba.Checker
	// repairs runs repairArchive. loaded is archiver.Loaded at the last reading of restore_command.
	repairs  background
	loaded   atomic.Int64
	readBack atomic.Pointer[readBack]
	// connecting runs prepareHandover.
	connecting background
	// readOnly is the last answer of sessionsAreReadOnly.
	readOnly atomic.Bool
	// fencing is set while Fence restarts an open primary.
	fencing atomic.Bool
	// chosen is the token of a Promote since the server's last start, or 0. Open then doesn't wait for other members, which may be lost.
	chosen atomic.Uint64
	// editing is held while postgresql.auto.conf changes, and tending while slots do. Inspect may change both beside a step.
	editing, tending sync.Mutex

	// mu guards the fields below.
	mu sync.Mutex
	// refusal is the error of the last Prepare.
	refusal error
	// verified is the major version for which the server's command was last found right.
	verified string
	// tools is the major version of pg_rewind, once it is known.
	tools string
	lag   lagMeter
	// admitted has the last time at which the member at an address accepted a replication connection.
	admitted map[string]time.Time
}

// faults break the rules of stores, for tests.
type faults struct {
	unarmed           planted.Fault // rule 2: Open leaves no standby.signal
	plainNames        planted.Fault // rule 3: the names of standbys have no token
	trustsTimelines   planted.Fault // rule 4: equal timelines count as equal data
	noCheckpoint      planted.Fault // rule 7: no checkpoint follows a promotion
	forgetsOpen       planted.Fault // rule 24: Fence ignores a promotion that is under way
	acknowledgesEarly planted.Fault // standbys acknowledge commits before they have the token
}

var _ fence.Database = (*Driver)(nil)

// New returns a driver. It doesn't touch the data folder or the server.
func New(config Config, site fence.Site) (*Driver, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if len(site.Command) == 0 || site.Server == nil {
		return nil, errors.New("the driver postgres needs the server's command: add it after --, such as -- /usr/lib/postgresql/15/bin/postgres -D " + config.DataDir)
	}
	folder, err := filepath.Abs(site.Folder)
	if err != nil || site.Folder == "" || !plain(folder, 2*maxPath) {
		return nil, fmt.Errorf("the driver's folder %q must be a path of at most %d bytes, without control characters", site.Folder, 2*maxPath)
	}
	site.Folder = folder
	if site.Log == nil {
		site.Log = slog.New(slog.DiscardHandler)
	}
	allowed, err := outbound.ParseAllowList(config.Allow)
	if err != nil {
		return nil, err
	}
	notes, err := openNotebook(filepath.Join(folder, "postgres.json"))
	if err != nil {
		return nil, err
	}
	return &Driver{
		config: config, site: site, allowed: allowed, data: dataFolder(filepath.Clean(config.DataDir)), notes: notes, admitted: map[string]time.Time{},
		logins: hba.Checker{Dir: folder, Role: config.role(), Local: true},
	}, nil
}

// Close implements fence.Database.
func (d *Driver) Close() {
	d.repairs.stop()
	d.connecting.stop()
	d.pool.close()
}

// endOfLog is the end of a server's WAL, as an SQL expression. For a standby, that is the end of what it has replayed.
const endOfLog = `CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END`

// Status implements fence.Database.
func (d *Driver) Status(ctx context.Context) (open bool, at fence.Position, err error) {
	return d.status(ctx, self)
}

func (d *Driver) status(ctx context.Context, member fence.Member) (open bool, at fence.Position, err error) {
	var end lsn
	err = d.with(ctx, member, func(conn *pgx.Conn) error {
		return conn.QueryRow(ctx, `SELECT NOT pg_is_in_recovery(), (SELECT coalesce(max(token), 0) FROM pentad.token), `+endOfLog).Scan(&open, &at.Epoch, &end)
	})
	at.Index = uint64(end)
	return open, at, err
}

// The shortest and the longest pause of poll.
const (
	finePoll   = 2 * time.Millisecond
	coarsePoll = 200 * time.Millisecond
)

// poll calls done until it returns true or an error. Each pause is a twentieth of the time so far, so polling adds little to a short wait, and
// costs little in a long one.
func poll(ctx context.Context, done func() (bool, error)) error {
	for began := time.Now(); ; {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(max(time.Since(began)/20, finePoll), coarsePoll)):
		}
	}
}

// size returns a number of bytes for people.
func size(bytes uint64) string {
	switch {
	case bytes < 10<<10:
		return fmt.Sprintf("%d bytes", bytes)
	case bytes < 10<<20:
		return fmt.Sprintf("%d kB", bytes>>10)
	case bytes < 10<<30:
		return fmt.Sprintf("%d MB", bytes>>20)
	}
	return fmt.Sprintf("%d GB", bytes>>30)
}
