package patroni

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func checkSettings(v view, f facts) fence.Check {
	const name = fence.CheckSettings
	pending := slices.IndexFunc(v.Nodes, func(n node) bool { return n.PendingRestart })
	switch rewind := strings.ToLower(fmt.Sprint(v.settings.PostgreSQL.Rewind)); {
	case v.Paused:
		return problem(name, fence.Red, "Patroni is paused, so it would neither close nor promote this cluster", "run patronictl resume")
	case !slices.Contains([]string{"true", "on", "yes", "1"}, rewind):
		return problem(name, fence.Yellow, "Patroni's dynamic configuration lacks use_pg_rewind, so this cluster may need a new copy after a Disaster",
			"run patronictl edit-config --set postgresql.use_pg_rewind=true")
	case f.Settings["data_checksums"] != "on" && f.Settings["wal_log_hints"] != "on":
		return problem(name, fence.Yellow, "the server has neither data checksums nor wal_log_hints, so Patroni can't rewind it after a Disaster",
			"run patronictl edit-config --pg wal_log_hints=on, and then patronictl restart")
	case pending >= 0:
		return problem(name, fence.Yellow, fmt.Sprintf("the node %q has a pending restart, so a switchover may start it with untried settings", v.Nodes[pending].Name),
			"run patronictl restart --pending; to lower a limit such as max_connections, restart the primary cluster first")
	case !f.MayCount:
		return problem(name, fence.Yellow, "the driver can't use pg_walinspect, so it would report a loss only in bytes", setupRemedy)
	}
	return green(name, "Patroni can rewind this cluster, and the driver can count lost transactions")
}

// checkLayout compares where this member and the primary keep postgresql.conf. A rewind and a copy make the data directory equal to the source's.
// If that removes postgresql.conf, Patroni can't start the server.
func checkLayout(f facts, primary fence.Member, primaryInside bool, err error) fence.Check {
	const name = fence.CheckFolder
	switch {
	case err != nil:
		return problem(name, fence.Yellow, "the layout of the primary is unknown", "read the check lag")
	case f.ConfigInside != primaryInside:
		return problem(name, fence.Yellow,
			fmt.Sprintf("of this member and %s, only one has postgresql.conf in its data directory, and that one won't start after a rewind or a new copy from the other", primary.Name),
			"set postgresql.config_dir to a directory outside the data directory at all members, or at none")
	}
	return green(name, "this member and %s keep postgresql.conf in the same way", primary.Name)
}

const (
	connectionsRemedy = "from PostgreSQL 16 on, set reserved_connections = 3 and grant pg_use_reserved_connections to the driver's role; " +
		"before that, keep the applications' pools below max_connections"
	// spareConnections is the number of free connections below which applications may take the rest at any time.
	spareConnections = 5
)

// checkConnections says whether the driver would get a connection after a fence has restarted the server, and whether other members get one.
func checkConnections(f facts, errLogin error) fence.Check {
	const name = fence.CheckConnections
	switch {
	case noRoom(errLogin):
		return problem(name, fence.Red, "the server has no connection left, so the driver may be locked out after a restart, and other members can't follow", connectionsRemedy)
	case f.ReadOnly:
		return problem(name, fence.Red, "default_transaction_read_only is on, so nobody can write while this cluster is the primary",
			"remove it from the cluster's configuration, and reload: a standby refuses writes without it")
	case f.Reserved:
		return green(name, "the driver's role has reserved connections")
	case f.Free < spareConnections:
		return problem(name, fence.Yellow, fmt.Sprintf("only %d connections are free, and applications can use up those that the driver needs", max(f.Free, 0)), connectionsRemedy)
	}
	return green(name, "%d connections are free, but none is reserved for the driver", f.Free)
}

func checkConflicts(v view, f facts) fence.Check {
	const name = fence.CheckConflicts
	switch delay := f.Settings["recovery_min_apply_delay"]; {
	case v.state.blocked:
		return problem(name, fence.Red, "replay waits for a session or is paused, and a switchover would restart the cluster's leader",
			"wait for the long queries or end them, or run SELECT pg_wal_replay_resume(); max_standby_streaming_delay limits such waits")
	case delay != "0":
		return problem(name, fence.Yellow, "recovery_min_apply_delay is "+delay+" ms, and a switchover removes it only from standby_cluster",
			"remove the delay from the nodes' own files, or take this cluster out of the Store")
	}
	return green(name, "nothing holds up the replay of WAL")
}

// usualBacklog is the number of files that may wait for an archiver that keeps up.
const usualBacklog = 3

// checkArchive says whether the archive would be complete after a switchover. With archive_mode = on, a standby archives nothing, not even
// what it has written as the primary: https://www.postgresql.org/docs/current/warm-standby.html#CONTINUOUS-ARCHIVING-IN-STANDBY.
func checkArchive(v view, f facts) fence.Check {
	const name = fence.CheckArchive
	switch mode := f.Settings["archive_mode"]; {
	case mode == "off":
		return green(name, "the member archives no WAL")
	case mode == "on" && !v.state.open && f.Unarchived > 0:
		return problem(name, fence.Yellow, fmt.Sprintf("%d files from the member's time as the primary are not archived", f.Unarchived),
			"archive the files that pg_wal/archive_status marks as ready, or take a base backup of the primary")
	case mode == "on" && !v.state.open:
		return green(name, "the member archives WAL once it is the primary")
	case f.Unarchived > usualBacklog || f.Unarchived > 0 && f.ArchiverFails:
		return problem(name, fence.Red, fmt.Sprintf("%d files wait for the archiver, which is behind or fails", f.Unarchived),
			"wait for the archiver, or read the server's log and repair archive_command")
	case mode == "on":
		return problem(name, fence.Yellow, "with archive_mode = on, the files that wait for the archiver at a fence may never be archived",
			"set archive_mode = always at all members, with an archive_command that accepts a file twice; or take a base backup after each switchover")
	}
	return green(name, "the member archives all WAL, also as a standby, and %d files wait", f.Unarchived)
}

func checkSlots(f facts) fence.Check {
	if len(f.Slots) > 0 {
		return problem(fence.CheckSlots, fence.Yellow, "a new primary would not have the logical slots "+strings.Join(f.Slots, ", "),
			"plan to start their consumers anew after a switchover, and drop the slots here, where they would keep WAL")
	}
	return green(fence.CheckSlots, "the primary has no logical slot")
}

const (
	// surveyEvery is the time between two searches for unlogged tables, each of which connects to every database.
	surveyEvery = time.Minute
	// maxDatabases limits that search.
	maxDatabases = 64
)

const unloggedQuery = `SELECT count(*), coalesce(min(oid::regclass::text), '') FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'`

// unloggedSurvey is the last search for unlogged tables.
type unloggedSurvey struct {
	mu    sync.Mutex
	time  time.Time
	check fence.Check
}

func (d *Driver) checkUnlogged(ctx context.Context, v view, f facts) fence.Check {
	s := &d.unlogged
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.time) > surveyEvery {
		s.check, s.time = d.findUnlogged(ctx, v.leader, f.Databases), time.Now()
	}
	return s.check
}

func (d *Driver) findUnlogged(ctx context.Context, at server, names []string) fence.Check {
	const name = fence.CheckUnlogged
	ctx, cancel := context.WithTimeout(ctx, inspectWithin/2)
	defer cancel()
	check := green(name, "no database has an unlogged table")
	if len(names) > maxDatabases {
		check = problem(name, fence.Yellow, fmt.Sprintf("the driver has searched only %d of %d databases for unlogged tables", maxDatabases, len(names)),
			"search the others for rows in pg_class with relpersistence = 'u'")
	}
	for _, at.database = range names[:min(len(names), maxDatabases)] {
		var tables int
		var first string
		if err := d.db.query(ctx, at, unloggedQuery, nil, &tables, &first); err != nil {
			check = problem(name, fence.Yellow, fmt.Sprintf("the unlogged tables of the database %q are unknown: %v", at.database, err),
				"let the driver's role connect to every database, in pg_hba.conf and with GRANT CONNECT")
		} else if tables > 0 {
			return problem(name, fence.Yellow, fmt.Sprintf("a switchover would empty %d unlogged tables in the database %q, such as %s", tables, at.database, first),
				"run ALTER TABLE ... SET LOGGED for those that must survive")
		}
	}
	return check
}
