package apply

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application/manifest"
)

// running returns the release that the order runs, or nil if this pass couldn't render it.
func (p *pass) running() *release {
	if p.order.Run == nil || p.order.Run.Site == nil {
		return nil
	}
	return p.releases[hash(*p.order.Run)]
}

// placedID returns the ID of a namespaced object in the inventory.
func placedID(object *unstructured.Unstructured) string {
	namespace := cmp.Or(object.GetNamespace(), metav1.NamespaceDefault)
	return object.GroupVersionKind().GroupKind().String() + "/" + namespace + "/" + object.GetName()
}

// tried returns the objects to plan. A dry run includes those that come with the turn, because a refusal
// would then hold up the scaling of a move.
func (r *release) tried(as role) []*unstructured.Unstructured {
	objects := slices.Clip(r.objects)
	for _, off := range r.offTurn {
		if as == roleNext && slices.Contains([]string{"CronJob", "DaemonSet"}, off.Object.GetKind()) {
			objects = append(objects, off.Object)
		}
	}
	return objects
}

// isOffTurn reports whether the order has a workload that must not run here now.
func (p *pass) isOffTurn(o *object) bool {
	r := p.running()
	return r != nil && slices.ContainsFunc(r.offTurn, func(off manifest.OffTurn) bool { return placedID(off.Object) == o.id })
}

// holds returns Report.Holds. It lists pods only while a turn ends, and in the first pass after a start.
func (p *pass) holds(run []*object) (units []string) {
	p.mu.Lock()
	last := p.app.reports[p.app.name]
	p.mu.Unlock()

	r := p.running()
	if r == nil {
		if p.order.Run != nil && p.order.Run.Site != nil {
			return last.Holds
		}
		return nil
	}

	for _, cell := range p.order.Run.Site.Cells {
		if cell.Chosen {
			units = append(units, cell.Unit)
		}
	}
	for _, off := range r.offTurn {
		ending := slices.DeleteFunc(slices.Clone(off.Units), func(unit string) bool {
			return last.Run != nil && !slices.Contains(last.Holds, unit)
		})
		if len(ending) > 0 && p.mayRun(off.Object, run) {
			units = append(units, ending...)
			p.again = true
		}
	}

	slices.Sort(units)
	return slices.Compact(units)
}

// mayRun reports whether a workload that has lost its turn may still have a pod.
func (p *pass) mayRun(workload *unstructured.Unstructured, run []*object) bool {
	id := placedID(workload)
	i := slices.IndexFunc(run, func(o *object) bool { return o.id == id })
	if i < 0 {
		e, exists := p.inventory.Objects[id]
		return exists && !e.Left
	}

	o := run[i]
	if o.live == nil {
		return false
	}
	if o.replicas(o.live) > 0 {
		return true
	}

	pods, err := p.unfinishedPods(o.namespace)
	return err != nil || slices.ContainsFunc(pods, func(pod unstructured.Unstructured) bool {
		return contains(field(&pod, "metadata", "labels"), field(o.live, "spec", "template", "metadata", "labels"))
	})
}
