package kubernetes

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
)

// pod is the metadata of a Pod. The agent reads no more of it.
type pod = metav1.PartialObjectMetadata

// generatedLabels are labels that controllers add to tell pods or revisions apart. No policy can know their values in advance, or they
// repeat what an endpoint says anyway.
var generatedLabels = []string{
	"pod-template-hash", "pod-template-generation", "controller-revision-hash", "rollouts-pod-template-hash",
	"statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index",
	"controller-uid", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-completion-index",
	corev1.LabelTopologyZone, corev1.LabelTopologyRegion,
}

const (
	// labelsPerSlice limits the labels of all endpoints of a slice, in bytes, so that its record fits into a feed.
	labelsPerSlice = 512 << 10
	// labelOverhead is how many bytes the encoding adds to a label, at most.
	labelOverhead = 8
)

// slimPod returns what identifies a pod, and its labels without the generated ones.
func slimPod(p *pod) *pod {
	kept := &pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, UID: p.UID, ResourceVersion: p.ResourceVersion}}
	for key, value := range p.Labels {
		if slices.Contains(generatedLabels, key) {
			continue
		}
		if kept.Labels == nil {
			kept.Labels = map[string]string{}
		}
		kept.Labels[key] = value
	}
	return kept
}

func samePod(a, b *pod) bool { return a.UID == b.UID && maps.Equal(a.Labels, b.Labels) }

// podOf returns the name of the pod behind an endpoint of a slice, or false if the endpoint isn't a pod.
func podOf(s *discoveryv1.EndpointSlice, e *discoveryv1.Endpoint) (cache.ObjectName, bool) {
	if e.TargetRef == nil || e.TargetRef.Kind != "Pod" {
		return cache.ObjectName{}, false
	}
	return cache.NewObjectName(cmp.Or(e.TargetRef.Namespace, s.Namespace), e.TargetRef.Name), true
}

// labelsOf returns the labels of an endpoint, which are shared. It returns false if the endpoint is a pod that isn't known: the pod may
// belong to a lane or a canary. An earlier pod with the same name doesn't count.
func (o objects) labelsOf(s *discoveryv1.EndpointSlice, e *discoveryv1.Endpoint) (labels map[string]string, known bool) {
	name, ok := podOf(s, e)
	if !ok {
		return nil, true
	}
	p := get[pod](o.pods, name.String())
	if p == nil || e.TargetRef.UID != "" && e.TargetRef.UID != p.UID {
		return nil, false
	}
	return limitLabels(o.programs.addTo(p.Labels, p), min(model.MaxEndpointLabels, labelsPerSlice/len(s.Endpoints))), true
}

// limitLabels returns labels of at most limit bytes. It keeps those of lanes, canaries, units and programs, and then the shortest ones.
func limitLabels(labels map[string]string, limit int) map[string]string {
	size := func(key string) int { return len(key) + len(labels[key]) + labelOverhead }
	total := 0
	for key, value := range labels {
		total += len(key) + len(value) + labelOverhead
	}
	if total <= limit {
		return labels
	}
	kept := map[string]string{}
	for _, key := range []string{model.LabelLane, model.LabelTrack, model.LabelApplication, v1alpha1.LabelUnit, v1alpha1.LabelNotServing} {
		if value, ok := labels[key]; ok {
			kept[key], limit = value, limit-size(key)
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(labels), func(a, b string) int { return cmp.Or(size(a)-size(b), cmp.Compare(a, b)) }) {
		if _, done := kept[key]; !done && size(key) <= limit {
			kept[key], limit = labels[key], limit-size(key)
		}
	}
	return kept
}

// slicesWith returns the slices that have one of these pods. It searches their namespaces, because an index by pod would take more
// memory than the slices.
func (o objects) slicesWith(pods map[cache.ObjectName]bool) (found []*discoveryv1.EndpointSlice) {
	namespaces := map[string]bool{}
	for name := range pods {
		namespaces[name.Namespace] = true
	}
	for namespace := range namespaces {
		all, _ := o.slices.ByIndex(byPodNamespace, namespace) // fails only without the index
		for _, object := range all {
			s := object.(*discoveryv1.EndpointSlice)
			for i := range s.Endpoints {
				if name, ok := podOf(s, &s.Endpoints[i]); ok && pods[name] {
					found = append(found, s)
					break
				}
			}
		}
	}
	return found
}

// byPodNamespace is the index of EndpointSlices by the namespaces of their pods. Only slices that people write have pods of other
// namespaces.
const byPodNamespace = "podNamespace"

func podNamespaces(object any) (namespaces []string, _ error) {
	s, ok := object.(*discoveryv1.EndpointSlice)
	if !ok {
		return nil, nil
	}
	for i := range s.Endpoints {
		if name, ok := podOf(s, &s.Endpoints[i]); ok && !slices.Contains(namespaces, name.Namespace) {
			namespaces = append(namespaces, name.Namespace)
		}
	}
	return namespaces, nil
}
