package mysql

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// longTimeLimit is the lowest rpl_semi_sync_master_timeout that counts as no limit: a year, in milliseconds.
	longTimeLimit = noTimeLimit / 10
)

// The privileges that the driver's account needs on *.* and on pentad.token, as SHOW GRANTS names them.
var (
	globalPrivileges = []string{
		"READ_ONLY ADMIN", "CONNECTION ADMIN", "BINLOG ADMIN", "REPLICATION MASTER ADMIN", "REPLICATION SLAVE ADMIN", "REPLICATION SLAVE",
		"SLAVE MONITOR", "BINLOG MONITOR", "PROCESS", "RELOAD", "SELECT", "SHOW VIEW", "TRIGGER", "EVENT", "EXECUTE",
	}
	tablePrivileges = []string{"INSERT", "UPDATE"}
)

// problems collects the findings of one check.
type problems struct {
	name  string
	found []fence.Check
}

func (p *problems) red(remedy, format string, args ...any) {
	p.found = append(p.found, red(p.name, remedy, format, args...))
}

func (p *problems) yellow(remedy, format string, args ...any) {
	p.found = append(p.found, yellow(p.name, remedy, format, args...))
}

// or returns the findings of the worst light as one check, or a green check if there are none.
func (p *problems) or(format string, args ...any) fence.Check {
	return family.Worst(p.found, green(p.name, format, args...))
}

func (f *facts) checks() []fence.Check {
	checks := []fence.Check{
		f.server(), f.privileges(), f.bypasses(), f.folder(), f.role(), f.replication(), f.distance(), f.clients(), f.disk(), f.settings(),
		f.errant(), f.filtered(), f.unlogged(), f.conflicts(), f.connections(), f.scheduled(),
	}
	for i, c := range checks {
		if err := f.unread[c.Name]; errors.Is(err, errNoSetup) {
			checks[i] = red(c.Name, "Run the setup SQL of docs/guides/connect/stores/mariadb.md at the primary.", "The table pentad.token is missing or empty.")
		} else if err != nil {
			checks[i] = red(c.Name, "Grant the missing privileges, or read the server's error log.", "The driver can't make this check: %v.", err)
		}
	}
	return checks
}

func (f *facts) server() fence.Check {
	version := f.variables["version"]
	switch major, minor, _ := parseVersion(version); {
	case !strings.Contains(version, "MariaDB"):
		return red(fence.CheckServer, "Correct the keeper's command or socket.", "The server has the version %q: %v.", version, errOracle)
	case major < 10 || major == 10 && minor < 11:
		return red(fence.CheckServer, "Upgrade to MariaDB 10.11.", "MariaDB %d.%d is too old: there, the privilege SUPER gets past read_only.", major, minor)
	case major != 10:
		return yellow(fence.CheckServer, "Try a switchover before you rely on it.", "MariaDB %d.%d answers, but only 10.11 is tested.", major, minor)
	}
	return green(fence.CheckServer, "The server answers, and has the version %s.", version)
}

func (f *facts) privileges() fence.Check {
	p := problems{name: fence.CheckPrivileges}
	for _, need := range []struct {
		object  string
		missing []string
	}{
		{"*.*", lacking(f.grants, globalPrivileges, "*.*")},
		{"pentad.token", lacking(f.grants, tablePrivileges, "*.*", "pentad.*", "pentad.token")},
	} {
		if list := strings.Join(need.missing, ", "); list != "" {
			p.red(fmt.Sprintf("Run at the primary: GRANT %s ON %s TO '%s'@'%%'.", list, need.object, f.user),
				"The account %s lacks %s on %s.", f.user, list, need.object)
		}
	}
	return p.or("The account %s has all privileges that the driver needs.", f.user)
}

// bypasses reports what can write at a fenced member.
func (f *facts) bypasses() fence.Check {
	p := problems{name: fence.CheckFence}
	var remote, local, running, waiting []string
	for _, a := range f.accounts {
		switch name := a["user"] + "@" + a["host"]; {
		case a["user"] == f.user:
		case a["host"] != "localhost":
			remote = append(remote, name)
		case a["user"] != "root" && a["user"] != "mysql": // each installation has these two
			local = append(local, name)
		}
	}
	for _, e := range f.events {
		switch {
		case e["status"] == disabled || f.movesEvents: // a fence stops the scheduler
		case e["privileged"] == "1" && e["status"] == enabled && f.variables["event_scheduler"] == "ON":
			running = append(running, e["name"])
		case e["privileged"] == "1":
			waiting = append(waiting, e["name"])
		}
	}
	const revoke, redefine = "Run REVOKE READ_ONLY ADMIN ON *.* for these accounts, or for their roles.", "Give them a definer without READ_ONLY ADMIN."
	const orGrant = redefine + " Or grant SUPER and SET USER to the driver, which then stops the scheduler in a fence."
	if len(remote) > 0 {
		p.red(revoke, "The accounts %s have READ_ONLY ADMIN, so they can write at a fenced member.", some(remote))
	}
	if len(running) > 0 {
		p.red(orGrant, "The events %s run with READ_ONLY ADMIN, so they can write at a fenced member.", some(running))
	}
	if len(local) > 0 {
		p.yellow(revoke, "The accounts %s have READ_ONLY ADMIN, so they can write at a fenced member from its own machine.", some(local))
	}
	if len(waiting) > 0 {
		p.yellow(orGrant, "The events %s don't run here now, but would run with READ_ONLY ADMIN.", some(waiting))
	}
	if len(f.routines) > 0 {
		p.yellow(redefine, "The routines %s run with READ_ONLY ADMIN, so their callers can write at a fenced member.", some(f.routines))
	}
	return p.or("Only the driver and the machine's administrators get past read_only.")
}

func (f *facts) folder() fence.Check {
	if f.wrongFolder {
		return red(fence.CheckFolder, "Correct dataDir or socket in the keeper's configuration.",
			"The server uses the data folder %q, but dataDir is %q.", f.variables["datadir"], f.dataDir)
	}
	return green(fence.CheckFolder, "The server uses the data folder %q.", f.dataDir)
}

// opens reports whether the order makes this member the open primary.
func (f *facts) opens() bool {
	return f.task.Action() == fence.Open || f.task.Action() == fence.Unfence
}

func (f *facts) role() fence.Check {
	p, l := problems{name: fence.CheckRole}, f.own.link
	const seeKeeper = "Read the keeper's log."
	if len(f.own.named) > 0 {
		p.red("Remove them with RESET SLAVE 'name' ALL.", "The member has the further sources %s, and a switchover stops them.", some(f.own.named))
	}
	switch {
	case f.task.Self == "":
		return p.or("The member has no order yet.")
	case f.opens():
		if !f.own.open {
			p.red(seeKeeper, "The member is the primary, but is closed.")
		}
		if l != nil {
			p.red("Run STOP SLAVE and RESET SLAVE ALL.", "The member is the primary, but follows %s.", l.source())
		}
		return p.or("The member is the open primary.")
	case f.own.open:
		p.red("Find out who has cleared read_only, and compare the data with the primary's.", "The member is open, but no order has opened it.")
	}
	if f.primary == nil {
		return p.or("The member is closed for a switchover.")
	}
	const reconnect = "Correct the cause: the keeper then connects the member again."
	switch primary := f.primary; {
	case l == nil:
		p.red(seeKeeper, "The member has no source, but should follow %s.", primary.Name)
	case l.source() != primary.Address:
		p.red("Find out who has changed the source, and check the addresses in the Store.", "The member follows %s, but the primary %s is at %s.",
			l.source(), primary.Name, primary.Address)
	case !l.applies() || !l.receives():
		p.red(reconnect, "Replication from %s has stopped: %v.", primary.Name, errorOr(l.failure(), "a thread was stopped by hand"))
	case f.staleLogin:
		p.red("Wait: the keeper connects the member again.", "Replication still uses an earlier account, password or CA.")
	case !l.streams():
		p.yellow("Check the primary, and the network to it.", "The member can't reach %s: %v.", primary.Name, errorOr(l.failure(), "it is connecting"))
	}
	if primary := f.primary; primary.err == nil && primary.serverID == f.own.serverID {
		p.red("Give each member its own server_id, and its own address.", "The primary %s has the same server_id, %d.", primary.Name, primary.serverID)
	}
	return p.or("The member is closed, and follows %s.", f.primary.Name)
}

func errorOr(err error, text string) string {
	if err != nil {
		return err.Error()
	}
	return text
}

func (f *facts) replication() fence.Check {
	p, v := problems{name: fence.CheckReplication, found: f.discarded}, f.variables
	waits := v["rpl_semi_sync_master_enabled"] == "ON"
	if waits && f.own.link.applies() {
		p.red("Run SET GLOBAL rpl_semi_sync_master_enabled = 0.", "This replica has rpl_semi_sync_master_enabled, so it waits for a replica of its own.")
	}
	if len(f.twins) > 0 {
		p.red("Give each member its own server_id.", "The replicas %s have the same server_id, so they disconnect each other.", some(f.twins))
	}
	if f.task.Acknowledgements == 0 {
		if waits && f.opens() {
			p.red("Declare the Store as Synchronous, or turn rpl_semi_sync_master_enabled off.",
				"The Store is Asynchronous, but the primary waits for a replica. After a switchover, it would no longer wait.")
		}
		if v["sync_binlog"] != "1" {
			p.yellow("Set sync_binlog = 1.", "sync_binlog is %s, so after a power cut the primary may have less than its replicas.", v["sync_binlog"])
		}
		if flush := v["innodb_flush_log_at_trx_commit"]; flush != "1" && flush != "3" {
			p.yellow("Set innodb_flush_log_at_trx_commit = 1.", "innodb_flush_log_at_trx_commit is %s, so after a crash the tables may lack what the binlog has.", flush)
		}
		return p.or("Writes don't wait for a replica.")
	}
	for _, name := range []string{"sync_binlog", "sync_relay_log", "innodb_flush_log_at_trx_commit"} {
		if v[name] != "1" && (name != "innodb_flush_log_at_trx_commit" || v[name] != "3") {
			p.red("Set "+name+" = 1.", "The Store is Synchronous, but %s is %s, so a power cut can lose acknowledged writes.", name, v[name])
		}
	}
	const reopen = "Reload the keeper, which ends no session: the driver then sets semi-sync as the Store declares."
	if f.own.link.streams() && f.status["rpl_semi_sync_slave_status"] != "ON" {
		p.red(reopen, "The Store is Synchronous, but this replica acknowledges nothing (rpl_semi_sync_slave_enabled).")
	}
	if f.opens() && f.own.open {
		limit, _ := strconv.ParseUint(v["rpl_semi_sync_master_timeout"], 10, 64)
		switch {
		case !waits:
			p.red(reopen, "The Store is Synchronous, but rpl_semi_sync_master_enabled is off, so the primary waits for no replica.")
		case f.status["rpl_semi_sync_master_status"] != "ON":
			p.red(reopen, "The Store is Synchronous, but the primary has stopped waiting for a replica.")
		case f.status["rpl_semi_sync_master_clients"] == "0":
			p.red("Bring a replica back.", "No replica is connected, so all writes wait.")
		}
		if limit < longTimeLimit {
			p.red(reopen, "rpl_semi_sync_master_timeout is %d ms, and after that time the primary acknowledges writes alone.", limit)
		}
		if v["rpl_semi_sync_master_wait_no_slave"] != "ON" {
			p.red(reopen, "rpl_semi_sync_master_wait_no_slave is off, so a primary without replicas acknowledges writes alone.")
		}
		if point := v["rpl_semi_sync_master_wait_point"]; point != "AFTER_SYNC" {
			p.red(reopen, "rpl_semi_sync_master_wait_point is %s, so clients read writes that no replica has.", point)
		}
	}
	return p.or("Each write waits for one replica, without a time limit.")
}

func (f *facts) distance() fence.Check {
	switch {
	case f.primary == nil:
		return green(fence.CheckLag, "The member follows no other member now.")
	case f.primary.err != nil:
		return yellow(fence.CheckLag, "Check the primary, and the network to it.",
			"The lag is unknown, because %s doesn't answer: %v. %d received transactions are not applied yet.",
			f.primary.Name, f.primary.err, f.own.received().index()-f.own.at().index())
	case f.behind == 0:
		return green(fence.CheckLag, "The member has all transactions of %s.", f.primary.Name)
	}
	// The servers compare the lag with the Store's lossLimit.
	return green(fence.CheckLag, "The member is %d transactions, %d bytes and %s behind %s.", f.behind, f.lagBytes, f.lag.Round(time.Millisecond),
		f.primary.Name)
}

func (f *facts) clients() fence.Check {
	switch {
	case !f.own.open:
		return green(fence.CheckSessions, "A fence would end no session, because the member is closed.")
	case f.large > 0:
		return yellow(fence.CheckSessions, "Let them end before a planned switchover.",
			"A fence would end %d sessions. %d transactions have changed more than 10000 rows, and their rollback delays it.", f.sessions, f.large)
	case f.prepared > 0:
		return yellow(fence.CheckSessions, "Finish them now, or at the new primary. XA RECOVER lists them.",
			"A fence would end %d sessions. %d prepared XA transactions would keep their locks at the new primary.", f.sessions, f.prepared)
	}
	return green(fence.CheckSessions, "A fence would end %d sessions.", f.sessions)
}

func (f *facts) disk() fence.Check {
	return family.CheckDisk(f.free, f.total)
}

func (f *facts) settings() fence.Check {
	p, v := problems{name: fence.CheckSettings}, f.variables
	for _, s := range []struct{ name, want, why string }{
		{"log_bin", "ON", "no member can copy from this one"},
		{"log_slave_updates", "ON", "no member can catch up from this one"},
		{"encrypt_binlog", "OFF", "the driver can't read the relay log, or count lost transactions"},
	} {
		if v[s.name] != s.want {
			p.red(fmt.Sprintf("Turn %s %s.", s.name, strings.ToLower(s.want)), "%s is %s, so %s.", s.name, v[s.name], s.why)
		}
	}
	if v["binlog_format"] == "STATEMENT" {
		p.red("Set binlog_format to ROW or MIXED.", "binlog_format is STATEMENT, so this member can't apply the driver's tokens.")
	}
	for _, obstacle := range f.obstacles {
		p.yellow("Correct that, or make the copy by hand after a Disaster.", "The member can't get a new copy by itself, because %s.", obstacle)
	}
	return p.or("The member can be a source, and can get a new copy.")
}

func (f *facts) errant() fence.Check {
	switch why := f.origin.why(f.own); {
	case why == resetReason && f.own.open:
		return red(fence.CheckErrant, family.ErrantPrimaryRemedy, "The member %s.", why)
	case why == resetReason && f.opens():
		return red(fence.CheckErrant, "See the check order.", "The member's data was replaced by an older copy, or its binlog was reset.")
	case f.own.open && f.origin.Errant == "" && !f.own.loose:
		return green(fence.CheckErrant, "The member is open, so its transactions are the store's.")
	case why != "":
		return red(fence.CheckErrant, "Save what you need of its data. Then copy it anew: "+copyAnew+".", "The member %s.", why)
	case f.own.loose:
		return red(fence.CheckErrant, "Run SET GLOBAL gtid_strict_mode = 1.", "gtid_strict_mode is off, so the member accepts transactions from another history.")
	case f.own.link != nil && !f.origin.Known && (f.primary == nil || f.primary.err != nil):
		return yellow(fence.CheckErrant, "Check the primary, and the network to it.", "The member has not compared its transactions with a primary yet.")
	}
	return green(fence.CheckErrant, "No transaction has originated at the member while it was a replica.")
}

func (f *facts) filtered() fence.Check {
	if len(f.filters) > 0 {
		return red(fence.CheckFilters, "Remove these settings. Then copy each replica anew that may lack changes.",
			"The member leaves changes out by %s, so the members may not have the same data.", strings.Join(f.filters, ", "))
	}
	if len(f.unloggers) > 0 {
		return yellow(fence.CheckFilters, "Revoke SUPER and BINLOG ADMIN from them.",
			"The accounts %s can set sql_log_bin = 0. A switchover loses such writes, and can't count them.", some(f.unloggers))
	}
	return green(fence.CheckFilters, "The member logs and applies all changes.")
}

func (f *facts) unlogged() fence.Check {
	p := problems{name: fence.CheckUnlogged}
	if len(f.plain) > 0 {
		p.yellow("Convert them to InnoDB.", "The tables %s can't roll back, so a fence or a crash may leave half a statement in them.", some(f.plain))
	}
	if len(f.volatile) > 0 {
		p.yellow("Convert them to InnoDB.",
			"A restart empties the MEMORY tables %s. A replica logs that as its own transaction, and is then errant.", some(f.volatile))
	}
	return p.or("No table has the engine MEMORY, MyISAM or Aria.")
}
