package apply

import (
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// errConversion is the error of an object that can't be read or written until a workload of its release serves the conversion webhook.
// It doesn't hold the other objects.
type errConversion struct{ error }

func (e errConversion) Unwrap() error { return e.error }

func (o *object) awaitsConversion() bool { return errors.As(o.err, &errConversion{}) }

// deferConversion keeps an object from holding the workload that converts it, if its CRD is part of the release.
func (p *pass) deferConversion(o *object, objects []*object) {
	defines := func(crd *object) bool {
		return crd.id == kindCRD+"//"+o.resource.GroupResource().String() && text(crd.declared, "spec", "conversion", "strategy") == "Webhook"
	}
	if o.err == nil || o.awaitsConversion() || !slices.ContainsFunc(objects, defines) {
		return
	}
	// The API server keeps lists waiting while it can't fill its cache.
	message := o.err.Error()
	if !strings.Contains(message, "conversion webhook") && !strings.Contains(message, "storage is (re)initializing") {
		return
	}

	if p.unknown == short(o.err.Error()) {
		p.unknown = ""
	}
	o.err = errConversion{waiting("waits for its conversion webhook: %v", o.err)}
	if o.role == roleNext {
		o.err = nil
	}
}

// outgrewSchema reports whether an apply has failed because of the live object's past: its values don't fit the present schema,
// or its managed fields are about another version of the kind, whose schema lacks a new field.
func (o *object) outgrewSchema(err error) bool {
	if err == nil || o.live == nil || !isOperated(o.resource.Group) || strings.Contains(err.Error(), "conversion webhook") {
		return false
	}
	failures := []string{"failed to create typed live object", "failed to prune fields", "failed to convert"}
	return slices.ContainsFunc(failures, func(s string) bool { return strings.Contains(err.Error(), s) })
}

// migrate gives an object the wanted values by a merge patch, which needs no managed fields, and moves those to the wanted version.
// For a dry run that is all. Otherwise an apply follows.
func (p *pass) migrate(o *object, body *unstructured.Unstructured, dryRun []string) (*unstructured.Unstructured, error) {
	managed := o.live.GetManagedFields()
	for i := range managed {
		managed[i].APIVersion = body.GetAPIVersion()
	}
	fields := body.DeepCopy().Object
	fields["metadata"] = map[string]any{"managedFields": managed}

	result, err := p.merge(o, fields, dryRun)
	if err != nil || dryRun != nil {
		return result, err
	}
	o.live = result
	return o.live, p.disownRepairs(o)
}

// followDefinition gives an object a version that the application's own CRD serves, and returns an error until the API server
// serves it too. Right after a change of the CRD, the object would otherwise seem to be gone.
func (p *pass) followDefinition(o *object) error {
	crd := &object{place: place{name: o.resource.GroupResource().String()}}
	e, own := p.inventory.Objects[kindCRD+"//"+crd.name]
	if !own {
		return nil
	}
	crd.resource = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: e.Version, Resource: e.Resource}
	if err := p.fetch(crd); err != nil {
		return err
	}

	var served []string
	for _, v := range items(crd.live, "spec", "versions") {
		if field(v, "served") == true {
			served = append(served, text(v, "name"))
		}
	}
	if len(served) == 0 || slices.Contains(served, o.resource.Version) {
		return nil
	}

	o.resource.Version = served[0]
	_, err := p.cluster.resource(p.ctx, o.resource.GroupVersion().WithKind(text(crd.live, "spec", "names", "kind")))
	if errors.Is(err, errNoKind) {
		return waiting("the API server doesn't serve its version %s yet", served[0])
	}
	return err
}

// fetchServed reads an object of the inventory. If its kind no longer has the recorded version, it tries those that are served.
func (p *pass) fetchServed(o *object) error {
	if err := p.followDefinition(o); err != nil {
		return err
	}
	if err := p.fetch(o); err != nil || o.live != nil || !isOperated(o.resource.Group) {
		return err
	}

	var group metav1.APIGroup
	if err := p.cluster.discovery.RESTClient().Get().AbsPath("/apis", o.resource.Group).Do(p.ctx).Into(&group); err != nil {
		return ignoreNotFound(err)
	}
	recorded := o.resource.Version
	for _, v := range group.Versions {
		if o.resource.Version = v.Version; v.Version == recorded {
			continue
		}
		if err := p.fetch(o); err != nil || o.live != nil {
			return err
		}
	}
	return nil
}
