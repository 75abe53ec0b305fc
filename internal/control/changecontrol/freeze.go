package changecontrol

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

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

// wayOut reports whether a decision passes every freeze.
func (r Request) wayOut(object v1alpha1.Object, action string) bool {
	passes := rulesOf(object).decisionPasses
	return passes != nil && passes(r, object, action)
}
