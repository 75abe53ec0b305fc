package render

import (
	"slices"
	"testing"
)

func TestOnlyANewBootstrapInANewEnvoyStartsOnDemand(t *testing.T) {
	listeners := []string{defaultListener, "tcp/127.0.0.1:15432/ledger:postgres", "dubbo/[::1]:20880/orders.shop:dubbo"}
	asks := map[string]any{sinceKey: map[string]any{"onDemand": map[string]any{"workload": "web"}}}
	if StartOf(map[string]any{sinceKey: map[string]any{}}, [2]uint32{1, 40}, listeners) != nil {
		t.Error("an earlier bootstrap doesn't get all services")
	}
	if StartOf(asks, [2]uint32{1, 39}, listeners) != nil {
		t.Error("Envoy 1.39 doesn't get all services")
	}
	got := StartOf(asks, [2]uint32{2, 0}, listeners)
	if got == nil || got.Workload != "web" || !slices.Equal(got.Services, []string{"ledger", "orders.shop"}) {
		t.Errorf("got %+v, want the workload web with ledger and orders.shop", got)
	}
}
