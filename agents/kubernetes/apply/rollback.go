package apply

import (
	"errors"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// follow records the release numbers of an assignment, so that a rollback is recognized after a restart too.
func (i *inventory) follow(a v1alpha1.Assignment) {
	if a.Next != nil { // a rollback has no dry run, so a lower number here means that the servers were restored
		i.Newest = min(i.Newest, a.Next.Number)
	}
	if a.Run == nil {
		return
	}

	i.Newest = max(i.Newest, a.Run.Number)
	for id, e := range i.Objects {
		if e.ReadyIn > a.Run.Number {
			e.ReadyIn = 0
			i.Objects[id] = e
		}
	}
}

// rollingBack reports whether the cluster has had a later release than the one that it is to run.
func (p *pass) rollingBack() bool {
	return p.order.Run != nil && p.order.Run.Number < p.inventory.Newest
}

// revert is converge for a rollback. An object with an error holds only the workloads that can't start without it.
func (p *pass) revert(objects []*object) {
	p.check(objects)
	for _, o := range objects {
		p.record(o, false)
	}
	unsaved := p.saveInventory()

	var missing []*object
	for _, o := range objects {
		switch i := slices.IndexFunc(missing, func(m *object) bool { return m.usedBy(o.declared) }); {
		case o.err != nil, o.needs != nil, o.action == none:
		case i >= 0 && o.action != correct:
			o.needs = missing[i]
		case unsaved != nil:
			o.err = unsaved
		default:
			o.err = p.write(o)
		}

		if errors.Is(o.err, errNoSecret) || o.err != nil && o.live == nil && o.is("ConfigMap", "ServiceAccount") {
			missing = append(missing, o)
		}
	}
}

// leftBehind returns the objects that a rollback can't change, once all others are ready. Until then it returns nil.
func (p *pass) leftBehind(objects []*object) (stuck []*object) {
	if !p.rollingBack() {
		return nil
	}

	for _, o := range objects {
		switch {
		case o.live != nil && isRefusal(o.err):
			stuck = append(stuck, o)
		case o.unapplied(), o.live != nil && p.judge(o) != nil:
			return nil
		}
	}
	return stuck
}
