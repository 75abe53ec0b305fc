package render

import (
	"maps"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// timeouts returns timeouts in seconds. 0 means none.
func timeouts(request, connect int) *v1alpha1.Timeouts {
	seconds := func(n int) *metav1.Duration {
		if n == 0 {
			return nil
		}
		return &metav1.Duration{Duration: time.Duration(n) * time.Second}
	}
	return &v1alpha1.Timeouts{Request: seconds(request), Connect: seconds(connect)}
}

func TestBareFormsAreTheResourcesWithoutThePolicy(t *testing.T) {
	r := newUnits(t, hangzhou)
	r.render()
	want := contents(r.log)
	r.policy(v1alpha1.ServicePolicySpec{Service: "orders", Timeouts: timeouts(3, 1)})
	r.render()
	got, versions := contents(r.log), map[string]bool{}
	for record := range r.log.All() {
		if bare, ok := BareOf(record.Kind, record.Value); ok && bare.Service == "orders" {
			delete(got, Name{record.Kind, record.Key})
			got[Name{bare.Type, record.Key}], versions[bare.Version] = string(bare.Body), true
		}
	}
	if !maps.Equal(got, want) || len(versions) != 1 {
		t.Errorf("got %d resources with the versions %v, want the %d from before the policy with one version", len(got), versions, len(want))
	}
}
