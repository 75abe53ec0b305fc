package registry

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// checkInjection compares the next objects of a cluster with those that it is told to run.
func checkInjection(lookup v1alpha1.Lookup, was *v1alpha1.Application, cluster string, next []*unstructured.Unstructured) error {
	i := slices.IndexFunc(was.Status.Clusters, func(a v1alpha1.Assignment) bool { return a.Cluster == cluster && a.Run != nil })
	if i < 0 || !slices.ContainsFunc(next, manifest.Injected) {
		return nil
	}

	one := &v1alpha1.Application{ObjectMeta: was.ObjectMeta}
	one.Status.Clusters = was.Status.Clusters[i : i+1]
	for _, running := range runningContents(lookup, one) {
		before, _ := running.Render(*one.Status.Clusters[0].Run) // content that doesn't render has created nothing
		if err := manifest.CheckInjection(before, next); err != nil {
			return err
		}
	}
	return nil
}
