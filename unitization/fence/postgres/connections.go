package postgres

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// roomLimit is how long pg_rewind competes with applications for a connection.
const roomLimit = 30 * time.Second

// noRoom matches the messages of a server that has no connection left. libpq prints no SQLSTATE for a login.
var noRoom = regexp.MustCompile(`too many clients|too many connections|connection slots are reserved`)

// connections is the result of connectionsSQL.
type connections struct {
	// Max is max_connections. Free is how many more sessions applications could open, and FreeSenders how many more WAL senders could start.
	Max, Free, FreeSenders int
	// Reserved says that the driver's role may use reserved_connections. It is nil before version 16.
	Reserved *bool
}

// connectionsSQL is an SQL expression.
const connectionsSQL = `(SELECT json_build_object('Max', most,
	'Free', most - current_setting('superuser_reserved_connections')::int - coalesce(reserved, 0) - (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'),
	'FreeSenders', current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication),
	'Reserved', (SELECT reserved > 0 AND pg_has_role(oid, 'USAGE') FROM pg_roles WHERE rolname = 'pg_use_reserved_connections'))
	FROM (SELECT current_setting('max_connections')::int, current_setting('reserved_connections', true)::int) s (most, reserved))`

// withRoom runs a program that needs an ordinary connection to a member, and repeats it while that member has none left. Before each repetition,
// it ends the idle sessions of drivers there, which reconnect by themselves. A session with an advisory lock belongs to a copy.
func (d *Driver) withRoom(ctx context.Context, step fence.Step, member fence.Member, program func() error) error {
	began := time.Now()
	return poll(ctx, func() (bool, error) {
		err := program()
		if err == nil || !noRoom.MatchString(err.Error()) || time.Since(began) > roomLimit {
			return true, err
		}
		step.Doing("wait for a connection", member.Name)
		d.pool.close()
		err = d.exec(ctx, member, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = current_user AND application_name = '`+sessionName+`'
			AND backend_type = 'client backend' AND state = 'idle' AND pid NOT IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND pid IS NOT NULL)`)
		d.pool.close()
		return false, err
	})
}

func checkConnections(f facts, t trial, role string) fence.Check {
	var v verdict
	if t.unanswered > loginLimit {
		v.red("the server doesn't answer new connections", "check whether the postmaster hangs, and the machine's load")
	}
	if t.readOnly {
		v.red("default_transaction_read_only is on, so applications can't write while this member is the primary",
			"remove it from this member's configuration, and reload: a standby refuses writes without it")
	}
	if len(f.ReadOnly) > 0 {
		v.yellow("default_transaction_read_only is on for "+strings.Join(f.ReadOnly, ", "), "if applications should write, reset it with ALTER DATABASE or ALTER ROLE ALL")
	}
	c := f.Connections
	// A copy needs two, and a driver one if applications have taken the rest.
	if c.FreeSenders < 3 {
		v.yellow(fmt.Sprintf("only %d of max_wal_senders are free, so a copy or a driver may find none", c.FreeSenders), "raise max_wal_senders at all members")
	}
	if c.Free <= c.Max/10 && (c.Reserved == nil || !*c.Reserved) {
		remedy := "limit the pools of applications, or give their roles a CONNECTION LIMIT"
		if c.Reserved != nil {
			remedy = "set reserved_connections = 8 at all members, and run GRANT pg_use_reserved_connections TO " + role
		}
		v.yellow(fmt.Sprintf("only %d of %d connections are free: the driver still connects, but an old primary may need a whole copy instead of a rewind",
			max(c.Free, 0), c.Max), remedy)
	}
	return v.check(fence.CheckConnections, fmt.Sprintf("%d connections and %d WAL senders are free", max(c.Free, 0), c.FreeSenders))
}
