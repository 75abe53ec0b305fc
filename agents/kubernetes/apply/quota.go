package apply

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// checkQuotas refuses workloads whose pods a ResourceQuota would refuse. Their own dry run passes, because only their controllers meet the quota.
func (p *pass) checkQuotas(objects []*object) {
	changed := map[string][]*object{}
	for _, o := range objects {
		if o.err == nil && o.action == change && o.paths.Replicas != "" {
			changed[o.namespace] = append(changed[o.namespace], o)
		}
	}
	for namespace, workloads := range changed {
		w, _, err := p.read(scope{resource: quotas}, place{namespace: namespace})
		if err != nil {
			workloads[0].err = err
			continue
		}
		for _, quota := range w.list(namespace, nil) {
			checkQuota(typed[corev1.ResourceQuota](quota.Object), workloads)
			for _, o := range workloads {
				if o.err == nil {
					o.err = p.tryPod(o)
				}
			}
		}
	}
}

// checkQuota gives an error to the workloads that grow, if all together don't fit. It can't tell which pods a quota with scopes counts.
func checkQuota(quota *corev1.ResourceQuota, workloads []*object) {
	if len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(quota.Status.Hard)) {
		hard, total := quota.Status.Hard[name], quota.Status.Used[name].DeepCopy()
		var growing []*object
		for _, o := range workloads {
			replicas := o.replicas(o.wanted)
			if o.autoscaler != nil {
				replicas, _ = o.autoscaledReplicas()
			}
			growth := usage(o.wanted, replicas, name)
			growth.Sub(usage(o.live, number(o.live, 0, "status", "replicas"), name))
			if total.Add(growth); growth.Sign() > 0 {
				growing = append(growing, o)
			}
		}
		for _, o := range growing {
			if total.Cmp(hard) > 0 {
				o.err = refused("spec.replicas: the pods would bring %s to %s, but the ResourceQuota %s allows %s; raise it, or ask for less",
					name, &total, quota.Name, &hard)
			}
		}
	}
}

// usage returns how much of a quota's resource the containers of a workload declare.
func usage(workload *unstructured.Unstructured, replicas int64, name corev1.ResourceName) (sum resource.Quantity) {
	if name == corev1.ResourcePods || name == "count/pods" {
		sum.Set(1)
	}
	plain, isLimit := strings.CutPrefix(strings.TrimPrefix(string(name), "requests."), "limits.")
	for _, c := range typed[corev1.PodSpec](field(workload, "spec", "template", "spec")).Containers {
		amount, requested := c.Resources.Requests[corev1.ResourceName(plain)]
		if isLimit || !requested {
			amount = c.Resources.Limits[corev1.ResourceName(plain)]
		}
		sum.Add(amount)
	}
	sum.Mul(replicas)
	return sum
}

// tryPod finds containers that lack a request or limit that a quota demands. Other errors don't count: they may be about the deployer, or
// about objects that come with the release.
func (p *pass) tryPod(o *object) error {
	if o.history.quota == o.templateHash() {
		return nil
	}
	pod := newObject("Pod", place{o.namespace, "pentad-dry-run"})
	set(pod, field(o.wanted, "spec", "template", "spec"), "spec")
	unstructured.RemoveNestedField(pod.Object, "spec", "serviceAccountName")
	_, err := p.cluster.Resource(pods).Namespace(o.namespace).Create(p.as(o.namespace), pod, metav1.CreateOptions{DryRun: dryRunAll})
	if err != nil {
		if _, reason, ok := strings.Cut(err.Error(), "failed quota: "); ok {
			return refused("spec.template.spec.containers: ResourceQuota %s", reason)
		}
	}
	o.history.quota = o.templateHash()
	return nil
}
