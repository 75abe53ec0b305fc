package registry

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

func TestInjectionIsComparedWithWhatTheClusterRuns(t *testing.T) {
	content := func(inject bool) manifest.Content {
		deployment := fmt.Appendf(nil, `{"apiVersion": "apps/v1", "kind": "Deployment",
			"metadata": {"name": "web", "annotations": {"pentad.dev/inject": "%t"}},
			"spec": {"template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web"}]}}}}`, inject)
		service := []byte(`{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
			"spec": {"selector": {"app": "web"}, "ports": [{"port": 8080}]}}`)
		return manifest.Content{
			Resources: []runtime.RawExtension{{Raw: deployment}, {Raw: service}},
			Cells:     &manifest.Cells{SidecarImage: "pentad"},
		}
	}

	running := content(false)
	release := &v1alpha1.Release{Spec: v1alpha1.ReleaseSpec{Content: running.Encode()}}
	release.Name = "web-1"
	run := v1alpha1.Variant{
		ReleaseRef: v1alpha1.ReleaseRef{Number: 1, Digest: running.Digest()},
		Site:       &v1alpha1.Site{Cluster: "old", Cells: []v1alpha1.SiteCell{{Unit: "rz01"}}},
	}
	was := &v1alpha1.Application{}
	was.Name, was.Status.Clusters = "web", []v1alpha1.Assignment{{Cluster: "old", Run: &run}}

	next, err := content(true).Render(run)
	if err != nil {
		t.Fatal(err)
	}
	lookup := oneRelease{release: release}
	if err := checkInjection(lookup, was, "old", next); !strings.Contains(fmt.Sprint(err), "would lose the running pods") {
		t.Errorf("in a cluster with pods: got %v", err)
	}
	if err := checkInjection(oneRelease{release: release}, was, "new", next); err != nil {
		t.Errorf("in a new cluster: got %v", err)
	}
}
