package drill

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
)

// figuresIn limits the wait for the last measurements.
const figuresIn = 10 * time.Second

// collectFigures reads the finished Recoveries again. Stores report some seconds after a run, and the loss of a
// Disaster only when the old primary is back. A figure that doesn't arrive stays unknown in the report.
func (d *Drill) collectFigures(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, figuresIn)
	defer cancel()

	_, _ = waitUntil(ctx, figuresIn, 5*lookEvery, func() bool {
		complete := true
		for _, o := range d.recoveries {
			if o.Status.Phase != v1alpha1.RecoveryDone {
				continue
			}

			if read, err := d.client.Recoveries().Get(ctx, o.Name, metav1.GetOptions{}); err == nil {
				*o = *read
				d.recorder.updateClaim(o)
			}
			complete = complete && measuredAll(o)
		}
		return complete
	})
}

// measuredAll reports whether a run has all figures that it will get.
func measuredAll(o *v1alpha1.Recovery) bool {
	reconnects := slices.ContainsFunc(o.Status.Switchovers, func(s v1alpha1.SwitchoverRecord) bool { return s.Reconnect != nil })
	return (o.Status.Figures.RTO.Value != nil || reconnects) && o.Status.Figures.RPO.Value != nil
}

func claimOf(o *v1alpha1.Recovery) *oracle.Claim {
	figures := o.Status.Figures
	return &oracle.Claim{Centers: o.Status.Centers, RTO: claimed(figures.RTO), RPO: claimed(figures.RPO)}
}

// updateClaim replaces the recorded figures of a run.
func (rec *recorder) updateClaim(o *v1alpha1.Recovery) {
	rec.mu.Lock()
	defer rec.mu.Unlock()

	for i, s := range rec.unitHistory.Switchovers {
		if s.Name == o.Name && s.Claim != nil {
			rec.unitHistory.Switchovers[i].Claim = claimOf(o)
		}
	}
}
