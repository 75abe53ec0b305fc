package shift

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

// This file decides whether a shift can do what its spec says, and whether it has done so.

// Waiting begins the message of a shift that waits.
const Waiting = reason.ShiftWaitsText

const (
	// impaired begins the warning about a problem of relays that doesn't hold the ramp.
	impaired = reason.ShiftImpairedText
	// mostUnfinished is the share of a center's calls that may stay in progress before the center counts as stalled.
	mostUnfinished = 0.1
)

// pinned reports whether weights have nothing to choose from, because each shard has one active cell.
func (s *Service) pinned() bool {
	return s.Owners != nil && !slices.ContainsFunc(s.Moved, func(o Owner) bool { return len(o.Centers) > 1 })
}

// inapplicable returns why the centers in spec.weights can't divide the calls to a service in that proportion, or an empty string.
func (r *run) inapplicable(name string) string {
	s := r.seen.Services[name]
	if s.Owners == nil || len(r.spec.Weights) == 0 {
		return ""
	}
	arrives, named, wanted := s.arrivalOf(r.goal(name)), Amounts{}, Amounts{}
	for center, percent := range r.spec.Weights {
		named[center], wanted[center] = arrives[center], float64(percent)/100
	}
	if named.Sum() > 0 && named.shares().distance(wanted) <= drift {
		return ""
	}
	why := "weights choose only among the active cells of each unit"
	if s.pinned() {
		why = "each of its units has one active cell"
	}
	return fmt.Sprintf("spec.weights can't apply to %s, because %s. Its owners get %s: move shards with spec.moves instead", name, why, listShares(arrives))
}

// futile returns why a shift can never be in force, or an empty string: it moves no shards, and its weights apply to no service.
func (r *run) futile() (why string) {
	for _, spec := range slices.Backward(r.spec.Services) {
		if why = r.inapplicable(spec.Name); why == "" || len(r.shift.Status.Plan) > 0 {
			return ""
		}
	}
	return why
}

// unserved returns why data planes don't get the weights although relays have them, or an empty string.
func (r *run) unserved() string {
	for _, spec := range r.spec.Services {
		if why := r.seen.Services[spec.Name].Unserved; why != "" {
			return fmt.Sprintf("relays can't serve the shift's routes for %s: %s", spec.Name, why)
		}
	}
	return ""
}

// stalled describes a center that gained load and piles up calls while a check is unknown, or returns an empty string. This is no bad
// verdict, because new streams and long polls look the same in load reports.
func (r *run) stalled() string {
	check := slices.IndexFunc(r.seen.Checks, func(v Verdict) bool { return v.Is == Unknown })
	if check < 0 {
		return ""
	}
	for _, spec := range r.spec.Services {
		s := r.seen.Services[spec.Name]
		gained, _ := r.gained(spec.Name)
		for _, center := range gained {
			if c := s.Centers[center]; s.Unknown == "" && c.Unfinished > max(1, mostUnfinished*c.Arriving) {
				return fmt.Sprintf("%.0f %% of the calls to %s in %s don't end: unless they are streams, run `pentad shift rollback %s`, or set "+
					"timeouts.request in the policy so that they count as errors; spec.checks[%d] is unknown: %s",
					100*c.Unfinished/c.Arriving, spec.Name, center, r.shift.Name, check, r.seen.Checks[check].Why)
			}
		}
	}
	return ""
}

// warnings returns the weights that can't apply and the problems of relays, and then the peaks that don't fit, also in centers that gain
// nothing.
func (r *run) warnings() (all []string) {
	if why := r.unserved(); why != "" {
		all = append(all, why)
	}
	for _, spec := range r.spec.Services {
		if why := r.inapplicable(spec.Name); why != "" {
			all = append(all, why)
		}
		if why := r.seen.Services[spec.Name].Impaired; why != "" {
			all = append(all, impaired+spec.Name+": "+why)
		}
	}
	lacking := r.overloads(nil, r.atPeak(r.atGoal()))
	slices.SortStableFunc(lacking, func(a, b shortage) int {
		return cmp.Or(cmp.Compare(a.service, b.service), cmp.Compare(b.load-b.safe, a.load-a.safe))
	})
	for _, worst := range slices.CompactFunc(lacking, func(a, b shortage) bool { return a.service == b.service }) {
		all = append(all, "the peak doesn't fit: "+r.describe(worst))
	}
	return all
}

// misplaced returns how the reported calls differ from the weights, or an empty string. Some data planes don't follow a shift, and calls
// fail over. With units, the shares depend on how busy each shard is, so they prove nothing.
func (r *run) misplaced() string {
	for _, spec := range r.spec.Services {
		s, goal, arriving := r.seen.Services[spec.Name], r.goal(spec.Name), Amounts{}
		for name, c := range s.Centers {
			arriving[name] = c.Arriving
		}
		if calls := arriving.Sum(); goal != nil && s.Owners == nil && s.Unknown == "" && calls > 0 &&
			arriving.shares().distance(goal) > 2*drift+noise/math.Sqrt(calls) {
			return fmt.Sprintf("the calls to %s arrive as %s, not as spec.weights says: see `pentad service show %[1]s`", spec.Name, listShares(arriving.shares()))
		}
	}
	return ""
}

// reach decides about a shift that has no step left. Its message says what holds now, also after the shift is in force.
func (r *run) reach() Decision {
	if why := cmp.Or(r.futile(), r.unwatched(), r.misplaced()); why != "" {
		return waits(why)
	}
	message := Shorten(r.summary())
	waited, impairedBefore := reason.OfShift(r.state.Message)
	_, impairedNow := reason.OfShift(message)
	if r.state.Phase == v1alpha1.ShiftInForce && !waited && impairedNow == impairedBefore {
		return Decision{}
	}
	return r.commit(v1alpha1.ShiftInForce, message)
}

// summary returns the message of a shift in force.
func (r *run) summary() string {
	checks := "no check judges it"
	if slices.ContainsFunc(r.seen.Checks, func(v Verdict) bool { return v != verdictNothingToJudge }) {
		checks = "the checks are good"
	}
	if warnings := r.warnings(); len(warnings) > 0 {
		return fmt.Sprintf("the ramp is over, and %s, but %s", checks, strings.Join(warnings, "; "))
	}
	return "the load is where the spec wants it, and " + checks
}
