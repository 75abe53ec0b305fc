package changecontrol

import (
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Summary is the state of change control at one time.
type Summary struct {
	Freezes []Freeze `json:"freezes,omitempty"`
	// BreakGlass has the entries that began in the last hour, also if they were ended early.
	BreakGlass []v1alpha1.BrokenGlass `json:"breakGlass,omitempty"`
	Waiting    []Pending              `json:"waiting,omitempty"`
	// Unarmed names the RecoveryPlans that have a drill or a trigger, but no standing approval.
	Unarmed []string `json:"unarmed,omitempty"`
	// Ineffective has a sentence for each rule that names an environment which doesn't exist.
	Ineffective []string `json:"ineffective,omitempty"`
}

// Problems returns a sentence for each thing that is declared, but not in force.
func (s Summary) Problems() (all []string) {
	for _, name := range s.Unarmed {
		all = append(all, fmt.Sprintf("recovery plan %s is NOT ARMED, so no drill begins and no trigger fires: run `pentad recovery arm %[1]s`", name))
	}
	return append(all, s.Ineffective...)
}

// Summarize returns the state of change control. lookup must be a v1alpha1.Lister.
func Summarize(lookup v1alpha1.Lookup, now time.Time) Summary {
	s := Summary{Freezes: activeFreezes(lookup, now), BreakGlass: recentGlasses(lookup, now)}
	for object := range approvable(lookup) {
		s.Waiting = append(s.Waiting, Waiting(object, now)...)
		if unarmed := rulesOf(object).unarmed; unarmed != nil && unarmed(lookup, object) {
			s.Unarmed = append(s.Unarmed, object.GetName())
		}
	}
	s.Ineffective = ineffectiveApprovals(lookup, estateOf(lookup))
	for f := range v1alpha1.List[*v1alpha1.ChangeFreeze](lookup) {
		if _, end := f.Period(); now.Before(end) {
			s.Ineffective = append(s.Ineffective, ineffectiveFreeze(lookup, f, now)...)
		}
	}
	return s
}

// Pending is a first approval that waits for a second person.
type Pending struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Disaster says that users may be unable to write while the approval waits.
	Disaster bool `json:"disaster,omitempty"`
	v1alpha1.Approval
}

// Waiting returns the first approvals of an object that still count, oldest first.
func Waiting(object v1alpha1.Object, now time.Time) (all []Pending) {
	s := subjectOf(object)
	for _, a := range *s.approvals {
		if !a.Waits || a.PlanHash != s.hash || s.step != "" && a.Step != s.step || now.Sub(a.At.Time) >= secondWithin {
			continue
		}
		if s.stepDone != nil && s.stepDone(a.Step) {
			continue
		}
		all = append(all, Pending{Kind: v1alpha1.KindOf(object), Name: object.GetName(), Disaster: s.disaster, Approval: a})
	}
	return all
}

// Command returns what the second person runs. It has no --plan-hash, so that it shows the plan and asks.
func (p Pending) Command() string {
	if command := kinds[p.Kind].command; command != nil {
		return command(p)
	}
	return p.usualCommand(strings.ToLower(p.Kind)) // a newer server may know more kinds
}

// usualCommand returns `pentad NOUN ACTION NAME` with the flags that repeat the first approval.
func (p Pending) usualCommand(noun string) string {
	words := []string{"pentad", noun, p.Action, p.Name}
	if p.Step != "" {
		words = append(words, "--step", p.Step)
	}
	if p.IgnorePrecheck {
		words = append(words, "--ignore-precheck")
	}
	if p.Action != approve {
		words = append(words, "--reason", "TEXT")
	}
	return strings.Join(words, " ")
}

// String says what waits, and how it goes on.
func (p Pending) String() string {
	text := fmt.Sprintf("%s %s WAITS FOR A SECOND PERSON: %s has approved, and another operator must run `%s`",
		v1alpha1.Names{Kind: p.Kind}.Words(), p.Name, p.By, p.Command())
	if p.Disaster {
		text += ". If nobody else is there, a responder runs " + glassHint + ", and then that command"
	}
	return text
}
