package writer

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/model"
)

// expectReport checks how the state and the error begin after some time.
func (w *world) expectReport(after time.Duration, want string) {
	w.Helper()
	time.Sleep(after)
	report := w.writer.Status().Report()
	if got := model.ExportStateName(report) + ": " + report.GetError() + "."; !strings.HasPrefix(got, want) {
		w.Fatalf("got %s, want %s", got, want)
	}
}

func TestAnExportSaysWhichNamesMatchNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.spec.Export.Services = []string{"order.default", "pay*"}
		w.set("a1-vm/file", "orders", "10.0.0.1:80")
		w.start()
		w.expectReport(second, `Empty: spec.export.services: no service matches "order.default", "pay*", and the catalog has "orders.default".`)
		w.set("a1-vm/file", "payments", "10.0.0.1:80")
		w.expectReport(second, `Synced: spec.export.services: no service matches "order.default", and`)
		w.set("a1-vm/file", "order", "10.0.0.1:80")
		w.expectReport(second, "Synced: .")
	})
}

func TestAnExportThatIsBehindIsNotSynced(t *testing.T) {
	inWorld(t, func(w *world) {
		w.spec.Export.WritesPerSecond = 2
		w.Export("a1-vm/file", services(0, 100, true)...)
		w.start()
		w.expectReport(5*second, "Waiting: the pending writes")
		w.expectReport(5*time.Minute, "Synced: .")
		w.SetState(mirror.LastKnownGood)
		w.expectReport(second, "Waiting: the agent's catalog isn't fresh")
		w.SetState(mirror.Fresh)
		w.expectReport(second, "Synced: .")
	})
}
