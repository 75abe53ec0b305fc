package controller

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/registries"
)

// registryStart is how long a new Registry gets no conditions while one of its agents is still starting. An early condition would delay the
// first useful one by conditionInterval.
const registryStart = 30 * time.Second

// registryObservations returns the conditions that Registries should have.
func registryObservations(lookup v1alpha1.Lookup, h Hearings, feeds *feed.Set, now time.Time) (all []observation) {
	for r := range v1alpha1.RegistriesOf(lookup) {
		allKnown := true
		conditions := registries.Conditions(registries.State(r, feeds, func(cluster string) bool {
			connected, known := h.connected(cluster)
			allKnown = allKnown && known
			return connected
		}))
		starting := now.Sub(r.CreationTimestamp.Time) < registryStart &&
			slices.ContainsFunc(conditions, func(c metav1.Condition) bool { return c.Reason == answers.RegistryWaiting })
		if !allKnown || starting {
			continue
		}
		for _, c := range conditions {
			c.Message = clipped(c.Message, intent.MaxText)
			all = append(all, observation{object: r, shown: r.Status.Conditions, condition: c, implied: c.Reason == v1alpha1.ReasonNotUsed})
		}
	}
	return all
}
