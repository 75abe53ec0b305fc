package patroni

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// inspectWithin limits Inspect.
const inspectWithin = 8 * time.Second

// noFence is part of every Evidence.
var noFence = fence.Check{
	Name: fence.CheckFence, Light: fence.Yellow,
	Finding: "no fence: Patroni compares no tokens. A primary that is cut off, or that restarts after a Disaster, accepts writes until its keeper gets the order",
	Remedy:  "before a Disaster, power the old primary off, and keep applications away from it until it follows; or use the driver postgres",
}

func green(name, format string, args ...any) fence.Check {
	return fence.Check{Name: name, Light: fence.Green, Finding: fmt.Sprintf(format, args...)}
}

func problem(name string, light fence.Light, finding, remedy string) fence.Check {
	return fence.Check{Name: name, Light: light, Finding: finding, Remedy: remedy}
}

// facts is what Inspect reads from the cluster's leader.
type facts struct {
	version, lineage, folder string
	mayInsert, mayCount      bool
	sessions                 int
	// sinceReplay is the age of the last commit that a standby has replayed, in seconds.
	sinceReplay float64
}

const factsQuery = `
SELECT (current_setting('server_version_num')::int / 10000)::text, (SELECT system_identifier::text FROM pg_control_system()),
	current_setting('data_directory'), has_table_privilege('pentad.patroni', 'INSERT'),
	coalesce(has_function_privilege(to_regprocedure('pentad.pg_get_wal_records_info(pg_lsn, pg_lsn)'), 'EXECUTE'), false),
	(SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND application_name NOT SIMILAR TO 'pentad|Patroni%'),
	extract(epoch FROM now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time()))::float8`

// Inspect implements fence.Database.
func (d *Driver) Inspect(ctx context.Context, task fence.Task) fence.Evidence {
	ctx, cancel := context.WithTimeout(ctx, inspectWithin)
	defer cancel()
	var f facts
	v, err := d.look(ctx)
	if err = errors.Join(err, v.unknown); err == nil {
		err = d.db.query(ctx, v.leader, factsQuery, nil, &f.version, &f.lineage, &f.folder, &f.mayInsert, &f.mayCount, &f.sessions, &f.sinceReplay)
	}
	if err != nil {
		failed := problem(fence.CheckServer, fence.Red, err.Error(), "start Patroni and its databases, or correct the block patroni in the keeper's configuration")
		if refused(err) {
			failed = problem(fence.CheckPrivileges, fence.Red, err.Error(), setupRemedy)
		}
		return fence.Evidence{Checks: []fence.Check{noFence, failed}}
	}
	e := fence.Evidence{Version: f.version, Lineage: f.lineage, Instance: v.leader.address + f.folder}
	e.Checks = []fence.Check{
		noFence, green(fence.CheckServer, "Patroni answers, and the driver has read all running nodes of %d", len(v.Nodes)),
		d.checkPrivileges(ctx, f), checkSettings(v, f),
	}
	if v.state.open {
		e.Checks = append(e.Checks, green(fence.CheckSessions, "a switchover would end %d sessions", f.sessions))
	}
	primary, named := task.Target()
	if !named || task.Order.Action != fence.Open && task.Order.Action != fence.Unfence {
		return e
	}
	e.Checks = append(e.Checks, checkRole(v, primary, task.Self))
	if primary.Name != task.Self && !v.state.open {
		d.measureLag(ctx, v, f, primary, &e)
	}
	return e
}

const setupRemedy = "at the primary, run the SQL from docs/guides/connect/stores/patroni.md"

func (d *Driver) checkPrivileges(ctx context.Context, f facts) fence.Check {
	if !f.mayInsert {
		return problem(fence.CheckPrivileges, fence.Red, "the driver's role may not insert into pentad.patroni", setupRemedy)
	}
	// Patroni checks the account first, and then refuses the empty change.
	if _, err := d.api.send(ctx, http.MethodPatch, d.api.cfg.Addresses[0], "/config", []byte("{}")); errors.Is(err, errRefused) {
		return problem(fence.CheckPrivileges, fence.Red, err.Error(), "give the keeper the account in Patroni's restapi.authentication")
	}
	return green(fence.CheckPrivileges, "the driver may write its token, and Patroni doesn't refuse its account")
}

func checkSettings(v view, f facts) fence.Check {
	const name = fence.CheckSettings
	switch rewind := strings.ToLower(fmt.Sprint(v.settings.PostgreSQL.Rewind)); {
	case v.Paused:
		return problem(name, fence.Red, "Patroni is paused, so it would neither close nor promote this cluster", "run patronictl resume")
	case !slices.Contains([]string{"true", "on", "yes", "1"}, rewind):
		return problem(name, fence.Yellow, "Patroni's dynamic configuration lacks use_pg_rewind, so this cluster may need a new copy after a Disaster",
			"run patronictl edit-config --set postgresql.use_pg_rewind=true")
	case !f.mayCount:
		return problem(name, fence.Yellow, "the driver can't use pg_walinspect, so it would report a loss only in bytes", setupRemedy)
	}
	return green(name, "Patroni can rewind this cluster, and the driver can count lost transactions")
}

func checkRole(v view, primary fence.Member, self string) fence.Check {
	const name = fence.CheckRole
	source, want := v.settings.Standby, standbyOf(primary.Address)
	switch isPrimary := primary.Name == self; {
	case isPrimary && v.state.open && len(v.writable) == 1:
		return green(name, "the cluster is the primary, and only the node %q accepts writes", v.writable[0])
	case isPrimary:
		return problem(name, fence.Red, fmt.Sprintf("the cluster should be the primary, but %d nodes accept writes", len(v.writable)), "read Patroni's log")
	case len(v.writable) > 0:
		return problem(name, fence.Red, fmt.Sprintf("the nodes %q accept writes, but %s is the primary", v.writable, primary.Name),
			"keep applications away from them, and check that this keeper gets its order")
	case source.Host != want.Host || source.Port != want.Port:
		return problem(name, fence.Red, fmt.Sprintf("standby_cluster has the host %q and the port %q, but the primary is at %s", source.Host, source.Port, primary.Address),
			"check that this keeper gets its order")
	case !v.state.streaming:
		return problem(name, fence.Red, "the cluster receives nothing from "+primary.Name, "read the logs of Patroni and PostgreSQL at the cluster's leader")
	}
	return green(name, "the cluster follows %s", primary.Name)
}

// lagQuery runs at the primary. Patroni uses the node's name as the application_name of its replication.
const lagQuery = `
SELECT greatest(pg_current_wal_lsn() - '0/0' - $1::numeric, 0),
	(SELECT max(coalesce(extract(epoch FROM replay_lag), 0))::float8 FROM pg_stat_replication WHERE application_name = $2)`

// measureLag adds the lag to the Evidence. If the primary doesn't list the cluster as a standby, the age of the last replayed commit is used.
func (d *Driver) measureLag(ctx context.Context, v view, f facts, primary fence.Member, e *fence.Evidence) {
	leader, _ := v.cluster.leader()
	var reported *float64
	err := d.db.query(ctx, serverAt(primary), lagQuery, []any{v.state.position.Index, leader.Name}, &e.LagBytes, &reported)
	seconds := f.sinceReplay
	if reported != nil {
		seconds = *reported
	}
	if err != nil || e.LagBytes > 0 {
		e.Lag = time.Duration(max(seconds, 0) * float64(time.Second)).Round(time.Millisecond)
	}
	check := green(fence.CheckLag, "the cluster is %d bytes and %s behind %s", e.LagBytes, e.Lag, primary.Name)
	if err != nil {
		check = problem(fence.CheckLag, fence.Yellow, fmt.Sprintf("the last replayed commit is %s old, and the primary can't be asked: %v", e.Lag, err),
			"check the address of "+primary.Name+" in the Store, and patroni.allow")
	}
	e.Checks = append(e.Checks, check)
}
