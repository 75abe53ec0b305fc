package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

// readOnlySQL reports whether the server's default makes sessions read-only, and no role or database switches it off.
const readOnlySQL = `SELECT current_setting('default_transaction_read_only')::bool AND NOT EXISTS (
	SELECT FROM pg_db_role_setting, unnest(setconfig) s WHERE s ~* '^default_transaction_read_only=(of|f|n|0)')`

// admission returns what the running server lets applications do.
func (d *Driver) admission(ctx context.Context, f facts, tried trial) fence.Admission {
	a := fence.Admission{Known: true}
	if f.RefusesReads {
		a.RefusesReads = "it neither follows nor is open, and may have writes that the store has lost"
	}
	// The trial reads the files, which take effect only with a reload.
	if f.Open && (tried.readOnly || d.readOnly.Load()) {
		if readOnly, err := d.sessionsAreReadOnly(ctx); err == nil {
			d.readOnly.Store(readOnly)
		}
		if d.readOnly.Load() {
			a.RefusesWrites = "default_transaction_read_only is on: remove it from the configuration, and reload"
		}
	}
	return a
}

// sessionsAreReadOnly needs a new session, because those in the pool override the default.
func (d *Driver) sessionsAreReadOnly(ctx context.Context) (readOnly bool, _ error) {
	lock, _ := d.data.lockFile() // without the file, connectConfig refuses the empty address
	config, err := d.connectConfig(lock.address, true)
	if err != nil {
		return false, err
	}
	delete(config.RuntimeParams, "default_transaction_read_only")
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false, err
	}
	defer conn.Close(ctx)
	err = conn.QueryRow(ctx, readOnlySQL).Scan(&readOnly)
	return readOnly, err
}
