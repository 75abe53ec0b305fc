package packages

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/unitization/shed"
)

func TestTheReferenceHasTheMetricsOfAlertsAndDashboard(t *testing.T) {
	page := read(t, filepath.Join(root, "docs/reference/metrics.md"))
	series := regexp.MustCompile(`_(bucket|sum|count)$`)
	for _, name := range regexp.MustCompile(`pentad_\w+`).FindAllString(read(t, "alerts.yaml")+read(t, "dashboard.json"), -1) {
		if fromEnvoy := strings.HasPrefix(name, "pentad_call"); !fromEnvoy && !strings.Contains(page, "`"+series.ReplaceAllString(name, "")+"`") {
			t.Errorf("docs/reference/metrics.md lacks %s", name)
		}
	}
}

// The limiter's metrics are the hardest to read from the source: they have a helper, constant labels, and no declared type.
func TestTheReferenceAgreesWithARealRegistry(t *testing.T) {
	page, registry := read(t, filepath.Join(root, "docs/reference/metrics.md")), prometheus.NewRegistry()
	if _, err := shed.New(shed.Config{Metrics: registry, Service: "orders", Name: "orders-1"}); err != nil {
		t.Fatal(err)
	}
	families, err := registry.Gather()
	if err != nil || len(families) == 0 {
		t.Fatalf("got %d metrics, %v", len(families), err)
	}
	for _, f := range families {
		var labels []string
		for _, label := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, label.GetName())
		}
		want := fmt.Sprintf("| `%s` | %s | %s |", f.GetName(), strings.ToLower(f.GetType().String()), strings.Join(labels, ", "))
		if !strings.Contains(page, want) {
			t.Errorf("docs/reference/metrics.md lacks the row %s", want)
		}
	}
}
