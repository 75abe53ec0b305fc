package apply

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const (
	// statusAnnotation is "none" on a custom resource whose operator writes no status.
	statusAnnotation = "pentad.dev/status"
	// operatorWithin is how long a rollout waits for the first status of a new custom resource.
	operatorWithin = 15 * time.Second
)

// silentGroups are the API groups, with their subgroups, whose kinds declare a status that is written only in some installations.
var silentGroups = []string{"istio.io", "linkerd.io", "cilium.io", "projectcalico.org", "konghq.com", "multicluster.x-k8s.io"}

// statusKind is what the definition of a kind says about its status.
type statusKind struct {
	subresource bool
	// expected says that the schema has a field by which operators say that they have seen an object.
	expected bool
	// initial is the default of the status.
	initial any
	read    time.Time
}

// isOperated reports whether the kinds of an API group come from CRDs.
func isOperated(group string) bool {
	return manifest.IsCustom(group) || group == "gateway.networking.k8s.io" || group == "autoscaling.k8s.io"
}

// judgeOperator finds a custom resource that no operator has seen. A rollout waits for it only briefly,
// because nothing tells a missing operator from one that writes no status.
func (p *pass) judgeOperator(o *object) error {
	silent := slices.ContainsFunc(silentGroups, func(group string) bool { return strings.HasSuffix("."+o.resource.Group, "."+group) })
	if !isOperated(o.resource.Group) || silent || annotation(o.live, statusAnnotation) == "none" {
		return nil
	}
	if slices.ContainsFunc(o.live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == "status" }) {
		o.verdict = staleConditions(o.live)
		return nil
	}

	kind, err := p.statusKind(o.resource, o.live.GetKind())
	status, _ := field(o.live, "status").(map[string]any)
	if len(status) > 0 && !reflect.DeepEqual(status, kind.initial) || err == nil && !kind.subresource {
		return nil
	}

	young := time.Since(o.live.GetCreationTimestamp().Time).Abs() < min(operatorWithin, p.recheckEvery)
	switch {
	case young && (kind.expected || err != nil):
		return waiting("no operator has written its status yet")
	case err != nil:
		o.verdict = verdictOf(application.Note, "has no status, and it is unknown whether it should: %v", err)
		p.lookAgain(time.Now().Add(min(missingRecheck, p.recheckEvery)))
	case kind.expected:
		o.verdict = verdictOf(application.Failing, "no operator has written its status; install or repair the operator, "+
			"or add the annotation %s: none if it writes none", statusAnnotation)
	default:
		o.verdict = verdictOf(application.Note, "has no status, so it is unknown whether an operator has seen it")
	}
	return nil
}

// staleConditions notes a status whose conditions are all about earlier generations.
// That is no more than a note, because some operators update a condition only when it changes.
func staleConditions(live *unstructured.Unstructured) verdict {
	var newest int64
	for _, c := range items(live, "status", "conditions") {
		newest = max(newest, number(c, 0, "observedGeneration"))
	}

	if newest == 0 || number(live, newest, "status", "observedGeneration") >= live.GetGeneration() {
		return verdict{}
	}
	return verdictOf(application.Note, "its conditions are about generation %d, so it is unknown whether an operator has seen generation %d",
		newest, live.GetGeneration())
}

// statusKind looks a kind up in discovery and OpenAPI, which every user may read, unlike its CRD. All applications share the answers.
func (p *pass) statusKind(resource schema.GroupVersionResource, name string) (statusKind, error) {
	if known, ok := p.cluster.statuses.Load(resource); ok && time.Since(known.(statusKind).read) < p.recheckEvery {
		return known.(statusKind), nil
	}

	ctx, cancel := p.lookupContext()
	defer cancel()
	found, err, _ := p.cluster.lookups.Do(resource.String(), func() (any, error) { return p.cluster.readStatusKind(ctx, resource, name) })
	if err == nil {
		p.cluster.statuses.Store(resource, found)
	} else if known, ok := p.cluster.statuses.Load(resource); ok {
		return known.(statusKind), nil
	}
	return found.(statusKind), err
}

func (c *cluster) readStatusKind(ctx context.Context, resource schema.GroupVersionResource, name string) (statusKind, error) {
	kind, version := statusKind{read: time.Now()}, resource.GroupVersion().String()
	list, err := c.discovery.ServerResourcesForGroupVersionWithContext(ctx, version)
	if err != nil {
		return kind, err
	}
	kind.subresource = slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == resource.Resource+"/status" })
	if !kind.subresource {
		return kind, nil
	}

	body, err := c.discovery.RESTClient().Get().AbsPath("/openapi/v3/apis", version).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil {
		return kind, fmt.Errorf("read the schema of %s: %w", version, err)
	}
	var document struct {
		Components struct {
			Schemas map[string]struct {
				Kinds      []metav1.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
				Properties struct {
					Status struct {
						Default    any                        `json:"default"`
						Properties map[string]json.RawMessage `json:"properties"`
					} `json:"status"`
				} `json:"properties"`
			} `json:"schemas"`
		} `json:"components"`
	}
	if err := kjson.Unmarshal(body, &document); err != nil {
		return kind, fmt.Errorf("read the schema of %s: %w", version, err)
	}

	for _, s := range document.Components.Schemas {
		if slices.Contains(s.Kinds, metav1.GroupVersionKind{Group: resource.Group, Version: resource.Version, Kind: name}) {
			declares := func(name string) bool { return s.Properties.Status.Properties[name] != nil }
			kind.expected = slices.ContainsFunc([]string{"observedGeneration", "conditions", "phase", "state", "ready"}, declares)
			kind.initial = s.Properties.Status.Default
			return kind, nil
		}
	}
	return kind, fmt.Errorf("the API server publishes no schema for %s in %s", name, version)
}
