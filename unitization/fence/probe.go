package fence

import (
	"context"
	"errors"
	"time"
)

// PromiseLasts is how long a member's promise keeps its primary open (STORE-58). It is part of the protocol: a later
// release may not assume a longer time of an earlier one.
const PromiseLasts = 5 * time.Second

// The names of the keeper's checks about failover and promises.
const (
	CheckProbes      = "probes"      // the keeper watches for the failures that start a failover
	CheckFailed      = "failed"      // present only if the member's disk fails, or its server fails after a restart
	CheckUnreachable = "unreachable" // present only if a standby can't reach its primary, or a primary any standby
	CheckPromises    = "promises"    // the keepers of all other members would keep this one open without servers
)

// ErrInconclusive marks a failed probe that shows no fault of the server. For example, the server has refused the login
// because it has no free connections, or because it is recovering.
var ErrInconclusive = errors.New("that is no sign of a failed server")

// Prober is a Database that a keeper can watch for automatic failover. Its methods may run beside a step.
type Prober interface {
	// Ping runs a query that takes no lock. It gives another member up after 2 s of silence. The zero Member stands for
	// the driver's own server, which gets a new connection each time, because a hung PostgreSQL still serves old ones.
	// That probe also fails if the server's own views show that it can't write its log.
	Ping(context.Context, Member) error
	// Directories returns the directories in which commits write.
	Directories() []string
}
