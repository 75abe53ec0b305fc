package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// precision is how far a measured limit may be below the load that failed.
const precision = 0.15

// Verdict says what a figure is worth.
type Verdict string

// The verdicts.
const (
	Measured Verdict = "measured" // the true figure is within 15 %
	AtLeast  Verdict = "at least"
	Unknown  Verdict = "unknown"
)

// Service is a member of the chain.
type Service struct {
	Name   string   `json:"name"`
	Policy string   `json:"policy,omitempty"`
	Calls  []string `json:"calls,omitempty"`
}

// Run is the record of a test.
type Run struct {
	Name   string    `json:"name"`
	At     time.Time `json:"at"`
	Bounds Bounds    `json:"bounds"`
	Chain  []Service `json:"chain"`
	Steps  []Step    `json:"steps"`
	// End says why the test ended.
	End      string   `json:"end"`
	Warnings []string `json:"warnings,omitempty"`
}

// Report is a run with its conclusions.
type Report struct {
	Verdict Verdict `json:"verdict"`
	// Why is why the limit isn't measured.
	Why string `json:"why,omitempty"`
	// Limit is the highest good load, and FailsAt the next bad one, in marked requests a second on top of the real traffic. 0 means none.
	Limit   float64 `json:"limit"`
	FailsAt float64 `json:"failsAt,omitempty"`
	// Bottleneck is the service that saturated first, or empty. Evidence gives the reason in both cases.
	Bottleneck string     `json:"bottleneck,omitempty"`
	Evidence   string     `json:"evidence"`
	Capacities []Capacity `json:"capacities"`
	Run
}

// Capacity is what one service carried at the limit.
type Capacity struct {
	Service string  `json:"service"`
	Policy  string  `json:"policy,omitempty"`
	Verdict Verdict `json:"verdict"`
	// Basis says where the figure comes from, or why there is none.
	Basis string `json:"basis"`
	// Calls counts the real and marked calls a second that succeeded in all centers.
	Calls    float64            `json:"calls"`
	Capacity *v1alpha1.Capacity `json:"capacity,omitempty"`
}

// Analyze draws the conclusions from a run.
func Analyze(run Run) *Report {
	r := &Report{Run: run, Verdict: AtLeast, Evidence: "no step failed after the last good one"}
	good, later := Step{}, run.Steps
	for i, s := range run.Steps {
		if s.Result != Good {
			continue
		}
		if later = run.Steps[i+1:]; s.Load >= good.Load {
			good = s
		}
	}
	var bad, clearest Step // load reports may show little of a step that has just begun to fail
	failures := slices.DeleteFunc(slices.Clone(later), func(s Step) bool { return s.Result != Bad })
	if len(failures) > 0 {
		bad, clearest = failures[0], failures[len(failures)-1]
		r.Evidence = "no service was out of bounds for long enough"
	}
	confirmed := bad.Lasting || len(failures) > 1
	if confirmed {
		r.FailsAt = bad.Peak
		r.Bottleneck, r.Evidence = run.bottleneck(good, clearest)
	}
	switch r.Limit = good.Load; {
	case len(run.Steps) == 0:
		r.Verdict, r.Why = Unknown, "the test ended before a step with marked load was complete"
		r.Evidence = "no step was judged"
	case good.Result != Good:
		r.Verdict, r.Why = Unknown, "no step was good; in the first, "+later[0].Why
		if r.Bottleneck = ""; !confirmed { // a service that fails at every load may be broken, and not saturated
			r.Evidence = "there is no good step to compare with"
		}
	case !confirmed && len(later) > 0:
		r.Why = "the next step proves no limit: " + later[0].Why
	case !confirmed:
		r.Why = "no limit was reached"
	case bad.Peak < (1-precision)*good.Load:
		r.Verdict, r.Limit, r.Why = Unknown, 0, fmt.Sprintf("%.0f requests/s were good, but later %.0f failed: repeat the test", good.Load, bad.Peak)
		good = Step{}
	case good.Load < (1-precision)*bad.Peak:
		r.Why = fmt.Sprintf("it is below %.0f: repeat the test between these loads, in steps of 10 %%", bad.Peak)
	case slices.ContainsFunc(run.Chain, func(s Service) bool { return bad.Services[s.Name].Ready < good.Services[s.Name].Ready }):
		r.Why = "fewer instances were ready in the step that failed"
	default:
		r.Verdict = Measured
	}
	for _, s := range run.Chain {
		r.Capacities = append(r.Capacities, r.capacity(s, good.Services[s.Name], clearest.Services[s.Name]))
	}
	return r
}

// capacity uses one center, because the mean of busy and idle centers says little about an instance. For the bottleneck it is the weakest
// center that failed in the next step. Otherwise it is the busiest one.
func (r *Report) capacity(s Service, good, bad Point) Capacity {
	c := Capacity{Service: s.Name, Policy: s.Policy, Calls: good.Carried, Verdict: Unknown}
	each := func(center string) float64 { return good.Centers[center].Carried / float64(good.Centers[center].Ready) }
	centers := slices.DeleteFunc(slices.Sorted(maps.Keys(good.Centers)), func(center string) bool {
		p := good.Centers[center]
		return p.Ready == 0 || p.Ended < fewestCalls || each(center) < 1
	})
	if len(centers) == 0 {
		c.Basis = "it got too few marked calls in a good step; the requests may not reach it, or a caller may drop the mark"
		return c
	}
	slices.SortStableFunc(centers, func(a, b string) int { return cmp.Compare(each(a), each(b)) })
	center := centers[len(centers)-1]
	c.Verdict = AtLeast
	failed := slices.IndexFunc(centers, func(center string) bool { return r.Bounds.strain(bad.Centers[center].Quality) > 1 })
	if s.Name == r.Bottleneck {
		if c.Verdict = r.Verdict; failed >= 0 {
			center = centers[failed]
		}
	}
	calls := int64(each(center))
	c.Basis = fmt.Sprintf("%s carried %.0f calls/s with %d ready", center, math.Floor(good.Centers[center].Carried), good.Centers[center].Ready)
	c.Capacity = &v1alpha1.Capacity{CallsPerInstance: calls, Measured: &v1alpha1.CapacityMeasurement{
		LoadTest: r.Name, At: metav1.NewTime(r.At), CallsPerInstance: calls, Release: good.Release,
	}}
	return c
}
