package mysql

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// inspectLimit limits Inspect, and primaryLimit its questions to the primary.
	inspectLimit, primaryLimit = 4 * time.Second, 1500 * time.Millisecond
	// readOnlyAdmin is the bit of the privilege READ_ONLY ADMIN in mysql.global_priv (sql/privilege.h of MariaDB).
	readOnlyAdmin = 1 << 33
	// binlogAdmin has the bits of SUPER and BINLOG ADMIN. Each allows SET sql_log_bin = 0.
	binlogAdmin = 1<<15 | 1<<36
)

// facts are what Inspect reads. The checks are pure functions of them.
type facts struct {
	task          fence.Task
	user, dataDir string
	wrongFolder   bool
	own           view
	origin        originNote
	// filters are the settings that leave changes out, and unloggers the remote accounts that can turn the binlog off.
	filters, unloggers []string
	// volatile are the tables of the engine MEMORY, and plain those of MyISAM and Aria.
	volatile, plain   []string
	variables, status row
	grants            []string
	// accounts and routines get past read_only, and so do the events with the column privileged.
	accounts, events []row
	routines         []string
	// large counts the transactions whose rollback would take long, and prepared the prepared XA transactions.
	sessions, large, prepared, freeConnections int
	// conflict is the lock that blocks replication.
	conflict string
	// movesEvents and suspended are Granted and Suspended of eventsNote.
	movesEvents, suspended    bool
	schedule, primarySchedule schedule
	free, total               uint64
	obstacles                 []string
	// entrance and discarded are the findings of CheckEntrance and RelayMeter.
	entrance, discarded []fence.Check
	staleLogin          bool
	// hangs has the checks commits and stall, while they apply.
	hangs []fence.Check
	// primary is the member that this one should follow. It is nil if there is none.
	primary *peer
	// others are the members that were asked.
	others []peer
	// logins has the check of that name, if the member follows a primary.
	logins []fence.Check
	// twins are other members that share a server_id. Only the primary looks for them.
	twins []string
	// behind is the number of transactions that the member lacks, and lag the age of the oldest one.
	behind   uint64
	lag      time.Duration
	lagBytes uint64
	// unread has the error of each part that could not be read, by the name of its check.
	unread map[string]error
}

// Inspect implements fence.Database.
func (d *Driver) Inspect(ctx context.Context, task fence.Task) fence.Evidence {
	start := d.checkStart(ctx, task)

	ctx, cancel := deadpeer.WithIdleTimeout(ctx, inspectLimit)
	defer cancel()
	f, err := d.gather(ctx, task)
	if err != nil || len(f.unread) > 0 { // a Fence beside this call may have ended its session
		f, err = d.gather(ctx, task)
	}
	if err != nil {
		return fence.Evidence{Checks: d.unreachable(err)}
	}
	d.keepSpares(ctx)
	instance := sha256.Sum256(fmt.Append(nil, f.variables["hostname"], "\x00", f.variables["server_id"], "\x00", f.variables["datadir"]))
	major, minor, _ := parseVersion(f.variables["version"])
	return fence.Evidence{
		Checks:  slices.Concat(f.checks(), f.logins, f.seenOpen(), f.hangs, []fence.Check{start}),
		Version: fmt.Sprintf("%d.%d", major, minor), Lineage: f.own.lineage, Instance: fmt.Sprintf("%x", instance[:8]),
		Lag: f.lag, LagBytes: f.lagBytes, Settings: f.shared(), Admission: f.admission(),
	}
}

// shared returns the settings that must be equal at all members. Otherwise a replica applies a statement differently, a physical copy
// doesn't start, or applications get other results after a switchover.
func (f *facts) shared() map[string]string {
	settings := map[string]string{}
	for _, name := range []string{
		"lower_case_table_names", "innodb_page_size", "character_set_server", "collation_server", "sql_mode", "time_zone", "binlog_format",
		"max_allowed_packet", "innodb_default_row_format", "default_storage_engine", "log_bin_trust_function_creators",
	} {
		settings[name] = f.variables[name]
	}
	return settings
}

// unreachable returns the checks of a member whose server gives no answer.
func (d *Driver) unreachable(err error) []fence.Check {
	remedy := "Read the server's error log, and check the field socket in the keeper's configuration."
	switch {
	case errors.Is(err, errOracle):
		remedy = "Correct the keeper's command or socket."
	case isError(err, errFull):
		remedy = "End some sessions, and limit the applications' accounts with MAX_USER_CONNECTIONS."
	case final(err):
		remedy = "Run the setup SQL of docs/guides/connect/stores/mariadb.md, and check the fields user and passwordFile in the keeper's configuration."
	}
	checks := []fence.Check{red(fence.CheckServer, remedy, "The driver can't use the server: %v.", err)}
	if err := d.checkFolder(); errors.Is(err, fence.ErrNoData) {
		checks = append(checks, red(fence.CheckFolder, "Wait until the member has copied the primary.", "%v.", err))
	} else if err != nil {
		checks = append(checks, red(fence.CheckFolder, "Correct dataDir in the keeper's configuration.", "%v.", err))
	}
	return checks
}

func (d *Driver) gather(ctx context.Context, task fence.Task) (*facts, error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return nil, err
	}
	defer s.close()
	f := &facts{task: task, user: d.config.User, dataDir: d.config.DataDir, unread: map[string]error{}}
	if f.variables, err = s.named(ctx, "SHOW GLOBAL VARIABLES"); err != nil {
		return nil, err
	}
	if f.status, err = s.named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%'"); err != nil {
		return nil, err
	}
	f.hangs = d.stalls.Observe(time.Now(), f.status, "rpl_semi_sync_master_")
	if f.grants, err = s.column(ctx, "SHOW GRANTS"); err != nil {
		return nil, err
	}
	read := func(check string, err error) {
		if err != nil {
			f.unread[check] = err
		}
	}
	tables, err := s.otherEngines(ctx)
	read(fence.CheckSettings, err)
	read(fence.CheckUnlogged, err)
	for _, table := range tables {
		switch table["engine"] {
		case "MEMORY":
			f.volatile = append(f.volatile, table["name"])
		case "MyISAM", "Aria":
			f.plain = append(f.plain, table["name"])
		}
	}
	if f.wrongFolder = !sameFile(f.variables["datadir"], d.config.DataDir); !f.wrongFolder {
		f.obstacles = d.copyObstacles(f.variables, tables)
	}
	// The primary comes first. A member that keeps up then has everything that the primary had.
	var logs []row
	var accounts family.Reading
	if target, ok := task.Target(); ok && task.Action() == fence.Follow {
		f.primary, logs, accounts = d.askPrimary(ctx, target)
		f.others = []peer{*f.primary}
	}
	if f.opens() {
		d.noteReached(ctx, s)
		f.others = d.askAll(ctx, task.Others(), primaryLimit, func(peer) bool { return false })
		f.twins = twins(f.others)
	}
	var source *view
	if f.primary != nil && f.primary.err == nil {
		source = &f.primary.view
	}
	f.own, f.origin, err = d.examine(ctx, s, source)
	read(fence.CheckRole, err)
	read(fence.CheckErrant, err)
	if err == nil {
		d.measureLag(f, logs)
		f.discarded = d.relay.Observe(d.site, task, f.own.received().index(), source != nil && source.open)
		f.staleLogin = source != nil && d.staleLogin(f.own.link)
	}
	if err == nil && f.own.link != nil {
		f.conflict, err = d.readConflict(ctx, s)
		read(fence.CheckConflicts, err)
	}
	f.freeConnections, err = s.freeConnections(ctx)
	read(fence.CheckConnections, err)
	read(fence.CheckEvents, d.readEvents(ctx, s, f))
	read(fence.CheckFilters, d.readFilters(ctx, s, f))
	read(fence.CheckFence, f.readBypasses(ctx, s))
	read(fence.CheckSessions, f.readSessions(ctx, s))
	if f.primary != nil {
		f.logins = append(f.logins, d.logins.Check(d.site.Folder, f.primary.Name, accounts, s.ReadAccounts(ctx, true), f.lag))
	}
	f.free, f.total, err = diskSpace(d.config.DataDir)
	read(fence.CheckDisk, err)
	f.entrance = family.CheckEntrance(ctx, task, f.variables, func(ctx context.Context, m fence.Member) error {
		s, err := d.remote(ctx, m)
		if err == nil {
			s.close()
		}
		return err
	})
	return f, nil
}

// askPrimary also returns the primary's binlogs with their sizes, and its accounts, if it can read them.
func (d *Driver) askPrimary(ctx context.Context, m fence.Member) (*peer, []row, family.Reading) {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, primaryLimit)
	defer cancel()
	p := &peer{Member: m}
	s, err := d.remote(ctx, m)
	if p.err = err; err != nil {
		return p, nil, family.Reading{Err: err}
	}
	defer s.close()
	p.view, p.err = s.look(ctx)
	if s.stalled(ctx) {
		return p, nil, s.ReadAccounts(ctx, true)
	}
	logs, _ := s.rows(ctx, "SHOW BINARY LOGS")
	return p, logs, s.ReadAccounts(ctx, true)
}

func twins(peers []peer) (names []string) {
	for _, p := range peers {
		if p.err == nil && slices.ContainsFunc(peers, func(q peer) bool { return q.err == nil && q.Name != p.Name && q.serverID == p.serverID }) {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (d *Driver) readFilters(ctx context.Context, s *session, f *facts) error {
	replica, err1 := s.replicaFilters(ctx, f.own.link)
	binlog, err2 := d.knownBinlogFilters(ctx, s)
	f.filters = append(replica, binlog...)
	accounts, err3 := s.rows(ctx, withPrivileged(binlogAdmin)+privilegedAccounts)
	for _, a := range accounts {
		if a["user"] != f.user && a["host"] != "localhost" {
			f.unloggers = append(f.unloggers, a["user"]+"@"+a["host"])
		}
	}
	return errors.Join(err1, err2, err3)
}

func (f *facts) readSessions(ctx context.Context, s *session) error {
	all, err := s.rows(ctx, "SHOW PROCESSLIST")
	if err != nil {
		return err
	}
	f.hangs = append(f.hangs, family.CheckStall(all)...)
	for _, process := range all {
		if isApplication(process, f.user) {
			f.sessions++
		}
	}
	prepared, err := s.rows(ctx, "XA RECOVER")
	if f.prepared = len(prepared); err != nil {
		return err
	}
	return s.QueryRowContext(ctx, "SELECT COUNT(*) FROM information_schema.innodb_trx WHERE trx_rows_modified > 10000").Scan(&f.large)
}

// withPrivileged begins a query with the table privileged: the accounts and roles that have one of some privileges, also through a role.
func withPrivileged(bits int64) string {
	return `WITH RECURSIVE privileged (user, host) AS (
		SELECT user, host FROM mysql.global_priv WHERE CAST(JSON_VALUE(priv, '$.access') AS UNSIGNED) & ` + strconv.FormatInt(bits, 10) + `
		UNION SELECT m.user, m.host FROM mysql.roles_mapping m JOIN privileged p ON p.host = '' AND m.role = p.user) `
}

// privilegedAccounts follows withPrivileged, and selects the accounts that can log in.
const privilegedAccounts = `SELECT user, host FROM privileged JOIN mysql.global_priv USING (user, host)
		WHERE (host <> '' OR user = 'PUBLIC') AND COALESCE(JSON_VALUE(priv, '$.account_locked'), 0) IN ('0', 'false') ORDER BY user, host`

// readBypasses finds everything that may write in spite of read_only.
func (f *facts) readBypasses(ctx context.Context, s *session) (err error) {
	with := withPrivileged(readOnlyAdmin)
	const isPrivileged = "definer IN (SELECT CONCAT(user, '@', host) FROM privileged)"
	f.accounts, err = s.rows(ctx, with+privilegedAccounts)
	if err != nil {
		return err
	}
	f.events, err = s.rows(ctx, with+"SELECT CONCAT(db, '.', name) AS name, status, "+isPrivileged+" AS privileged FROM mysql.event ORDER BY 1")
	if err != nil {
		return err
	}
	f.routines, err = s.column(ctx, with+`SELECT CONCAT(db, '.', name) FROM mysql.proc
		WHERE db NOT IN ('mysql', 'sys') AND security_type = 'DEFINER' AND `+isPrivileged+" ORDER BY 1")
	return err
}
