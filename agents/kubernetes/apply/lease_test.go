package apply

import (
	"net/url"
	"testing"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/crds/v1alpha1"
)

func TestALostLeaseIsNoEvidenceAgainstARelease(t *testing.T) {
	p := &pass{}
	p.outcome(v1alpha1.ReleaseRef{}, []*object{{id: "Service/shop/orders", err: &url.Error{Op: "Patch", Err: kubernetes.ErrNoLease}}})
	if p.unknown != kubernetes.ErrNoLease.Error() {
		t.Errorf("got the doubt %q, want it to name the Lease", p.unknown)
	}
}
