package postgres

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// inspectLimit limits the questions to the member's own server. The questions to other members take at most as long.
	inspectLimit = 2 * time.Second
	// admittedFor is how long Inspect trusts that another member accepts replication connections.
	admittedFor = 30 * time.Second
)

var majorVersion = regexp.MustCompile(`\(PostgreSQL\) (\d+)`)

// factsSQL reads what the checks need. It works with any privileges, so that it can name the missing ones.
const factsSQL = `SELECT json_build_object(
'Open', NOT pg_is_in_recovery(),
'Replay', ` + replaySQL + `,
'RefusesReads', ` + refusesReads + `,
'Connections', ` + connectionsSQL + `,
'Databases', (SELECT json_object_agg(oid, datname) FROM pg_database),
'ToReplay', ` + toReplay + `,
'Settings', (SELECT json_object_agg(name, setting) FROM pg_settings WHERE name IN ('synchronous_standby_names', 'synchronous_commit',
	'wal_log_hints', 'data_checksums', 'full_page_writes', 'wal_keep_size', 'max_wal_senders', 'recovery_min_apply_delay',
	'promote_trigger_file', 'allow_alter_system', 'hot_standby_feedback', 'wal_level', 'hba_file',
	'max_connections', 'max_worker_processes', 'max_prepared_transactions', 'max_locks_per_transaction')),
'Fixed', ARRAY(SELECT name FROM pg_settings WHERE name IN ('primary_conninfo', 'synchronous_standby_names') AND source = 'command line'),
'Relaxed', ARRAY(SELECT coalesce('role ' || rolname, 'database ' || datname) FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole
	LEFT JOIN pg_database d ON d.oid = setdatabase WHERE setconfig && '{synchronous_commit=off,synchronous_commit=local,synchronous_commit=remote_write}' LIMIT 5),
'Grants', ARRAY(
	SELECT 'ALTER ROLE ' || quote_ident(rolname) || ' REPLICATION' FROM pg_roles WHERE rolname = current_user AND NOT (rolreplication OR rolsuper)
	UNION ALL SELECT format('GRANT %s TO %I', r, current_user) FROM unnest('{pg_monitor,pg_checkpoint}'::text[]) r WHERE NOT pg_has_role(r, 'USAGE')
	UNION ALL SELECT format('GRANT ALTER SYSTEM ON PARAMETER %s TO %I', p, current_user)
		FROM unnest('{primary_conninfo,synchronous_standby_names}'::text[]) p WHERE NOT has_parameter_privilege(p, 'ALTER SYSTEM')
	UNION ALL SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', f, current_user) FROM unnest(ARRAY['pg_promote(boolean, integer)', 'pg_reload_conf()',
		'pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)', 'pg_read_binary_file(text)', 'pg_read_binary_file(text, bigint, bigint, boolean)']) f
		WHERE NOT has_function_privilege(f, 'EXECUTE')
	UNION ALL SELECT format('GRANT USAGE ON SCHEMA pentad TO %I', current_user) FROM pg_namespace WHERE nspname = 'pentad' AND NOT has_schema_privilege(oid, 'USAGE')
	UNION ALL SELECT format('GRANT %s ON pentad.token TO %I', p, current_user) FROM token, unnest('{SELECT,INSERT,UPDATE}'::text[]) p
		WHERE NOT has_table_privilege(token.oid, p)),
'Reloaded', pg_conf_load_time(),
'Expires', (SELECT rolvaliduntil FROM pg_roles WHERE rolname = current_user AND rolvaliduntil < now() + interval '14 days'),
'SeesFiles', has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')
	AND has_table_privilege('pg_file_settings', 'SELECT') AND has_function_privilege('pg_show_all_file_settings()', 'EXECUTE'),
'AsksPassphrase', (SELECT setting <> '' FROM pg_settings WHERE name = 'ssl_passphrase_command'),
'ReadOnly', ARRAY(SELECT coalesce('the database ' || datname, 'all roles') FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase,
	unnest(setconfig) s WHERE setrole = 0 AND s ~* '^default_transaction_read_only=(on|t|y|1)' LIMIT 5),
'HasTable', EXISTS (SELECT FROM token),
'Sessions', (SELECT count(*) FROM sessions),
'Transactions', (SELECT count(xact_start) FROM sessions),
'Longest', (SELECT (extract(epoch FROM now() - min(xact_start)) * 1e9)::bigint FROM sessions),
'Prepared', (SELECT count(*) FROM pg_prepared_xacts),
'Voters', (SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state <> 'async'),
'Flushed', CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() - '0/0' END,
'Acknowledged', ` + acknowledgedSQL + `,
'Stuck', ` + stuckSQL + `,
'Sender', (SELECT sender_host || ' ' || sender_port FROM pg_stat_wal_receiver WHERE status = 'streaming'),
'Tablespaces', (SELECT count(*) - 2 FROM pg_tablespace))`

const factsTables = `WITH token AS (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = 'pentad' AND relname = 'token'),
sessions AS (SELECT xact_start FROM pg_stat_activity WHERE backend_type = 'client backend' AND usename <> current_user) `

// Inspect implements fence.Database.
func (d *Driver) Inspect(ctx context.Context, task fence.Task) (evidence fence.Evidence) {
	add := func(checks ...fence.Check) { evidence.Checks = append(evidence.Checks, checks...) }
	found, errFolder := d.checkFolder()
	if found.system != 0 {
		evidence.Version, _ = d.data.version()
		evidence.Lineage, evidence.Instance = strconv.FormatUint(found.system, 10), d.data.identity()
	}
	if errFolder == nil && d.site.Server.PID() == 0 {
		errFolder = d.lastRefusal()
	}
	add(checkFolder(string(d.data), errFolder))
	if errFolder == nil {
		add(checkDisk(d.data.disks()))
	}
	f, err := d.facts(ctx)
	if err == nil && d.shutsDown() {
		err = errShutsDown
		evidence.Admission = fence.Admission{Known: true, RefusesReads: err.Error(), RefusesWrites: err.Error()}
	}
	add(d.stalls.observe(time.Now(), f)...)
	add(d.flushes.check(time.Now(), f.Stuck)...)
	if add(checkServer(evidence.Version, err)); err != nil {
		return evidence
	}
	f.Raised, evidence.Settings = d.notes.read().Raised, agreed(f.Settings)
	if f.Open {
		d.noteReached(ctx)
	}
	tried := d.tryFiles(ctx, f)
	evidence.Admission = d.admission(ctx, f, tried)
	tools, errTools := d.toolsVersion(ctx)
	add(checkPrivileges(f, d.config), checkSettings(f, evidence.Version, tools, errTools), checkSessions(f), checkRestart(f, tried, d.config.role()))
	uses, errUnlogged := d.unlogged.measure(d.data)
	add(checkConflicts(f), checkConnections(f, tried, d.config.role()), checkUnlogged(f, uses, errUnlogged))
	if task.Self == "" {
		add(d.inspectSlots(ctx, task, f), d.inspectArchive(ctx, task, f.Open))
		return evidence
	}

	unlimited := ctx
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, inspectLimit)
	defer cancel()
	var peers sync.WaitGroup
	others := task.Others()
	refusals := make([]error, len(others))
	for i, member := range others {
		peers.Go(func() { refusals[i] = d.admits(ctx, member) })
	}
	var slots, archive fence.Check
	peers.Go(func() { archive = d.inspectArchive(ctx, task, f.Open) })
	peers.Go(func() { slots = d.inspectSlots(ctx, task, f) })
	var logins []fence.Check
	peers.Go(func() { logins = d.inspectLogins(ctx, task, f.Open) })
	var writers []string
	var behind lag
	var lacks bool
	if primary, named := task.Target(); named && !f.Open && task.Action() == fence.Follow {
		peers.Go(func() { lacks = d.inspectStandby(ctx, primary) })
		behind = d.measureLag(ctx, primary, f.Sender != "")
		evidence.Lag, evidence.LagBytes = behind.age, behind.bytes
		add(checkLag(primary, behind))
		if behind.err == nil { // over a slow link, the lag has used up most of the time
			writers = d.sightings(unlimited, []fence.Member{primary}, inspectLimit).Open()
		}
	} else if f.Open {
		writers = d.sightings(ctx, others, inspectLimit).Open()
	}
	peers.Wait()
	f.Lacks = lacks && task.Acknowledgements > 0
	add(checkRole(f, task, behind.err == nil), checkReplication(f, task, d.standbyNames(task)), checkMembers(others, refusals), slots, archive)
	add(logins...)
	add(fence.SeenOpen(task, f.Open, writers)...)
	return evidence
}

func (d *Driver) facts(ctx context.Context) (f facts, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	err = d.ask(ctx, factsTables+factsSQL, &f)
	return f, err
}

// admits returns an error unless a member accepts replication connections from this one. A wrong pg_hba.conf would otherwise show only after
// a switchover.
func (d *Driver) admits(ctx context.Context, member fence.Member) error {
	d.mu.Lock()
	last := d.admitted[member.Address]
	d.mu.Unlock()
	if time.Since(last) < admittedFor {
		return nil
	}
	if err := d.tryReplication(ctx, member); err != nil {
		return err
	}
	if err := d.exec(ctx, member, "SELECT"); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.admitted[member.Address] = time.Now()
	return nil
}

// measureLag compares the member with the primary. If the primary doesn't answer, it returns the last result with the error.
func (d *Driver) measureLag(ctx context.Context, primary fence.Member, streams bool) lag {
	var theirs, ours lsn
	var sinceCommit int64
	err := d.with(ctx, primary, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, `SELECT `+endOfLog).Scan(&theirs) })
	now := time.Now()
	if err == nil {
		err = d.ask(ctx, `SELECT `+endOfLog+`, coalesce(extract(epoch FROM now() - pg_last_xact_replay_timestamp()) * 1e9, 0)::bigint`, &ours, &sinceCommit)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		last := d.lag.last
		last.err = err
		return last
	}
	return d.lag.measure(now, theirs, ours, time.Duration(sinceCommit), streams)
}

// toolsVersion returns the major version of the programs that a rejoin needs.
func (d *Driver) toolsVersion(ctx context.Context) (string, error) {
	d.mu.Lock()
	version := d.tools
	d.mu.Unlock()
	if version != "" {
		return version, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerLimit)
	defer cancel()
	for _, name := range []string{"pg_rewind", "pg_basebackup", "pg_waldump"} {
		var match []string
		err := run(d.program(ctx, name, "--version"), nil, func(line string) { match = majorVersion.FindStringSubmatch(line) }, nil)
		if err == nil && (match == nil || version != "" && match[1] != version) {
			err = errors.New(name + " has another version than the other programs")
		}
		if err != nil {
			return "", fmt.Errorf("%w: set binDir to the folder with PostgreSQL's programs", err)
		}
		version = match[1]
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tools = version
	return version, nil
}

// identity is the same for two paths that lead to one folder on one machine.
func (f dataFolder) identity() string {
	dev, inode, err := system.FileID(string(f))
	if err != nil {
		return ""
	}
	machine := process.BootID()
	if machine == "" {
		machine, _ = os.Hostname()
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, machine, dev, inode)))[:16]
}

// disks returns the space for the data, and for the WAL if that is on another file system.
func (f dataFolder) disks() (disks []disk) {
	paths := []string{string(f)}
	if device(f.path(walFolder)) != device(string(f)) {
		paths = append(paths, f.path(walFolder))
	}
	for _, path := range paths {
		free, total, err := freeSpace(path)
		disks = append(disks, disk{path, free, total, err})
	}
	return disks
}
