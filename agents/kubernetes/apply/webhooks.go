package apply

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// openAnnotation marks a webhook configuration that has failurePolicy: Ignore only until its server works.
const openAnnotation = "pentad.dev/fails-open"

func (o *object) isWebhook() bool {
	return o.is("ValidatingWebhookConfiguration.admissionregistration.k8s.io", "MutatingWebhookConfiguration.admissionregistration.k8s.io")
}

// openWebhook is a webhook configuration that the agent applies with failurePolicy: Ignore.
type openWebhook struct {
	*object
	strict *unstructured.Unstructured // as the release declares it
}

// openWebhooks changes each new webhook that the release itself serves, so that it can't refuse other teams' requests before it works.
func (p *pass) openWebhooks(candidates, objects []*object) (open []openWebhook) {
	for _, o := range candidates {
		isNew := func() bool { return o.err == nil && (o.live == nil || annotation(o.live, openAnnotation) != "") }
		if !o.isWebhook() || !isNew() {
			continue
		}

		// Only a dry run finds an object that is to be adopted.
		if o.live == nil && o.action == change {
			if o.err = p.dryRun(o); !isNew() {
				continue
			}
		}

		opened := o.declared.DeepCopy()
		for _, webhook := range items(opened, "webhooks") {
			if text(webhook, "failurePolicy") != "Ignore" && serviceOf(webhook, objects) != nil {
				set(webhook, "Ignore", "failurePolicy")
				set(opened, "until the release is ready", "metadata", "annotations", openAnnotation)
			}
		}
		if annotation(opened, openAnnotation) != "" {
			open = append(open, openWebhook{o, o.declared})
			p.redeclare(o, opened)
		}
	}
	return open
}

func (p *pass) redeclare(o *object, declared *unstructured.Unstructured) {
	o.declared, o.action = declared, none
	o.err = p.decide(o)
}

// closeWebhooks applies the declared failure policies once all objects are ready, and all hooks have succeeded.
func (p *pass) closeWebhooks(open []openWebhook, objects []*object) {
	if len(open) == 0 || p.outcome(v1alpha1.ReleaseRef{}, objects).Health != application.Ready {
		return
	}

	for _, w := range open {
		served := true
		for _, webhook := range items(w.live, "webhooks") {
			switch service := serviceOf(webhook, objects); {
			case service == nil:
			case isScaledToZero(service, objects):
				served = false
			case text(webhook, "clientConfig", "caBundle") == "":
				served = false
				w.err = waiting("the webhook %s has no caBundle, so its failurePolicy stays Ignore; if a hook of the chart sets it, "+
					"pack the chart with --hooks", text(webhook, "name"))
			}
		}

		if served {
			p.redeclare(w.object, w.strict)
			p.converge([]*object{w.object})
		}
	}
}

// serviceOf returns the Service among the objects that a webhook calls, or nil.
func serviceOf(webhook *unstructured.Unstructured, objects []*object) *object {
	at := place{text(webhook, "clientConfig", "service", "namespace"), text(webhook, "clientConfig", "service", "name")}
	for _, o := range objects {
		if o.is("Service") && o.place == at {
			return o
		}
	}
	return nil
}

// isScaledToZero reports whether a Service selects workloads, of which none is to have pods, as in a cold standby.
func isScaledToZero(service *object, objects []*object) bool {
	selector := field(service.declared, "spec", "selector")
	selected := slices.DeleteFunc(slices.Clone(objects), func(o *object) bool {
		return selector == nil || o.namespace != service.namespace || !contains(field(o.live, "spec", "template", "metadata", "labels"), selector)
	})
	hasPods := func(o *object) bool { return o.is(kindDaemonSet) || o.paths.Replicas != "" && o.replicas(o.live) > 0 }
	return len(selected) > 0 && !slices.ContainsFunc(selected, hasPods)
}

// checkWebhooksGone returns an error while a webhook that is to be deleted still exists. Without its server, it would refuse requests.
func (p *pass) checkWebhooksGone(o *object) error {
	for _, other := range p.stuck {
		if other.isWebhook() && other.declared == nil && !o.isWebhook() && o.role == roleRun && !p.isOffTurn(o) {
			return waiting("%s must be deleted first", other.id)
		}
	}
	return nil
}
