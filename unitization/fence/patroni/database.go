package patroni

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
)

// databases sends queries to PostgreSQL. It keeps one session at each node, which applications can't take away. Each query to another member
// has its own connection, because that address may lead to another node the next time.
type databases struct {
	cfg     Database
	tls     *tls.Config
	allowed outbound.AllowList

	mu sync.Mutex
	// sessions has a channel for each node. It holds the node's connection, or nil, unless a query has taken it.
	sessions map[server]chan *pgx.Conn
}

// server is the address of a database. If it is foreign, it comes from the Store and not from Patroni.
type server struct {
	address string
	foreign bool
	// database is set for a query that needs another database than the driver's.
	database string
}

func serverOf(n node) server { return server{address: n.address()} }

func serverAt(m fence.Member) server { return server{address: m.Address, foreign: true} }

// query runs a statement, and scans its first row. Without a row, it returns pgx.ErrNoRows.
func (d *databases) query(ctx context.Context, at server, sql string, args []any, into ...any) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	err := d.with(ctx, at, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, sql, args...).Scan(into...) })
	switch {
	case err == nil:
		return nil
	case refused(err):
		return fmt.Errorf("PostgreSQL at %s: %w: create the table pentad.patroni and the driver's role, as the manual shows", at.address, err)
	}
	return fmt.Errorf("PostgreSQL at %s: %w", at.address, err)
}

// with calls do with a connection. It calls do again if the node has ended the session since the last query.
func (d *databases) with(ctx context.Context, at server, do func(*pgx.Conn) error) (err error) {
	if at.foreign || at.database != "" {
		conn, err := d.connect(ctx, at)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		return do(conn)
	}
	var conn *pgx.Conn
	session := d.session(at)
	select {
	case conn = <-session:
		defer func() { session <- conn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if conn != nil {
		if err := do(conn); !conn.IsClosed() {
			return err
		}
	}
	if conn, err = d.connect(ctx, at); err != nil {
		return err
	}
	return do(conn)
}

func (d *databases) session(at server) chan *pgx.Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.sessions[at] == nil {
		d.sessions[at] = make(chan *pgx.Conn, 1)
		d.sessions[at] <- nil
	}
	return d.sessions[at]
}

// keepOnly ends the idle sessions at all servers except these nodes.
func (d *databases) keepOnly(nodes []node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for at, session := range d.sessions {
		if slices.ContainsFunc(nodes, func(n node) bool { return serverOf(n) == at }) {
			continue
		}
		select {
		case conn := <-session:
			if conn != nil {
				_ = conn.PgConn().Conn().Close()
			}
			session <- nil
			delete(d.sessions, at)
		default:
		}
	}
}

// noRoom reports whether PostgreSQL has refused a login because all connections are in use.
func noRoom(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "53300"
}

// refused reports whether PostgreSQL misses a table, a function or a privilege.
func refused(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "42P01" || e.Code == "3F000" || e.Code == "42883" || e.Code == "42501")
}

func (d *databases) connect(ctx context.Context, at server) (*pgx.Conn, error) {
	host, portText, err := net.SplitHostPort(at.address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, err
	}
	// All fields that select a server or an account are set below, so the variables of libpq have no effect on them.
	config, err := pgx.ParseConfig("host=localhost sslmode=disable target_session_attrs=any")
	if err != nil {
		return nil, err
	}
	if config.Password, err = d.cfg.Password(); err != nil {
		return nil, fmt.Errorf("patroni.database.%w", err)
	}
	config.Host, config.Port, config.User, config.Database = host, uint16(port), d.cfg.User, cmp.Or(at.database, d.cfg.Name, "postgres")
	// pg_walinspect prints commit times in the session's time zone.
	config.RuntimeParams = map[string]string{"application_name": "pentad", "search_path": "pg_catalog", "timezone": "UTC"}
	if d.tls != nil {
		config.TLSConfig = d.tls.Clone()
		config.TLSConfig.ServerName = host
	}
	if at.foreign {
		config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
		config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return deadpeer.Dial(ctx, at.address, d.allowed)
		}
	}
	return pgx.ConnectConfig(ctx, config)
}

// state is what one database says about itself.
type state struct {
	open bool
	// position has the newest token in the table, and the end of the log.
	position fence.Position
	// streaming says that the server receives the log. stands says that it has no source, and has replayed all it has.
	streaming, stands bool
	// sealed says that the server doesn't read the archive, because of a fence. blocked says that its replay is paused, or waits for a session.
	sealed, blocked bool
	// started is when the server was started.
	started time.Time
}

// stateQuery finds the end of the replay by the wait event of the startup process, which waits there only when it has no more log.
const stateQuery = `
SELECT NOT pg_is_in_recovery(),
	(SELECT coalesce(max(token), 0) FROM pentad.patroni),
	CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0',
	EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),
	strpos(current_setting('primary_conninfo'), 'host=' || $1) > 0 AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver) AND EXISTS (
		SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'),
	current_setting('restore_command') = $2,
	EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND (wait_event_type = 'Lock' OR
		wait_event IN ('BufferPin', 'BufferCleanup', 'RecoveryConflictSnapshot', 'RecoveryConflictTablespace', 'RecoveryPause'))),
	pg_postmaster_start_time()`

func (d *databases) state(ctx context.Context, at server) (s state, err error) {
	err = d.query(ctx, at, stateQuery, []any{sealed.Host, sealed.RestoreCommand},
		&s.open, &s.position.Epoch, &s.position.Index, &s.streaming, &s.stands, &s.sealed, &s.blocked, &s.started)
	return s, err
}

// writeToken records an opening. After a promotion, both functions keep their last values: the fork, and the old primary's last commit.
func (d *databases) writeToken(ctx context.Context, at server, token uint64) error {
	const sql = `INSERT INTO pentad.patroni VALUES ($1, pg_last_wal_replay_lsn(), pg_last_xact_replay_timestamp(), clock_timestamp())
		ON CONFLICT DO NOTHING RETURNING true`
	if err := d.query(ctx, at, sql, []any{token}, new(bool)); !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	return nil
}
