package switchover

import (
	"bytes"
	"strings"
	"testing"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAPlanShowsTheRisksThatItsSpecAccepts(t *testing.T) {
	var safe, risky strings.Builder
	WritePlan(&safe, &v1alpha1.Switchover{})
	WritePlan(&risky, &v1alpha1.Switchover{Spec: v1alpha1.SwitchoverSpec{
		AcceptDataLoss: true, OldPrimaries: []v1alpha1.OldPrimary{{Store: "orders", Fact: "BreakGlass"}},
	}})
	for _, want := range []string{"DATA LOSS", "store orders is NOT FENCED but declared BreakGlass"} {
		if !strings.Contains(risky.String(), want) || strings.Contains(safe.String(), want) {
			t.Errorf("want %q only in the second plan:\n%s%s", want, &safe, &risky)
		}
	}
}

func TestStepsShowChecksAndTimes(t *testing.T) {
	var out bytes.Buffer
	writeSteps(&out, []client.SwitchoverStep{
		{Phase: "Approved", Does: "relays learn", Takes: "up to 2s"},
		{Phase: "Frozen", Does: "guards refuse", Takes: "under 1s", Problems: []string{"relay r is not heard of"}},
	})
	for _, want := range []string{"Approved  pass    up to 2s  relays learn", "Frozen    FAIL", "  - Frozen: relay r is not heard of\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
}
