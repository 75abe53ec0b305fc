package intent

import (
	"cmp"
	"iter"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// applications is an immutable index with which the API server checks one Application without reading all others.
type applications struct {
	// declaring holds the names of Applications by resourceKey and name.
	declaring tree[string]
	// bytes is the size of all Applications and Releases.
	bytes int
}

// resourceKey treats a missing namespace as agents do.
func resourceKey(r v1alpha1.ResourceSelector) string {
	return strings.Join([]string{r.Group, r.Kind, cmp.Or(r.Namespace, metav1.NamespaceDefault), r.Name, ""}, "/")
}

// after returns the index in which object replaces prev. One of them may be nil.
func (a applications) after(prev, object *Object) applications {
	if kind := cmp.Or(object, prev).Kind; kind != v1alpha1.KindApplication && kind != v1alpha1.KindRelease {
		return a
	}
	a.bytes += object.size() - prev.size()
	was, _ := prev.Declared().(*v1alpha1.Application)
	now, _ := object.Declared().(*v1alpha1.Application)
	if was != nil && now != nil && was.Generation == now.Generation {
		return a
	}
	if was != nil {
		for _, r := range was.Spec.ResourceNames() {
			a.declaring = a.declaring.without(resourceKey(r) + was.Name)
		}
	}
	if now != nil {
		for _, r := range now.Spec.ResourceNames() {
			a.declaring, _, _ = a.declaring.with(resourceKey(r)+now.Name, now.Name)
		}
	}
	return a
}

// Declaring returns the Applications that have a resource in their spec, sorted by name.
func (v View) Declaring(resource v1alpha1.ResourceSelector) iter.Seq[*v1alpha1.Application] {
	return func(yield func(*v1alpha1.Application) bool) {
		prefix := resourceKey(resource)
		v.objects.applications.declaring.from(prefix, func(k, name string) bool {
			app, _ := find[*v1alpha1.Application](v.objects, v1alpha1.KindApplication, name)
			return strings.HasPrefix(k, prefix) && yield(app)
		})
	}
}

// ApplicationBytes returns the stored size of all Applications and Releases.
func (v View) ApplicationBytes() int { return v.objects.applications.bytes }

// MaxUpdate returns the largest size of an object's JSON in an update. That contains the stored status, which must not make an Application of
// MaxValue bytes impossible to change.
func MaxUpdate(kind string) int {
	if kind == v1alpha1.KindApplication {
		return MaxValue + MaxValue/2
	}
	return MaxValue
}
