package switchover

import "pentad.dev/pentad/process/planted"

// breakage is a set of rules that a test breaks on purpose, to show that it finds the bug. Production code never sets one, and the
// zero value keeps every rule. Rules of permit holders, relays and the leader are broken in the tests' model of them.
type breakage uint64

const (
	// brokenNoFreeze leaves the ranges open at the old owner until the commit (rule 12).
	brokenNoFreeze breakage = 1 << iota
	// brokenTwoDocuments ends the freeze with one change, and gives the ranges to the new owner with the next one (rule 12).
	brokenTwoDocuments
	// brokenFenceSkipped starts to catch up after the drain without closing the store (rules 12 and 17).
	brokenFenceSkipped
	// brokenCatchUpBeforeFence reads the position before the fence (rule 12).
	brokenCatchUpBeforeFence
	// brokenCatchUpSkipped commits although the new primary may lack writes (rule 12).
	brokenCatchUpSkipped
	// brokenPromoteBeforeCommit opens the new primary as soon as it has caught up (rules 12 and 13).
	brokenPromoteBeforeCommit
	// brokenAbortAfterCommit lets a committed switchover be rolled back (rule 13).
	brokenAbortAfterCommit
	// brokenReportOfAnyStep applies every report to the order in force, also the report of another order (rule 14).
	brokenReportOfAnyStep
	// brokenNoLocks lets two switchovers move one store (rule 16).
	brokenNoLocks
	// brokenFenceWithoutPrimary needs no evidence that the old primary is closed (rule 17).
	brokenFenceWithoutPrimary
	// brokenFenceWithoutMajority needs no majority of the members of a synchronous store (rule 17).
	brokenFenceWithoutMajority
	// brokenStorePermitKept renews the old primary's permit while a Disaster waits for the end of that permit (rule 17).
	brokenStorePermitKept
	// brokenWaitInPlanned accepts the end of permits instead of the drain in a Planned switchover (rule 17).
	brokenWaitInPlanned
	// brokenAckOfAnyFreeze applies an acknowledgement to every freeze (rule 6).
	brokenAckOfAnyFreeze
	// brokenClosedNotConcerned does not wait for closed sessions whose permits have not ended (rule 3).
	brokenClosedNotConcerned
	// brokenOneIsEnough waits only for the first acknowledgement (rule 4).
	brokenOneIsEnough
	// brokenSessionsKept keeps the sessions of a restored state.
	brokenSessionsKept
	// brokenRestoredOpen opens everything in a restored state as it was.
	brokenRestoredOpen
	// brokenFoundUnfenced chooses the primary of a restored store before any member is closed.
	brokenFoundUnfenced
	// brokenFoundByMajority chooses the primary of every restored store by a majority.
	brokenFoundByMajority
	// brokenBackupTrusted assumes that the primary in the restored state was the last one.
	brokenBackupTrusted
	// brokenTokenTrusted assumes that the member with the highest token was the last primary.
	brokenTokenTrusted
	// brokenPrimaryTrusted accepts the report of the primary in the restored state as sufficient evidence.
	brokenPrimaryTrusted
	// brokenTakeOverAborted lets a switchover be rolled back that moves restored shards or stores.
	brokenTakeOverAborted
	// brokenGuaranteeKept doesn't mark a store as degraded when it opens without a standby (rule 47 of stores).
	brokenGuaranteeKept
	// brokenGuaranteedAtOnce ends the degradation with the order to wait for standbys, instead of its report (rule 47 of stores).
	brokenGuaranteedAtOnce
	// brokenNewcomerTrusted lets the fence of a new member end the promises of earlier lists (STORE-60).
	brokenNewcomerTrusted
)

func (b breakage) has(rule breakage) bool { return planted.Enabled && b&rule != 0 }

// always contains the rules that are broken in every state. Only Plant sets it.
var always breakage
