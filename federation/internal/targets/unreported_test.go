package targets

import (
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/podconfig"
)

func TestAProgramWithoutAReportIsAwaitedButIsNoOutage(t *testing.T) {
	p := programOf("k8s", map[string]string{v1alpha1.LabelNotServing: podconfig.Unreported}, true)
	if text, unknown := p.Problem("orders"); text == "" || !unknown {
		t.Errorf("got %q, and unknown is %t", text, unknown)
	}
}
