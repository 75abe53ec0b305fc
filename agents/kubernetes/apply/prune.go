package apply

import (
	"errors"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// errLeft is the result of discarding an object that stays although nobody has asked for that.
var errLeft = waiting("was left in place, and is no longer managed, so it may run a Bad release; declare it again, "+
	"delete it if you need neither it nor its data, or remove its annotation %s to keep it", stampAnnotation)

// remove carries out an order to remove. An inventory with another uid belongs to another Application of the same name.
func (p *pass) remove(report *application.Report) {
	stored := p.inventory.stored
	if stored != nil && p.inventory.UID == p.order.UID {
		if left := append(p.reserve(nil), p.prune(func(*object) bool { return true })...); len(left) > 0 {
			report.Run = p.outcome(v1alpha1.ReleaseRef{}, left)
			return
		}
		err := p.cluster.Resource(configMaps).Namespace(p.config.Namespace).Delete(p.ctx, stored.GetName(), *metav1.NewRVDeletionPrecondition(stored.GetResourceVersion()))
		if ignoreNotFound(err) != nil {
			p.unknown, p.again = short("delete the inventory: "+err.Error()), true
			return
		}
		p.app.deleted = string(stored.GetUID())
	}
	report.Removed = true
}

// pruneUnused removes what the order no longer has, once its replacement is ready. A failure is reported, but doesn't change the health.
func (p *pass) pruneUnused(report *application.Report, objects, pulls []*object) {
	used := map[string]bool{}
	for _, o := range slices.Concat(objects, pulls) {
		used[o.id] = true
	}
	// With an error, the list of objects may be incomplete.
	applied := report.Run != nil && !slices.ContainsFunc(objects, (*object).unapplied)
	ready := applied && report.Run.Health == application.Ready && p.order.Partition == 0
	if ready && !p.order.Provisional {
		p.inventory.markReady(p.order.Run.Number, objects)
	}
	p.stuck = p.leftBehind(objects)

	left := p.prune(func(o *object) bool {
		switch {
		case used[o.id]:
			return false
		case p.isOffTurn(o): // another cluster waits for this
			return true
		case o.role == rolePull, o.role == roleCanary && p.order.Canary == nil && report.Run != nil:
			return true
		case o.role == roleRun && len(p.stuck) > 0, p.inventory.Objects[o.id].Left && report.Run != nil:
			return true
		case !applied:
			return false
		case o.is(kindJob) && p.rollingBack() && p.order.Next != nil: // the next attempt may need its name
			return true
		case o.role == roleCanary:
			return report.Canary.Health == application.Ready
		}
		// A dropped autoscaler would fight over the replicas. Pods below a partition still need their old configuration.
		return o.is(kindAutoscaler) || ready
	})
	if err := p.saveInventory(); err != nil {
		p.unknown = short(err.Error())
	}
	for _, o := range left {
		outcome := report.Run
		if o.role == roleCanary && p.order.Canary == nil {
			if report.Canary == nil {
				report.Canary = &application.Outcome{Health: application.Progressing}
			}
			outcome = report.Canary
		}
		if o.role != rolePull {
			addProblem(outcome, o.id, "prune: "+describe(o.err).message)
		}
	}
	for _, o := range p.orphans {
		addProblem(report.Run, o.id, errLeft.Error())
	}
}

// prune discards the selected objects of the inventory, and returns those that it waits for, each with an error.
// Objects of the application's own CRDs must be gone first: their finalizers need its operator, with its accounts and webhooks.
func (p *pass) prune(selected func(*object) bool) []*object {
	var custom, others []*object
	for _, id := range slices.Sorted(maps.Keys(p.inventory.Objects)) {
		e := p.inventory.Objects[id]
		kind, rest, _ := strings.Cut(id, "/")
		o := &object{id: id, role: e.Role, resource: schema.GroupVersionResource{Group: schema.ParseGroupKind(kind).Group, Version: e.Version, Resource: e.Resource}}
		o.namespace, o.name, _ = strings.Cut(rest, "/")
		switch _, defined := p.inventory.Objects[kindCRD+"//"+o.resource.GroupResource().String()]; {
		case !selected(o):
		case defined:
			custom = append(custom, o)
		default:
			others = append(others, o)
		}
	}
	left := p.discardAll(custom)
	if len(left) > 0 {
		others = slices.DeleteFunc(others, func(o *object) bool { return o.role == roleRun && !o.is(kindAutoscaler) })
	}
	return append(left, p.discardAll(others)...)
}

// discardAll discards objects in the reverse order of their writes, and returns those that it waits for.
// What others may need comes last, when it is known which of them stay.
func (p *pass) discardAll(objects []*object) (left []*object) {
	slices.SortStableFunc(objects, byStage)
	slices.Reverse(objects)
	users := slices.DeleteFunc(slices.Clone(objects), (*object).isDependency)
	dependencies := slices.DeleteFunc(objects, func(o *object) bool { return !o.isDependency() })

	for _, o := range slices.Concat(users, dependencies) {
		o.err = p.discard(o)
		p.again = p.again || o.err != nil

		switch {
		case o.err == nil:
			p.inventory.drop(o)
			delete(p.app.histories, o.id)
		case errors.Is(o.err, errLeft):
			p.orphans = append(p.orphans, o)
			delete(p.app.histories, o.id)
		default:
			left = append(left, o)
			p.stuck = append(p.stuck, o)
		}
	}
	return left
}

// discard deletes or orphans an object, if it still belongs to the application. It returns nil once that is done.
func (p *pass) discard(o *object) error {
	if o.is("Secret", "Namespace") {
		return nil
	}
	if err := p.fetchServed(o); err != nil {
		return err
	}
	if o.is(kindJob) && condition(o.live, "Complete") != nil { // it may have completed after its release was replaced
		p.inventory.rememberJob(o.id, p.inventory.Objects[o.id].Started)
	}

	switch name, holds := owner(o.live); {
	case name == p.app.name && !holds && p.inventory.Objects[o.id].Left && !p.order.Remove:
		return errLeft
	case name != p.app.name || !holds:
		return nil
	case handsOff(o.live):
		return waiting("has the annotation %s; remove that, or delete the object", application.HandsOff)
	case o.is(kindCRD, "PersistentVolumeClaim", "PersistentVolume"), p.order.Remove && p.order.Deletion == v1alpha1.DeletionOrphan && o.role == roleRun,
		annotation(o.live, manifest.Keep) == "true" && o.role == roleRun, p.spares(o):
		return p.orphan(o)
	case o.live.GetDeletionTimestamp() == nil:
		if err := p.checkDue(o); err != nil {
			return err
		}
		if err := p.checkWebhooksGone(o); err != nil {
			return err
		}
		if err := p.checkUnused(o); err != nil {
			return err
		}
		if err := p.delete(o); err != nil {
			return err
		}
		if err := p.fetch(o); err != nil || o.live == nil {
			return err
		}
	}
	return waiting("is being deleted; its finalizers are %q", o.live.GetFinalizers())
}

// orphan gives an object up. It returns errLeft if reports must name the object from now on.
func (p *pass) orphan(o *object) error {
	e := p.inventory.Objects[o.id]
	e.Left = p.spares(o) || p.rollingBack()
	p.inventory.Objects[o.id] = e
	if e.Left {
		if err := p.saveInventory(); err != nil {
			return err
		}
	}

	p.config.Log.Info("orphaning an object", "application", p.app.name, "object", o.id)
	err := p.patchMetadata(o, map[string]any{
		"labels":      map[string]any{application.NameLabel: nil},
		"annotations": map[string]any{stampAnnotation: p.app.name + "/" + orphaned},
	})
	if err == nil && e.Left {
		return errLeft
	}
	return err
}

// delete deletes the live object by its uid.
func (p *pass) delete(o *object) error {
	options := metav1.NewPreconditionDeleteOptions(string(o.live.GetUID()))
	options.PropagationPolicy = new(metav1.DeletePropagationBackground) // by default, a Job leaves its pods behind
	if p.isOffTurn(o) {
		options.PropagationPolicy = new(metav1.DeletePropagationForeground) // it stays until its pods have ended
	}
	err := p.client(o).Delete(p.as(o.namespace), o.name, *options)
	if err == nil && o.role != rolePull {
		p.config.Log.Info("deleted an object", "application", p.app.name, "object", o.id)
	}
	return ignoreNotFound(err)
}
