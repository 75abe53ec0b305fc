package changecontrol

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
)

// unfreeze is the action of an Approval that lets one generation of an Application roll out during a freeze.
const unfreeze = "unfreeze"

// Freeze is an active ChangeFreeze.
type Freeze struct {
	Name         string   `json:"name"`
	Environments []string `json:"environments"`
	End          string   `json:"end"`
	Reason       string   `json:"reason,omitempty"`
}

// String describes the freeze in a clause.
func (f Freeze) String() string {
	text := fmt.Sprintf("change freeze %s holds %.200s until %s", f.Name, strings.Join(f.Environments, ", "), f.End)
	if f.Reason != "" {
		text += fmt.Sprintf(" (%.120s)", f.Reason)
	}
	return text
}

// Until returns End as a time.
func (f Freeze) Until() time.Time {
	end, _ := time.Parse(time.RFC3339, f.End) // it was validated
	return end
}

func (f Freeze) refusal() string {
	return f.String() + ": wait for its end. In an incident, a responder for this object runs " + glassHint + ", and tries again"
}

// activeFreezes puts the latest end first, so that a refusal names the freeze that the user must wait for.
func activeFreezes(lookup v1alpha1.Lookup, at time.Time) (all []Freeze) {
	for f := range v1alpha1.List[*v1alpha1.ChangeFreeze](lookup) {
		if f.ActiveAt(at) {
			all = append(all, Freeze{Name: f.Name, Environments: f.Spec.Environments, End: f.Spec.End, Reason: f.Spec.Reason})
		}
	}
	slices.SortStableFunc(all, func(a, b Freeze) int { return b.Until().Compare(a.Until()) })
	return all
}

func freezeIn(active []Freeze, environments ...string) *Freeze {
	for _, f := range active {
		if slices.ContainsFunc(environments, func(name string) bool { return slices.Contains(f.Environments, name) }) {
			return &f
		}
	}
	return nil
}

// Frozen returns an active freeze of one of an object's environments, or nil. The object may be nil.
func Frozen(lookup v1alpha1.Lookup, object v1alpha1.Object, at time.Time) *Freeze {
	active := activeFreezes(lookup, at)
	if len(active) == 0 || object == nil { // a scope may be expensive
		return nil
	}
	return freezeIn(active, v1alpha1.EnvironmentsOf(object, lookup)...)
}

// wayOut reports whether a decision passes every freeze. A kind or an action that is missing here is frozen.
func (r Request) wayOut(object v1alpha1.Object, action string) bool {
	switch o := object.(type) {
	case *v1alpha1.Switchover:
		return action != approve || o.Spec.Mode == v1alpha1.SwitchoverDisaster
	case *v1alpha1.TrafficShift: // an extension keeps what runs, and sales run during freezes
		return action != approve || o.Status.Phase != v1alpha1.ShiftPlanned
	case *v1alpha1.Recovery:
		return action != approve || o.Spec.Mode == v1alpha1.SwitchoverDisaster || o.Status.StartedAt != nil
	case *v1alpha1.LoadTest:
		return action == v1alpha1.LoadTestStop
	case *v1alpha1.RecoveryPlan:
		return action == v1alpha1.RecoveryRevoke
	case *v1alpha1.Application:
		// After a restore, rollbacks and scaling wait for the confirmation.
		restored := o.Status.Incarnation != r.Incarnation || len(rollout.Distrusted(&o.Status)) > 0
		return action == v1alpha1.ApplicationPause || action == v1alpha1.ApplicationRollback || action == v1alpha1.ApplicationConfirm && restored
	}
	return false
}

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
