package app

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// rightsLabel has the name of the Application on its roles and bindings.
const rightsLabel = "pentad.dev/rights-of"

// grants has the rules that the deployers need, by namespace. The empty namespace stands for the whole cluster.
// They mirror the requests of agents/kubernetes/apply.
type grants struct {
	rules map[string][]rbacv1.PolicyRule
	notes []string
}

// grantsFor returns the rules for some releases, with any of their overrides.
func grantsFor(contents []manifest.Content) (*grants, error) {
	g := &grants{rules: map[string][]rbacv1.PolicyRule{}}
	for _, content := range contents {
		variants := [][]int32{nil}
		var together []int32
		for i := range content.Overrides {
			variants = append(variants, []int32{int32(i)})
			together = append(together, int32(i))
		}
		if len(together) > 1 {
			variants = append(variants, together)
		}

		for _, overrides := range variants {
			objects, err := content.Render(v1alpha1.Variant{Overrides: overrides})
			if err == nil {
				err = g.addRelease(objects)
			}
			if err != nil && overrides == nil { // an override may need or exclude another one
				return nil, err
			}
		}
	}

	if len(g.rules) == 0 {
		return nil, errors.New("spec.resources is empty: name the output of `pentad pack`")
	}
	return g, nil
}

// allow adds verbs for a resource. With a name, they are only for that object.
func (g *grants) allow(namespace string, r schema.GroupResource, name string, verbs ...string) {
	for i, rule := range g.rules[namespace] {
		same := slices.Equal(rule.APIGroups, []string{r.Group}) && slices.Equal(rule.Resources, []string{r.Resource})
		switch {
		case !same:
		case name == "" && len(rule.ResourceNames) == 0:
			g.rules[namespace][i].Verbs = union(rule.Verbs, verbs)
			return
		case name != "" && len(rule.ResourceNames) > 0 && slices.Equal(rule.Verbs, union(verbs, nil)):
			g.rules[namespace][i].ResourceNames = union(rule.ResourceNames, []string{name})
			return
		}
	}

	rule := rbacv1.PolicyRule{APIGroups: []string{r.Group}, Resources: []string{r.Resource}, Verbs: union(verbs, nil)}
	if name != "" {
		rule.ResourceNames = []string{name}
	}
	g.rules[namespace] = append(g.rules[namespace], rule)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func core(resource string) schema.GroupResource { return schema.GroupResource{Resource: resource} }

func textAt(object *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(object.Object, path...)
	return value
}

func (g *grants) addRelease(objects []*unstructured.Unstructured) error {
	var documents []pack.Document
	for _, o := range objects {
		documents = append(documents, pack.Document{Unstructured: o})
	}
	clusterWide := pack.ClusterWide(documents)
	for _, o := range objects {
		if clusterWide(o) {
			o.SetNamespace("")
		} else {
			o.SetNamespace(cmp.Or(o.GetNamespace(), metav1.NamespaceDefault))
		}
	}

	for _, o := range objects {
		if kind := o.GroupVersionKind(); strings.Contains(kind.Group+kind.Kind, "*") {
			return fmt.Errorf("%s: apiVersion and kind must not have *", manifest.ID(o))
		}
		r := g.resourceOf(o.GroupVersionKind(), objects)
		g.addObject(o, r)
		g.addPods(o)

		var err error
		switch r.String() {
		case "roles." + rbacv1.GroupName, "clusterroles." + rbacv1.GroupName:
			err = g.addRole(o, r)
		case "rolebindings." + rbacv1.GroupName, "clusterrolebindings." + rbacv1.GroupName:
			g.addBinding(o, objects)
		case "validatingadmissionpolicies.admissionregistration.k8s.io", "mutatingadmissionpolicies.admissionregistration.k8s.io":
			// Kubernetes lets only those write a policy who may read all its parameters.
			if kind := textAt(o, "spec", "paramKind", "kind"); kind != "" {
				g.allow("", g.resourceOf(schema.FromAPIVersionAndKind(textAt(o, "spec", "paramKind", "apiVersion"), kind), objects), "", "get")
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", manifest.ID(o), err)
		}
	}
	return nil
}

// vowelY matches the kinds whose plural Kubernetes' own guess gets wrong, such as Gateway.
var vowelY = regexp.MustCompile(`[aeou]y$`)

// resourceOf returns the resource of a kind. Only a CRD knows the plural for sure.
func (g *grants) resourceOf(kind schema.GroupVersionKind, objects []*unstructured.Unstructured) schema.GroupResource {
	for _, o := range objects {
		defines := textAt(o, "spec", "group") == kind.Group && textAt(o, "spec", "names", "kind") == kind.Kind
		if o.GetKind() == "CustomResourceDefinition" && defines {
			return schema.GroupResource{Group: kind.Group, Resource: textAt(o, "spec", "names", "plural")}
		}
	}

	plural, singular := meta.UnsafeGuessKindToResource(kind)
	if vowelY.MatchString(singular.Resource) {
		plural.Resource = singular.Resource + "s"
	}
	if manifest.IsCustom(kind.Group) {
		g.notes = append(g.notes, fmt.Sprintf("the CRD of %s isn't in the release, so its resource is taken to be %s",
			kind.Kind, plural.GroupResource()))
	}
	return plural.GroupResource()
}

// neverDeleted has the resources that agents orphan instead.
var neverDeleted = []string{"namespaces", "customresourcedefinitions.apiextensions.k8s.io", "persistentvolumes", "persistentvolumeclaims"}

// addObject allows applying an object. In a namespace the rule has no names, because canaries and cells get copies with other names.
func (g *grants) addObject(o *unstructured.Unstructured, r schema.GroupResource) {
	namespace, name := o.GetNamespace(), ""
	if r == core("secrets") { // a dry run of its creation shows whether it exists
		g.allow(namespace, r, "", "create")
		return
	}
	if namespace == "" {
		name = o.GetName()
	}

	verbs := []string{"get", "create", "patch"}
	if !slices.Contains(neverDeleted, r.String()) {
		verbs = append(verbs, "delete")
	}
	g.allow(namespace, r, name, verbs...)
	if !join.Watches(r) || r == core("pods") {
		g.allow(namespace, r, "", "list", "watch")
	}
}

// addPods allows pulling an object's images, and checking what its pods and claims refer to.
func (g *grants) addPods(o *unstructured.Unstructured) {
	namespace := cmp.Or(o.GetNamespace(), metav1.NamespaceDefault)
	claims := o.GetKind() == "PersistentVolumeClaim" ||
		hasField(o.Object["spec"], "volumeClaimTemplates") && o.GetKind() != "CustomResourceDefinition"
	if o.GetKind() == "ServiceAccount" && hasField(o.Object, "imagePullSecrets") {
		g.allow(namespace, core("secrets"), "", "create")
	}

	for _, pod := range manifest.PodSpecs(o) {
		g.allow(namespace, core("pods"), "", "get", "create", "delete")
		if hasField(pod, "secret", "secretRef", "secretKeyRef", "imagePullSecrets", "nodePublishSecretRef") {
			g.allow(namespace, core("secrets"), "", "create")
		}
		if hasField(pod, "configMap", "configMapRef", "configMapKeyRef") {
			g.allow(namespace, core("configmaps"), "", "get")
		}
		claims = claims || hasField(pod, "persistentVolumeClaim", "ephemeral")

		if hasField(pod, "privileged", "hostPath", "hostNetwork", "hostPID", "hostIPC") {
			g.notes = append(g.notes, fmt.Sprintf("%s has access to its node, so Pod Security must allow privileged pods in %s",
				manifest.ID(o), namespace))
		}
	}

	if claims {
		g.allow(namespace, core("persistentvolumeclaims"), "", "get", "list", "create")
		g.allow(namespace, core("events"), "", "list")
		g.allow("", schema.GroupResource{Group: "storage.k8s.io", Resource: "storageclasses"}, "", "get")
	}
}

// hasField reports whether a value has one of the fields at any depth, with a value other than null, false or an empty list.
func hasField(value any, names ...string) bool {
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hasField(item, names...) })
	case map[string]any:
		for name, item := range value {
			list, isList := item.([]any)
			empty := item == nil || item == false || isList && len(list) == 0
			if slices.Contains(names, name) && !empty || hasField(item, names...) {
				return true
			}
		}
	}
	return false
}

// addRole gives the deployer the rules of a role, because Kubernetes lets nobody grant more than they have.
// The verb escalate would be shorter, but would let a later release write any rule into that role.
func (g *grants) addRole(o *unstructured.Unstructured, r schema.GroupResource) error {
	var role rbacv1.ClusterRole
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(map[string]any{"rules": o.Object["rules"]}, &role); err != nil {
		return fmt.Errorf("rules: %w", err)
	}

	namespace := o.GetNamespace()
	if o.Object["aggregationRule"] != nil {
		g.allow(namespace, r, o.GetName(), "escalate")
		return nil
	}
	for _, rule := range role.Rules {
		if !slices.ContainsFunc(g.rules[namespace], func(known rbacv1.PolicyRule) bool { return reflect.DeepEqual(known, rule) }) {
			g.rules[namespace] = append(g.rules[namespace], rule)
		}
	}

	for _, label := range slices.Sorted(maps.Keys(o.GetLabels())) {
		if builtIn, ok := strings.CutPrefix(label, rbacv1.GroupName+"/aggregate-to-"); ok {
			g.notes = append(g.notes, "the release adds rules to the built-in role "+builtIn)
		}
	}
	return nil
}

// addBinding allows binding a role, unless the deployer has the role's rules anyway.
func (g *grants) addBinding(binding *unstructured.Unstructured, objects []*unstructured.Unstructured) {
	kind, name := textAt(binding, "roleRef", "kind"), textAt(binding, "roleRef", "name")
	held := slices.ContainsFunc(objects, func(o *unstructured.Unstructured) bool {
		return manifest.ID(o) == kind+"."+rbacv1.GroupName+"/"+binding.GetNamespace()+"/"+name && o.Object["aggregationRule"] == nil
	})
	if !held && name != "" && (kind == "Role" || kind == "ClusterRole") {
		g.allow(binding.GetNamespace(), schema.GroupResource{Group: rbacv1.GroupName, Resource: strings.ToLower(kind) + "s"}, name, "bind")
	}
}

// namespaces returns those with rules.
func (g *grants) namespaces() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.rules)), func(name string) bool { return name == "" })
}

// objects returns a role and its binding for the cluster and for each namespace.
func (g *grants) objects(application string) (all []any) {
	name := join.Deployer + "-" + application
	for _, namespace := range slices.Sorted(maps.Keys(g.rules)) {
		kind := "ClusterRole"
		metadata := map[string]any{"name": name, "labels": map[string]string{rightsLabel: application}}
		if namespace != "" {
			kind, metadata["namespace"] = "Role", namespace
		}

		version := rbacv1.SchemeGroupVersion.String()
		all = append(all, map[string]any{"apiVersion": version, "kind": kind, "metadata": metadata, "rules": g.rules[namespace]})
		all = append(all, map[string]any{
			"apiVersion": version,
			"kind":       kind + "Binding",
			"metadata":   metadata,
			"roleRef":    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: kind, Name: name},
			"subjects":   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: join.Deployer, Namespace: cmp.Or(namespace, join.Namespace)}},
		})
	}
	return all
}
