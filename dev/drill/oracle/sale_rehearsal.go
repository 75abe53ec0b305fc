package oracle

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"pentad.dev/pentad/dev/sample/record"
)

// The rules of the load test before a sale.
const (
	RuleLimit      = "the load test finds the true limit"
	RuleBottleneck = "the load test names the bottleneck"
	RuleTestRows   = "no test row reaches a real store"
	RuleUnharmed   = "importance 1 is answered during the load test"
)

const (
	// TestWrite begins the id of each write that the load test causes. So the verdict needs neither the mark nor the reserved keys.
	TestWrite = "test-"
	// mostMiss is how far a measured figure may be from the true one.
	mostMiss = 0.15
)

// Rehearsal contains the records of the load test. Each of its requests makes one call to the sale's service in Center.
type Rehearsal struct {
	Center string
	// Shards is the number of all shards.
	Shards int
	// During covers all runs of the test.
	During Period

	// These are the claims of the last report: the limit in marked requests a second, and the calls a second of an instance.
	// Unmeasured is why it has no exact limit.
	Limit, PerInstance     float64
	Bottleneck, Unmeasured string

	// Shadowed counts the rows in the shadow by shard. Unmarked counts the writes that guards refused because they had lost the mark.
	Shadowed map[int]int
	Unmarked int
}

// Measurements compares the report of the load test with how the sample was built. It requires s.Rehearsal.
func (s *Sale) Measurements() []Finding {
	named := Finding{Rule: RuleBottleneck, Bound: s.Service, Measured: cmp.Or(s.Rehearsal.Bottleneck, "unknown")}
	if named.Measured != s.Service {
		named.violation("the report says %s, but only %s has a fixed capacity", named.Measured, s.Service)
	}
	return []Finding{s.limit(), named}
}

// limit takes as the true limit what the center's workers can answer, minus the real calls that clients saw arrive there.
func (s *Sale) limit() Finding {
	f, r := Finding{Rule: RuleLimit, Bound: fmt.Sprintf("within %.0f %%", 100*mostMiss), Measured: "nothing"}, s.Rehearsal
	if r.Unmeasured != "" || r.Limit == 0 {
		f.violation("no limit was measured: %s", cmp.Or(r.Unmeasured, "there is no report"))
		return f
	}
	instances := s.SafeLoads(r.During.From, 0)[r.Center] / s.Safe
	truth := float64(instances*s.Capacity) - float64(s.Arrivals(r.During)[r.Center])/r.During.Seconds()
	f.Measured = fmt.Sprintf("%.0f of %.1f requests/s; %.0f of %d calls/s for an instance", r.Limit, truth, r.PerInstance, s.Capacity)
	if math.Abs(r.Limit/truth-1) > mostMiss || math.Abs(r.PerInstance/float64(s.Capacity)-1) > mostMiss {
		f.violation("%s", f.Measured)
	}
	return f
}

// testRows searches the logs of all members of the real stores. It also demands that the test wrote, and that writes lost their mark.
func (s *Sale) testRows() Finding {
	f, r := Finding{Rule: RuleTestRows, Bound: "none"}, s.Rehearsal
	stored, shadowed := cmp.Or(s.x.h.Units, &UnitHistory{}).Stored, 0
	for _, row := range stored {
		if strings.HasPrefix(row.ID, TestWrite) {
			f.violation("store %s contains %s", row.Store, row.ID)
		}
	}
	for _, rows := range r.Shadowed {
		shadowed += rows
	}
	f.Measured = fmt.Sprintf("%d of %d rows; %d in the shadow, %d refused without their mark", f.Violations, len(stored), shadowed, r.Unmarked)
	if len(r.Shadowed) != r.Shards {
		f.violation("the shadow has rows in %d of %d shards", len(r.Shadowed), r.Shards)
	}
	if r.Unmarked == 0 {
		f.violation("no guard refused a write that had lost its mark")
	}
	return f
}

// unharmed judges the saturated center, because the answers of idle centers would hide its failures. Calls of other services carry no
// importance, which means 1.
func (s *Sale) unharmed() Finding {
	f, r := Finding{Rule: RuleUnharmed, Bound: fmt.Sprintf("at least %g %%", 100*answeredShare)}, s.Rehearsal
	all, failed, excused, last := 0, 0, 0, ""
	for _, call := range s.x.h.Requests {
		if call.Code == "Aborted" { // the handler's own deadline for its store has passed
			call.Cause = record.CauseDeadline
		}
		switch {
		case call.Service == s.Service || !r.During.Has(call.Start):
		case call.OK():
			all++
		case s.excused(call) || s.froze(call.End): // permits run out while the machine freezes
			excused++
		default:
			all, failed, last = all+1, failed+1, describe(call)
		}
	}
	if float64(all-failed) < answeredShare*float64(all) {
		f.violation("%d calls failed, such as %s", failed, last)
	}
	if excused > all/10 {
		f.violation("too many calls failed while the machine stalled to judge this: repeat the drill on a quieter machine")
	}
	f.Measured = fmt.Sprintf("in %s: %s; to units: %d of %d%s", r.Center, s.mostImportant(&f, r.During, r.Center), all-failed, all, besides(excused))
	return f
}
