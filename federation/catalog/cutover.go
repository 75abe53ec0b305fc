package catalog

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
)

// Cutover moves the calls of a service away from the instances that only one Registry names.
type Cutover struct {
	// Registry is the name of the Registry.
	Registry string
	// Percent is the share of the calls that should go to instances outside the registry, from 0 to 100.
	Percent int
}

// Side says which registry an endpoint is inside: Service.Cutovers[Side-1], or none.
type Side uint32

// Outside is the side of the endpoints that are inside no registry with a cutover.
const Outside Side = 0

// declaredCutover is the part of a Registry that the catalog uses. It is the zero value for a Registry without a cutover.
type declaredCutover struct {
	percent int
	// clusters are the clusters whose agents import the registry.
	clusters []string
}

func decodeRegistry(name string, value []byte) (declaredCutover, error) {
	var o struct {
		Spec v1alpha1.RegistrySpec `json:"spec"`
	}
	if err := json.Unmarshal(value, &o); err != nil {
		return declaredCutover{}, fmt.Errorf("registry %q: %w", name, err)
	}
	if o.Spec.Cutover == nil || o.Spec.Import == nil {
		return declaredCutover{}, nil
	}
	d := declaredCutover{percent: int(o.Spec.Cutover.Percent)}
	if d.percent < 0 || d.percent > 100 {
		return declaredCutover{}, fmt.Errorf("registry %q: spec.cutover.percent: Invalid value: %d: must be from 0 to 100", name, d.percent)
	}
	for _, cluster := range o.Spec.Import.Clusters {
		d.clusters = append(d.clusters, cluster.Name)
	}
	return d, nil
}

// declareRegistry affects services only if the cutover changes. The record also changes with the Registry's status.
func (c *Catalog) declareRegistry(name string, value []byte, touched changes) error {
	old := c.intent.registries[name].message
	_, err := declare(c.intent.registries, name, value, decodeRegistry)
	now := c.intent.registries[name].message
	if old.percent == now.percent && slices.Equal(old.clusters, now.clusters) {
		return err
	}
	for _, cluster := range slices.Concat(old.clusters, now.clusters) {
		if src := c.sources[model.FeedID(cluster, name)]; src != nil {
			src.touchEndpoints(touched)
		}
	}
	return nil
}

// cutover returns the cutover of the Registry that a feed belongs to. It returns false if there is none.
func (in *intent) cutover(src *source) (Cutover, bool) {
	d := in.registries[src.name].message
	return Cutover{Registry: src.name, Percent: d.percent}, slices.Contains(d.clusters, src.cluster.name)
}

// cutovers returns the cutovers that apply to a service, sorted by Registry.
func (in *intent) cutovers(exports []export) (all []Cutover) {
	for _, ex := range exports {
		if one, ok := in.cutover(ex.source); ok && !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	slices.SortFunc(all, func(a, b Cutover) int { return strings.Compare(a.Registry, b.Registry) })
	return all
}

// side returns the side of a feed's endpoints among the cutovers of a service.
func (in *intent) side(src *source, cutovers []Cutover) Side {
	one, ok := in.cutover(src)
	if !ok {
		return Outside
	}
	return Side(slices.Index(cutovers, one) + 1)
}
