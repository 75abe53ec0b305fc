package oracle

import (
	"fmt"

	"pentad.dev/pentad/dev/drill/agreement"
)

// Reported contains the calls of all kinds of clients, and the outages that the servers showed meanwhile.
type Reported struct {
	Calls []agreement.Call
	Looks []agreement.Look
}

func agrees(r Reported) Finding {
	result := agreement.Judge(r.Calls, r.Looks)
	f := Finding{
		Rule: RuleAgrees, Bound: fmt.Sprintf("named and cleared within %.0f s", agreement.Within.Seconds()),
		Measured: fmt.Sprintf("%d long failures, %d status pages", result.Long, len(r.Looks)),
	}
	for _, v := range result.Violations {
		f.violation("%s", v)
	}
	if len(r.Calls) == 0 || len(r.Looks) == 0 {
		f.violation("there is nothing to compare: %d calls, %d status pages", len(r.Calls), len(r.Looks))
	}
	return f
}
