package render

import (
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process/planted"
)

// breakage is a set of rules that a test breaks on purpose, to show that it finds the bug. Production code never sets one, and the
// zero value keeps every rule.
type breakage uint64

// The rules of package tiers.
const (
	breakSilentWithdrawn = breakage(tiers.BreakSilentWithdrawn)
	breakSilentAlike     = breakage(tiers.BreakSilentAlike)
	breakDuplicates      = breakage(tiers.BreakDuplicates)
	breakDraining        = breakage(tiers.BreakDraining)
	breakPanic           = breakage(tiers.BreakPanic)
	breakSpill           = breakage(tiers.BreakSpill)
	breakFailover        = breakage(tiers.BreakFailover)
)

const (
	// breakGaps uses the numbers of the tiers as priorities, which leaves gaps.
	breakGaps = breakage(tiers.BreakNext) << iota
	// breakSilence renders no assignment if there are no endpoints.
	breakSilence
	// breakWeights leaves out the weights of localities.
	breakWeights
	// breakFreeze removes the routes of frozen ranges instead of aborting them.
	breakFreeze
	// breakReads aborts the reads of frozen ranges, too.
	breakReads
	// breakRange leaves out the last shard of each range.
	breakRange
	// breakUnnamed names only active cells in routes, and no other candidates.
	breakUnnamed
	// breakActive routes writes to any cell of the owner.
	breakActive
	// breakNearest takes the first cell by name.
	breakNearest
	// breakReach chooses the nearest cell, whether it can be reached or not.
	breakReach
	// breakMerge merges neighbouring ranges although only one of them is frozen.
	breakMerge
	// breakCity sends reads of global data to the Global unit.
	breakCity
	// breakStamp routes calls that have no shard.
	breakStamp
	// breakLast routes the calls that match no other route.
	breakLast
	// breakRefused routes a service like one without units if the owner of its shards is unknown.
	breakRefused
	// breakStale keeps the routes if only the reach of a cell has changed.
	breakStale
)

func (b breakage) has(rule breakage) bool { return planted.Enabled && b&rule != 0 }
