package mysql

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// lockLimit is how long a wait for a lock must last to count as a conflict. InnoDB refreshes its tables of locks only if nobody has read
// them for 100 ms.
const lockLimit = 200 * time.Millisecond

// switching reports whether writes may be waiting for the step. That is so for each step except a Follow that only repairs replication.
func (r *run) switching(ctx context.Context, s *session) bool {
	var token uint64
	return r.Action() != fence.Follow || s.QueryRowContext(ctx, "SELECT MAX(token) FROM pentad.token").Scan(&token) == nil && token < r.Order.Token
}

// lockWait returns the lock for which replication or a step waits while applications are connected, such as "backup lock". It is empty
// if there is none. Without a plugin, MariaDB doesn't show who holds a metadata lock.
func (d *Driver) lockWait(ctx context.Context, s *session) (string, error) {
	all, err := s.rows(ctx, "SHOW PROCESSLIST")
	if err != nil {
		return "", err
	}
	ours, theirs, lock := map[string]bool{}, map[string]bool{}, ""
	for _, p := range all {
		if isApplication(p, d.config.User) {
			theirs[p["Id"]] = true
		} else if strings.HasPrefix(p["Command"], "Slave_") || d.isOwn(p, stepSchema) {
			ours[p["Id"]] = true
			if what, waits := strings.CutPrefix(p["State"], "Waiting for "); waits && (strings.HasSuffix(what, " lock") || what == "table flush") {
				lock = what
			}
		}
	}
	if len(theirs) == 0 {
		return "", nil
	} else if lock != "" {
		return lock, nil
	}
	waits, err := s.rows(ctx, `SELECT w.trx_mysql_thread_id AS waiter, h.trx_mysql_thread_id AS holder FROM information_schema.innodb_lock_waits
		JOIN information_schema.innodb_trx w ON w.trx_id = requesting_trx_id JOIN information_schema.innodb_trx h ON h.trx_id = blocking_trx_id`)
	if slices.ContainsFunc(waits, func(w row) bool { return ours[w["waiter"]] && theirs[w["holder"]] }) {
		return "row lock", nil
	}
	return "", err
}

// conflict is lockWait for a wait that lasts.
func (d *Driver) conflict(ctx context.Context, s *session) (string, error) {
	if lock, err := d.lockWait(ctx, s); lock == "" {
		return "", err
	}
	if err := sleep(ctx, lockLimit); err != nil {
		return "", err
	}
	return d.lockWait(ctx, s)
}

// watchLocks ends the applications' sessions whenever they hold a switchover up at a closed member (rule 38 of stores). It runs beside the
// step, because nearly each of the step's statements can wait for a lock. stop may be called more than once.
func (r *run) watchLocks(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for sleep(ctx, lockLimit) == nil {
			s, err := r.local(ctx, "")
			if err != nil {
				continue // the step reports a server that doesn't answer
			}
			if lock, _ := r.conflict(ctx, s); lock != "" && r.switching(ctx, s) {
				r.site.Log.Warn("a lock holds the switchover up, so the driver ends the applications' sessions at the closed member", "lock", lock)
				_ = r.endApplications(ctx, s) // the next look tries again
			}
			s.close()
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// readConflict also finds a global read lock while the replica has nothing to apply.
func (d *Driver) readConflict(ctx context.Context, s *session) (string, error) {
	if lock, err := d.conflict(ctx, s); lock != "" || err != nil {
		return lock, err
	}
	_, err := s.rows(ctx, "SELECT token FROM pentad.token WHERE FALSE FOR UPDATE WAIT 1")
	if isError(err, errLockWait) {
		return "backup lock", nil
	}
	return "", err
}

// delay returns master_delay in seconds.
func (l link) delay() int {
	seconds, _ := strconv.Atoi(l["SQL_Delay"])
	return seconds
}

func (f *facts) conflicts() fence.Check {
	p := problems{name: fence.CheckConflicts}
	if f.conflict != "" {
		p.red("Wait for the query or the backup, or end its session with KILL.",
			"A session blocks replication with a %s. A switchover would end all %d sessions of applications here.", f.conflict, f.sessions)
	}
	if delay := f.own.link.delay(); delay > 0 {
		p.red("Set master_delay to 0, or remove this member from the Store.",
			"The replica has a delay of %d seconds, and a switchover would first apply all delayed transactions.", delay)
	}
	return p.or("Nothing holds replication up.")
}
