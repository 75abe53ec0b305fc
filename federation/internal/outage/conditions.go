package outage

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/conditions"
)

// judged returns the objects that have the condition Writable.
func judged(declared v1alpha1.Lookup) (all []v1alpha1.Object) {
	for u := range declared.Unitizations() {
		all = append(all, u)
	}
	for s := range declared.Stores() {
		all = append(all, s)
	}
	return all
}

// Observations returns the condition Writable that each Unitization and Store should have. found must be the result of a look at declared.
func Observations(declared v1alpha1.Lookup, found *answers.Outages) (all []conditions.Observation) {
	if found == nil || found.Unknown != "" || v1alpha1.EstateLevel(declared) < v1alpha1.WritableLevel {
		return nil
	}
	byObject := map[subject][]answers.Outage{}
	for _, o := range found.List {
		key := subject{kind: o.Kind, name: o.Name}
		byObject[key] = append(byObject[key], o)
	}
	for _, object := range judged(declared) {
		all = append(all, conditions.Observation{
			Object: object, Shown: v1alpha1.Conditions(object), Urgent: true,
			Condition: writable(byObject[subject{kind: v1alpha1.KindOf(object), name: object.GetName()}]),
		})
	}
	return all
}

func writable(outages []answers.Outage) metav1.Condition {
	if len(outages) == 0 {
		return metav1.Condition{
			Type: v1alpha1.ConditionWritable, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWritable,
			Message: "current reports show nothing that stops writes",
		}
	}
	var causes, remedies []string
	for _, o := range outages[:min(len(outages), shown)] {
		verdict := "no writes for "
		switch {
		case o.Reason == answers.OutageTwoWriters:
			verdict = "data at risk for "
		case o.Unknown:
			verdict = "unknown for "
		}
		if causes = append(causes, verdict+o.Subject()+": "+o.Message); !slices.Contains(remedies, o.Remedy) {
			remedies = append(remedies, o.Remedy)
		}
	}
	if len(outages) > shown {
		causes = append(causes, "`pentad status` has more")
	}
	message := strings.Join(append(causes, remedies...), "; ")
	return metav1.Condition{
		Type: v1alpha1.ConditionWritable, Status: metav1.ConditionFalse, Reason: outages[0].Reason,
		Message: strings.ToValidUTF8(message[:min(len(message), conditions.MaxMessage)], ""),
	}
}
