package apply

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// hookKey stands for all runs of a hook in a release.
func hookKey(v *v1alpha1.Variant, id string) string { return hash(id + releaseKey(v)) }

// onceKey returns the key in inventory.Elsewhere of a hook's task or of a single Job. For other objects it returns "".
func onceKey(v *v1alpha1.Variant, declared *unstructured.Unstructured) string {
	o := &object{id: placedID(declared), declared: declared}
	switch {
	case o.is(kindJob, "Pod") && annotation(declared, manifest.HookEvents) != "":
		return hookKey(v, o.id)
	case o.is(kindJob) && manifest.RunOf(declared) == manifest.RunSingle:
		return hash(o.id + o.templateHash())
	}
	return ""
}

// followTurns records the Jobs and hooks that are another cluster's to run. They don't start here when the turn moves to this cluster.
func (p *pass) followTurns() {
	i, run := &p.inventory, p.order.Run
	if run == nil || run.Site == nil {
		return
	}

	// A retry may have to do here what has failed in the other cluster.
	known := i.Elsewhere
	if releaseKey(p.order.Next) == releaseKey(run) {
		known = nil
	}

	// If a good release arrives together with the turn, this cluster has missed the rollout, and the other one has run its Jobs.
	site := run.Site.DeepCopy()
	for n, cell := range site.Cells {
		site.Cells[n].Chosen = cell.Chosen && (p.order.Provisional || !slices.Contains(i.Unchosen, cell.Unit))
	}

	keys, err := p.leftToOthers(run, site, known)
	if canary := p.order.Canary; err == nil && canary != nil && canary.Site != nil {
		var more []string
		more, err = p.leftToOthers(canary, canary.Site, known)
		keys = append(keys, more...)
	}
	if err != nil { // planning reports it
		return
	}

	slices.Sort(keys)
	i.Elsewhere = slices.Compact(keys)
	i.Unchosen = nil
	for _, cell := range run.Site.Cells {
		if !cell.Chosen {
			i.Unchosen = append(i.Unchosen, cell.Unit)
		}
	}
}

// leftToOthers returns the keys of a variant's Jobs and hooks that don't have the turn at a site, or are known not to have had it.
func (p *pass) leftToOthers(v *v1alpha1.Variant, site *v1alpha1.Site, known []string) (keys []string, _ error) {
	r, err := p.render(*v)
	if err != nil {
		return nil, err
	}

	all := slices.Clone(r.objects)
	for _, h := range r.hooks {
		all = append(all, h.declared)
	}
	for _, off := range r.offTurn {
		all = append(all, off.Object)
	}

	for _, declared := range all {
		if key := onceKey(v, declared); key != "" && (!manifest.HasTurn(declared, site) || slices.Contains(known, key)) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
