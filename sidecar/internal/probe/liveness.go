package probe

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// The defaults of Kubernetes.
const defaultPeriodSeconds, defaultFailures = 10, 3

// Liveness joins a container's startup and liveness probes, and counts their delays from each start of its program. It is not safe for
// concurrent use.
type Liveness struct {
	// Startup and Liveness may be nil.
	Startup, Liveness *corev1.Probe
	Run               func(context.Context, corev1.ProbeHandler) error

	// passed is the start of the program after which Startup has passed.
	passed time.Time
}

// Check returns an error if the container should be restarted. started is zero while the program doesn't run.
func (l *Liveness) Check(ctx context.Context, started, now time.Time) error {
	within := func(seconds int64) bool { return now.Sub(started).Seconds() < float64(seconds) }
	if started.IsZero() {
		return nil
	}

	if s := l.Startup; s != nil && !l.passed.Equal(started) {
		tries := int64(cmp.Or(s.PeriodSeconds, defaultPeriodSeconds)) * int64(cmp.Or(s.FailureThreshold, defaultFailures))
		if err := l.Run(ctx, s.ProbeHandler); err == nil {
			l.passed = started
		} else if !within(int64(s.InitialDelaySeconds) + tries) {
			return err
		}
		return nil
	}

	if l.Liveness == nil || within(int64(l.Liveness.InitialDelaySeconds)) {
		return nil
	}
	return l.Run(ctx, l.Liveness.ProbeHandler)
}
