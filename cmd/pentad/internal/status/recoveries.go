package status

import (
	"fmt"
	"io"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
)

// writeRecoveries names proposed Disasters, running Recoveries, and the plans and Entries that are not Ready.
func writeRecoveries(out io.Writer, pages []page) {
	knows := bestInformed(pages)
	if knows == nil {
		return
	}
	for _, r := range knows.Recoveries {
		way := "leaves"
		if r.Failback {
			way = "returns to"
		}
		switch run := fmt.Sprintf("recovery %s (%s, %s %s)", r.Name, r.Mode, way, r.Place); {
		case r.Phase == v1alpha1.RecoveryHeld:
			plain.Line(out, "%s WAITS FOR A PERSON: %s", run, r.Message)
		case r.Phase == v1alpha1.RecoveryRunning:
			plain.Line(out, "%s is running: %s", run, r.Message)
		case r.Mode == v1alpha1.SwitchoverDisaster:
			plain.Line(out, "%s is PROPOSED: to review it, run pentad recovery approve %s", run, r.Name)
		}
	}
	if names := knows.FailingEntries; len(names) > 0 {
		plain.Line(out, "entries (users' DNS names): %d NOT READY: %s: see pentad entry explain NAME", len(names), plain.Few(names, shownLeft))
	}
	var unready []string
	for _, p := range knows.Plans {
		switch p.Ready {
		case metav1.ConditionFalse:
			unready = append(unready, p.Name+" (red)")
		case metav1.ConditionUnknown:
			unready = append(unready, p.Name+" (unknown)")
		}
	}
	if len(unready) > 0 {
		plain.Line(out, "recovery plans: %d NOT READY: %s: see pentad recovery check NAME", len(unready), plain.Few(unready, shownLeft))
	}
}
