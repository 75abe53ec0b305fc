package registry

import (
	"iter"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// oneRelease is a Lookup that has nothing but a Release.
type oneRelease struct {
	v1alpha1.Lookup
	release *v1alpha1.Release
}

func (l oneRelease) Objects(v1alpha1.Object) iter.Seq[v1alpha1.Object] {
	return func(yield func(v1alpha1.Object) bool) { yield(l.release) }
}

func TestAWorkloadWithClaimsKeepsItsName(t *testing.T) {
	const withClaims = `{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"},
		"spec": {"template": {"spec": {"containers": []}}, "volumeClaimTemplates": [{}]}}`
	content := func(resource string, perCell bool) manifest.Content {
		return manifest.Content{Resources: []runtime.RawExtension{{Raw: []byte(resource)}}, Cells: &manifest.Cells{All: perCell}}
	}

	for _, c := range []struct {
		resource      string
		before, after bool
		want          string
	}{
		{withClaims, false, true, `pentad.dev/per-cell: "false"`},
		{withClaims, true, false, `pentad.dev/per-cell: "true"`},
		{withClaims, true, true, ""},
		{strings.Replace(withClaims, "[{}]", "[]", 1), false, true, ""},
	} {
		running, next := content(c.resource, c.before), content(c.resource, c.after)
		release := &v1alpha1.Release{Spec: v1alpha1.ReleaseSpec{Content: running.Encode()}}
		release.Name = "db-1"
		was := &v1alpha1.Application{}
		was.Name = "db"
		first := v1alpha1.ReleaseRef{Number: 1, Digest: running.Digest()}
		was.Status.Clusters = []v1alpha1.Assignment{{Run: &v1alpha1.Variant{ReleaseRef: first}}}

		objects, err := next.Render(v1alpha1.Variant{})
		if err != nil {
			t.Fatal(err)
		}
		errs := renamedClaims(oneRelease{release: release}, was, objects, next.Layout(objects))
		if (len(errs) > 0) != (c.want != "") || len(errs) > 0 && !strings.Contains(errs[0].Error(), c.want) {
			t.Errorf("%+v: got %v", c, errs)
		}
	}
}
