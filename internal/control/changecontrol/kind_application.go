package changecontrol

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
)

var applicationRules = rules{
	writePasses: sameSpec,
	decisionPasses: func(r Request, object v1alpha1.Object, action string) bool {
		o := as[*v1alpha1.Application](object)
		if action == v1alpha1.ApplicationConfirm { // after a restore, rollbacks and scaling wait for the confirmation
			return o.Status.Incarnation != r.Incarnation || len(rollout.Distrusted(&o.Status)) > 0
		}
		return action == v1alpha1.ApplicationPause || action == v1alpha1.ApplicationRollback
	},
	unfrozen: func(r Request, object v1alpha1.Object, glass *v1alpha1.BrokenGlass) []v1alpha1.Approval {
		return r.unfrozen(as[*v1alpha1.Application](object), glass)
	},
	objection: func(r Request, object, old v1alpha1.Object) string {
		return r.dropsApproval(as[*v1alpha1.Application](object), as[*v1alpha1.Application](old))
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.Application](object)
		s := subject{approvals: &o.Status.Approvals}

		if at := o.Status.Rollout; at != nil && at.ApprovedBy == "" { // the time tells a retried rollout from the first one
			s.hash = fmt.Sprintf("%d/%d/%d", o.Status.Release.Number, o.Generation, at.Since.Unix())
			s.step = strconv.Itoa(int(at.Step) + 1)
		}
		return s
	},
	command: func(p Pending) string {
		release, _, _ := strings.Cut(p.PlanHash, "/")
		return "pentad app approve " + p.Name + " --release " + release
	},
}

// unfreeze is the action of an Approval that lets one generation of an Application roll out during a freeze.
const unfreeze = "unfreeze"

// HoldsRollout says which freeze keeps a rollout from beginning its next step, or returns an empty string.
func HoldsRollout(lookup v1alpha1.Lookup, app *v1alpha1.Application, at time.Time) string {
	if app.Status.Rollout == nil {
		return ""
	}
	f := Frozen(lookup, app, at)
	lifted := slices.ContainsFunc(app.Status.Approvals, func(a v1alpha1.Approval) bool {
		glass := Glass(lookup, a.By, at)
		return a.Action == unfreeze && a.PlanHash == strconv.FormatInt(app.Generation, 10) && glass != nil && glass.Reason == a.BreakGlass
	})
	// Without a good release, the clusters that take over in a Disaster have nothing else to run.
	if f == nil || lifted || app.Status.LastGood.Number == 0 && inDisaster(lookup) {
		return ""
	}
	return f.String()
}

func inDisaster(lookup v1alpha1.Lookup) bool {
	for o := range v1alpha1.List[*v1alpha1.Recovery](lookup) {
		if o.Spec.Mode == v1alpha1.SwitchoverDisaster && o.Status.Phase.Running() {
			return true
		}
	}
	for o := range lookup.Switchovers() {
		if o.Spec.Mode == v1alpha1.SwitchoverDisaster && o.Status.Phase.Running() {
			return true
		}
	}
	return false
}

// unfrozen returns an Application's approvals with the entry that lets its present spec roll out while the glass is broken.
func (r Request) unfrozen(app *v1alpha1.Application, glass *v1alpha1.BrokenGlass) []v1alpha1.Approval {
	others := slices.DeleteFunc(slices.Clone(app.Status.Approvals), func(a v1alpha1.Approval) bool { return a.Action == unfreeze })
	return append(others, v1alpha1.Approval{
		Action: unfreeze, PlanHash: strconv.FormatInt(app.Generation, 10), BreakGlass: glass.Reason, By: r.User, At: metav1.NewMicroTime(r.At),
	})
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
