package sim

import (
	"math/rand/v2"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample/ledger"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit"
)

// plant describes the planted bugs of a run. The zero value has none.
type plant struct {
	name string
	// soon means that the simulation finds the bug within a minute of real time.
	soon bool
	// often are the kinds of faults that reveal the bug. units means that it needs units.
	often []kind
	units bool
	// shape, if set, makes it an estate with keepers. It needs faults.
	shape shape
	// every is the mean time between two faults; 0: half of the usual time.
	every time.Duration
	// length is how long an estate runs; 0: shortLength.
	length time.Duration
	// faults, if not nil, replaces the random faults.
	faults func(rnd *rand.Rand, length time.Duration) []fault
	// bare means that the estate only has servers.
	bare bool
	// newest makes agents and relays state the newest level. Otherwise they state none, like old builds.
	newest bool
	// orders are the kinds of orders that an operator carries out meanwhile. declared means that clusters are declared, so that
	// they can expire.
	orders   []orderKind
	declared bool
	// during breaks a rule for the duration of a run.
	during func() (undo func())
	// store breaks rules in the members of the store.
	store func(*ledger.Config)
	// slowApply is the longest time that state machines take for a command.
	slowApply time.Duration
	// haste makes the operator move units all the time, in this mode.
	haste v1alpha1.SwitchoverMode
	// aborts makes the operator abort every switchover, in a random phase.
	aborts bool
	// changes is how often a registry changes, and services how many services it has; 0: the default.
	changes  time.Duration
	services int
	// writes is how often the writer of a shard tries to write; 0: writeEvery.
	writes time.Duration
	// rule is the broken rule: page and number.
	rule   string
	adjust func(*server.Adjust)
	disk   func(*disk)
	// staleReads makes clients read at any server without asking the leader.
	staleReads bool
	// diskLost empties the disk of a killed server, which then creates a cluster like a new one.
	diskLost bool
	// reuseIncarnation makes restarted agents continue under their old incarnation.
	reuseIncarnation bool
	// hop and guard break rules in relays and in guards.
	hop func(*permit.HopConfig)
	// stretch makes relays pass on permits that are valid for so many times as long as their own.
	stretch time.Duration
	guard   func(*guard.Config)
}
