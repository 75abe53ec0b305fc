package registry

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/federation/application/manifest"
)

func TestHooksAreRefusedWhileAnAgentMayBeTooOld(t *testing.T) {
	for annotation, want := range map[string]int{"pentad.dev/hook": 1, `pentad.dev\/hook`: 1, "helm.sh/hook": 0} {
		raw := `{"kind": "Job", "metadata": {"annotations": {"` + annotation + `": "pre-install"}}}`
		content := manifest.Content{Resources: []runtime.RawExtension{{Raw: []byte(raw)}}}
		if got := earlyHooks(5, content); len(got) != want || earlyHooks(6, content) != nil {
			t.Errorf("%s: got %v, want %d errors at level 5 and none at level 6", annotation, got, want)
		}
	}
}
