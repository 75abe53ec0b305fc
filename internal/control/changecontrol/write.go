package changecontrol

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Write checks that a valid object may replace old. object is nil for a deletion, and old for a creation. If an Application passes a freeze
// by break-glass, Write notes that in its status.
func (r Request) Write(object, old v1alpha1.Object) field.ErrorList {
	if object != nil && old != nil && object.GetDeletionTimestamp() != nil && old.GetDeletionTimestamp() == nil {
		object = nil // with a finalizer, a deletion begins as an update
	}
	if _, ok := old.(*v1alpha1.Estate); ok && object == nil && len(recentGlasses(r.Lookup, r.At)) > 0 {
		return forbid("status", "the Estate records a break-glass of the last hour: change its spec instead, or delete it later")
	}
	why := r.objection(object, old)
	if why == "" {
		return nil
	}
	glass := r.glassFor(object, old)
	if glass == nil {
		return forbid("spec", why)
	}
	if app, ok := object.(*v1alpha1.Application); ok {
		app.Status.Approvals = r.unfrozen(app, glass)
	}
	return nil
}

// objection says why a write needs break-glass, or returns an empty string.
func (r Request) objection(object, old v1alpha1.Object) (why string) {
	switch cmp.Or(object, old).(type) {
	case *v1alpha1.ChangeFreeze:
		return weakensFreeze(as[*v1alpha1.ChangeFreeze](object), as[*v1alpha1.ChangeFreeze](old), r.At)
	case *v1alpha1.Estate:
		next := cmp.Or(as[*v1alpha1.Estate](object), &v1alpha1.Estate{})
		old = estateOf(r.Lookup)
		why = lowersApprovals(&next.Spec, &estateOf(r.Lookup).Spec)
	case *v1alpha1.Tenant:
		why = r.changesEnvironment(as[*v1alpha1.Tenant](object), as[*v1alpha1.Tenant](old))
	case *v1alpha1.Application:
		why = r.dropsApproval(as[*v1alpha1.Application](object), as[*v1alpha1.Application](old))
	}
	if why != "" {
		return why
	}
	if f := cmp.Or(Frozen(r.Lookup, old, r.At), Frozen(r.Lookup, object, r.At)); f != nil && !passesFreeze(object, old) {
		return f.refusal()
	}
	return ""
}

// as returns an object in its type, or nil.
func as[O v1alpha1.Object](object v1alpha1.Object) O {
	typed, _ := object.(O)
	return typed
}

func weakensFreeze(next, old *v1alpha1.ChangeFreeze, at time.Time) string {
	if old == nil || !old.ActiveAt(at) {
		return ""
	}
	if next != nil && next.ActiveAt(at) && subset(old.Spec.Environments, next.Spec.Environments) {
		_, was := old.Period()
		if _, end := next.Period(); !end.Before(was) {
			return ""
		}
	}
	return fmt.Sprintf("change freeze %s is active until %s: to shorten, narrow or delete it, run %s first", old.Name, old.Spec.End, glassHint)
}

func lowersApprovals(next, old *v1alpha1.EstateSpec) string {
	if old.Approvals == nil {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(*old.Approvals)) {
		if next.ApprovalsIn(name) < old.ApprovalsIn(name) {
			return fmt.Sprintf("this would lower the approvals in %s from 2 to 1: keep spec.approvals, or run %s first", name, glassHint)
		}
	}
	return ""
}

// dropsApproval objects if releases would reach a cluster after fewer approval steps, where these need two people. It ignores the
// placement, which a second edit could change.
func (r Request) dropsApproval(next, old *v1alpha1.Application) string {
	if next == nil || old == nil || reflect.DeepEqual(next.Spec.Rollout.Steps, old.Spec.Rollout.Steps) ||
		!needsTwo(r.Lookup, old) && !needsTwo(r.Lookup, next) {
		return ""
	}
	const remedy = ", which needs two people: keep it in spec.rollout.steps, or a responder runs " + glassHint + " first"
	had, hadInAll := r.approvalSteps(old)
	has, hasInAll := r.approvalSteps(next)
	if hasInAll < hadInAll {
		return "this would remove an approval step" + remedy
	}
	for _, cluster := range slices.Sorted(maps.Keys(has)) {
		if has[cluster] < had[cluster] {
			return "this would let cluster " + cluster + " skip an approval step" + remedy
		}
	}
	return ""
}

// approvalSteps counts the approvals that a release needs to reach each cluster, and in all.
func (r Request) approvalSteps(app *v1alpha1.Application) (before map[string]int, all int) {
	before = map[string]int{}
	for _, step := range append(slices.Clone(app.Spec.Rollout.Steps), v1alpha1.RolloutStep{}) { // the remaining clusters come last
		if step.Approval {
			all++
		}
		for _, cluster := range step.In.Select(r.Lookup) {
			if _, earlier := before[cluster]; !earlier {
				before[cluster] = all
			}
		}
	}
	return before, all
}

// changesEnvironment objects if a Tenant moves a name to an environment with fewer approvals, or into or out of a freeze.
func (r Request) changesEnvironment(next, old *v1alpha1.Tenant) string {
	next, old = cmp.Or(next, &v1alpha1.Tenant{}), cmp.Or(old, &v1alpha1.Tenant{})
	estate, active, listed := estateOf(r.Lookup), activeFreezes(r.Lookup, r.At), next.Listed()
	for _, key := range slices.Concat(listed, old.Listed()) {
		from, to := key.Environment(r.Lookup), next.Spec.Environment
		if !slices.Contains(listed, key) {
			to = r.environmentWithout(old, key)
		}
		if from == to {
			continue
		}
		moves := fmt.Sprintf("this would move %s from %s to %s", key, from, to)
		if estate.Spec.ApprovalsIn(to) < estate.Spec.ApprovalsIn(from) {
			return moves + ", and so lower its approvals from 2 to 1: run " + glassHint + " first"
		}
		if f := freezeIn(active, from, to); f != nil {
			return moves + ", but " + f.refusal()
		}
	}
	return ""
}

func (r Request) environmentWithout(tenant *v1alpha1.Tenant, key v1alpha1.TenantKey) string {
	for other := range v1alpha1.TenantsWith(r.Lookup, key) {
		if other.Name != tenant.Name {
			return other.Spec.Environment
		}
	}
	return v1alpha1.Production
}

// passesFreeze reports whether a write changes nothing that runs, or is a way out. Drains and pauses are annotations, so they pass.
func passesFreeze(object, old v1alpha1.Object) bool {
	switch cmp.Or(object, old).(type) {
	case *v1alpha1.Switchover, *v1alpha1.TrafficShift, *v1alpha1.Recovery, *v1alpha1.Removal, *v1alpha1.LoadTest:
		return true // a freeze refuses their approval or confirmation instead
	case *v1alpha1.RecoveryPlan:
		if old == nil { // a Disaster may need a new plan
			return true
		}
	}
	if object == nil || old == nil {
		return false
	}
	switch was := old.(type) {
	case *v1alpha1.Center, *v1alpha1.Cluster: // their labels place Applications
		return maps.Equal(object.GetLabels(), old.GetLabels()) && v1alpha1.SpecEqual(object, old)
	case *v1alpha1.Store:
		rest := *as[*v1alpha1.Store](object)
		rest.Spec.Maintenance = was.Spec.Maintenance
		return v1alpha1.SpecEqual(&rest, old)
	case *v1alpha1.Tenant:
		rest := *as[*v1alpha1.Tenant](object)
		if grantsNoMore(rest.Spec.Members, was.Spec.Members) {
			rest.Spec.Members = was.Spec.Members
		}
		return v1alpha1.SpecEqual(&rest, old)
	case *v1alpha1.Estate:
		rest, nobody := *as[*v1alpha1.Estate](object), &[]v1alpha1.Member{}
		if grantsNoMore(*cmp.Or(rest.Spec.Members, nobody), *cmp.Or(was.Spec.Members, nobody)) {
			rest.Spec.Members = was.Spec.Members
		}
		rest.Spec.Approvals, rest.Spec.Withdrawals.Stopped = was.Spec.Approvals, was.Spec.Withdrawals.Stopped
		return v1alpha1.SpecEqual(&rest, old)
	}
	return v1alpha1.SpecEqual(object, old)
}

func grantsNoMore(next, old []v1alpha1.Member) bool {
	for _, m := range next {
		for _, role := range m.Roles {
			if !v1alpha1.Grants(old, []string{m.Group}, role) {
				return false
			}
		}
	}
	return true
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}
