package postgres

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// trialFor is how long Inspect trusts configuration files without a fault, unless the server reloads them.
const trialFor = 10 * time.Second

// loginLimit is how long logins may go unanswered. It exceeds inspectLimit, so one slow login is no fault.
const loginLimit = 3 * time.Second

// filesSQL reads the views that parse the configuration files as they are on disk. A changed setting that needs a restart has an error there:
// https://www.postgresql.org/docs/current/view-pg-file-settings.html. The text of an error in pg_hba.conf may quote a secret.
const filesSQL = `SELECT (SELECT coalesce('pg_hba.conf has a mistake in line ' || min(line_number) FILTER (WHERE error IS NOT NULL) || ', see pg_hba_file_rules',
		CASE WHEN bool_or(type LIKE 'host%' AND auth_method <> 'reject' AND
			(user_name && ARRAY['all', current_user::text] OR user_name::text ~ '[+/]')) THEN '' END, 'pg_hba.conf has no line for the role ' || current_user)
		FROM pg_hba_file_rules),
	(SELECT coalesce(string_agg(DISTINCT s.name, ', '), '') FROM pg_file_settings f JOIN pg_settings s ON s.name = lower(f.name)
		WHERE error IS NOT NULL AND context = 'postmaster' AND source <> 'command line' AND s.name <> 'data_directory')`

// trial is what the server would do with its configuration files as they are now. The running server ignores their mistakes.
type trial struct {
	// fatal is why the member would not work after a restart. unknown is why a part of the trial has no result.
	fatal, unknown error
	// pending lists the settings that a restart would change.
	pending string
	// edited says that pg_hba.conf has changed since the last reload, so no login has tried it.
	edited bool
	// readOnly is default_transaction_read_only, which the driver's own sessions override.
	readOnly bool
	// unanswered is how long logins have waited since the server last answered one. Open sessions go on while the postmaster hangs.
	unanswered time.Duration
}

// trials keeps the last trial. Its lock also guards the trial's directory.
type trials struct {
	mu   sync.Mutex
	last trial
	at   time.Time
}

// tryFiles returns a recent trial.
func (d *Driver) tryFiles(ctx context.Context, f facts) trial {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	d.trials.mu.Lock()
	defer d.trials.mu.Unlock()
	began := time.Now()
	info, err := os.Stat(f.Settings["hba_file"])
	edited := err == nil && info.ModTime().After(f.Reloaded)
	if !edited && f.Expires == "" && d.trials.last == (trial{}) && began.Sub(d.trials.at) < trialFor && d.trials.at.After(f.Reloaded) {
		return trial{}
	}
	t := d.runTrial(ctx, f)
	if t.edited = edited; ctx.Err() == nil {
		d.trials.last, d.trials.at = t, began
		return t
	}
	d.trials.last.unanswered += t.unanswered
	if began.Sub(d.trials.at) > 3*trialFor {
		d.trials.last.unknown = ctx.Err()
	}
	return d.trials.last
}

func (d *Driver) runTrial(ctx context.Context, f facts) (t trial) {
	readOnly, err := d.configured(ctx, "default_transaction_read_only")
	if err != nil {
		return trial{fatal: errors.Unwrap(err)}
	}
	t.readOnly = readOnly == "on"

	// To compute this parameter, postgres checks how the settings fit together, and loads the preloaded libraries and the TLS files. It
	// allocates and serves nothing, but locks its data directory: https://www.postgresql.org/docs/current/app-postgres.html.
	dir := d.ownFile("trial")
	defer os.RemoveAll(dir)
	if t.unknown = d.data.imitate(dir); t.unknown != nil {
		return t
	}
	args := []string{"-c", "data_directory=" + dir}
	if f.AsksPassphrase { // the command may prompt a person
		args = append(args, "-c", "ssl=off")
	}
	if _, err := d.configured(ctx, "shared_memory_size", args...); err != nil {
		t.fatal = errors.Unwrap(err)
		return t
	}

	// The pooled connections outlive a change of the password or of pg_hba.conf.
	began := time.Now()
	switch conn, err := d.connect(ctx, self); {
	case err == nil:
		hangUp(conn)
	case denied(err):
		t.fatal = err
		return t
	case ctx.Err() != nil:
		t.unanswered = time.Since(began)
		return t
	}
	if !f.SeesFiles {
		return t
	}
	var mistake string
	const undefinedFile = "58P01"
	switch err := d.ask(ctx, filesSQL, &mistake, &t.pending); {
	case sqlState(err) == undefinedFile || denied(err): // the server can't read the file
		t.fatal = err
	case err != nil:
		t.unknown = err
	case mistake != "":
		t.fatal = errors.New(mistake)
	}
	return t
}

// imitate creates a data directory without data. It has links to the other files, because settings may name them by relative paths.
func (f dataFolder) imitate(dir string) error {
	names, errNames := contents(string(f))
	control, errControl := os.ReadFile(f.path("global", "pg_control"))
	err := errors.Join(errNames, errControl, os.RemoveAll(dir), os.MkdirAll(filepath.Join(dir, "global"), 0o700),
		os.WriteFile(filepath.Join(dir, "global", "pg_control"), control, 0o600))
	for _, name := range names {
		data := name == "base" || name == "global" || strings.HasPrefix(name, "pg_") && filepath.Ext(name) == ""
		if err == nil && !data && name != lockName {
			err = os.Symlink(f.path(name), filepath.Join(dir, name))
		}
	}
	return err
}

func checkRestart(f facts, t trial, role string) fence.Check {
	var v verdict
	switch {
	case t.fatal != nil:
		v.red("the member would not start again, as it must after a fence: "+t.fatal.Error(), "correct that now, while the server still runs")
	case t.unknown != nil:
		v.yellow("the driver can't tell whether the server would start again: "+t.unknown.Error(), "check the machine's load and the disk of the keeper's directory")
	case t.edited:
		v.yellow("pg_hba.conf has changed since the last reload, and may lock the driver out after a fence", "run SELECT pg_reload_conf(), and read this check again")
	case !f.SeesFiles:
		v.yellow("the driver may not check pg_hba.conf and pending settings", `run at the primary: GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO "`+role+
			`"; GRANT EXECUTE ON FUNCTION pg_hba_file_rules, pg_show_all_file_settings TO "`+role+`"`)
	case t.pending != "":
		v.yellow("the server has never started with the new value of "+t.pending, "restart the member before a switchover, or take the change back")
	}
	finding := "a restart would replay " + size(f.ToReplay) + " of WAL"
	if f.Open && f.ToReplay > yellowReplay {
		v.yellow(finding, "run CHECKPOINT at the primary before you approve a switchover")
	}
	return v.check(fence.CheckRestart, finding)
}
