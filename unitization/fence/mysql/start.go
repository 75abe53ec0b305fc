package mysql

import (
	"context"
	"regexp"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// closedFor is how long Inspect trusts option files that set read_only. Reading them starts the server's program.
const closedFor = 30 * time.Second

var (
	// readOnlyArgument matches the arguments of the operator's command that a start by hand would lack.
	readOnlyArgument = regexp.MustCompile(`^--(loose[-_])?(enable[-_])?read[-_]only(=|$)`)
	// readOnlyOption matches the line of --help --verbose. Version 12 has further values, which all refuse applications.
	readOnlyOption = regexp.MustCompile(`\nread-only +(TRUE|ON|NO_LOCK\w*)\n`)
)

// ownStart is what the operator's option files said at their last reading.
type ownStart struct {
	mu     sync.Mutex
	read   time.Time
	closed bool
}

func (o *ownStart) note(help string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.read, o.closed = time.Now(), readOnlyOption.MatchString(help)
}

func (o *ownStart) last() (read time.Time, closed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.read, o.closed
}

// checkStart says whether the server starts closed without its keeper (STORE-64). MariaDB reads no settings from its
// data directory, and the keeper's user can't write the option files. So the operator must set read_only there.
func (d *Driver) checkStart(ctx context.Context, task fence.Task) fence.Check {
	if read, closed := d.ownStart.last(); !closed || time.Since(read) > closedFor {
		_, _ = d.readOptions(ctx) // after an error, the last reading counts
	}

	problem := ""
	if read, closed := d.ownStart.last(); read.IsZero() {
		problem = "the server's command fails with --help --verbose, so its options are unknown"
	} else if !closed {
		problem = "its option files don't set read_only"
	}
	return family.CheckStart(task, problem,
		"Add read_only = ON under [mysqld]. That needs no restart, and the keeper still opens the primary.")
}
