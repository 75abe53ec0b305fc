//go:build planted

package switchover

import "fmt"

// Plant breaks a rule on purpose, in every state of the process, until undo is called. No released program contains it. Only
// simulations that show which planted bugs they find are built with its tag.
func Plant(rule string) (undo func()) {
	planted, ok := map[string]breakage{
		"brokenNoFreeze":             brokenNoFreeze,
		"brokenTwoDocuments":         brokenTwoDocuments,
		"brokenFenceSkipped":         brokenFenceSkipped,
		"brokenCatchUpBeforeFence":   brokenCatchUpBeforeFence,
		"brokenCatchUpSkipped":       brokenCatchUpSkipped,
		"brokenPromoteBeforeCommit":  brokenPromoteBeforeCommit,
		"brokenAbortAfterCommit":     brokenAbortAfterCommit,
		"brokenReportOfAnyStep":      brokenReportOfAnyStep,
		"brokenNoLocks":              brokenNoLocks,
		"brokenFenceWithoutPrimary":  brokenFenceWithoutPrimary,
		"brokenFenceWithoutMajority": brokenFenceWithoutMajority,
		"brokenStorePermitKept":      brokenStorePermitKept,
		"brokenWaitInPlanned":        brokenWaitInPlanned,
		"brokenAckOfAnyFreeze":       brokenAckOfAnyFreeze,
		"brokenClosedNotConcerned":   brokenClosedNotConcerned,
		"brokenOneIsEnough":          brokenOneIsEnough,
		"brokenGuaranteeKept":        brokenGuaranteeKept,
		"brokenNewcomerTrusted":      brokenNewcomerTrusted,
	}[rule]
	if !ok {
		panic(fmt.Sprintf("switchover: no rule %q", rule))
	}
	always = planted
	return func() { always = 0 }
}
