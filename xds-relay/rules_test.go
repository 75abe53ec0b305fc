package relay

import (
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// Released guards and clients ignore all rules if reads has an entry that is not a gRPC path.
func TestReadsOfHTTPAreInAFieldThatOlderGuardsSkip(t *testing.T) {
	declared := catalog.Rules{Spec: &v1alpha1.UnitizationSpec{}, Services: []v1alpha1.ServiceBinding{{Reads: []string{"GET /orders/*", "/shop.Pay/Get"}}}}
	got := rulesOf([]catalog.Rules{declared}).GetRules()[0].GetServices()[0]
	if !slices.Equal(got.GetReads(), []string{"/shop.Pay/Get"}) || !slices.Equal(got.GetHttpReads(), []string{"GET /orders/*"}) {
		t.Errorf("got %v", got)
	}
}
