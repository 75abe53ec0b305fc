package mysql

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// Pause implements fence.Database. Opened comes from the token's row, and is exact to the microsecond. LastCommit comes from the binlog, which
// has whole seconds. So the pause is never shorter than the true one, and up to a second longer.
func (d *Driver) Pause(ctx context.Context, token uint64) (pause fence.Pause, found bool, _ error) {
	s, err := d.local(ctx, "")
	if err != nil {
		return pause, false, err
	}
	defer s.close()
	var text, opened, index string
	err = s.QueryRowContext(ctx, "SELECT fork, opened, @@log_bin_index FROM pentad.token WHERE token = ? AND opened IS NOT NULL", token).
		Scan(&text, &opened, &index)
	if errors.Is(err, sql.ErrNoRows) || err == nil && text == "" {
		return pause, false, nil
	} else if err != nil {
		return pause, false, err
	}
	fork, err := parsePosition(text)
	if err != nil {
		return pause, false, err
	}
	if pause.Opened, err = time.Parse(time.DateTime, opened); err != nil {
		return pause, false, err
	}
	// The last transaction before the fork is in the newest file that began before the fork.
	files, err := logFiles(d.config.DataDir, index)
	for i := len(files) - 1; i >= 0 && err == nil; i-- {
		var start scanner
		if err = start.file(ctx, d.config.DataDir, files[i]); err != nil || latest(start.before).covers(fork) {
			continue
		}
		all := scanner{found: func(t transaction) {
			if fork[t.domain] == t.gtid && t.time.After(pause.LastCommit) {
				pause.LastCommit = t.time
			}
		}}
		err = all.file(ctx, d.config.DataDir, files[i])
		break
	}
	return pause, err == nil && !pause.LastCommit.IsZero(), err
}
