package kubefed

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Remaining is a type of KubeFed's objects that joining doesn't take over.
type Remaining struct {
	Kind     string `json:"kind"`
	Resource string `json:"resource"`
	Objects  Count  `json:"objects"`
	// Overridden is the number of objects with overrides.
	Overridden int `json:"overridden,omitempty"`
	// Do says what a person should do about them.
	Do string `json:"do"`
}

// advice says, by the type in the clusters, what to do about federated objects.
var advice = map[schema.GroupKind]string{
	namespace:        "convert them, and delete them after their content",
	service:          "convert them. Callers in other clusters reach those of exported namespaces through Pentad",
	{Kind: "Secret"}: "let each cluster read the values from a store of secrets",
	{Group: "autoscaling", Kind: "HorizontalPodAutoscaler"}: "convert them. Each cluster goes on scaling by itself",
}

const (
	otherwise        = "convert them"
	unserved         = "none can be read, because the API server doesn't serve this type: look at its FederatedTypeConfig"
	disabled         = ". KubeFed doesn't propagate changes of this type at present, so clusters may differ"
	aboutPreferences = "convert them. Each becomes spec.division of an Application"

	preferenceKind     = "ReplicaSchedulingPreference"
	preferenceResource = "replicaschedulingpreferences.scheduling.kubefed.io"
)

// remaining lists the types that have objects, in order.
func remaining(host *Host) []Remaining {
	all := []Remaining{}
	for _, t := range host.Types {
		if t.Objects.Read == 0 && !t.Unserved {
			continue
		}
		r := Remaining{Kind: t.Kind, Resource: t.Resource, Objects: t.Objects, Overridden: t.Overridden, Do: cmp.Or(advice[t.Target], otherwise)}
		if t.Disabled {
			r.Do += disabled
		}
		if t.Unserved {
			r.Do = unserved
		}
		all = append(all, r)
	}
	if host.Preferences.Read > 0 {
		all = append(all, Remaining{Kind: preferenceKind, Resource: preferenceResource, Objects: host.Preferences, Do: aboutPreferences})
	}
	slices.SortFunc(all, func(a, b Remaining) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Resource, b.Resource))
	})
	return all
}

// keep returns the command that annotates all federated objects, or nil if there are none.
func keep(all []Remaining, access *Access) []string {
	var resources []string
	for _, r := range all {
		if r.Resource != preferenceResource && r.Objects.Read > 0 {
			resources = append(resources, r.Resource)
		}
	}
	if len(resources) == 0 {
		return nil
	}
	command := []string{"kubectl", "--kubeconfig", access.Kubeconfig}
	if access.Context != "" {
		command = append(command, "--context", access.Context)
	}
	return append(command, "annotate", strings.Join(resources, ","), "--all", "--all-namespaces", "kubefed.io/orphan=true")
}
