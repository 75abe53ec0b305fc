package shift

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// This file decides whether a shift can do what its spec says, and whether it has done so.

// Waiting begins the message of a shift that waits.
const Waiting = "waits: "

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

// warnings returns the weights that can't apply, and then the peaks that don't fit, also in centers that gain nothing.
func (r *run) warnings() (all []string) {
	for _, spec := range r.spec.Services {
		if why := r.inapplicable(spec.Name); why != "" {
			all = append(all, why)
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
	if r.state.Phase == v1alpha1.ShiftInForce && !strings.HasPrefix(r.state.Message, Waiting) {
		return Decision{}
	}
	checks := "no check judges it"
	if slices.ContainsFunc(r.seen.Checks, func(v Verdict) bool { return v.Why != nothingToJudge }) {
		checks = "the checks are good"
	}
	if warnings := r.warnings(); len(warnings) > 0 {
		return r.commit(v1alpha1.ShiftInForce, fmt.Sprintf("the ramp is over, and %s, but %s", checks, strings.Join(warnings, "; ")))
	}
	return r.commit(v1alpha1.ShiftInForce, "the load is where the spec wants it, and "+checks)
}
