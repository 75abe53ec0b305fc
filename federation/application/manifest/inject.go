package manifest

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/inject"
)

// inject adds the sidecar to the copies that ask for it. It doesn't look at whose turn it is, so a move restarts no pod.
func (c Content) inject(objects []*unstructured.Unstructured, site *v1alpha1.Site) error {
	return inject.Into(objects, workloadsOf(objects, site), inject.Site{
		Cluster:      site.Cluster,
		Region:       site.Region,
		Center:       site.Center,
		SidecarImage: c.Cells.SidecarImage,
		EnvoyImage:   c.Cells.EnvoyImage,
	})
}

// CheckInjection refuses to turn injection on in a way that would leave a Service without pods. It takes what Render returns for one
// cluster, from the release that runs there and from the next.
func CheckInjection(before, after []*unstructured.Unstructured) error {
	rendered := func(objects []*unstructured.Unstructured) inject.Rendered {
		return inject.Rendered{Objects: objects, Workloads: workloadsOf(objects, &v1alpha1.Site{})}
	}
	return inject.CheckChange(rendered(before), rendered(after))
}

func workloadsOf(objects []*unstructured.Unstructured, site *v1alpha1.Site) (workloads []inject.Workload) {
	for _, object := range objects {
		w := inject.Workload{Object: object, Templates: PodTemplates(object)}
		if len(w.Templates) == 0 {
			continue
		}

		// GetLabels and GetAnnotations return nothing if any value is a number.
		w.Unit, _, _ = unstructured.NestedString(object.Object, "metadata", "labels", v1alpha1.LabelUnit)
		w.Name = cmp.Or(Annotation(object, CopyOf), object.GetName())
		w.Declared = strings.TrimSuffix(ID(object), object.GetName()) + w.Name
		if run := RunOf(object); run != RunEverywhere {
			w.When = string(run)
		}
		if i := slices.IndexFunc(site.Cells, func(cell v1alpha1.SiteCell) bool { return cell.Unit == w.Unit }); i >= 0 {
			w.Inject, w.Stores = Injected(object), site.Cells[i].Stores
		}
		workloads = append(workloads, w)
	}
	return workloads
}

// NamesNewPort reports whether an object is a Service that leads to a port which only injected pods have.
func NamesNewPort(object *unstructured.Unstructured) bool {
	return kindOf(object) == "Service" && slices.ContainsFunc(mapsAt(object.Object, "spec", "ports"), func(port map[string]any) bool {
		return port["targetPort"] == inject.GuardPortName
	})
}
