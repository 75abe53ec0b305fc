package manifest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/federation/application"
)

// CanaryOf is the annotation of a copy that has the name of its original.
const CanaryOf = "pentad.dev/canary-of"

// prerequisites are the kinds that pods may need in order to start or to be found. Other new objects, such as a Job or an Ingress, would
// affect more than the canary's calls.
var prerequisites = []string{
	"Namespace", "ServiceAccount", "ConfigMap", "Secret", "PersistentVolumeClaim", "Service", "ServiceExport.multicluster.x-k8s.io",
	"Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io",
	"ClusterRole.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io",
	"PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "ResourceClaimTemplate.resource.k8s.io",
	"ExternalSecret.external-secrets.io", "SecretStore.external-secrets.io", "SealedSecret.bitnami.com",
	"Certificate.cert-manager.io", "Issuer.cert-manager.io", "SecretProviderClass.secrets-store.csi.x-k8s.io",
}

// Canary returns the objects that run the release next beside the release stable. It changes neither. These are:
//
//   - a copy of each Deployment on the track canary, unless the strategy Recreate or RunSingle forbids two versions at once;
//   - a copy of each ConfigMap of next that their pods name;
//   - the prerequisites that stable lacks, under their own names.
//
// Unchanged objects are copied too. Otherwise the canary's pods would restart, or go away, at the moment when next becomes stable.
// The caller must add application.NameLabel to the pod templates.
func Canary(stable, next []*unstructured.Unstructured) []*unstructured.Unstructured {
	c := copier{declared: map[string]*unstructured.Unstructured{}, running: map[string]bool{}, copies: map[string]*unstructured.Unstructured{}}
	for _, o := range stable {
		c.running[placedID(o)] = true
	}
	for _, o := range next {
		c.declared[placedID(o)] = o
	}
	autoscalers := Autoscalers(next)
	for _, o := range next {
		kind := o.GroupVersionKind().GroupKind().String()
		strategy, _, _ := unstructured.NestedString(o.Object, "spec", "strategy", "type")
		if kind == "Deployment.apps" && strategy != "Recreate" && RunOf(o) != RunSingle {
			c.deployment(o, autoscalers[ID(o)])
		} else if !c.running[placedID(o)] && slices.Contains(prerequisites, kind) {
			c.out = append(c.out, o.DeepCopy())
		}
	}
	return c.out
}

// placedID is like ID, but takes a missing namespace as default.
func placedID(o *unstructured.Unstructured) string {
	return strings.Replace(ID(o), "//", "/default/", 1)
}

// copier collects the objects of a canary. The keys of its maps come from placedID.
type copier struct {
	declared, copies map[string]*unstructured.Unstructured
	running          map[string]bool
	out              []*unstructured.Unstructured
}

// deployment copies a Deployment and its ConfigMaps. autoscaler may be nil. A field of a wrong type stays, for the API server to refuse.
func (c *copier) deployment(original, autoscaler *unstructured.Unstructured) {
	d := c.copyOf(original)
	_ = unstructured.SetNestedField(d.Object, application.Canary, "spec", "selector", "matchLabels", application.TrackLabel)
	_ = unstructured.SetNestedField(d.Object, application.Canary, "spec", "template", "metadata", "labels", application.TrackLabel)
	if autoscaler != nil {
		least, _, _ := unstructured.NestedInt64(autoscaler.Object, "spec", "minReplicas")
		_ = unstructured.SetNestedField(d.Object, max(1, least), "spec", "replicas")
	}
	for _, pod := range PodSpecs(d) {
		for _, reference := range ConfigMapReferences(pod) {
			if named := c.declared[fmt.Sprintf("ConfigMap/%s/%v", d.GetNamespace(), reference["name"])]; named != nil {
				reference["name"] = c.copyOf(named).GetName()
			}
		}
	}
}

// copyOf returns the one copy of an object. Its name has a hash if NAME-canary is taken, or too long for the value of a label.
func (c *copier) copyOf(original *unstructured.Unstructured) *unstructured.Unstructured {
	if o := c.copies[placedID(original)]; o != nil {
		return o
	}
	o, name := original.DeepCopy(), original.GetName()
	o.SetName(name + "-canary")
	if id := placedID(o); len(o.GetName()) > validation.LabelValueMaxLength || c.running[id] || c.declared[id] != nil {
		suffix := fmt.Sprintf("-%08x-canary", uint32(xxhash.Sum64String(name)))
		o.SetName(strings.TrimRight(name[:min(len(name), validation.LabelValueMaxLength-len(suffix))], ".-") + suffix)
	}
	annotations := o.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[CanaryOf] = name
	o.SetAnnotations(annotations)
	c.copies[placedID(original)], c.out = o, append(c.out, o)
	return o
}

// ConfigMapReferences returns the parts of a pod's spec whose field name is the name of a ConfigMap.
func ConfigMapReferences(pod map[string]any) []map[string]any {
	return slices.Concat(
		mapsAt(pod, "volumes", "configMap"), mapsAt(pod, "volumes", "projected", "sources", "configMap"),
		mapsAt(pod, "containers", "envFrom", "configMapRef"), mapsAt(pod, "containers", "env", "valueFrom", "configMapKeyRef"),
		mapsAt(pod, "initContainers", "envFrom", "configMapRef"), mapsAt(pod, "initContainers", "env", "valueFrom", "configMapKeyRef"))
}

// mapsAt follows a path of fields through all elements of the lists on its way.
func mapsAt(value any, path ...string) (found []map[string]any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			found = append(found, mapsAt(element, path...)...)
		}
	case map[string]any:
		if len(path) == 0 {
			return []map[string]any{v}
		}
		return mapsAt(v[path[0]], path[1:]...)
	}
	return found
}
