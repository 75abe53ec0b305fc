package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

var dryRunAll = []string{metav1.DryRunAll}

// check makes a dry run of each change. An object that fails only because the rest of the release is missing gets needs instead of an error.
func (p *pass) check(objects []*object) {
	for _, o := range objects {
		if o.err == nil && (o.action == change || o.action == adopt) {
			o.err = p.dryRun(o)
		}
		p.deferConversion(o, objects)
		if o.err == nil || o.declared == nil || o.awaitsConversion() {
			continue
		}
		if i := slices.IndexFunc(objects, o.waitsFor); i >= 0 {
			o.needs, o.err = objects[i], nil
		}
	}
}

// waitsFor reports whether applying another object may end this object's error.
func (o *object) waitsFor(other *object) bool {
	if other.is(kindCRD) {
		kind := o.declared.GroupVersionKind()
		serves := func(v *unstructured.Unstructured) bool { return text(v, "name") == kind.Version }
		return text(other.declared, "spec", "group") == kind.Group && text(other.declared, "spec", "names", "kind") == kind.Kind &&
			slices.ContainsFunc(items(other.declared, "spec", "versions"), serves) &&
			(errors.Is(o.err, errNoKind) || other.action != none && o.action != none && !apierrors.IsForbidden(o.err))
	}
	if other.action == none {
		return false
	}
	switch message := o.err.Error(); {
	case other.is("Namespace"):
		return strings.Contains(message, fmt.Sprintf("namespaces %q not found", other.name))
	case other.is("ServiceAccount"):
		return other.namespace == o.namespace && strings.Contains(message, fmt.Sprintf("serviceaccount %q not found", other.name))
	case other.is(text(o.declared, "roleRef", "kind") + rbacGroup):
		return apierrors.IsNotFound(o.err) && other.name == text(o.declared, "roleRef", "name")
	}
	return errors.Is(o.err, errNoSecret) && other.namespace == o.namespace && slices.Contains(other.producedSecrets(other.declared), o.name)
}

// dryRun tries a change, unless the same change has passed before.
func (p *pass) dryRun(o *object) error {
	h := o.history
	key := hash([]any{o.wanted, text(o.live, "metadata", "uid")})
	if o.action == adopt {
		key += o.live.GetResourceVersion() + string(p.order.Adopt)
	}
	if o.is("Secret") {
		return p.findSecret(o)
	}
	if h.passed == key {
		return nil
	}
	result, err := p.send(o, dryRunAll)
	if o.live == nil && apierrors.IsConflict(err) && p.fetch(o) == nil && o.live != nil {
		h.unwatched, o.action = true, none
		if err := p.decide(o); err != nil {
			return err
		}
		return p.dryRun(o)
	}
	if err != nil {
		return err
	}
	if o.action == adopt {
		if path := changedField(o.live, result); path != "" && p.order.Adopt == v1alpha1.AdoptIfSame {
			return refused("%s: differs from the existing object of %s; make them equal, or set spec.adopt to Always", path, creator(o.live))
		}
		h.result = result
	}
	h.passed = key
	return nil
}

// findSecret tells whether a Secret exists by a dry run of its creation, which needs no right to read it. It asks once for each release.
func (p *pass) findSecret(o *object) error {
	v := p.order.Run
	if o.role == roleNext {
		v = p.order.Next
	}
	if o.history.passed == v.Digest {
		return nil
	}
	_, err := p.client(o).Create(p.as(o.namespace), newObject("Secret", o.place), metav1.CreateOptions{DryRun: dryRunAll})
	switch {
	case err == nil:
		return errNoSecret
	case apierrors.IsAlreadyExists(err):
		o.history.passed = v.Digest
		return nil
	}
	return err
}

// send applies an object. Applications share a Namespace, so each has its own field manager there, and forces nothing.
func (p *pass) send(o *object, dryRun []string) (*unstructured.Unstructured, error) {
	options := metav1.ApplyOptions{FieldManager: manager, Force: true, DryRun: dryRun}
	if o.is("Namespace") {
		options.FieldManager, options.Force = manager+"/"+p.app.name, false
	}
	body := o.request()
	p.adjustStrategy(o, body)
	p.retainClaims(o, body)
	if dryRun != nil {
		p.keepEditedKeys(o, body)
	}

	result, err := p.client(o).Apply(p.as(o.namespace), o.name, body, options)
	if !o.outgrewSchema(err) {
		return result, err
	}
	if result, err = p.migrate(o, body, dryRun); err != nil || dryRun != nil {
		return result, err
	}
	body.SetResourceVersion(result.GetResourceVersion())
	return p.client(o).Apply(p.as(o.namespace), o.name, body, options)
}

// converge corrects drift, and applies the changes in their order if the dry run has passed. It stops at the first object that must wait.
func (p *pass) converge(objects []*object) {
	p.check(objects)
	held := slices.ContainsFunc(objects, func(o *object) bool {
		return o.err != nil && o.action != correct && !errors.Is(o.err, errNoSecret) && !o.awaitsConversion() && !handsOff(o.live)
	})
	for _, o := range objects {
		p.record(o, held)
	}
	unsaved := p.saveInventory()
	// If a Namespace or a CRD kept the API server from judging some objects, only the first stage goes ahead of a full dry run.
	unchecked := slices.ContainsFunc(objects, func(o *object) bool { return o.needs != nil && o.needs.stage() == 0 })
	for _, o := range objects {
		held = held || o.needs != nil || errors.Is(o.err, errNoSecret) || unchecked && o.stage() > 0
		switch {
		case o.err != nil, o.action == none, held && o.action != correct:
		case unsaved != nil:
			o.err = unsaved
		case o.action == correct:
			o.err = p.write(o)
		default:
			o.err = p.write(o)
			held = o.err != nil
			if !held && slices.ContainsFunc(objects, func(later *object) bool { return later.needs == o }) {
				p.app.wake.send()
			}
		}
	}
}

// record adds an object to the inventory if it is applied or about to be.
func (p *pass) record(o *object, held bool) {
	if o.err != nil || o.needs != nil || o.is("Namespace") || held && o.action != none {
		return
	}
	p.inventory.add(o)
	if o.is(kindJob) {
		p.recordJob(o)
	}
}

// write carries out an object's action.
func (p *pass) write(o *object) error {
	if o.is("Secret") {
		o.action = none
		return nil
	}
	if err := o.awaitsRetention(); err != nil {
		return err
	}

	h := o.history
	if o.action == adopt {
		if err := p.inheritFields(o); err != nil {
			return err
		}
	}
	if err := p.repair(o); err != nil {
		return err
	}
	if err := p.switchStrategy(o); err != nil {
		return err
	}
	result, err := p.send(o, nil)
	if err != nil {
		h.passed = ""
		return err
	}
	o.live = result
	o.watch.written(result)
	if o.action == correct {
		h.corrections[o.drift.field]++
		p.config.Log.Info("corrected drift", "application", p.app.name, "object", o.id, "field", o.drift.field, "manager", o.drift.manager)
	} else if o.action != guard {
		h.passed, h.result, h.unwatched = "", nil, false
		clear(h.corrections)
		p.config.Log.Debug("wrote an object", "application", p.app.name, "object", o.id, "action", o.action)
	}
	h.uid, h.stamp, h.tolerated = result.GetUID(), annotation(o.wanted, stampAnnotation), o.drifts()
	o.action = none
	return nil
}
