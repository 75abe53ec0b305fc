package v1alpha1

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

const (
	// maxPointer is the longest JSON Pointer, in bytes.
	maxPointer = 1 << 10
	// maxWorkloadKinds is the longest list in Estate.spec.workloads.kinds.
	maxWorkloadKinds = 64
	// lastApplied is the annotation in which kubectl keeps a copy of an object.
	lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

	noSecretValues = "a Secret must have no values, because the log, backups and agents' disks would hold them: " +
		"declare only its name, and create it in each cluster, as External Secrets and Sealed Secrets do"
)

var (
	jsonPointer = regexp.MustCompile(`^(/([^~/]|~[01])*)+$`) // RFC 6901, without the whole document
	kindName    = regexp.MustCompile(`^[A-Za-z][-A-Za-z0-9]{0,62}$`)
)

// Selects reports whether s matches a resource, which is given by all its fields.
func (s ResourceSelector) Selects(resource ResourceSelector) bool {
	return (s.Group == "" || s.Group == resource.Group) && (s.Kind == "" || s.Kind == resource.Kind) &&
		(s.Namespace == "" || s.Namespace == resource.Namespace) && (s.Name == "" || s.Name == resource.Name)
}

// Shown returns a resource as messages name it, such as "Deployment shop/orders".
func (s ResourceSelector) Shown() string {
	return s.Kind + " " + strings.TrimPrefix(s.Namespace+"/"+s.Name, "/")
}

func (s ResourceSelector) secret() bool { return s.Group == "" && s.Kind == "Secret" }

// ResourceNames returns the group, kind, namespace and name of each resource of a valid spec.
func (s *ApplicationSpec) ResourceNames() []ResourceSelector {
	names := make([]ResourceSelector, len(s.Resources))
	for i, resource := range s.Resources {
		names[i], _ = readResource(nil, resource)
	}
	return names
}

// validateContent checks the resources and the overrides.
func validateContent(path *field.Path, spec *ApplicationSpec) field.ErrorList {
	var secrets []ResourceSelector
	first := map[ResourceSelector]*field.Path{}
	errs := validateItems(path.Child("resources"), spec.Resources, MaxResources, func(path *field.Path, r runtime.RawExtension) field.ErrorList {
		name, errs := readResource(path, r)
		if other := first[name]; other != nil && len(errs) == 0 {
			return field.ErrorList{duplicate(path, name.Shown(), other.String()+" is the same object: declare it once")}
		}
		if first[name] = path; name.secret() {
			secrets = append(secrets, name)
		}
		return errs
	})
	return append(errs, validateItems(path.Child("overrides"), spec.Overrides, maxEntries, func(path *field.Path, o Override) field.ErrorList {
		return validateOverride(path, o, o.Target.secret() || slices.ContainsFunc(secrets, o.Target.Selects))
	})...)
}

// readResource returns the name of a resource, and what is wrong with it. The errors of the decoder stay out, because they may quote values.
func readResource(path *field.Path, resource runtime.RawExtension) (name ResourceSelector, errs field.ErrorList) {
	var object struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Metadata   struct {
			Name        string         `json:"name"`
			Namespace   string         `json:"namespace"`
			Annotations map[string]any `json:"annotations"`
		} `json:"metadata"`
		Data       json.RawMessage `json:"data"`
		StringData json.RawMessage `json:"stringData"`
		Items      json.RawMessage `json:"items"`
	}
	raw, _ := resource.MarshalJSON() // decoding fails then too
	if twice, err := kjson.UnmarshalStrict(raw, &object, kjson.DisallowDuplicateFields); err != nil || len(twice) > 0 {
		return name, field.ErrorList{field.Forbidden(path,
			"must be a Kubernetes object with each field once, and with strings in apiVersion, kind, metadata.name and metadata.namespace")}
	}
	version, err := schema.ParseGroupVersion(object.APIVersion)
	name = ResourceSelector{Group: version.Group, Kind: object.Kind, Namespace: object.Metadata.Namespace, Name: object.Metadata.Name}
	if err != nil || len(validation.IsDNS1123Label(version.Version)) > 0 || name.Group != "" && len(validation.IsDNS1123Subdomain(name.Group)) > 0 {
		errs = append(errs, field.Invalid(path.Child("apiVersion"), object.APIVersion, "must be the API version of "+name.Shown()+", as in v1 or apps/v1"))
	}
	if strings.HasSuffix(name.Kind, "List") && object.Items != nil {
		return name, append(errs, field.Invalid(path.Child("kind"), name.Kind, "must not be a list: declare its items, as `pentad pack` does"))
	}
	refuse := func(has bool, path *field.Path) {
		if has {
			errs = append(errs, field.Forbidden(path, name.Shown()+": "+noSecretValues))
		}
	}
	if name.secret() {
		refuse(hasValues(object.Data), path.Child("data"))
		refuse(hasValues(object.StringData), path.Child("stringData"))
		refuse(object.Metadata.Annotations[lastApplied] != nil, path.Child("metadata", "annotations").Key(lastApplied))
	}
	return name, append(errs, validateResourceName(path, name)...)
}

func hasValues(data json.RawMessage) bool {
	var values map[string]any
	return data != nil && (json.Unmarshal(data, &values) != nil || len(values) > 0)
}

func validateResourceName(path *field.Path, r ResourceSelector) (errs field.ErrorList) {
	if !kindName.MatchString(r.Kind) {
		errs = append(errs, field.Invalid(path.Child("kind"), r.Kind, "must be the name of a kind, as in Deployment"))
	}
	switch name := path.Child("metadata", "name"); {
	case r.Name == "":
		errs = append(errs, field.Required(name, fmt.Sprintf("the object of kind %.63q needs a name; generateName can't be applied", r.Kind)))
	case len(r.Name) > validation.DNS1123SubdomainMaxLength:
		errs = append(errs, field.TooLong(name, "", validation.DNS1123SubdomainMaxLength))
	case r.Name == "." || r.Name == ".." || strings.ContainsAny(r.Name, "/%"):
		errs = append(errs, field.Invalid(name, r.Name, `must not be "." or "..", or contain "/" or "%"`))
	}
	if r.Namespace != "" {
		errs = append(errs, validateLabel(path.Child("metadata", "namespace"), r.Namespace, "shop")...)
	}
	return errs
}

// validateOverride checks an override. secret says that its target includes a Secret.
func validateOverride(path *field.Path, o Override, secret bool) field.ErrorList {
	errs := validateClusterSelector(path.Child("in"), o.In)
	if len(o.Patch) == 0 {
		errs = append(errs, field.Required(path.Child("patch"), "must list an operation, as in {op: replace, path: /spec/replicas, value: 3}"))
	}
	return append(errs, validateItems(path.Child("patch"), o.Patch, maxEntries, func(path *field.Path, p PatchOperation) field.ErrorList {
		top, _, _ := strings.Cut(strings.TrimPrefix(p.Path, "/"), "/")
		if secret && top != "metadata" && top != "type" || o.Target.Kind == "" && top == "stringData" {
			return field.ErrorList{field.Invalid(path.Child("path"), p.Path, "the target includes a Secret, and "+noSecretValues)}
		}
		return validatePatchOperation(path, p)
	})...)
}

func validatePatchOperation(path *field.Path, p PatchOperation) field.ErrorList {
	errs := append(validateEnum(path.Child("op"), p.Op, "add", "remove", "replace", "move", "copy", "test"), validatePointer(path.Child("path"), p.Path)...)
	switch p.Op {
	case "move", "copy":
		errs = append(errs, validatePointer(path.Child("from"), p.From)...)
	case "add", "replace", "test":
		if p.Value == nil {
			errs = append(errs, field.Required(path.Child("value"), "must be set, and not null: to clear a field, use the operation remove"))
		}
	}
	identity := []string{"/apiVersion", "/kind", "/metadata", "/metadata/name", "/metadata/namespace"}
	if p.Op != "test" && slices.Contains(identity, p.Path) || p.Op == "move" && slices.Contains(identity, p.From) {
		errs = append(errs, field.Forbidden(path, "an override can't change the apiVersion, kind, name or namespace of an object: use another Application"))
	}
	return errs
}

func validatePointer(path *field.Path, pointer string) field.ErrorList {
	switch {
	case len(pointer) > maxPointer:
		return field.ErrorList{field.TooLong(path, "", maxPointer)}
	case !jsonPointer.MatchString(pointer):
		return field.ErrorList{field.Invalid(path, pointer, "must be a JSON Pointer, as in /spec/replicas; in a key, write ~1 for / and ~0 for ~")}
	}
	return nil
}

// WorkloadKinds returns the custom kinds of workloads that the Estate declares.
func WorkloadKinds(lookup Lookup) []WorkloadKind {
	if estate, ok := Get[*Estate](lookup, EstateName); ok && estate.Spec.Workloads != nil {
		return estate.Spec.Workloads.Kinds
	}
	return nil
}

func validateWorkloadKinds(path *field.Path, all []WorkloadKind) field.ErrorList {
	seen := map[string]bool{}
	return validateItems(path, all, maxWorkloadKinds, func(path *field.Path, k WorkloadKind) field.ErrorList {
		errs, name := validateSubdomain(path.Child("group"), k.Group, "apps.kruise.io"), k.Kind+"."+k.Group
		if !kindName.MatchString(k.Kind) {
			errs = append(errs, field.Invalid(path.Child("kind"), k.Kind, "must be the name of a kind, as in CloneSet"))
		}
		if seen[name] {
			errs = append(errs, duplicate(path, name, "list each kind once"))
		}
		seen[name] = true
		for _, f := range []struct{ name, pointer string }{{"replicas", k.Replicas}, {"readyReplicas", k.ReadyReplicas}, {"partition", k.Partition}} {
			if f.pointer != "" {
				errs = append(errs, validatePointer(path.Child(f.name), f.pointer)...)
			}
		}
		return errs
	})
}
