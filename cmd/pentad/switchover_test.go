package main

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAPlanShowsTheRisksThatItsSpecAccepts(t *testing.T) {
	var safe, risky strings.Builder
	writePlan(&safe, &v1alpha1.Switchover{})
	writePlan(&risky, &v1alpha1.Switchover{Spec: v1alpha1.SwitchoverSpec{
		AcceptDataLoss: true, OldPrimaries: []v1alpha1.OldPrimary{{Store: "orders", Fact: "BreakGlass"}},
	}})
	for _, want := range []string{"DATA LOSS", "store orders is NOT FENCED but declared BreakGlass"} {
		if !strings.Contains(risky.String(), want) || strings.Contains(safe.String(), want) {
			t.Errorf("want %q only in the second plan:\n%s%s", want, &safe, &risky)
		}
	}
}
