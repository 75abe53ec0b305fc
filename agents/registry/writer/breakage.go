package writer

import "pentad.dev/pentad/process/planted"

// Breakage is a set of rules that a test breaks on purpose, to show that the tests detect it. 0 keeps every rule.
type Breakage uint64

const (
	// BreakOrigin leaves the steps of other estates out of an origin (rule 18).
	BreakOrigin Breakage = 1 << iota
	// BreakEcho writes endpoints back into the registry that they came from (rule 18).
	BreakEcho
	// BreakOthers takes the entries of other sinks for its own (rule 19).
	BreakOthers
	// BreakNative writes an entry beside a native one with the same address and port (rule 19).
	BreakNative
	// BreakSilent deletes the entries of silent clusters (rule 20).
	BreakSilent
	// BreakStale deletes entries although the catalog is not fresh (rule 20).
	BreakStale
	// BreakConfirmation doesn't wait for the confirmation of a large removal (rule 20).
	BreakConfirmation
	// BreakPurge deletes nothing in a purge (rule 21).
	BreakPurge
	// BreakDifferences writes all entries again after each list (rule 22).
	BreakDifferences
	// BreakBudget ignores writesPerSecond (rule 22).
	BreakBudget
	// BreakDrift compares with the registry only at the start and after a lost connection (rule 22).
	BreakDrift
	// BreakSelection writes all services (rule 23).
	BreakSelection
	// BreakUnits writes services that are bound to units (rule 23).
	BreakUnits
)

func (b Breakage) has(rule Breakage) bool { return planted.Enabled && b&rule != 0 }
