package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// An override is a line that the driver appends to postgresql.auto.conf until the member follows or opens. The last line for a parameter
// wins, so the operator's own line stays. ALTER SYSTEM drops comments but keeps the case of names, so capitals mark the driver's lines.
const (
	// serializable makes a standby refuse each query: https://www.postgresql.org/docs/current/hot-standby.html#HOT-STANDBY-CAVEATS.
	serializable = "DEFAULT_TRANSACTION_ISOLATION = 'serializable'"
	// readsMarker shows that line to the driver, whose sessions set their own isolation level.
	readsMarker = "PENTAD.REFUSES_READS = 'on'"
	noDelay     = "RECOVERY_MIN_APPLY_DELAY = '0'"
)

// refusesReads is an SQL expression that is true while the server applies readsMarker.
const refusesReads = `coalesce(current_setting('pentad.refuses_reads', true), '') = 'on'`

// readsAnyway is the option of a connection string that lets one of PostgreSQL's programs read at a member that refuses reads.
const readsAnyway = `-c default_transaction_isolation=read\ committed`

// override appends the lines that are missing. A running server applies them at its next reload.
func (d *Driver) override(lines ...string) error {
	d.editing.Lock()
	defer d.editing.Unlock()
	_, err := d.data.editSettings(func(all []string) []string {
		for _, line := range lines {
			if !slices.Contains(all, line) {
				all = append(all, line)
			}
		}
		return all
	})
	return err
}

// refuseReads makes the running server refuse the queries of applications (rule 36 of stores).
//
// The server still accepts their connections. If it refused the login, libpq would not try the next host of a connection string, and
// applications would not find the primary.
func (d *Driver) refuseReads(ctx context.Context) error {
	if err := d.override(serializable, readsMarker); err != nil {
		return err
	}
	return d.reload(ctx, autoConf, refusesReads)
}

// dropOverrides gives the running server the operator's settings back.
func (d *Driver) dropOverrides(ctx context.Context) error {
	d.editing.Lock()
	changed, err := d.data.editSettings(func(all []string) []string {
		return slices.DeleteFunc(all, func(line string) bool { return line == serializable || line == readsMarker || line == noDelay })
	})
	d.editing.Unlock()
	if err == nil && !changed {
		err = d.ask(ctx, "SELECT "+refusesReads, &changed) // an interrupted step may have edited the file
	}
	if err != nil || !changed {
		return err
	}
	return d.reload(ctx, autoConf, "NOT "+refusesReads)
}

// setInFile is set for the parameters that the driver's role may not change with ALTER SYSTEM.
func (d *Driver) setInFile(ctx context.Context, name, want string) error {
	if value, err := d.setting(ctx, name); err != nil || value == want {
		return err
	}
	d.editing.Lock()
	err := d.data.set(name, want)
	d.editing.Unlock()
	if err != nil {
		return err
	}
	return d.reload(ctx, name, hasValue(name, want))
}

// hasValue returns an SQL condition for the value of a parameter.
func hasValue(name, value string) string {
	return "current_setting('" + name + "') = E" + quoted(value)
}

// reload makes the server read its configuration, and waits until an SQL condition holds. what names the change in errors.
//
// It signals even if the condition seems to hold. A session that was idle during an earlier reload reads the files only before its next
// command, and so may have a value that the rest of the server has not seen.
func (d *Driver) reload(ctx context.Context, what, condition string) error {
	if err := d.exec(ctx, self, "SELECT pg_reload_conf()"); err != nil {
		return err
	}

	began := time.Now()
	return poll(ctx, func() (holds bool, err error) {
		if err = d.ask(ctx, "SELECT "+condition, &holds); err == nil && !holds && time.Since(began) > reloadLimit {
			err = fmt.Errorf("the server doesn't apply %s: remove the parameter from the server's command, "+
				"and correct the errors that its log shows for the reload", what)
		}
		return holds, err
	})
}
