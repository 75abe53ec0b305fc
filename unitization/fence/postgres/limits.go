package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// limits are the parameters that must be at least as high at a standby as in the WAL that it replays, with their names in pg_controldata:
// https://www.postgresql.org/docs/current/hot-standby.html#HOT-STANDBY-ADMIN. Each start under a keeper is a start as a standby.
var limits = []struct{ name, label string }{
	{"max_connections", "max_connections setting"},
	{"max_worker_processes", "max_worker_processes setting"},
	{"max_wal_senders", "max_wal_senders setting"},
	{"max_prepared_transactions", "max_prepared_xacts setting"},
	{"max_locks_per_transaction", "max_locks_per_xact setting"},
}

// agreed returns the settings that must be equal at all members. A lower wal_level at a new primary would end logical replication.
func agreed(settings map[string]string) map[string]string {
	values := map[string]string{"wal_level": settings["wal_level"]}
	for _, limit := range limits {
		values[limit.name] = settings[limit.name]
	}
	return values
}

// requiredLimits returns name=value for each limit that the WAL requires. With onlyLower, it leaves out those that the configuration reaches.
func (d *Driver) requiredLimits(ctx context.Context, onlyLower bool) ([]string, error) {
	recorded, err := d.controlData(ctx)
	if err != nil {
		return nil, err
	}
	configured, errs := make([]int, len(limits)), make([]error, len(limits))
	var asked sync.WaitGroup
	for i, limit := range limits {
		if onlyLower {
			asked.Go(func() {
				var text string
				if text, errs[i] = d.configured(ctx, limit.name); errs[i] == nil {
					configured[i], errs[i] = strconv.Atoi(text)
				}
			})
		}
	}
	asked.Wait()
	var required []string
	for i, limit := range limits {
		if value, _ := strconv.Atoi(recorded[limit.label]); configured[i] < value {
			required = append(required, fmt.Sprintf("%s=%d", limit.name, value))
		}
	}
	return required, errors.Join(errs...)
}

// prepareLimits returns the limits that the server needs on its command line to start (rule 33 of stores).
//
// A primary that was shut down cleanly first writes its lower limits into its WAL, as its own next start would. Any other member keeps the
// old ones for this run. So does a primary that a fence restarts, because reading its configuration takes time.
func (d *Driver) prepareLimits(ctx context.Context, stoppedPrimary bool) ([]string, error) {
	fencing := d.fencing.Load()
	required, err := d.requiredLimits(ctx, !fencing)
	if err == nil && len(required) > 0 && stoppedPrimary && !fencing {
		d.site.Log.Info("the configuration lowers limits of the primary, so the driver writes them into the WAL", "before", required)
		if err := d.runAlone(ctx, nil, nil); err != nil {
			d.site.Log.Warn("can't lower the limits, so the server starts with the old ones", "error", err)
		}
		required, err = d.requiredLimits(ctx, true)
	}
	if err != nil { // the server starts unless a limit was lowered, and otherwise its log names the limit
		d.site.Log.Warn("can't compare the server's limits with its WAL", "error", err)
		return nil, ctx.Err()
	}
	if fencing {
		return required, nil
	}
	return required, d.notes.change(func(n *notes) { n.Raised = strings.Join(required, ", ") })
}
