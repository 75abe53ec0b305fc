package oracle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const inspectLimit = 4 * time.Second

// compared are the settings that must be equal at all members. Otherwise a clone fails, a replica stops, or a switchover changes what
// applications get.
var compared = []string{
	"lower_case_table_names", "innodb_page_size", "character_set_server", "collation_server", "sql_mode", "time_zone", "gtid_mode",
	"partial_revokes", "event_scheduler",
}

// facts are what Inspect reads, and all that the checks use.
type facts struct {
	task              fence.Task
	user              string
	own               view
	origin            origin
	variables, status row
	// entrance and discarded are the findings of CheckEntrance and RelayMeter.
	entrance, discarded []fence.Check
	staleLogin          bool
	// hangs has the checks commits and stall, while they apply.
	hangs []fence.Check
	// backupLocks are the granted locks that stop replication. unfinished is the result of Driver.unfinished.
	backupLocks, unfinished []string
	// readmits says that the last of those transactions has ended, and Follow has not admitted applications yet.
	readmits bool
	// primary is the member to follow, or nil. others are the members that have answered.
	primary *peer
	others  []peer
	// logins has the check of that name, if the member follows a primary.
	logins []fence.Check
	// ahead is what the member had before the primary answered, and the primary lacks.
	ahead set
	// blocked is for how many seconds the applier has waited for a lock. large are the transactions with a long rollback.
	clients, blocked                                    uint64
	grants, filters, volatile, obstacles, events, large []string
	blocksCopy                                          bool
	lag                                                 time.Duration
	lagBytes                                            uint64
}

// Inspect implements fence.Database.
func (d *Driver) Inspect(ctx context.Context, task fence.Task) fence.Evidence {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, inspectLimit)
	defer cancel()
	f := &facts{task: task, user: d.config.User}
	if err := d.gather(ctx, f); err != nil {
		checks := []fence.Check{family.Red(fence.CheckServer,
			"Read the server's error log. Check socket, user and passwordFile in the keeper's configuration, and the setup of "+guide+".",
			"The driver can't use the server: %v.", err)}
		if len(f.grants) > 0 {
			checks = append(checks, f.check(fence.CheckPrivileges, (*facts).privileges))
		}
		if err := d.checkFolder(); err != nil {
			checks = append(checks, family.Red(fence.CheckFolder, "Correct dataDir, or wait until the member has copied the primary.", "%v.", err))
		}
		return fence.Evidence{Checks: checks}
	}
	major, minor, _ := family.ParseVersion(f.variables["version"])
	free, total, _ := family.DiskSpace(d.config.DataDir) // gather has found the directory
	evidence := fence.Evidence{
		Checks: append(f.checks(), family.CheckDisk(free, total)), Version: fmt.Sprintf("%d.%d", major, minor),
		Lineage: f.own.lineage, Instance: f.own.uuid, Lag: f.lag, LagBytes: f.lagBytes, Settings: map[string]string{},
		Admission: family.Admission(f.variables, f.variables["offline_mode"] == "ON"),
	}
	evidence.Checks = slices.Concat(evidence.Checks, f.logins, f.seenOpen(), f.hangs, []fence.Check{d.checkStart(f)})
	if f.blocksCopy {
		evidence.Checks = append(evidence.Checks, family.Yellow(fence.CheckCopy, "Wait for the copy, or bring another replica back.",
			"No replica can acknowledge writes, and waiting commits would block a member's copy. So the primary closes until the copy has ended."))
	}
	for _, name := range compared {
		evidence.Settings[name] = f.variables[name]
	}
	return evidence
}

func (d *Driver) gather(ctx context.Context, f *facts) error {
	s, err := d.local(ctx, "")
	if err != nil {
		return err
	}
	defer s.Close()
	column := func(query string) (values []string) {
		if err == nil {
			values, err = s.Column(ctx, query)
		}
		return values
	}
	f.grants, f.volatile = column("SHOW GRANTS"), column(tablesWhere+"engine = 'MEMORY'")
	f.backupLocks = column(`SELECT object_type FROM performance_schema.metadata_locks
		WHERE object_type IN ('BACKUP LOCK', 'GLOBAL') AND lock_type = 'SHARED' AND lock_status = 'GRANTED'`)
	if f.large = column("SELECT trx_id FROM information_schema.innodb_trx WHERE trx_rows_modified > 10000"); err != nil {
		return err
	}
	if f.variables, err = s.Named(ctx, "SHOW GLOBAL VARIABLES"); err != nil {
		return err
	}
	if !family.SameFile(f.variables["datadir"], d.config.DataDir) {
		return fmt.Errorf("it uses the data directory %q, but dataDir is %q", f.variables["datadir"], d.config.DataDir)
	}
	if f.status, err = s.Named(ctx, "SHOW GLOBAL STATUS WHERE variable_name LIKE 'Rpl_semi%' OR variable_name = 'Threads_connected'"); err != nil {
		return err
	}
	if f.obstacles, err = copyObstacles(ctx, s); err != nil {
		return err
	}
	if f.blocksCopy, err = blocksCopy(ctx, s, f.task); err != nil {
		return err
	}
	if err := d.compare(ctx, s, f); err != nil {
		return err
	}
	applying, logging, err1 := filters(ctx, s, f.own.link)
	f.filters = slices.Concat(applying, logging)
	sessions, err2 := s.Rows(ctx, "SHOW PROCESSLIST")
	for _, p := range sessions {
		if d.isClient(p) {
			f.clients++
		} else if p["User"] == "system user" && waitsForLock(p) {
			f.blocked = max(f.blocked, number(p["Time"]))
		}
	}
	f.hangs = append(d.stalls.Observe(time.Now(), f.status, "rpl_semi_sync_source_"), family.CheckStall(sessions)...)
	n, err3 := d.notes()
	f.unfinished, err = d.unfinished(ctx, s)
	f.readmits = len(n.Prepared) > 0 && len(f.unfinished) == 0
	f.entrance = family.CheckEntrance(ctx, f.task, f.variables, func(ctx context.Context, m fence.Member) error {
		return d.visit(ctx, m, glanceLimit, func(context.Context, *session) error { return nil })
	})
	return errors.Join(err, err1, err2, err3)
}

// compare reads the facts that involve other members.
func (d *Driver) compare(ctx context.Context, s *session, f *facts) error {
	before, err := look(ctx, s)
	if err != nil {
		return err
	}
	var source *view
	var logs []row
	var accounts family.Reading
	var primaries []fence.Member
	if target, ok := f.task.Target(); ok && f.task.Action() == fence.Follow {
		p := &peer{Member: target}
		p.err = d.visit(ctx, target, 3*glanceLimit/2, func(ctx context.Context, s *session) (err error) {
			if p.view, err = look(ctx, s); err == nil {
				logs, err = s.Rows(ctx, "SHOW BINARY LOGS")
				accounts = s.ReadAccounts(ctx, false)
			}
			return err
		})
		if f.primary = p; p.err == nil {
			source, primaries, f.others = &p.view, []fence.Member{target}, []peer{*p}
			// A replica may apply a transaction before the primary has committed it.
			f.ahead = before.executed.minus(p.executed).minus(before.executed.from(p.uuid))
		}
	} else if opens(f.task) {
		d.noteReached(ctx, s, before)
		f.others = slices.DeleteFunc(d.askAll(ctx, f.task.Others(), glanceLimit, nil), func(p peer) bool { return p.err != nil })
	}
	if f.own, f.origin, err = d.examine(ctx, s, source); err != nil {
		return err
	}
	f.discarded = d.relay.Observe(d.site, f.task, f.own.executed.plus(f.own.retrieved).count(), source != nil && source.open)
	f.staleLogin = source != nil && d.staleLogin(ctx, s, f.own.link)
	if p, l := f.primary, f.own.link; p != nil {
		f.lag = d.lag.Observe(time.Now(), f.own.executed, p.executed, p.err == nil, set.covers)
		if !f.own.executed.covers(p.executed) {
			f.lag = max(f.lag, time.Duration(number(l["Seconds_Behind_Source"]))*time.Second)
			f.lagBytes = family.BytesAfter(logs, l["Relay_Source_Log_File"], l["Exec_Source_Log_Pos"])
		}
		f.logins = append(f.logins, d.logins.Check(d.site.Folder, p.Name, accounts, s.ReadAccounts(ctx, false), f.lag))
	}
	if f.own.open {
		idle, err := events(ctx, s, true)
		f.events = slices.Sorted(maps.Keys(idle))
		return err
	}
	f.events, err = d.learnEvents(ctx, s, primaries...)
	return err
}
