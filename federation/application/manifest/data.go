package manifest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Keep is the annotation that is "true" on an object that is orphaned instead of deleted, and "false" on one without data.
const Keep = "pentad.dev/keep"

// configurationGroups are the API groups, with their subgroups, whose kinds are known to hold no data.
// A rollback must delete their objects, because a bad route or policy would otherwise stay in force.
var configurationGroups = []string{
	"multicluster.x-k8s.io", "secrets-store.csi.x-k8s.io", "istio.io", "linkerd.io", "cilium.io",
	"projectcalico.org", "projectcontour.io", "envoyproxy.io", "traefik.io", "konghq.com", "nginx.org",
	"route.openshift.io", "keda.sh", "kyverno.io", "gatekeeper.sh", "cert-manager.io", "external-secrets.io",
	"bitnami.com", "monitoring.coreos.com",
}

// IsCustom reports whether an API group lies outside Kubernetes' own.
func IsCustom(group string) bool {
	return strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io")
}

// MayHoldData reports whether deleting an object may destroy data. That is assumed of all unknown kinds: nothing in
// the spec of a bucket or a topic shows it. The object may be nil.
func MayHoldData(object *unstructured.Unstructured) bool {
	if object == nil || object.GetAnnotations()[Keep] == "false" {
		return false
	}

	spec := func(path ...string) any {
		value, _, _ := unstructured.NestedFieldNoCopy(object.Object, append([]string{"spec"}, path...)...)
		return value
	}
	kind := object.GroupVersionKind()
	inGroup := func(group string) bool { return strings.HasSuffix("."+kind.Group, "."+group) }

	switch {
	case spec("persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete", strings.HasSuffix(kind.Group, "snapshot.storage.k8s.io"):
		return true
	case !IsCustom(kind.Group):
		return false
	case spec("storage") != nil, spec("volumeClaimTemplates") != nil:
		return true
	}

	likeDeployment := spec("selector") != nil && spec("template", "spec", "containers") != nil
	return !likeDeployment && !slices.ContainsFunc(configurationGroups, inGroup)
}

// DataHolders returns the IDs of the objects that may hold data, and that their annotation doesn't declare movable.
// Unlike Content.Pinned, it includes custom resources whose operator adds volumes by default.
func DataHolders(objects []*unstructured.Unstructured) (ids []string) {
	for _, object := range objects {
		if MayHoldData(object) && object.GetAnnotations()[Movable] != "true" {
			ids = append(ids, ID(object))
		}
	}

	return ids
}
