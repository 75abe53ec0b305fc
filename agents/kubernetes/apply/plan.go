package apply

import (
	"cmp"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// history is what the agent remembers about an object between passes. Losing it costs some requests.
type history struct {
	used time.Time
	// uid and stamp are those of the object as it was last applied.
	uid   types.UID
	stamp string
	// unwatched says that the object exists without the label that watches select.
	unwatched bool
	// passed identifies the last dry run that passed, and quota the last check of quotas. For an adoption, result is what the dry run returned.
	passed, quota string
	result        *unstructured.Unstructured
	// tolerated has the drift that an apply doesn't end, as when a webhook drops a field.
	tolerated   []drift
	corrections map[string]int
	drifted     time.Time
	pods        podFindings
	runs        runs
}

// plan returns the objects of a variant in the order of their writes, each with its action or its error. It only reads.
func (p *pass) plan(v v1alpha1.Variant, as role) []*object {
	r, err := p.render(v)
	if err == nil && as == roleCanary {
		r, err = p.canary(r)
	}
	if err != nil {
		return []*object{{id: "Release//" + v1alpha1.ReleaseName(p.app.name, v.Number), err: err}}
	}
	var objects []*object
	scalers, seen := manifest.Autoscalers(r.objects), map[string]bool{}
	for _, declared := range r.tried(as) {
		o := &object{id: manifest.ID(declared), role: as, declared: declared}
		o.paths, _ = r.content.Kind(declared)
		o.err = p.locate(o)
		o.config = r.configurations.of(o)
		o.reserved = reservedIn(&v, o.id)
		if seen[o.id] {
			o.err = refused("metadata.namespace: two resources of the release are this object; remove one")
		}
		if o.err == nil {
			o.err = p.findAutoscaler(o, scalers)
		}
		if o.err == nil {
			o.err = p.decide(o)
		}
		objects, seen[o.id] = append(objects, o), true
	}
	linkAutoscalers(objects)
	slices.SortStableFunc(objects, byStage)
	return objects
}

// canary returns the copies that run beside the order's stable release.
func (p *pass) canary(next *release) (*release, error) {
	stable, err := p.render(*p.order.Run)
	if err != nil {
		return nil, err
	}
	return newRelease(next.content, manifest.Canary(stable.objects, next.objects)), nil
}

// locate finds an object's resource, its namespace, and its live version.
func (p *pass) locate(o *object) error {
	kind := o.declared.GroupVersionKind()
	r, err := p.cluster.resource(p.ctx, kind)
	if err != nil {
		return err
	}
	o.resource, o.name = kind.GroupVersion().WithResource(r.Name), o.declared.GetName()
	if r.Namespaced {
		o.namespace = cmp.Or(o.declared.GetNamespace(), metav1.NamespaceDefault)
	} else if o.declared.GetNamespace() != "" && !o.is("Namespace") { // the servers have let the namespace's tenant write it
		return refused(`metadata.namespace: must be empty, because the kind is cluster-wide; for pentad pack, add the annotation pentad.dev/cluster-wide: "true"`)
	}
	if o.namespace != o.declared.GetNamespace() {
		o.declared = o.declared.DeepCopy()
		o.declared.SetNamespace(o.namespace)
		o.id = manifest.ID(o.declared)
	}
	if p.app.histories[o.id] == nil {
		p.app.histories[o.id] = &history{corrections: map[string]int{}}
	}
	o.history = p.app.histories[o.id]
	o.history.used = time.Now()
	if o.is("Secret") {
		return nil
	}
	o.completed = o.is(kindJob) && p.inventory.hasCompleted(o)
	if o.watch, o.live, err = p.read(o.scope(), o.place); errors.Is(err, errNoKind) {
		p.cluster.kinds.Delete(kind)
	}
	if err == nil && o.live == nil && !o.completed && (p.inventory.has(o) || o.history.unwatched) {
		return p.fetch(o)
	}
	return err
}

// scope returns the watch that has the object once it is applied.
func (o *object) scope() scope {
	switch {
	case o.is("Namespace", kindAutoscaler):
		return scope{resource: o.resource}
	case join.Watches(o.resource.GroupResource()) && !o.is("Pod"): // all pods of Deployments have the label
		return scope{resource: o.resource, selector: application.NameLabel}
	}
	return scope{resource: o.resource, namespace: o.namespace, selector: application.NameLabel, asDeployer: true}
}

func (p *pass) client(o *object) dynamic.ResourceInterface {
	return p.cluster.Resource(o.resource).Namespace(o.namespace)
}

// fetch reads the live object from the API server.
func (p *pass) fetch(o *object) (err error) {
	o.live, err = p.client(o).Get(p.as(o.namespace), o.name, metav1.GetOptions{})
	return ignoreNotFound(err)
}

// findAutoscaler looks for a workload's autoscaler in the release, and then in the cluster. None counts for a workload that is to have no replicas.
func (p *pass) findAutoscaler(o *object, declared map[string]*unstructured.Unstructured) error {
	if o.paths.Replicas == "" || o.replicas(o.declared) == 0 {
		return nil
	}
	if o.autoscaler = declared[o.id]; o.autoscaler != nil {
		return nil
	}
	w, _, err := p.read(scope{resource: autoscalers}, o.place)
	named := func(a *unstructured.Unstructured) bool { return text(a, "spec", "scaleTargetRef", "name") == o.name }
	found := manifest.Autoscalers(w.list(o.namespace, named))[o.id]
	if found == nil {
		return err
	}

	// KEDA copies the annotations of a ScaledObject to its autoscaler, and with them the agent's.
	if name, holds := owner(found); name != p.app.name || !holds || metav1.GetControllerOf(found) != nil {
		o.autoscaler, o.external = found, true
		_, _, err = p.read(scope{resource: autoscalers}, place{o.namespace, found.GetName()})
	}
	return err
}

// decide sets what is wanted of an object, and the action that leads there.
func (p *pass) decide(o *object) error {
	switch {
	case o.is("Secret"):
		if o.role == roleNext || !p.inventory.has(o) {
			o.action = change
		}
		return nil
	case o.is("Namespace"):
		o.prepare(p.app.name, 0, false)
		if !contains(field(o.live, "metadata"), o.wanted.Object["metadata"]) && !handsOff(o.live) {
			o.action = change
		}
		return nil
	case o.completed && o.live == nil:
		return nil
	}
	name, holds := owner(o.live)
	if holds && name != p.app.name {
		return refused("metadata.name: the object belongs to the Application %s; remove it from one of the two. "+
			"To move it, first release it there with the annotation %s: \"true\", or it is deleted", name, manifest.Keep)
	}
	adopting := o.live != nil && name != p.app.name && o.live.GetUID() != o.history.uid
	if adopting && o.role == roleCanary && annotation(o.declared, manifest.CanaryOf) != "" {
		return refused("metadata.name: the canary needs this name, but the object belongs to %s; rename or delete it", creator(o.live))
	}
	if adopting && p.order.Adopt != v1alpha1.AdoptIfSame && p.order.Adopt != v1alpha1.AdoptAlways {
		return refused("metadata.name: the object exists already, and belongs to %s; set spec.adopt to IfSame or Always to take it over", creator(o.live))
	}
	o.prepare(p.app.name, p.order.Partition, adopting)
	o.compare(adopting)
	p.skipJob(o)
	p.guardClaims(o)
	switch {
	case o.role == roleNext:
	case handsOff(o.live):
		clear(o.history.corrections)
		if o.action != none {
			o.action = none
			return waiting("differs from the release, but has the annotation %s; remove that to let the agent apply it", application.HandsOff)
		}
	case o.action == correct:
		return o.history.mayCorrect(o.drift, time.Now())
	}
	return nil
}

// compare tells a change of the order from drift.
func (o *object) compare(adopting bool) {
	h, stamp := o.history, annotation(o.wanted, stampAnnotation)
	applied := annotation(o.live, stampAnnotation) == stamp
	if applied {
		h.uid, h.stamp = o.live.GetUID(), stamp
	}
	if adopting {
		o.action = adopt
		return
	}
	if h.stamp != stamp {
		o.action = change
		return
	}
	drifts := slices.DeleteFunc(o.drifts(), func(d drift) bool { return slices.Contains(h.tolerated, d) })
	if replicas, ok := o.autoscaledReplicas(); ok && replicas != o.replicas(o.live) {
		drifts = append(drifts, drift{field: "the last replica"})
	}
	if !applied {
		drifts = append(drifts, drift{field: "metadata.annotations." + stampAnnotation})
	}
	if len(drifts) > 0 {
		o.action, o.drift = correct, drifts[0]
	}
}
