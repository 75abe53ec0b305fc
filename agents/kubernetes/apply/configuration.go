package apply

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application/manifest"
)

const (
	// configAnnotation is on a pod template, so that a changed ConfigMap replaces the pods. Otherwise the old pods would
	// make a release good with which no pod can start.
	configAnnotation = "pentad.dev/config"
	// restartAnnotation is "false" on a ConfigMap that programs reload by themselves.
	restartAnnotation = "pentad.dev/restart"
)

// configurations has the hash of the data of each ConfigMap whose change restarts pods.
type configurations map[place]string

func newRelease(content manifest.Content, objects []*unstructured.Unstructured) *release {
	r := &release{content: content, configurations: configurations{}}
	r.objects, r.hooks = splitHooks(objects)
	for _, o := range objects {
		if o.GetAPIVersion() == "v1" && o.GetKind() == "ConfigMap" && annotation(o, restartAnnotation) != "false" {
			at := place{namespace: cmp.Or(o.GetNamespace(), metav1.NamespaceDefault), name: o.GetName()}
			r.configurations[at] = hash([]any{field(o, "data"), field(o, "binaryData")})
		}
	}
	return r
}

// of returns a hash of the ConfigMaps that a workload's pods name. It is empty without any.
func (c configurations) of(o *object) string {
	pod, _ := field(o.declared, "spec", "template", "spec").(map[string]any)
	var used []string
	for _, reference := range manifest.ConfigMapReferences(pod) {
		name, _ := reference["name"].(string)
		if data := c[place{namespace: o.namespace, name: name}]; data != "" {
			used = append(used, data)
		}
	}
	if len(used) == 0 {
		return ""
	}
	return hash(used)
}
