package shift

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// DescribeProposal says what the proposal of a shift changes.
func DescribeProposal(o *v1alpha1.TrafficShift) string {
	var changes []string
	now, next := o.SpecInForce(), o.AsProposed().SpecInForce()
	if next.End != now.End {
		changes = append(changes, fmt.Sprintf("the end moves from %s to %s", now.End, next.End))
	}
	for i, s := range now.Services {
		if peak := next.Services[i].Peak; peak != s.Peak {
			changes = append(changes, fmt.Sprintf("the peak of %s rises from %d to %d calls/s", s.Name, s.Peak, peak))
		}
	}
	return strings.Join(changes, "; ")
}

// explainProposal adds the plan that an approval of the proposal would put in force.
func explainProposal(out *answers.Shift, o *v1alpha1.TrafficShift, seen Seen) {
	if o.Status.Proposal == nil {
		return
	}
	out.Proposal = new(Explain(o.AsProposed(), seen))
	out.Proposal.PlanHash = o.Status.Proposal.PlanHash
	out.Warnings = append([]string{fmt.Sprintf("an extension is not in force until `pentad shift approve %s`: %s (proposal %s)",
		o.Name, DescribeProposal(o), out.Proposal.PlanHash)}, out.Warnings...)
}

// Amend returns p with the values of the waiting proposal that p doesn't set. waiting may be nil.
func Amend(waiting *v1alpha1.ShiftExtension, p v1alpha1.ShiftProposal) v1alpha1.ShiftProposal {
	if waiting == nil {
		return p
	}
	peaks := map[string]int64{}
	maps.Copy(peaks, waiting.Peaks)
	maps.Copy(peaks, p.Peaks)
	p.End, p.Peaks = cmp.Or(p.End, waiting.End), peaks
	return p
}
