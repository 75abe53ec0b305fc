package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// sessionName is the application_name of the driver's own sessions.
	sessionName = "pentad"
	// peerLimit limits a connection attempt, and a question to another member.
	peerLimit = 5 * time.Second
	// questionGrace is how long a question may go on after its step was cancelled.
	questionGrace = 300 * time.Millisecond
	// maxIdle limits the idle connections to one server. One serves the step, and one serves Status or Inspect.
	maxIdle = 2
	// tooManyConnections is the SQLSTATE of a login for which the server has no room.
	tooManyConnections = "53300"
)

// self stands for the driver's own member. Its address comes from postmaster.pid, so the driver reaches the server that uses its data folder.
var self = fence.Member{}

var errNotRunning = errors.New("the server doesn't run")

func (d *Driver) passfile() string { return filepath.Join(d.site.Folder, "pgpass") }

func (d *Driver) password() (string, error) {
	if d.config.PasswordFile == "" {
		return "", nil
	}
	password, err := outbound.ReadText(d.config.PasswordFile)
	if err != nil {
		return "", fmt.Errorf("passwordFile: %w", err)
	}
	if strings.ContainsAny(password, "\r\n\x00") {
		return "", fmt.Errorf("passwordFile: %s must have only one line", d.config.PasswordFile)
	}
	return password, nil
}

// writePassfile gives the password to the server and to PostgreSQL's programs. So it stands in no setting, command or log.
func (d *Driver) writePassfile() error {
	password, err := d.password()
	if err != nil {
		return err
	}
	escape := strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace
	content := "*:*:*:" + escape(d.config.role()) + ":" + escape(password) + "\n"
	return writeIfChanged(d.passfile(), content)
}

// conninfo returns libpq's connection string for another member. The keepalives end a connection to a member that has vanished. Only
// pg_rewind and the synchronization of slots use its database.
func (d *Driver) conninfo(member fence.Member, name string) (string, error) {
	host, port, err := splitAddress(member.Address)
	tls := d.config.TLS
	// Without a path, libpq looks in $HOME, and gives TLS up if it may not. It accepts a path that doesn't exist.
	const none = os.DevNull + "/none"
	return keywords("host", host, "port", port, "user", d.config.role(), "dbname", d.config.database(), "passfile", d.passfile(),
		"application_name", name, "sslmode", tls.mode(), "sslrootcert", cmp.Or(tls.CAFile, none), "sslcert", cmp.Or(tls.CertFile, none), "sslkey", tls.KeyFile) +
		" connect_timeout=5 keepalives_idle=10 keepalives_interval=5 keepalives_count=3", err
}

// programConninfo also limits the wait for unacknowledged data. A standby has wal_receiver_timeout for that.
func (d *Driver) programConninfo(member fence.Member, name string) (string, error) {
	conninfo, err := d.conninfo(member, name)
	return conninfo + " tcp_user_timeout=25000", err
}

// connectConfig returns how the driver connects to the server at an address.
func (d *Driver) connectConfig(address string, own bool) (*pgx.ConnConfig, error) {
	host, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	tls := d.config.TLS
	if own { // the connection stays on this machine, and the server's certificate may lack this address
		tls.Mode, tls.CAFile = "prefer", ""
	}
	config, err := pgx.ParseConfig(keywords("host", host, "port", port, "user", d.config.role(), "dbname", d.config.database(), "passfile", os.DevNull,
		"target_session_attrs", "any", "sslmode", tls.mode(), "sslrootcert", tls.CAFile, "sslcert", tls.CertFile, "sslkey", tls.KeyFile))
	if err != nil {
		return nil, fmt.Errorf("tls: %w", cmp.Or(errors.Unwrap(err), err))
	}
	if config.Password, err = d.password(); err != nil {
		return nil, err
	}
	config.ConnectTimeout, config.DefaultQueryExecMode = peerLimit, pgx.QueryExecModeExec
	// These settings override what the database sets for its applications.
	config.RuntimeParams = map[string]string{
		"application_name": sessionName, "search_path": "pg_catalog", "statement_timeout": "0", "idle_session_timeout": "0", "jit": "off",
		"default_transaction_read_only": "off", "default_transaction_isolation": "read committed",
	}
	if !own {
		config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
		config.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
			return deadpeer.Dial(ctx, address, d.allowed)
		}
	}
	return config, nil
}

// connect opens a connection to a member.
//
// If applications have used up max_connections, it connects as a WAL sender. Those have their own limit, max_wal_senders, and accept SQL in
// the simple protocol: https://www.postgresql.org/docs/current/protocol-replication.html. That works in each version, and needs no grant.
func (d *Driver) connect(ctx context.Context, member fence.Member) (*pgx.Conn, error) {
	address := member.Address
	if member == self {
		lock, _ := d.data.lockFile()
		if address = lock.address; address == "" {
			return nil, errors.New("the server doesn't listen on a TCP address, or not yet: listen_addresses must not be empty")
		}
	}
	config, err := d.connectConfig(address, member == self)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if sqlState(err) == tooManyConnections {
		maps.Copy(config.RuntimeParams, map[string]string{"replication": "database", "standard_conforming_strings": "on", "client_encoding": "UTF8"})
		config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
		conn, err = pgx.ConnectConfig(ctx, config)
	}
	return conn, explain(err)
}

// with calls use with a connection to a member. If a connection from the pool turns out to be broken, it calls use again with another one.
func (d *Driver) with(ctx context.Context, member fence.Member, use func(*pgx.Conn) error) (err error) {
	if member == self && (d.site.Server.PID() == 0 || !d.data.has(lockName)) {
		return errNotRunning
	}
	for {
		conn := d.pool.take(member)
		fresh := conn == nil
		if fresh {
			if conn, err = d.connect(ctx, member); err != nil {
				return err
			}
		}
		err := use(conn)
		broken := conn.IsClosed()
		d.pool.put(member, conn)
		if err == nil || !broken || fresh || ctx.Err() != nil {
			return explain(err)
		}
	}
}

// withGrace returns a context for a question, which ends after limit, or questionGrace after ctx. pgx closes a connection whose
// context ends. The order Open replaces Promote while a follower asks its source, and a new connection takes several round trips.
func withGrace(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}

	graced, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(questionGrace, cancel) })
	return graced, func() { stop(); cancel() }
}

// exec runs statements at a member, in one transaction.
func (d *Driver) exec(ctx context.Context, member fence.Member, sql string) error {
	return d.with(ctx, member, func(conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, sql)
		return err
	})
}

// ask reads one row from the driver's own server.
func (d *Driver) ask(ctx context.Context, sql string, into ...any) error {
	return d.with(ctx, self, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, sql).Scan(into...) })
}

// tryReplication checks that a member accepts a replication connection from this one.
func (d *Driver) tryReplication(ctx context.Context, member fence.Member) error {
	config, err := d.connectConfig(member.Address, false)
	if err != nil {
		return err
	}
	config.RuntimeParams = map[string]string{"application_name": sessionName, "replication": "true"}
	conn, err := pgconn.ConnectConfig(ctx, &config.Config)
	if err != nil {
		return explain(err)
	}
	return conn.Close(ctx)
}

// sqlState returns the code of an error from a server, or an empty string.
func sqlState(err error) string {
	if fromServer, ok := errors.AsType[*pgconn.PgError](err); ok {
		return fromServer.Code
	}
	return ""
}

// denied reports whether a server has refused the driver because of how it was set up. Another attempt would fail too.
func denied(err error) bool {
	state := sqlState(err)
	return strings.HasPrefix(state, "28") || state == "3D000" || state == "42501"
}

// explain adds the remedy to errors that come from an incomplete setup.
func explain(err error) error {
	switch state := sqlState(err); {
	case strings.HasPrefix(state, "28") || state == "3D000":
		return fmt.Errorf("%w: check role, passwordFile and database in the keeper's configuration, the role's VALID UNTIL, and the server's pg_hba.conf", err)
	case state == "42501" || state == "42P01" || state == "3F000":
		return fmt.Errorf("%w: run the setup SQL from docs/guides/connect/stores/postgres.md at the primary", err)
	}
	return err
}

// pool keeps idle connections. They save a login for each poll, and they keep working when applications have used up max_connections.
type pool struct {
	mu   sync.Mutex
	idle map[fence.Member][]*pgx.Conn
}

func (p *pool) take(member fence.Member) *pgx.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[member]
	if len(idle) == 0 {
		return nil
	}
	p.idle[member] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

func (p *pool) put(member fence.Member, conn *pgx.Conn) {
	p.mu.Lock()
	keep := !conn.IsClosed() && len(p.idle[member]) < maxIdle
	if conn.Config().RuntimeParams["replication"] != "" { // standbys and copies need the other WAL senders
		keep = keep && member == self && len(p.idle[member]) == 0
	}
	if keep {
		if p.idle == nil {
			p.idle = map[fence.Member][]*pgx.Conn{}
		}
		p.idle[member] = append(p.idle[member], conn)
	}
	p.mu.Unlock()
	if !keep {
		hangUp(conn)
	}
}

// close ends all idle connections. The pool can be used again.
func (p *pool) close() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, conns := range idle {
		for _, conn := range conns {
			hangUp(conn)
		}
	}
}

func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // the server may have ended
}
