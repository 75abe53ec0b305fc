package apply

import (
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

// claimPolicy is the field of a StatefulSet that lets Kubernetes delete its claims.
const claimPolicy = "persistentVolumeClaimRetentionPolicy"

// scalingDeletesClaims reports whether a workload loses a claim with each pod that it scales away.
func scalingDeletesClaims(workload *unstructured.Unstructured) bool {
	return text(workload, "spec", claimPolicy, "whenScaled") == "Delete"
}

// guardClaims keeps the agent's changes from deleting claims. Each change of a workload is applied with Retain.
// The declared Delete returns once the workload is at rest, and then affects only the claims of existing pods.
// A Delete that only the cluster has, as after an adoption, doesn't return.
func (p *pass) guardClaims(o *object) {
	declared, inForce := scalingDeletesClaims(o.wanted), scalingDeletesClaims(o.live)
	if o.role != roleRun || o.paths.Replicas == "" || !declared && !inForce {
		return
	}

	o.retain = o.action != none || p.steersAutoscaler(o) || !inForce && !p.hasOnlyWantedPods(o)
	if o.action == none && o.retain == inForce && !handsOff(o.live) {
		o.action = guard
	}
}

// steersAutoscaler reports whether a workload's autoscaler may remove pods because of the order, now or later.
func (p *pass) steersAutoscaler(o *object) bool {
	if o.autoscaler == nil {
		return false
	}

	divided := slices.ContainsFunc(p.order.Run.Scales, func(s v1alpha1.Scale) bool { return s.Workload == o.id })
	lowered := number(o.autoscaler, 0, "spec", "maxReplicas") < o.replicas(o.live)
	return divided || lowered || p.rollingBack() || p.order.Provisional
}

// hasOnlyWantedPods reports whether all pods outside a workload's range of ordinals are known to be gone.
func (p *pass) hasOnlyWantedPods(o *object) bool {
	first, replicas := number(o.live, 0, "spec", "ordinals", "start"), o.replicas(o.live)
	if o.live == nil || number(o.live, 0, "status", "observedGeneration") != o.live.GetGeneration() ||
		number(o.live, 0, "status", "replicas") != replicas {
		return false
	}

	selector := metav1.FormatLabelSelector(typed[metav1.LabelSelector](field(o.live, "spec", "selector")))
	list, err := p.cluster.Resource(pods).Namespace(o.namespace).List(p.ctx, metav1.ListOptions{LabelSelector: selector})
	leaves := func(pod unstructured.Unstructured) bool {
		ordinal, err := strconv.ParseInt(strings.TrimPrefix(pod.GetName(), o.name+"-"), 10, 64)
		return err == nil && (ordinal < first || ordinal >= first+replicas || pod.GetDeletionTimestamp() != nil)
	}
	if err != nil || slices.ContainsFunc(list.Items, leaves) {
		p.again = true
		return false
	}
	return true
}

// retainClaims puts the decision of guardClaims into the body of an apply.
func (p *pass) retainClaims(o *object, body *unstructured.Unstructured) {
	mayChange := o.action != adopt || p.order.Adopt == v1alpha1.AdoptAlways
	if o.retain && mayChange && (scalingDeletesClaims(body) || scalingDeletesClaims(o.live)) {
		set(body, "Retain", "spec", claimPolicy, "whenScaled")
	}
}

// linkAutoscalers gives each autoscaler of a release its workload.
func linkAutoscalers(objects []*object) {
	for _, workload := range objects {
		if workload.autoscaler == nil {
			continue
		}
		for _, o := range objects {
			if o.is(kindAutoscaler) && o.place == (place{workload.namespace, workload.autoscaler.GetName()}) {
				o.scales = workload
			}
		}
	}
}

// awaitsRetention returns an error for an autoscaler whose workload needs Retain, and doesn't have it yet.
func (o *object) awaitsRetention() error {
	if o.scales != nil && o.scales.retain && scalingDeletesClaims(o.scales.live) {
		return waiting("waits until %s retains its claims", o.scales.id)
	}
	return nil
}
