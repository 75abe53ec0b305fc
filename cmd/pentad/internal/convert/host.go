package convert

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// host has KubeFed's objects, indexed for the conversion.
type host struct {
	Config
	limited     bool // KubeFed manages only its own namespace
	clusters    map[string]labels.Set
	types       map[schema.GroupKind]typeConfig // by federated type
	preferences map[string]*preference          // by targetKind/NAMESPACE/NAME
	namespaces  map[string]*federated
	objects     []*federated
}

// typeConfig is the spec of a FederatedTypeConfig.
type typeConfig struct {
	Target      apiType `json:"targetType"`
	Federated   apiType `json:"federatedType"`
	Propagation string  `json:"propagation"`
}

type apiType struct {
	Group   string `json:"group"`
	Version string `json:"version"`
	Kind    string `json:"kind"`
	Scope   string `json:"scope"`
}

// federated is the spec of an object of any federated type.
type federated struct {
	source *unstructured.Unstructured
	config typeConfig

	Template  map[string]any `json:"template"`
	Placement placement      `json:"placement"`
	Overrides []struct {
		Cluster string                    `json:"clusterName"`
		Patch   []v1alpha1.PatchOperation `json:"clusterOverrides"`
	} `json:"overrides"`
	RetainReplicas bool `json:"retainReplicas"`
}

func (f *federated) isNamespace() bool {
	return f.config.Target.Group == "" && f.config.Target.Kind == "Namespace"
}

func readSpec(object *unstructured.Unstructured, into any) error {
	text, err := json.Marshal(object.Object["spec"])
	if err == nil {
		err = kjson.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%s: spec: %w", manifest.ID(object), err)
	}
	return nil
}

func newHost(objects []*unstructured.Unstructured, config Config) (*host, error) {
	h := &host{
		Config: config, clusters: map[string]labels.Set{}, types: map[schema.GroupKind]typeConfig{},
		preferences: map[string]*preference{}, namespaces: map[string]*federated{},
	}
	byID := map[string]*unstructured.Unstructured{}
	for _, object := range objects {
		id := manifest.ID(object)
		if byID[id] != nil {
			return nil, fmt.Errorf("%s is in the input twice: remove one", id)
		}
		byID[id] = object
		if err := h.configure(object); err != nil {
			return nil, err
		}
	}
	if len(h.clusters) == 0 || len(h.types) == 0 {
		return nil, fmt.Errorf("the input lacks KubeFed's clusters or types: check --kubefed-namespace, and add the output of "+
			`"kubectl -n %s get kubefedconfigs,kubefedclusters,federatedtypeconfigs -o yaml"`, h.KubeFedNamespace)
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		if object := byID[id]; object.GroupVersionKind().Group != coreGroup && (h.Namespace == "" || object.GetNamespace() == h.Namespace) {
			if err := h.add(object); err != nil {
				return nil, err
			}
		}
	}
	return h, nil
}

const coreGroup = "core.kubefed.io"

// configure takes an object if it is a part of KubeFed's own configuration.
func (h *host) configure(object *unstructured.Unstructured) error {
	if namespace := object.GetNamespace(); object.GroupVersionKind().Group != coreGroup || namespace != "" && namespace != h.KubeFedNamespace {
		return nil
	}
	switch object.GetKind() {
	case "KubeFedConfig":
		scope, _, _ := unstructured.NestedString(object.Object, "spec", "scope")
		h.limited = scope == "Namespaced"
	case "KubeFedCluster":
		h.clusters[object.GetName()] = object.GetLabels()
	case "FederatedTypeConfig":
		var t typeConfig
		if err := readSpec(object, &t); err != nil {
			return err
		}
		h.types[schema.GroupKind{Group: t.Federated.Group, Kind: t.Federated.Kind}] = t
	}
	return nil
}

func (h *host) add(object *unstructured.Unstructured) error {
	kind := object.GroupVersionKind().GroupKind()
	if kind.String() == "ReplicaSchedulingPreference.scheduling.kubefed.io" {
		p := &preference{}
		err := readSpec(object, p)
		if p.TargetKind == "FederatedDeployment" || p.TargetKind == "FederatedReplicaSet" { // KubeFed schedules no others
			h.preferences[p.TargetKind+"/"+object.GetNamespace()+"/"+object.GetName()] = p
		}
		return err
	}
	f := &federated{source: object, config: h.types[kind]}
	if f.config.Target.Kind == "" {
		h.Warn("%s is left out: no FederatedTypeConfig has this federated type", manifest.ID(object))
		return nil
	}
	if object.GetName() == "" || object.GetNamespace() == "" && f.config.Federated.Scope == "Namespaced" {
		return fmt.Errorf("%s lacks metadata.name or metadata.namespace: add it", manifest.ID(object))
	}
	if f.isNamespace() && object.GetName() == object.GetNamespace() {
		h.namespaces[object.GetName()] = f
	}
	h.objects = append(h.objects, f)
	return readSpec(object, f)
}

// ignores says why KubeFed doesn't propagate an object, or "".
func (h *host) ignores(f *federated) string {
	namespace := f.source.GetNamespace()
	switch {
	case f.source.GetDeletionTimestamp() != nil:
		return "it is being deleted"
	case f.config.Propagation == "Disabled":
		return "its FederatedTypeConfig has propagation: Disabled"
	case h.limited && namespace != h.KubeFedNamespace:
		return "KubeFed manages only the namespace " + h.KubeFedNamespace
	case f.isNamespace() && f.source.GetName() != namespace:
		return "its name differs from its namespace, so KubeFed ignores it"
	case f.isNamespace() && slices.Contains([]string{"default", "kube-public", "kube-system", h.KubeFedNamespace}, namespace):
		return "KubeFed doesn't propagate system namespaces"
	}
	return ""
}
