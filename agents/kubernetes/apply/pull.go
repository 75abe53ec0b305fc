package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// pullLabel is the only label of a pod that pulls images, so no Service or controller selects it.
const pullLabel = "pentad.dev/pull"

// pull pulls the images of a release, with one pod for each pod template. It returns the pods that are still needed.
func (p *pass) pull(ref v1alpha1.ReleaseRef, objects []*object) (needed []*object, outcome *application.Outcome) {
	var results []*object
	var pulled []string
	for _, o := range objects {
		result := &object{id: o.id, role: rolePull}
		results = append(results, result)
		switch {
		case o.declared == nil:
			result.err = o.err
		case o.is("Namespace") && o.live == nil && o.err == nil: // the pods need it
			result.err = p.write(o)
		case !o.runsItsImages():
			for _, spec := range manifest.PodSpecs(o.declared) {
				pod := pullPod(p.app.name, cmp.Or(o.declared.GetNamespace(), metav1.NamespaceDefault), spec, objects)
				if err := p.runPull(pod); err != nil {
					result.err, needed = err, append(needed, pod)
				} else {
					pulled = append(pulled, pod.name)
				}
			}
		}
	}
	if slices.ContainsFunc(pulled, func(name string) bool { return !slices.Contains(p.inventory.Pulled, name) }) {
		p.inventory.Pulled = pulled
	}
	return needed, p.outcome(ref, results)
}

// runsItsImages reports whether ready pods show that the cluster can pull an object's images.
func (o *object) runsItsImages() bool {
	return o.live != nil && o.paths.Replicas != "" && o.readyReplicas() > 0 && o.health() == nil &&
		slices.Equal(manifest.Images([]*unstructured.Unstructured{o.live}), manifest.Images([]*unstructured.Unstructured{o.declared}))
}

// pullPod returns a pod with the images of a pod template. Its command doesn't exist, so nothing in the images runs.
func pullPod(app, namespace string, template map[string]any, release []*object) *object {
	spec := map[string]any{
		"restartPolicy": "Never", "automountServiceAccountToken": false, "enableServiceLinks": false, "terminationGracePeriodSeconds": int64(0),
		"securityContext": map[string]any{"runAsNonRoot": true, "runAsUser": int64(65534), "seccompProfile": map[string]any{"type": "RuntimeDefault"}},
	}
	from := &unstructured.Unstructured{Object: template}
	var containers []any
	for i, c := range slices.Concat(items(from, "initContainers"), items(from, "containers")) {
		containers = append(containers, map[string]any{
			"name": fmt.Sprintf("image-%d", i), "image": text(c, "image"), "imagePullPolicy": text(c, "imagePullPolicy"), "command": []any{"/pentad-pulls-only"},
			"resources":       map[string]any{"limits": map[string]any{"cpu": "50m", "memory": "32Mi"}},
			"securityContext": map[string]any{"allowPrivilegeEscalation": false, "capabilities": map[string]any{"drop": []any{"ALL"}}},
		})
	}
	spec["containers"], spec["affinity"] = containers, map[string]any{"nodeAffinity": field(from, "affinity", "nodeAffinity")}
	for _, name := range []string{"imagePullSecrets", "serviceAccountName", "nodeSelector", "tolerations", "runtimeClassName"} {
		spec[name] = template[name]
	}
	at := place{namespace, "pentad-pull-" + hash([]any{app, namespace, spec})}
	for _, o := range release {
		if o.is("ServiceAccount") && o.place == (place{namespace, text(from, "serviceAccountName")}) {
			if len(items(from, "imagePullSecrets")) == 0 {
				spec["imagePullSecrets"] = field(o.declared, "imagePullSecrets")
			}
			if o.live == nil { // it comes with the release
				delete(spec, "serviceAccountName")
			}
		}
	}
	pod := newObject("Pod", at)
	pod.Object["spec"] = spec
	pod.SetLabels(map[string]string{pullLabel: app})
	pod.SetAnnotations(map[string]string{stampAnnotation: app + "/pull", "sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"})
	return &object{id: manifest.ID(pod), place: at, role: rolePull, resource: pods, wanted: pod}
}

// runPull creates the pod if necessary, and returns nil once it has pulled its images.
func (p *pass) runPull(o *object) (err error) {
	if slices.Contains(p.inventory.Pulled, o.name) {
		return nil
	}
	if o.watch, o.live, err = p.read(scope{resource: pods, selector: pullLabel}, o.place); err != nil {
		return err
	}
	p.inventory.add(o)
	if o.live == nil {
		if err := p.createPullPod(o); err != nil {
			return waiting("create a pod that pulls the images: %s", describe(err).message)
		}
	}
	pod := typed[corev1.Pod](o.live.Object)
	if err = pullState(pod); err != nil && pod.Status.Phase == corev1.PodFailed && time.Since(pod.CreationTimestamp.Time) > longestRetry {
		return cmp.Or(p.delete(o), err) // its node has rejected or evicted it
	}
	return err
}

func (p *pass) createPullPod(o *object) (err error) {
	if err := p.saveInventory(); err != nil {
		return err
	}
	o.live, err = p.client(o).Create(p.as(o.namespace), o.wanted, metav1.CreateOptions{})
	if apierrors.IsForbidden(err) && strings.Contains(err.Error(), " usage per ") { // a LimitRange, which also has defaults
		for _, c := range items(o.wanted, "spec", "containers") {
			delete(c.Object, "resources")
		}
		o.live, err = p.client(o).Create(p.as(o.namespace), o.wanted, metav1.CreateOptions{})
	}
	if apierrors.IsForbidden(err) { // OpenShift allows only the user that it chooses itself
		unstructured.RemoveNestedField(o.wanted.Object, "spec", "securityContext", "runAsUser")
		if created, again := p.client(o).Create(p.as(o.namespace), o.wanted, metav1.CreateOptions{}); again == nil {
			o.live, err = created, nil
		}
	}
	if err == nil {
		o.watch.written(o.live)
	}
	return err
}

// pullState returns nil if the kubelet has tried to create or start each container, which it does only after the pull.
func pullState(pod *corev1.Pod) error {
	for _, c := range pod.Spec.Containers {
		i := slices.IndexFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == c.Name })
		if i < 0 {
			reason, _ := podReason(pod, time.Time{})
			return waiting("pull %s: %s", c.Image, cmp.Or(reason, "pod "+pod.Name+" waits for a node"))
		}
		status := pod.Status.ContainerStatuses[i]
		switch w := status.State.Waiting; {
		case w == nil && status.ImageID == "":
			return waiting("pull %s: pod %s has ended early", c.Image, pod.Name)
		case w != nil && w.Reason != "RunContainerError" && w.Reason != "CreateContainerError":
			return waiting("pull %s: %s", c.Image, strings.TrimSuffix(w.Reason+": "+w.Message, ": "))
		}
	}
	return nil
}
