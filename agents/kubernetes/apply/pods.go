package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/federation/application/manifest"
)

const inspectEvery, unschedulableAfter = 3 * time.Second, time.Minute

// podFindings is what the pods of a workload say while it isn't ready.
type podFindings struct {
	at            time.Time
	reason        string
	unschedulable int32
}

// inspectPods lists the pods of a workload that has been unready for some seconds. Watching all pods would cost more.
func (p *pass) inspectPods(o *object) podFindings {
	last, now := &o.history.pods, time.Now()
	if last.at.IsZero() {
		last.at = now
	}
	if !o.observed() {
		last.reason = ""
		return *last
	}
	if now.Sub(last.at) < inspectEvery || len(manifest.PodSpecs(o.live)) == 0 {
		return *last
	}
	selector, err := metav1.LabelSelectorAsSelector(typed[metav1.LabelSelector](field(o.live, "spec", "selector")))
	if err != nil || selector.Empty() {
		return *last
	}
	list, err := p.cluster.Resource(pods).Namespace(o.namespace).List(p.ctx, metav1.ListOptions{LabelSelector: selector.String(), ResourceVersion: "0"})
	if err != nil {
		return *last
	}
	slices.SortFunc(list.Items, func(a, b unstructured.Unstructured) int { // the newest first
		return cmp.Or(b.GetCreationTimestamp().Compare(a.GetCreationTimestamp().Time), cmp.Compare(a.GetName(), b.GetName()))
	})
	*last = podFindings{at: now}
	for _, item := range list.Items {
		if item.GetDeletionTimestamp() != nil || condition(&item, "Ready") != nil {
			continue
		}
		reason, unschedulable := podReason(typed[corev1.Pod](item.Object), now)
		if o.isStuck(&item) {
			if err := p.delete(&object{id: manifest.ID(&item), place: place{o.namespace, item.GetName()}, resource: pods, live: &item}); err != nil {
				reason = "it has an abandoned revision, and must be deleted: " + describe(err).message
			}
		}
		if reason != "" && last.reason == "" {
			last.reason = "pod " + item.GetName() + ": " + reason
		}
		if unschedulable {
			last.unschedulable++
		}
	}
	return *last
}

// isStuck reports whether an unready pod of a StatefulSet has a revision that was taken back. Kubernetes would wait for it forever:
// https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#forced-rollback
func (o *object) isStuck(pod *unstructured.Unstructured) bool {
	revision := pod.GetLabels()[appsv1.StatefulSetRevisionLabel]
	return o.is(kindStatefulSet) && o.paths.Partition != "" && !handsOff(o.live) && !handsOff(pod) && metav1.IsControlledBy(pod, o.live) &&
		revision != text(o.live, "status", "updateRevision") && revision != text(o.live, "status", "currentRevision")
}

// podReason says why a pod isn't ready, and whether it has been unschedulable for long.
func podReason(pod *corev1.Pod, now time.Time) (reason string, unschedulable bool) {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason + ": " + c.Message, c.Reason == corev1.PodReasonUnschedulable && now.Sub(c.LastTransitionTime.Time) >= unschedulableAfter
		}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch state := c.State; {
		case state.Waiting != nil && state.Waiting.Reason != "PodInitializing":
			return strings.TrimSuffix(fmt.Sprintf("container %s: %s: %s", c.Name, state.Waiting.Reason, state.Waiting.Message), ": "), false
		case state.Terminated != nil && state.Terminated.ExitCode != 0:
			return fmt.Sprintf("container %s: %s, exit code %d", c.Name, state.Terminated.Reason, state.Terminated.ExitCode), false
		case state.Running != nil && !c.Ready:
			reason = "container " + c.Name + " runs, but isn't ready"
		}
	}
	return cmp.Or(pod.Status.Message, reason), false
}

// typed converts a part of an object. The API server judges wrong fields, so this ignores them.
func typed[T any](value any) *T {
	var result T
	fields, _ := value.(map[string]any)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &result)
	return &result
}
