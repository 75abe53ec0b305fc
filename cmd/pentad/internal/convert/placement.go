package convert

import (
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// placement is spec.placement of a federated object. Clusters decides if it is there, even if it is empty. A missing selector selects nothing.
type placement struct {
	Clusters []clusterName         `json:"clusters"`
	Selector *metav1.LabelSelector `json:"clusterSelector"`
}

type clusterName struct {
	Name string `json:"name"`
}

// place returns the sorted names of the clusters in which KubeFed puts an object.
func (h *host) place(f *federated, p *preference) ([]string, error) {
	placements := []placement{f.Placement}
	if p != nil {
		placements = h.scheduled(f, p)
	}
	if namespace := h.namespaces[f.source.GetNamespace()]; namespace != nil {
		placements = append(placements, namespace.Placement)
	} else if f.source.GetNamespace() != "" && !h.limited {
		return nil, nil
	}
	return h.intersect(placements)
}

// scheduled returns the placements that limit a preference. KubeFed's scheduler overwrites spec.placement.clusters: with all clusters, or with
// those that the selectors of both the object and its namespace select.
func (h *host) scheduled(f *federated, p *preference) []placement {
	if !p.Intersect {
		return nil
	}
	if namespace := h.namespaces[f.source.GetNamespace()]; namespace != nil {
		return []placement{{Selector: f.Placement.Selector}, {Selector: namespace.Placement.Selector}}
	}
	return []placement{{}}
}

// preferenceOf returns the ReplicaSchedulingPreference that is in force for an object, or nil. One that finds no cluster changes nothing.
func (h *host) preferenceOf(f *federated) *preference {
	p := h.preferences[f.source.GetKind()+"/"+f.source.GetNamespace()+"/"+f.source.GetName()]
	if p == nil {
		return nil
	}
	if clusters, _ := h.intersect(h.scheduled(f, p)); len(clusters) == 0 {
		h.Warn("ReplicaSchedulingPreference %s/%s is left out: intersectWithClusterSelector leaves it no cluster", f.source.GetNamespace(), f.source.GetName())
		return nil
	}
	return p
}

func (h *host) intersect(placements []placement) ([]string, error) {
	names := slices.Sorted(maps.Keys(h.clusters))
	for _, p := range placements {
		if p.Clusters != nil {
			names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(p.Clusters, clusterName{name}) })
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(p.Selector)
		if err != nil {
			return nil, fmt.Errorf("spec.placement.clusterSelector of the object or its namespace: %w", err)
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !selector.Matches(h.clusters[name]) })
	}
	return names, nil
}

// preference is the spec of a ReplicaSchedulingPreference.
type preference struct {
	TargetKind string `json:"targetKind"`
	Total      int64  `json:"totalReplicas"`
	Rebalance  bool   `json:"rebalance"`
	Intersect  bool   `json:"intersectWithClusterSelector"`
	Clusters   map[string]struct {
		Weight int32  `json:"weight"`
		Min    int32  `json:"minReplicas"`
		Max    *int32 `json:"maxReplicas"`
	} `json:"clusters"`
}

// division always writes the weight, because an absent one is 0 for KubeFed and 1 for Pentad. The entry "*" comes last. Entries for other clusters
// than these are dropped, because servers refuse the name of a cluster that has left.
func (p *preference) division(clusters []string) *v1alpha1.Division {
	var named, others []v1alpha1.ReplicaShare
	for _, name := range slices.Sorted(maps.Keys(p.Clusters)) {
		c := p.Clusters[name]
		share := v1alpha1.ReplicaShare{Weight: &c.Weight, Min: c.Min, Max: c.Max}
		if name == "*" {
			others = append(others, share)
		} else if slices.Contains(clusters, name) {
			share.In.Names = []string{name}
			named = append(named, share)
		}
	}
	if len(p.Clusters) > 0 && len(named)+len(others) == 0 { // no shares would mean equal weights
		others = []v1alpha1.ReplicaShare{{Weight: new(int32(0))}}
	}
	return &v1alpha1.Division{Rebalance: p.Rebalance, Shares: append(named, others...)}
}
