package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	twinRemedy    = "Give each member its own server_id. If the server_uuid is the same, stop the replica's keeper and delete auto.cnf in its data directory."
	reloadRemedy  = "Reload the keeper, which ends no session: the driver then sets this again."
	networkRemedy = "Check the primary, and the network to it."
)

// findings collects what is wrong in one check.
type findings []fence.Check

func (p *findings) redIf(wrong bool, remedy, format string, args ...any) {
	if wrong {
		*p = append(*p, family.Red("", remedy, format, args...))
	}
}

func (p *findings) yellowIf(wrong bool, remedy, format string, args ...any) {
	if wrong {
		*p = append(*p, family.Yellow("", remedy, format, args...))
	}
}

// check runs a function that adds findings, and returns what to say if it adds none.
func (f *facts) check(name string, judge func(*facts, *findings) string) fence.Check {
	var found findings
	fine := judge(f, &found)
	return family.Worst(found, family.Green(name, "%s", fine))
}

func (f *facts) checks() []fence.Check {
	return []fence.Check{
		f.check(fence.CheckServer, (*facts).server), f.check(fence.CheckPrivileges, (*facts).privileges),
		f.check(fence.CheckRole, (*facts).role), f.check(fence.CheckReplication, (*facts).replication),
		f.check(fence.CheckLag, (*facts).distance), f.check(fence.CheckSessions, (*facts).sessions),
		f.check(fence.CheckSettings, (*facts).settings), f.check(fence.CheckErrant, (*facts).errant),
		f.check(fence.CheckFilters, (*facts).filtered), f.check(fence.CheckUnlogged, (*facts).unlogged),
		f.check(fence.CheckConflicts, (*facts).conflicts), f.check(fence.CheckConnections, (*facts).connections),
		f.check(fence.CheckEvents, (*facts).scheduled),
	}
}

func (f *facts) server(p *findings) string {
	version := f.variables["version"]
	p.yellowIf(!strings.HasPrefix(version, "8.4."), "Try a switchover before you rely on it.", "MySQL %s answers, but only 8.4 is tested.", version)
	return fmt.Sprintf("MySQL %s answers, and uses the data directory %q.", version, f.variables["datadir"])
}

var comma = regexp.MustCompile(`,\s*`)

func (f *facts) privileges(p *findings) string {
	var grants []string
	for _, grant := range f.grants { // dynamic privileges have no space between them
		grants = append(grants, comma.ReplaceAllString(grant, ", "))
	}
	need := func(wanted string, objects ...string) {
		list := strings.Join(family.Lacking(grants, comma.Split(wanted, -1), objects...), ", ")
		p.redIf(list != "", fmt.Sprintf("Run at the primary: GRANT %s ON %s TO '%s'@'%%'.", list, objects[0], f.user),
			"The account %s lacks %s on %s.", f.user, list, objects[0])
	}
	need(privileges, "*.*")
	need("INSERT, UPDATE", "pentad.token", "pentad.*", "*.*")
	return fmt.Sprintf("The account %s has all privileges that the driver needs.", f.user)
}

func (f *facts) role(p *findings) string {
	const seeKeeper = "Read the keeper's log."
	l, hidden := f.own.link, f.variables["offline_mode"] == "ON"
	p.redIf(len(f.own.named) > 0, "Remove them with RESET REPLICA ALL FOR CHANNEL.", "The member has the named channels %s.", family.Some(f.own.named))
	if f.task.Self == "" {
		return "The member has no order yet."
	}
	if opens(f.task) {
		p.redIf(!f.own.open || hidden, seeKeeper, "The member is the primary, but has read_only or offline_mode on.")
		p.redIf(l != nil, "Run STOP REPLICA and RESET REPLICA ALL.", "The member is the primary, but follows %s.", l.source())
		return "The member is the open primary."
	}
	p.redIf(f.variables["super_read_only"] != "ON", "Find out who has cleared it.", "super_read_only is off, but no order has opened the member.")
	if f.primary == nil {
		return "The member is closed for a switchover."
	}
	name, attached := f.primary.Name, l.source() == f.primary.Address
	p.redIf(!attached, seeKeeper, "The member doesn't replicate from the primary %s at %s.", name, f.primary.Address)
	p.redIf(attached && (!l.applies() || !l.receives()), "Correct the cause, but skip no transaction. The keeper then connects the member again.",
		"Replication from %s has stopped: %v.", name, cmp.Or(l.failure("SQL", "IO"), errStopped))
	p.redIf(attached && f.staleLogin, "Wait: the keeper connects the member again.", "Replication still uses an earlier account, password or CA.")
	p.redIf(f.readmits, "Wait: the keeper admits them.", "The member still refuses applications, although its XA transactions have ended.")
	p.yellowIf(!l.streams(), networkRemedy, "The member can't reach %s: %v.", name, cmp.Or(l.failure("IO"), errors.New("it is connecting")))
	return fmt.Sprintf("The member is closed, and follows %s.", name)
}

func (f *facts) replication(p *findings) string {
	const source = "rpl_semi_sync_source_"
	*p = f.discarded
	v, all := f.variables, append([]peer{{Member: fence.Member{Name: f.task.Self}, view: f.own}}, f.others...)
	for i, a := range all {
		for _, b := range all[:i] {
			p.redIf(a.uuid == b.uuid || a.serverID == b.serverID, twinRemedy, "Members %s and %s have the same server_id or server_uuid.",
				min(a.Name, b.Name), max(a.Name, b.Name))
		}
	}
	waits, wanted := v[source+"enabled"] == "ON", uint64(f.task.Acknowledgements)
	p.redIf(waits && f.own.link.applies(), "Run "+stopWaiting+".", "This replica waits for a replica of its own.")
	if wanted == 0 {
		p.redIf(waits && opens(f.task), "Declare the Store as Synchronous, or run "+stopWaiting+".",
			"The Store is Asynchronous, but the primary waits for a replica. A switchover would end that.")
		p.yellowIf(f.own.server.Unsynced, "Set sync_binlog and innodb_flush_log_at_trx_commit to 1.",
			"Commits are not synced, so after a power cut the member is errant, and its loss is unknown.")
		return "Writes don't wait for a replica."
	}
	for _, name := range []string{"sync_binlog", "sync_relay_log", "innodb_flush_log_at_trx_commit"} {
		p.redIf(v[name] != "1", "Set "+name+" = 1.", "The Store is Synchronous, but %s is %s, so a power cut can lose acknowledged writes.", name, v[name])
	}
	p.redIf(f.own.link.streams() && f.status["rpl_semi_sync_replica_status"] != "ON", reloadRemedy, "This replica acknowledges nothing.")
	if opens(f.task) && f.own.open {
		for _, s := range [][2]string{
			{"enabled", "ON"}, {"wait_no_replica", "ON"}, {"wait_point", "AFTER_SYNC"}, {"timeout", fmt.Sprint(noTimeLimit)},
			{"wait_for_replica_count", fmt.Sprint(wanted)},
		} {
			name := source + s[0]
			p.redIf(v[name] != s[1], reloadRemedy, "%s is %s, but a Synchronous store needs %s.", name, v[name], s[1])
		}
		clients := number(f.status[source+"clients"])
		p.redIf(waits && f.status[source+"status"] != "ON", reloadRemedy, "The primary has stopped waiting for replicas.")
		p.redIf(clients < wanted, "Bring a replica back.", "%d replicas are connected, so all writes wait.", clients)
		p.redIf(clients > uint64(len(f.task.Others())), "Turn rpl_semi_sync_replica_enabled off at replicas that are not members.",
			"%d replicas acknowledge writes, so an acknowledged write may be at no other member.", clients)
	}
	return "Each write waits for a replica, without a time limit."
}

func (f *facts) distance(p *findings) string {
	if f.primary == nil {
		return "The member follows no other member now."
	}
	p.yellowIf(f.primary.err != nil, networkRemedy, "The lag is unknown: %v. %d received transactions are not applied yet.",
		f.primary.err, f.own.retrieved.minus(f.own.executed).count())
	return fmt.Sprintf("The member is %d transactions, %d bytes and %s behind %s.", f.primary.executed.minus(f.own.executed).count(), f.lagBytes,
		f.lag.Round(time.Millisecond), f.primary.Name)
}

func (f *facts) sessions(p *findings) string {
	if !f.own.open {
		return "The member is closed already."
	}
	p.yellowIf(len(f.large) > 0, "Let them end before a planned switchover.",
		"%d transactions have changed more than 10000 rows. If their rollback takes %s, a fence restarts the server.", len(f.large), answerLimit)
	return fmt.Sprintf("A fence would end %d sessions.", f.clients)
}

func (f *facts) settings(p *findings) string {
	for _, name := range []string{"log_bin", "gtid_mode", "replica_preserve_commit_order"} {
		p.redIf(f.variables[name] != "ON", "Turn "+name+" on.", "%s is %s, so the members' positions can't be compared.", name, f.variables[name])
	}
	p.redIf(f.variables["binlog_format"] == "STATEMENT", "Set binlog_format = ROW.", "binlog_format is STATEMENT, so the member can't apply rows.")
	p.yellowIf(f.variables["binlog_encryption"] == "ON", "Back up the binlogs of an old primary before its keeper starts.",
		"The binlog is encrypted, so the driver can name lost transactions, but can't save them.")
	for _, obstacle := range f.obstacles {
		p.yellowIf(true, "Correct that, or make copies by hand.", "The member can't get a new copy by itself, because %s.", obstacle)
	}
	return "The member can be a source, and can get a new copy."
}

func (f *facts) errant(p *findings) string {
	remedy := "Save what you need of its data. Then copy it anew: " + copyAnew + "."
	if opens(f.task) {
		if remedy = family.ErrantPrimaryRemedy; !f.own.open {
			remedy = "See the check order."
		}
	}
	p.redIf(f.origin.Errant != "", remedy, "The member %s.", f.origin.Errant)
	ahead := f.ahead.minus(f.own.retrieved)
	p.redIf(f.origin.Errant == "" && len(ahead) > 0, remedy, "The member has the transactions %.200s, which the primary lacks.", ahead)
	p.yellowIf(f.own.link != nil && !f.origin.Known, networkRemedy, "The member has not compared its transactions with a primary yet.")
	return "The member has only the store's transactions."
}

func (f *facts) filtered(p *findings) string {
	p.redIf(len(f.filters) > 0, "Remove these settings, and follow the check errant.", "The member leaves changes out by %s.", strings.Join(f.filters, ", "))
	return "The member logs and applies all changes."
}

func (f *facts) unlogged(p *findings) string {
	p.yellowIf(len(f.volatile) > 0, "Convert them to InnoDB.",
		"A restart or a copy empties the MEMORY tables %s, and a replica that logs this is errant.", family.Some(f.volatile))
	return "No table has the engine MEMORY."
}

func (f *facts) conflicts(p *findings) string {
	p.redIf(f.blocked > 1, "End the session that holds the lock.", "Replication waits for a lock, with a transaction that is %d s old.", f.blocked)
	p.redIf(len(f.backupLocks) > 0 && f.own.link != nil, "Wait for the backup, or end its session with KILL.",
		"A session holds a backup lock or the global read lock. A switchover would end all %d sessions here.", f.clients)
	p.redIf(f.own.link.delayed(), "Set SOURCE_DELAY = 0, or remove the member from the Store.", "The replica has a delay of %s s.", f.own.link["SQL_Delay"])
	return "Nothing holds replication up."
}

func (f *facts) connections(p *findings) string {
	*p = append(family.ReadOnlySessions(f.variables), f.entrance...)
	p.yellowIf(len(f.unfinished) > 0 && !f.own.open, "Commit them or roll them back at the primary. XA RECOVER lists them.",
		"The member refuses applications, because they could commit %d prepared XA transactions here.", len(f.unfinished))
	used, limit := number(f.status["threads_connected"]), number(f.variables["max_connections"])
	p.yellowIf(used+spareConnections > limit, "Raise max_connections, or give the applications' accounts MAX_USER_CONNECTIONS.",
		"%d of %d connections are in use, so a member that returns may get none.", used, limit)
	p.yellowIf(f.own.server.Admin == "", "Set admin_address = 127.0.0.1, and restart the server.",
		"The server has no administrative interface. If applications use up all connections, a fence may have to restart it.")
	return fmt.Sprintf("%d of %d connections are in use, and the driver can use the administrative interface.", used, limit)
}

func (f *facts) scheduled(p *findings) string {
	p.yellowIf(len(f.events) > 0, "Run ALTER EVENT with ENABLE or DISABLE at the primary, and name the event's DEFINER.",
		"Replication has disabled the events %s, and the driver doesn't know whether a primary should run them.", family.Some(f.events))
	return "Scheduled events run only at the primary."
}
