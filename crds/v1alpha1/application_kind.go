package v1alpha1

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// ApplicationsLevel is the level of the estate from which Applications, Releases and Removals exist.
const ApplicationsLevel = 5

// applicationKind describes the kind Application. Agents and relays get small records instead of the object. The API server checks the names in
// selectors: an Application never prevents the deletion of a cluster or a center.
var applicationKind = &description[*Application, ApplicationSpec, ApplicationStatus]{
	Names:   Names{Kind: KindApplication, Plural: "applications", Singular: "application", Short: []string{"app"}},
	Level:   ApplicationsLevel,
	New:     func() *Application { return &Application{} },
	NewList: func() runtime.Object { return &ApplicationList{} },
	Parts:   func(a *Application) (*ApplicationSpec, *ApplicationStatus) { return &a.Spec, &a.Status },
	Common:  func(s *ApplicationStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Validate: ValidateApplication,
	SameSpec: func(a, b *ApplicationSpec) bool {
		return reflect.DeepEqual(a, b) || canonicalJSON(a) == canonicalJSON(b)
	},

	Ready: applicationReady,
	Progress: func(a *Application) Progress {
		s := &a.Status
		stopped := s.Phase == ApplicationPaused || s.Phase == ApplicationRollingBack || s.Phase == ApplicationRolledBack
		if s.Phase == "" {
			return Progress{Phase: "Pending", Message: s.Message}
		}
		return Progress{Phase: string(s.Phase), Message: s.Message, Warning: stopped || len(s.Unconfirmed) > 0}
	},
	Actions: map[string]func() runtime.Object{
		ApplicationApprove: newApplicationDecision, ApplicationPause: newApplicationDecision, ApplicationResume: newApplicationDecision,
		ApplicationRollback: newApplicationDecision, ApplicationRetry: newApplicationDecision, ApplicationConfirm: newApplicationDecision,
	},

	Scope: (*Scope).addApplication,

	Feed: toOperators,

	Columns: []column[*Application]{
		{"Ready", "Whether all clusters run what is declared.", func(a *Application) any { return string(applicationReady(a).status) }},
		{"Phase", "How far the newest release has come.", func(a *Application) any { return orUnset(string(a.Status.Phase)) }},
		{"Release", "The newest release.", func(a *Application) any { return shownRelease(a.Status.Release) }},
		{"Message", "What happened last, or what it waits for.", func(a *Application) any { return orUnset(a.Status.Message) }},
	},
	Wide: []column[*Application]{
		{"Good", "The last good release.", func(a *Application) any { return shownRelease(a.Status.LastGood) }},
		{"Clusters", "The clusters that have an assignment.", func(a *Application) any {
			return few(a.Status.Clusters, func(c Assignment) string { return c.Cluster })
		}},
	},
	Selectors: func(a *Application) fields.Set { return fields.Set{"status.phase": string(a.Status.Phase)} },
}

func shownRelease(r ReleaseRef) string {
	if r.Number == 0 {
		return unset
	}
	return strconv.FormatInt(r.Number, 10)
}

// canonicalJSON returns the same text for values whose embedded JSON differs only in spaces, escapes and the order of keys.
func canonicalJSON(value any) string {
	var tree any
	if encoded, err := json.Marshal(value); err != nil || kjson.UnmarshalCaseSensitivePreserveInts(encoded, &tree) != nil {
		return asJSON(value)
	}
	return asJSON(tree)
}

// applicationReady keeps the condition that the controller has written, unless it is True for an older spec.
func applicationReady(a *Application) readiness {
	c := meta.FindStatusCondition(a.Status.Conditions, ConditionReady)
	if c == nil || c.Status == metav1.ConditionTrue && a.Status.ObservedGeneration != a.Generation {
		return notReady("Pending", "the leader has not processed this spec yet")
	}
	return readiness{c.Status, c.Reason, c.Message}
}

// Uses reports whether a release is the newest one, one to which a rollback returns, or part of a cluster's assignment.
func (s *ApplicationStatus) Uses(number int64) bool {
	is := func(v *Variant) bool { return v != nil && v.Number == number }
	return s.Release.Number == number || s.LastGood.Number == number || s.PreviousGood.Number == number ||
		slices.ContainsFunc(s.Clusters, func(a Assignment) bool { return is(a.Run) || is(a.Canary) || is(a.Next) })
}

func newApplicationDecision() runtime.Object { return &ApplicationDecision{} }

func (d *ApplicationDecision) validate(string) (errs field.ErrorList) {
	if len(d.Reason) > maxDecisionText {
		errs = append(errs, field.TooLong(field.NewPath("reason"), "", maxDecisionText))
	}
	if n, _ := strconv.ParseInt(d.Release, 10, 64); d.Release != "" && (n < 1 || strconv.FormatInt(n, 10) != d.Release) {
		errs = append(errs, field.Invalid(field.NewPath("release"), fmt.Sprintf("%.64s", d.Release), "must be the number of a release, as in 7"))
	}
	return errs
}
