package guard

import "pentad.dev/pentad/process/planted"

// breakage is a set of rules of ownership that a test breaks on purpose, to show that it finds the bug. Production code never sets
// one, and the zero value keeps every rule.
type breakage uint

const (
	// brokenForever uses permits that have ended (rule 1).
	brokenForever breakage = 1 << iota
	// brokenCountsFromAnswer counts the time of a permit from its answer (rule 2).
	brokenCountsFromAnswer
	// brokenMonotonicOnly uses a clock that stops while the machine is suspended (rule 2).
	brokenMonotonicOnly
	// brokenClosedWithFlights reports a freeze as closed while writes are in progress (rule 6).
	brokenClosedWithFlights
	// brokenCountsAfterCheck uses the map that it read before it counted the write (rule 6).
	brokenCountsAfterCheck
	// brokenGoesBack accepts an older map after a change of the relay (rule 6).
	brokenGoesBack
	// brokenFirstShard uses the first of two shards (rule 7).
	brokenFirstShard
	// brokenUndeclaredReads treats methods that are in no table as reads (rule 7).
	brokenUndeclaredReads
	// brokenStreamStart checks a stream only at its start (rule 7).
	brokenStreamStart
	// brokenAnyCell treats every active cell as its own (rule 8).
	brokenAnyCell
	// brokenKeepStops refuses writes without a permit although the isolation is Keep.
	brokenKeepStops
)

func (b breakage) has(rule breakage) bool { return planted.Enabled && b&rule != 0 }
