package mysql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

const (
	// statementLimit is how long running statements of a semi-synchronous primary may go on while it closes.
	statementLimit = 20 * time.Millisecond
	// acknowledgeLimit is how long commits may wait for a connected replica while the primary closes.
	acknowledgeLimit = time.Second
	// leading begins the state of the session that waits for a replica.
	leading = "Waiting for semi-sync ACK"
)

// errStuck means that only the end of the server can close it safely.
var errStuck = errors.New("commits wait for a replica that doesn't answer")

// client is a session in the process list.
type client struct {
	id uint64
	// leader says that it waits for a replica on behalf of a group of commits. Later commits queue behind it.
	leader bool
	// step says that it belongs to a step of a driver on this machine, and writes that it runs INSERT or UPDATE.
	step, writes bool
	// blocked says that it waits for a lock.
	blocked bool
}

// clients returns all sessions except the step's own, spares, the server's threads, and those that feed replicas. Unlike information_schema, SHOW
// PROCESSLIST needs no room on a disk.
func (r *run) clients(ctx context.Context) (list []client, _ error) {
	all, err := r.db.rows(ctx, "SHOW PROCESSLIST")
	for _, p := range all {
		id, err := strconv.ParseUint(p["Id"], 10, 64)
		if err != nil {
			return nil, err
		}
		if id == r.sessionID || !isClient(p) || r.isOwn(p, spareSchema) {
			continue
		}
		list = append(list, client{
			id: id, leader: strings.HasPrefix(p["State"], leading), blocked: strings.HasPrefix(p["State"], "Waiting for"),
			step:   r.isOwn(p, stepSchema),
			writes: strings.HasPrefix(p["Info"], "INSERT") || strings.HasPrefix(p["Info"], "UPDATE"),
		})
	}
	return list, err
}

func isClient(process row) bool {
	command := process["Command"]
	return process["User"] != "system user" && command != "Binlog Dump" && command != "Daemon" && !strings.HasPrefix(command, "Slave_")
}

// isOwn reports whether a session belongs to a driver on this machine, and has a default database.
func (d *Driver) isOwn(process row, schema string) bool {
	return process["User"] == d.config.User && process["Host"] == "localhost" && process["db"] == schema
}

func isLeader(c client) bool { return c.leader }

// kill ends sessions, the leader last. KILL closes a session's connection at once. A killed leader stops waiting for the replica, and the
// server then acknowledges the whole group to the clients that are still connected.
func (r *run) kill(ctx context.Context, list []client) error {
	for _, leaders := range []bool{false, true} {
		for _, c := range list {
			if c.leader != leaders {
				continue
			}
			if err := r.db.exec(ctx, "KILL CONNECTION ?", c.id); err != nil && !isError(err, errNoSuchThread) {
				return err
			}
		}
	}
	return nil
}

// killAndWait returns when the sessions have ended.
func (r *run) killAndWait(ctx context.Context, list []client) error {
	if err := r.kill(ctx, list); err != nil {
		return err
	}
	for len(list) > 0 {
		now, err := r.clients(ctx)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, func(c client) bool { return !slices.ContainsFunc(now, func(n client) bool { return n.id == c.id }) })
		if len(list) > 0 {
			if err := sleep(ctx, tick); err != nil {
				return err
			}
		}
	}
	return nil
}

// endEarlierSteps ends the sessions of earlier steps. A statement outlives its caller, and could open the member after a later step has
// closed it (rule 24 of stores). Writes of the token open nothing, and may lead a group of commits, so they are left to close.
func (r *run) endEarlierSteps(ctx context.Context) error {
	list, err := r.clients(ctx)
	if err != nil {
		return err
	}
	return r.killAndWait(ctx, slices.DeleteFunc(list, func(c client) bool { return !c.step || c.writes }))
}

// close makes a primary refuse writes, and ends its sessions. If that fails or takes too long, close ends the server, which then starts
// closed. With haltWaiting it also does so if commits wait for a replica, so that the start can roll them back.
func (r *run) close(ctx context.Context, haltWaiting bool) error {
	r.Doing("close", "")
	try, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	r.makeRoom(try)
	r.logEvents("stop the event scheduler", r.stopScheduler(try))
	err := r.setReadOnly(try, haltWaiting)
	if err == nil {
		// Open transactions can't commit any more, but their locks would stop replication.
		var list []client
		if list, err = r.clients(try); err == nil {
			err = r.killAndWait(try, list)
		}
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.site.Log.Warn("ending the server, because it didn't close", "error", err)
	return r.restart(ctx, halt)
}

var _ fence.Stopper = (*Driver)(nil)

// PrepareStop implements fence.Stopper. A clean stop kills sessions in no particular order, so a synchronous primary closes first, or is
// halted (rule 10 of stores).
func (d *Driver) PrepareStop(ctx context.Context) syscall.Signal {
	if n, err := d.notes(); d.startedClosed.Load() || err == nil && (n.Primary == nil || !n.Primary.Synchronous) {
		return shutdown
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	s, err := d.local(ctx, stepSchema)
	if err != nil {
		return halt
	}
	defer s.close()
	if r := (&run{Driver: d, db: s}); r.checkServer(ctx) != nil || r.setReadOnly(ctx, true) != nil {
		return halt
	}
	return shutdown
}

// setReadOnly sets read_only in a second session. That statement holds new writes back, and waits for running ones. Meanwhile, the first
// session kills them (rule 10 of stores).
func (r *run) setReadOnly(ctx context.Context, haltWaiting bool) error {
	setter, err := r.local(ctx, stepSchema)
	if err != nil {
		return err
	}
	defer setter.close()
	var setterID uint64
	var semiSync bool
	if err := setter.QueryRowContext(ctx, "SELECT CONNECTION_ID(), @@rpl_semi_sync_master_enabled").Scan(&setterID, &semiSync); err != nil {
		return err
	}
	setting, cancel := context.WithCancel(ctx)
	defer cancel()
	set := make(chan error, 1)
	go func() { set <- setter.script(setting, "SET lock_wait_timeout = 10", "SET GLOBAL read_only = 1") }()
	for began := time.Now(); ; {
		select {
		case err := <-set:
			return err
		case <-time.After(tick):
		}
		if err := r.clearWay(ctx, setterID, semiSync, haltWaiting, time.Since(began)); err != nil {
			cancel()
			<-set
			return err
		}
	}
}

// clearWay kills the sessions that hold read_only up, unless that could acknowledge a commit that no replica has.
func (r *run) clearWay(ctx context.Context, setterID uint64, semiSync, haltWaiting bool, waited time.Duration) error {
	status, err := r.db.named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_clients'")
	if err != nil {
		return err
	}
	list, err := r.clients(ctx)
	if err != nil {
		return err
	}
	setter := slices.IndexFunc(list, func(c client) bool { return c.id == setterID })
	if setter < 0 {
		return nil
	}
	held := list[setter].blocked // from then on, no new write begins
	list = slices.Delete(list, setter, setter+1)
	waiting, replicas := slices.ContainsFunc(list, isLeader), status["rpl_semi_sync_master_clients"] != "0"
	switch {
	case !semiSync:
	case waiting && replicas && waited > acknowledgeLimit, waiting && !replicas && haltWaiting:
		return errStuck
	case waiting && replicas:
		return nil // an acknowledgement could make a killed session the next leader
	case !held, !waiting && waited < statementLimit:
		return nil
	}
	if r.faults.killLeaderSoon.Active() { // the three oldest sessions include the next leader
		slices.SortFunc(list, func(a, b client) int { return cmp.Compare(a.id, b.id) })
		return errors.Join(r.kill(ctx, list[:min(len(list), 3)]), sleep(ctx, 250*tick))
	}
	return r.kill(ctx, list)
}
