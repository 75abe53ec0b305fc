package apply

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application/manifest"
)

// precious reports whether an object may have existed before the application, or may hold data.
func (e entry) precious(live *unstructured.Unstructured) bool {
	return !e.Created || manifest.MayHoldData(live)
}

// markReady records that a good release with these objects has been ready.
func (i *inventory) markReady(release int64, objects []*object) {
	for _, o := range objects {
		if e, ok := i.Objects[o.id]; ok && o.role == roleRun && e.ReadyIn == 0 && e.precious(o.live) {
			e.ReadyIn = release
			i.Objects[o.id] = e
		}
	}
}

// spares reports whether pruning must orphan an object, because nobody has asked for its deletion or an orphan needs it.
func (p *pass) spares(o *object) bool {
	if p.order.Remove || o.role != roleRun {
		return false
	}

	e := p.inventory.Objects[o.id]
	return e.ReadyIn == 0 && e.precious(o.live) || slices.ContainsFunc(p.orphans, o.serves)
}

// checkDue returns an error while it is too early to delete an object.
func (p *pass) checkDue(o *object) error {
	switch {
	case o.role != roleRun:
	case p.order.Provisional && manifest.MayHoldData(o.live):
		return waiting("may hold data, so it is deleted only when the release is good")
	case p.rollingBack() && p.order.Next == nil && o.is(kindJob) && condition(o.live, "Failed") != nil:
		return waiting("has failed, and stays with its logs until the next release or retry")
	}
	return nil
}
