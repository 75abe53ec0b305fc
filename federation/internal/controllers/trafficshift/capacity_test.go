package trafficshift

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAMeasurementIsOutdatedByAnotherReleaseOrAHigherCapacity(t *testing.T) {
	for _, c := range []struct {
		calls                 int64
		then, now, wantSuffix string
		wantOutdated          bool
	}{
		{10, "shop/7", "shop/7", "at release shop/7", false},
		{12, "shop/7", "", "at release shop/7", false},
		{10, "shop/7", "shop/8", "shop/8 runs now", true},
		{9, "", "shop/8", "at an unknown release", true},
	} {
		capacity := &v1alpha1.Capacity{CallsPerInstance: 10, Measured: &v1alpha1.CapacityMeasurement{CallsPerInstance: c.calls, Release: c.then}}
		if got, outdated := describeCapacity(capacity, func() string { return c.now }); !strings.HasSuffix(got, c.wantSuffix) || outdated != c.wantOutdated {
			t.Errorf("%+v: got %q, %t", c, got, outdated)
		}
	}
}
