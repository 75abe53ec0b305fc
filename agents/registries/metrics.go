package registries

import "github.com/prometheus/client_golang/prometheus"

// The counts of imported services and instances are among the metrics of the agent's sources.
var (
	stateDesc = prometheus.NewDesc("pentad_agent_registry_state",
		"1 for the current state of a Registry's import or export, such as Synced.", []string{"registry", "direction", "state"}, nil)
	leftOutDesc = describe("left_out", "Entries of the registry that the import can't use.")
	entriesDesc = describe("exported_entries", "Entries that the export has in the registry.")
	pendingDesc = describe("pending_writes", "Writes that the export still has to do.")
)

func describe(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("pentad_agent_registry_"+name, help, []string{"registry"}, nil)
}

// Collector returns the metrics of the Registries. They come from the last reports.
func (m *Manager) Collector() prometheus.Collector {
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		gauge := func(desc *prometheus.Desc, value uint32, labels ...string) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
		}
		for name, status := range m.Status() {
			if i := status.Import; i != nil {
				gauge(stateDesc, 1, name, "import", i.State)
				gauge(leftOutDesc, i.LeftOut, name)
			}
			if e := status.Export; e != nil {
				gauge(stateDesc, 1, name, "export", e.State)
				gauge(entriesDesc, e.Entries, name)
				gauge(pendingDesc, e.Pending, name)
			}
		}
	})
}
