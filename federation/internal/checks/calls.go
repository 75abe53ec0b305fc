package checks

import (
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// ReportLag is how long load reports may still contain earlier calls, at the default interval of relays.
	ReportLag = 10 * time.Second

	// LeastCalls is how many calls a service or place needs to be judged alone. Otherwise one failed call would stop a
	// drill or a load test.
	LeastCalls = 10
)

// Calls converts reported counts. A shed call counts as issued, but as neither ended nor failed.
func Calls(n load.Counts) shift.Calls {
	return shift.Calls{
		Issued:  n.Issued,
		Ended:   n.Succeeded + n.Failed,
		Failed:  n.Failed,
		Timed:   n.Latency.Count,
		Seconds: n.Latency.Sum,
	}
}

// JudgeCalls applies a check with maxErrorPercent or maxMeanLatency to the calls of one window, without a control group.
func JudgeCalls(check v1alpha1.ShiftCheck, calls shift.Calls) shift.Verdict {
	var trial shift.Trial
	trial.Add(time.Time{}, calls, shift.Calls{})

	return trial.Judge(check)
}
