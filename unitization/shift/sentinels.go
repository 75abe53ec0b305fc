package shift

// These verdicts are sentinels, like io.EOF. They never come from another process, so their texts may change.
var (
	verdictNothingToJudge = Verdict{Good, nothingToJudge}
	verdictNoCalls        = Verdict{Unknown, noCalls}
	verdictNoLatency      = Verdict{Unknown, noLatency}
)
