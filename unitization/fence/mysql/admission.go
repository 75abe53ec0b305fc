package mysql

import (
	"context"
	"strconv"
	"strings"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// refuseLogin precedes the operator's init_connect while the member refuses applications (rule 39 of stores). The server runs init_connect
	// for each account without CONNECTION ADMIN, and ends the connection if it fails.
	refuseLogin = "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'Pentad admits applications when this member follows or opens';"
	// room is the number of free connections that the other members need for a switchover.
	room = 8
)

// admit makes the server accept or refuse new connections of applications.
func (s *session) admit(ctx context.Context, accept bool) error {
	var value string
	if err := s.QueryRowContext(ctx, "SELECT COALESCE(@@init_connect, '')").Scan(&value); err != nil {
		return err
	}
	want := strings.TrimPrefix(value, refuseLogin)
	if !accept {
		want = refuseLogin + want
	}
	if want == value {
		return nil
	}
	return s.exec(ctx, "SET GLOBAL init_connect = ?", want)
}

// serve admits applications, after the driver has taken its spare connections.
func (r *run) serve(ctx context.Context) error {
	r.keepSpares(ctx)
	return r.db.admit(ctx, true)
}

// allowWrites turns tx_read_only off at a closed member. That default stops the writes of applications, and of replication once it starts
// again. The statement needs SUPER, so without that privilege the server restarts.
func (r *run) allowWrites(ctx context.Context) error {
	values, err := r.db.named(ctx, "SHOW GLOBAL VARIABLES LIKE 't%_read_only'")
	if err != nil || len(family.ReadOnlySessions(values)) == 0 || r.db.exec(ctx, "SET GLOBAL TRANSACTION READ WRITE") == nil {
		return err
	}
	r.site.Log.Warn("restarting the closed server to turn tx_read_only off")
	return r.restart(ctx, shutdown)
}

// turnAway refuses applications until the member follows or opens. At a closed member, it also ends their sessions.
func (r *run) turnAway(ctx context.Context) error {
	if err := r.db.admit(ctx, false); err != nil {
		return err
	}
	return r.endApplications(ctx, r.db)
}

// endApplications ends the sessions of all accounts except the driver's. It leaves an open member alone, where only close may end sessions
// (rule 10 of stores).
func (d *Driver) endApplications(ctx context.Context, s *session) error {
	var open bool
	if err := s.QueryRowContext(ctx, "SELECT NOT @@read_only").Scan(&open); err != nil || open {
		return err
	}
	all, err := s.rows(ctx, "SHOW PROCESSLIST")
	for _, p := range all {
		if !isApplication(p, d.config.User) || strings.HasPrefix(p["State"], leading) {
			continue
		}
		if err := s.exec(ctx, "KILL CONNECTION ?", p["Id"]); err != nil && !isError(err, errNoSuchThread) {
			return err
		}
	}
	return err
}

// isApplication leaves out sessions that have not logged in yet, because they may be the driver's.
func isApplication(process row, driver string) bool {
	return isClient(process) && process["User"] != driver && process["User"] != "unauthenticated user"
}

func (s *session) freeConnections(ctx context.Context) (int, error) {
	var limit int
	if err := s.QueryRowContext(ctx, "SELECT @@max_connections").Scan(&limit); err != nil {
		return 0, err
	}
	status, err := s.named(ctx, "SHOW GLOBAL STATUS LIKE 'Threads_connected'")
	if err != nil {
		return 0, err
	}
	used, err := strconv.Atoi(status["threads_connected"])
	return max(0, limit-used), err
}

// makeRoom turns applications away if they leave the other members too few connections for a switchover. A failure must not stop a fence.
func (r *run) makeRoom(ctx context.Context) {
	free, err := r.db.freeConnections(ctx)
	if err != nil || free >= room || !r.switching(ctx, r.db) {
		return
	}
	r.site.Log.Warn("the server has too few free connections, so it refuses applications until it follows or opens", "free", free)
	if err := r.turnAway(ctx); err != nil {
		r.site.Log.Warn("can't refuse applications", "error", err)
	}
}

func (f *facts) admission() fence.Admission {
	return family.Admission(f.variables, strings.HasPrefix(f.variables["init_connect"], refuseLogin))
}

func (f *facts) connections() fence.Check {
	p := problems{name: fence.CheckConnections, found: append(family.ReadOnlySessions(f.variables), f.entrance...)}
	switch {
	case f.freeConnections < room:
		p.red("Raise max_connections, or limit the applications' accounts with MAX_USER_CONNECTIONS.",
			"Only %d of %s connections are free, so other members may be unable to follow this one.", f.freeConnections, f.variables["max_connections"])
	case f.admission().RefusesReads != "":
		p.yellow("See the check order.", "The member refuses applications until it follows or opens.")
	}
	return p.or("%d of %s connections are free.", f.freeConnections, f.variables["max_connections"])
}
