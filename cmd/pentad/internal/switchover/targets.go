package switchover

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/store"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/elide"
)

// shownCells limits the table of target cells. The worst come first.
const shownCells = 50

// writeAllChecks writes the checks of a switchover's stores and target cells.
func writeAllChecks(out io.Writer, s *v1alpha1.Switchover, e *client.Explanation) {
	store.WritePrecheck(out, e.Precheck)
	shown := e.Targets[:min(len(e.Targets), shownCells)]
	var rows [][]string
	for _, t := range shown {
		rows = append(rows, []string{
			t.Cell, t.Service, fmt.Sprintf("%d of %d", t.Ready, t.Instances), rateOrUnknown(t.Load), rateOrUnknown(t.Capacity), t.Light,
		})
	}
	_ = plain.Section(out, []string{"TARGET CELL", "SERVICE", "READY NOW", "CALLS/S", "CAPACITY", "CHECK"}, rows)
	if more := len(e.Targets) - len(shown); more > 0 {
		plain.Line(out, "%s: see `pentad switchover explain %s -o yaml`", elide.More(more), s.Name)
	}
	for _, t := range shown {
		for _, problem := range t.Problems {
			plain.Line(out, "WARNING: cell %s, service %s: %s", t.Cell, t.Service, problem)
		}
	}
	writeTargetWorkloads(out, s, e.Workloads)
	if s.Status.Phase != v1alpha1.PhasePlanned || s.Spec.Mode == v1alpha1.SwitchoverDisaster {
		return
	}
	var pause time.Duration
	for _, t := range e.Targets {
		pause = max(pause, t.Reconnect)
	}
	if hasRedTarget(s, e) {
		plain.Line(out, "The servers refuse the approval while a target cell is red, unless it has --ignore-precheck.")
	} else if pause > 0 {
		plain.Line(out, "WAIT %s before you approve, until %s.", pause, time.Now().Add(pause).Format("15:04:05 MST"))
	}
}

// writeTargetWorkloads writes the releases and replicas of the Applications in the target cells.
func writeTargetWorkloads(out io.Writer, s *v1alpha1.Switchover, all []answers.TargetWorkload) {
	var rows [][]string
	for _, w := range all[:min(len(all), shownCells)] {
		release, ready := "unknown", "unknown"
		if w.Ready != nil {
			release, ready = fmt.Sprint(w.Release), fmt.Sprint(*w.Ready)
		}
		rows = append(rows, []string{strings.Join(w.Cells, ","), w.Cluster, w.Application, w.Workload, release, ready, fmt.Sprint(w.Needed), cmp.Or(w.Waits, "ready")})
	}
	_ = plain.Section(out, []string{"TARGET CELL", "CLUSTER", "APPLICATION", "WORKLOAD", "RELEASE", "READY", "NEEDED", "STATE"}, rows)
	if more := len(all) - len(rows); more > 0 {
		plain.Line(out, "%s: see `pentad switchover explain %s -o yaml`", elide.More(more), s.Name)
	}
	switch {
	case len(all) == 0 || all[0].Waits == "" || s.Status.Phase != v1alpha1.PhasePlanned:
	case s.Spec.Mode == v1alpha1.SwitchoverDisaster:
		plain.Line(out, "WARNING: a Disaster doesn't wait for these workloads. Calls may fail until they are ready.")
	default:
		plain.Line(out, "The approval scales these workloads. Writes go on until all are ready; only then do the shards move.")
	}
}

// hasRedTarget reports whether a target cell stops the approval of a switchover.
func hasRedTarget(s *v1alpha1.Switchover, e *client.Explanation) bool {
	return s.Spec.Mode != v1alpha1.SwitchoverDisaster && len(e.Targets) > 0 && e.Targets[0].Light == answers.Red
}

func rateOrUnknown(calls *float64) string {
	if calls == nil {
		return "unknown"
	}
	return fmt.Sprintf("%.0f", *calls)
}
