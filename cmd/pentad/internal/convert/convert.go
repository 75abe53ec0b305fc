// Package convert turns the objects of KubeFed into Applications that give each cluster the same objects. It follows the packages
// pkg/controller/sync and pkg/schedulingtypes of sigs.k8s.io/kubefed v0.10.0, and does no I/O.
package convert

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

// An Application is filled to half of its limits, so that it can grow.
const fullBytes, fullEntries = 512 << 10, v1alpha1.MaxResources / 2

// Config says what to convert.
type Config struct {
	// KubeFedNamespace is the namespace in which KubeFed runs.
	KubeFedNamespace string
	// Namespace limits the conversion to one namespace. Empty: all, and the cluster-wide objects.
	Namespace string
	// Warn is called for each object that is left out or needs attention.
	Warn func(format string, args ...any)
}

// Applications returns the Applications as YAML. The objects must include the KubeFedClusters and FederatedTypeConfigs.
func Applications(objects []*unstructured.Unstructured, config Config) ([]byte, error) {
	h, err := newHost(objects, config)
	if err != nil {
		return nil, process.Usagef("%w", err)
	}
	var problems []error
	var resources []*resource
	for _, f := range h.objects {
		if why := h.ignores(f); why != "" {
			h.Warn("%s is left out: %s", manifest.ID(f.source), why)
		} else if r, err := h.resource(f); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", manifest.ID(f.source), err))
		} else {
			resources = append(resources, r)
		}
	}
	var texts [][]byte
	for _, g := range groups(resources) {
		text, err := pack.Application(g.name(), g.spec, g.objects)
		if err != nil {
			problems = append(problems, fmt.Errorf("the Application %s: %w", g.name(), err))
		}
		texts = append(texts, text)
	}
	if len(problems) > 0 {
		return nil, pack.Refuse(problems)
	}
	if len(texts) == 0 {
		return nil, process.Usagef("there is no federated object to convert: check the input and --namespace")
	}
	return bytes.Join(texts, []byte("---\n")), nil
}

// group is the content of one Application.
type group struct {
	first   *resource
	spec    v1alpha1.ApplicationSpec
	objects []*unstructured.Unstructured
	size    int
}

// groups puts the resources of a namespace together that run in the same clusters.
func groups(resources []*resource) (all []*group) {
	byNamespace := map[string][]*group{}
	for _, r := range resources {
		i := slices.IndexFunc(byNamespace[r.namespace], func(g *group) bool { return g.takes(r) })
		if i < 0 {
			g := &group{first: r, spec: v1alpha1.ApplicationSpec{Adopt: v1alpha1.AdoptIfSame, Division: r.division}}
			if len(r.clusters) > 0 {
				g.spec.Placement = &v1alpha1.ClusterSelector{Names: r.clusters}
			}
			i = len(byNamespace[r.namespace])
			all, byNamespace[r.namespace] = append(all, g), append(byNamespace[r.namespace], g)
		}
		g := byNamespace[r.namespace][i]
		g.objects, g.spec.Overrides, g.size = append(g.objects, r.object), append(g.spec.Overrides, r.overrides...), g.size+r.size
	}
	slices.SortStableFunc(all, func(a, b *group) int { return cmp.Compare(a.first.namespace, b.first.namespace) })
	return all
}

// takes reports whether a resource may join. A division would apply to all workloads, and a target in the core group also selects an object of the
// same kind and name in another group.
func (g *group) takes(r *resource) bool {
	return g.spec.Division == nil && r.division == nil && slices.Equal(g.first.clusters, r.clusters) &&
		g.size+r.size <= fullBytes && len(g.objects)+len(g.spec.Overrides)+len(r.overrides) < fullEntries &&
		!slices.ContainsFunc(g.objects, func(o *unstructured.Unstructured) bool {
			return o.GetKind() == r.object.GetKind() && o.GetName() == r.object.GetName()
		})
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// name is that of the Namespace if the group has it. Other names end in a hash, so that they differ even if namespaces are converted one by one.
func (g *group) name() string {
	if slices.ContainsFunc(g.objects, func(o *unstructured.Unstructured) bool { return manifest.ID(o) == "Namespace//"+g.first.namespace }) {
		return g.first.namespace
	}
	words := cmp.Or(g.first.namespace, "cluster") + "-" + strings.ToLower(g.first.object.GetName())
	return fmt.Sprintf("%.56s-%.3x", notInName.ReplaceAllString(words, "-"), sha256.Sum256([]byte(manifest.ID(g.first.object))))
}
