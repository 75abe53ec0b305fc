package apply

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/federation/application/manifest"
)

// Kinds that pods name, as an ID spells them.
const (
	kindSecret        = "Secret"
	kindConfigMap     = "ConfigMap"
	kindAccount       = "ServiceAccount"
	kindClaim         = "PersistentVolumeClaim"
	kindPriorityClass = "PriorityClass.scheduling.k8s.io"
	kindRuntimeClass  = "RuntimeClass.node.k8s.io"
	kindStorageClass  = "StorageClass.storage.k8s.io"
)

// reference is an object without which a pod doesn't start.
type reference struct {
	kind string
	// place has the pod's namespace, also for a cluster-wide kind. The default StorageClass has no name.
	place
	keys []string
	// pull marks a pull secret. Pods start without it if their images are public.
	pull bool
}

func (r reference) id() string {
	if strings.Contains(r.kind, "Class.") {
		return r.kind + "//" + r.name
	}
	return r.kind + "/" + r.namespace + "/" + r.name
}

// covers reports whether another reference asks for nothing more than this one.
func (r reference) covers(other reference) bool {
	return r.id() == other.id() && !slices.ContainsFunc(other.keys, func(key string) bool { return !slices.Contains(r.keys, key) })
}

// references collects the references of one object, each once.
type references struct {
	namespace string
	all       []reference
}

// referencesOf returns what the pods of an object need. A Secret in a release stands for one that must exist.
func referencesOf(u *unstructured.Unstructured, namespace string) []reference {
	r := &references{namespace: namespace}
	switch u.GroupVersionKind().GroupKind().String() {
	case kindSecret:
		r.add(kindSecret, u.GetName(), nil)
	case kindAccount:
		r.addPullSecrets(u.Object)
	}

	var templates []string
	for _, template := range items(u, "spec", "volumeClaimTemplates") {
		templates = append(templates, template.GetName())
		r.addStorageClass(typed[corev1.PersistentVolumeClaimSpec](field(template, "spec")))
	}
	for _, spec := range manifest.PodSpecs(u) {
		r.addPod(typed[corev1.PodSpec](spec), templates)
		r.addPullSecrets(spec)
	}
	return r.all
}

// add ignores an optional reference, and a name that no object can have, such as a placeholder in a custom kind.
func (r *references) add(kind, name string, optional *bool, keys ...string) {
	if optional != nil && *optional || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return
	}

	i := slices.IndexFunc(r.all, func(known reference) bool { return known.kind == kind && known.name == name })
	if i < 0 {
		i = len(r.all)
		r.all = append(r.all, reference{kind: kind, place: place{r.namespace, name}})
	}
	r.all[i].keys = slices.Compact(slices.Sorted(slices.Values(append(r.all[i].keys, keys...))))
}

func (r *references) addPullSecrets(holder map[string]any) {
	known := len(r.all)
	for _, secret := range items(&unstructured.Unstructured{Object: holder}, "imagePullSecrets") {
		r.add(kindSecret, text(secret, "name"), nil)
	}
	for i := known; i < len(r.all); i++ {
		r.all[i].pull = true
	}
}

func (r *references) addStorageClass(claim *corev1.PersistentVolumeClaimSpec) {
	if claim.StorageClassName != nil {
		r.add(kindStorageClass, *claim.StorageClassName, nil)
	} else if !slices.ContainsFunc(r.all, func(known reference) bool { return known.id() == kindStorageClass+"//" }) {
		r.all = append(r.all, reference{kind: kindStorageClass, place: place{namespace: r.namespace}})
	}
}

// addPod adds the references of a pod. A StatefulSet replaces the volumes that have the names of its claim templates.
func (r *references) addPod(pod *corev1.PodSpec, templates []string) {
	if name := cmp.Or(pod.ServiceAccountName, pod.DeprecatedServiceAccount); name != "default" {
		r.add(kindAccount, name, nil)
	}
	if !strings.HasPrefix(pod.PriorityClassName, "system-") { // every cluster has those
		r.add(kindPriorityClass, pod.PriorityClassName, nil)
	}
	if pod.RuntimeClassName != nil {
		r.add(kindRuntimeClass, *pod.RuntimeClassName, nil)
	}

	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		r.addEnvironment(c)
	}
	for _, v := range pod.Volumes {
		if !slices.Contains(templates, v.Name) {
			r.addVolume(v.VolumeSource)
		}
	}
}

func (r *references) addEnvironment(c corev1.Container) {
	for _, from := range c.EnvFrom {
		if s := from.SecretRef; s != nil {
			r.add(kindSecret, s.Name, s.Optional)
		}
		if m := from.ConfigMapRef; m != nil {
			r.add(kindConfigMap, m.Name, m.Optional)
		}
	}

	for _, variable := range c.Env {
		from := cmp.Or(variable.ValueFrom, &corev1.EnvVarSource{})
		if s := from.SecretKeyRef; s != nil {
			r.add(kindSecret, s.Name, s.Optional, s.Key)
		}
		if m := from.ConfigMapKeyRef; m != nil {
			r.add(kindConfigMap, m.Name, m.Optional, m.Key)
		}
	}
}

func (r *references) addVolume(v corev1.VolumeSource) {
	switch {
	case v.Secret != nil:
		r.add(kindSecret, v.Secret.SecretName, v.Secret.Optional, keysOf(v.Secret.Items)...)
	case v.ConfigMap != nil:
		r.add(kindConfigMap, v.ConfigMap.Name, v.ConfigMap.Optional, keysOf(v.ConfigMap.Items)...)
	case v.PersistentVolumeClaim != nil:
		r.add(kindClaim, v.PersistentVolumeClaim.ClaimName, nil)
	case v.Ephemeral != nil && v.Ephemeral.VolumeClaimTemplate != nil:
		r.addStorageClass(&v.Ephemeral.VolumeClaimTemplate.Spec)
	case v.CSI != nil && v.CSI.NodePublishSecretRef != nil:
		r.add(kindSecret, v.CSI.NodePublishSecretRef.Name, nil)
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			if s := source.Secret; s != nil {
				r.add(kindSecret, s.Name, s.Optional, keysOf(s.Items)...)
			}
			if m := source.ConfigMap; m != nil {
				r.add(kindConfigMap, m.Name, m.Optional, keysOf(m.Items)...)
			}
		}
	}
}

func keysOf(paths []corev1.KeyToPath) (keys []string) {
	for _, path := range paths {
		keys = append(keys, path.Key)
	}
	return keys
}

// provider returns the object of a release that is the referenced one, or whose controller makes it, or nil.
func provider(ref reference, objects []*object) *object {
	for _, o := range objects {
		provides := o.id == ref.id() && ref.kind != kindSecret && o.declared != nil
		switch {
		case ref.kind == kindStorageClass && o.is("PersistentVolume"): // a class of such volumes needs no object
			provides = text(o.declared, "spec", "storageClassName") == ref.name
		case ref.kind == kindClaim && o.namespace == ref.namespace:
			for _, template := range items(o.declared, "spec", "volumeClaimTemplates") {
				provides = provides || strings.HasPrefix(ref.name, template.GetName()+"-"+o.name+"-")
			}
		}
		if provides {
			return o
		}
	}
	return nil
}

// mayCreate reports whether applying a release may bring about an object that it doesn't declare.
func mayCreate(ref reference, objects []*object) bool {
	return slices.ContainsFunc(objects, func(o *object) bool {
		switch {
		case o.declared == nil, annotation(o.declared, manifest.HookEvents) != "", grantsCreation(ref, o):
			return true
		case !o.unapplied():
			return false
		}

		// Controllers copy Secrets into new namespaces, and create those that an Ingress or an annotation names.
		named := hasString(field(o.declared, "metadata", "annotations"), "", ref.name) ||
			hasString(field(o.declared, "spec", "tls"), "", ref.name)
		return named || o.is("Namespace", kindJob) || isOperated(o.declared.GroupVersionKind().Group)
	})
}

// grantsCreation reports whether an object lets pods create objects of the referenced kind.
func grantsCreation(ref reference, o *object) bool {
	if o.is("RoleBinding"+rbacGroup, "ClusterRoleBinding"+rbacGroup) {
		return slices.Contains([]string{"edit", "admin", "cluster-admin"}, text(o.declared, "roleRef", "name"))
	}

	kind, _, _ := strings.Cut(strings.ToLower(ref.kind), ".")
	allows := func(rule *unstructured.Unstructured) bool {
		has := func(list, value string) bool {
			return hasString(field(rule, list), "", value) || hasString(field(rule, list), "", "*")
		}
		return has("verbs", "create") && (has("resources", kind+"s") || has("resources", kind+"es"))
	}
	return o.is("Role"+rbacGroup, "ClusterRole"+rbacGroup) && slices.ContainsFunc(items(o.declared, "rules"), allows)
}

// awaitsStart reports whether a workload that has no pods now may create an object once it starts.
// That is an operator in a cold standby, the resource of an operator without replicas, or a CSI driver that copies Secrets.
func awaitsStart(ref reference, objects []*object) bool {
	granted := slices.ContainsFunc(objects, func(o *object) bool { return grantsCreation(ref, o) })
	return slices.ContainsFunc(objects, func(o *object) bool {
		copied := hasString(field(o.declared, "spec", "secretObjects"), "secretname", ref.name)
		if copied && o.namespace == ref.namespace && ref.kind == kindSecret {
			return true
		}

		stopped := o.role == roleOffTurn || o.paths.Replicas != "" && o.replicas(o.declared) == 0
		if stopped && len(manifest.PodSpecs(o.declared)) == 0 {
			return strings.HasPrefix(ref.name, o.name) // operators name their objects after the resource
		}
		hasAccount := func(pod map[string]any) bool { return pod["serviceAccountName"] != nil }
		return stopped && granted && slices.ContainsFunc(manifest.PodSpecs(o.declared), hasAccount)
	})
}
