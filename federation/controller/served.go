package controller

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/survey"
)

// servedClusters returns the condition Served of clusters.
func servedClusters(lookup v1alpha1.Lookup, serving survey.Serving) (all []observation) {
	for c := range lookup.Clusters() {
		all = append(all, served(c, serving.In(c.Name), !slices.Contains(serving.Unreported, c.Name)))
	}
	return all
}

// servedPolicies returns the condition Served of policies.
func servedPolicies(lookup v1alpha1.Lookup, serving survey.Serving) (all []observation) {
	byService := serving.ByService()
	for p := range lookup.Policies() {
		all = append(all, served(p, byService[p.Spec.Service], serving.Relays > 0))
	}
	return all
}

// served returns the condition for a list of problems, the worst first. Only a report clears the condition.
func served(object v1alpha1.Object, problems []survey.Problem, reported bool) observation {
	var texts []string
	for _, p := range problems {
		texts = append(texts, p.String())
	}
	reason := ""
	if len(problems) > 0 {
		reason, texts = problems[0].Reason, []string{strings.Join(texts, "; ")} // troubled would sort them
	}
	o := troubled(object, v1alpha1.Conditions(object), texts, v1alpha1.ConditionServed, reason, v1alpha1.ReasonFullyServed,
		"the relays that report serve everything, and no data plane rejects it")
	o.Urgent = reason == v1alpha1.ReasonNotServed
	if !reported {
		o.Condition.Status, o.Condition.Reason = metav1.ConditionFalse, v1alpha1.ReasonNoRelayReports
		o.Condition.Message = "it is unknown what data planes get, because no relay reports: see `pentad status`"
	}
	return o
}
