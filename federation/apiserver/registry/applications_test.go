package registry

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestFullServersRefuseOnlyNewContentThatIsNotSmaller(t *testing.T) {
	spec := func(raw string) *v1alpha1.ApplicationSpec {
		return &v1alpha1.ApplicationSpec{Resources: []runtime.RawExtension{{Raw: []byte(raw)}}}
	}
	was := spec(`{"a":1}`)
	for raw, want := range map[string]int{`{"a":1}`: 0, `{}`: 0, `{"a":2}`: 1} {
		if got := noRoom(maxApplicationBytes+1, spec(raw), was); len(got) != want || noRoom(maxApplicationBytes, spec(raw), was) != nil {
			t.Errorf("%s: got %v, want %d errors above the limit and none at it", raw, got, want)
		}
	}
}
