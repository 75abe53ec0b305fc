// Package pack is the command "pentad pack", which wraps Kubernetes objects in an Application.
package pack

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/process"
)

// shownProblems is how many wrong objects one error names.
const shownProblems = 20

type options struct {
	name, namespace                   string
	existingSecrets, keepHooks, hooks bool
	secretsTo                         string
}

// packer prepares the objects of one Application.
type packer struct {
	options
	warn      func(format string, args ...any)
	scopes    scopes
	sources   map[string]string // of the objects so far, by ID
	defaulted []string          // the objects that went to the namespace "default"
	objects   []*unstructured.Unstructured
	secrets   []secret // for --secrets-to
}

// prepare changes the documents into the resources of an Application. It warns about what Pentad treats differently from other tools.
func prepare(documents []Document, o options, warn func(format string, args ...any)) (*packer, error) {
	p := &packer{options: o, warn: warn, scopes: newScopes(documents), sources: map[string]string{}}
	var problems []error
	for _, d := range documents {
		if err := p.add(d); err != nil {
			problems = append(problems, fmt.Errorf("%s: %s: %w", d.Source, manifest.ID(d.Unstructured), err))
		}
	}
	if len(problems) > 0 {
		return nil, Refuse(problems)
	}
	if len(p.objects) == 0 {
		return nil, process.Usagef("all objects were left out, and an Application without resources would delete what it runs: check the input")
	}
	if len(p.defaulted) > 0 {
		warn(`objects without a namespace go to "default"; choose another with -n: %s`, plain.Few(p.defaulted, 3))
	}
	return p, nil
}

// Refuse returns a usage error with the first problems, one on each line.
func Refuse(problems []error) error {
	if more := len(problems) - shownProblems; more > 0 {
		problems = append(problems[:shownProblems], errors.New(elide.More(more)))
	}
	return process.Usagef("%w", errors.Join(problems...))
}

func (p *packer) add(d Document) error {
	object := d.Unstructured
	if why := cmp.Or(generated(object), hookLeftOut(object, p.keepHooks || p.hooks)); why != "" {
		p.warn("%s: %s is left out: %s", d.Source, manifest.ID(object), why)
		return nil
	}
	if p.hooks {
		nameHook(object)
	}
	if err := checkMetadata(object); err != nil {
		return err
	}
	p.setNamespace(object)
	id := manifest.ID(object)
	if first, ok := p.sources[id]; ok {
		return fmt.Errorf("it is also at %s: remove one", first)
	}
	p.sources[id] = d.Source
	if owner := object.GetLabels()[application.NameLabel]; owner != "" && owner != p.name {
		return fmt.Errorf("its label %s says that it belongs to the Application %q: leave the object out", application.NameLabel, owner)
	}
	if p.hooks {
		warnings, err := orderHook(object)
		if err != nil {
			return err
		}
		for _, warning := range warnings {
			p.warn("%s: %s", id, warning)
		}
	}
	if err := p.takeSecret(object); err != nil {
		return err
	}
	for _, difference := range differences(object) {
		p.warn("%s: %s", id, difference)
	}
	strip(object)
	if strings.Contains(object.GroupVersionKind().Group, ".") && kindOf(object) != crdKind { // the group of each custom kind has a dot
		if dropped := dropNulls(object.Object["spec"], "spec"); len(dropped) > 0 {
			p.warn("%s: fields without a value are left out: %s", id, plain.Few(dropped, 3))
		}
	}
	p.objects = append(p.objects, object)
	return nil
}

// takeSecret leaves only the name of a Secret in the Application. It does nothing with other objects.
func (p *packer) takeSecret(object *unstructured.Unstructured) error {
	switch field := manifest.SecretValues(object); {
	case !isSecret(object):
	case p.secretsTo != "":
		s, err := newSecret(object)
		if err != nil {
			return err
		}
		p.secrets = append(p.secrets, s)
	case field != "" && !p.existingSecrets:
		return fmt.Errorf("%s has values, which Pentad doesn't store: pass --secrets-to FILE to get the Secret in a file for each cluster, "+
			"or create it there in another way, and pass --existing-secrets", field)
	default:
		p.warn("%s must exist in each cluster: Pentad waits for it, and doesn't create it", manifest.ID(object))
	}

	MustExist(object)
	return nil
}

// MustExist reduces a Secret to its name, because annotations can repeat its values. It reports whether the object is a Secret.
func MustExist(object *unstructured.Unstructured) bool {
	if !isSecret(object) {
		return false
	}
	metadata := map[string]any{"name": object.GetName(), "namespace": object.GetNamespace()}
	object.Object = map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": metadata}
	return true
}

func kindOf(object *unstructured.Unstructured) string {
	return object.GroupVersionKind().GroupKind().String()
}

// mapAt returns the map at a path, not a copy, or nil.
func mapAt(object *unstructured.Unstructured, path ...string) map[string]any {
	value, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
	fields, _ := value.(map[string]any)
	return fields
}

// checkMetadata finds values that YAML has read as numbers or booleans. Package unstructured would treat them as absent.
func checkMetadata(object *unstructured.Unstructured) error {
	var wrong []string
	check := func(field string, value any) {
		if _, ok := value.(string); !ok && value != nil {
			wrong = append(wrong, "metadata."+field)
		}
	}
	for _, field := range []string{"name", "namespace"} {
		check(field, mapAt(object, "metadata")[field])
	}
	for _, field := range []string{"labels", "annotations"} {
		for key, value := range mapAt(object, "metadata", field) {
			check(field+"["+key+"]", value)
		}
	}
	if slices.Sort(wrong); len(wrong) > 0 {
		return fmt.Errorf("%s must be text: put the value in quotes", strings.Join(wrong, ", "))
	}
	if object.GetName() == "" {
		return errors.New("metadata.name is missing: give the object a fixed name")
	}
	return nil
}

// setNamespace also gives -n to a kind whose scope is unknown. If it is cluster-wide, agents refuse the object and ask for the annotation.
func (p *packer) setNamespace(object *unstructured.Unstructured) {
	switch {
	case p.scopes.has(object):
		object.SetNamespace("")
	case object.GetNamespace() == "":
		object.SetNamespace(cmp.Or(p.namespace, metav1.NamespaceDefault))
		if p.namespace == "" {
			p.defaulted = append(p.defaulted, object.GetKind()+" "+object.GetName())
		}
	}
}

// scopes is true for the kinds that are known to be cluster-wide.
type scopes map[schema.GroupKind]bool

// clusterWide has the built-in kinds without a namespace that people declare, by group.
var clusterWide = map[string]string{
	"": "Namespace Node PersistentVolume",
	"admissionregistration.k8s.io": "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding MutatingWebhookConfiguration " +
		"ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration",
	"apiextensions.k8s.io":         "CustomResourceDefinition",
	"apiregistration.k8s.io":       "APIService",
	"certificates.k8s.io":          "CertificateSigningRequest ClusterTrustBundle",
	"flowcontrol.apiserver.k8s.io": "FlowSchema PriorityLevelConfiguration",
	"networking.k8s.io":            "IPAddress IngressClass ServiceCIDR",
	"node.k8s.io":                  "RuntimeClass",
	"rbac.authorization.k8s.io":    "ClusterRole ClusterRoleBinding",
	"resource.k8s.io":              "DeviceClass DeviceTaintRule",
	"scheduling.k8s.io":            "PriorityClass",
	"storage.k8s.io":               "CSIDriver StorageClass VolumeAttributesClass",
}

// ClusterWide returns a function that reports whether an object is known to be of a cluster-wide kind: one of Kubernetes, or of a CRD
// among the documents.
func ClusterWide(documents []Document) func(*unstructured.Unstructured) bool {
	return newScopes(documents).has
}

func (s scopes) has(object *unstructured.Unstructured) bool {
	return s[object.GroupVersionKind().GroupKind()] || object.GetAnnotations()["pentad.dev/cluster-wide"] == "true"
}

func newScopes(documents []Document) scopes {
	s := scopes{}
	for group, kinds := range clusterWide {
		for kind := range strings.FieldsSeq(kinds) {
			s[schema.GroupKind{Group: group, Kind: kind}] = true
		}
	}
	for _, d := range documents {
		if kindOf(d.Unstructured) == crdKind {
			group, _, _ := unstructured.NestedString(d.Object, "spec", "group")
			kind, _, _ := unstructured.NestedString(d.Object, "spec", "names", "kind")
			s[schema.GroupKind{Group: group, Kind: kind}] = mapAt(d.Unstructured, "spec")["scope"] == "Cluster"
		}
	}
	return s
}
