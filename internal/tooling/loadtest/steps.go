package loadtest

import (
	"context"
	"errors"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
)

// samplesPerStep limits the memory of a long step.
const samplesPerStep = 60

// measure judges one step after the other, and returns why it has ended.
func (r *runner) measure(ctx context.Context, start time.Time) string {
	rates, hold := r.file.Steps.rates(), r.file.Steps.Hold.Duration
	if r.sender != nil {
		r.say("up to %d steps of %s, from %d to %d requests/s, begin at %s", len(rates), hold, r.file.Steps.From, r.file.Steps.To, start.Format(time.TimeOnly))
	}
	for i := 0; r.sender == nil || i < len(rates); i++ {
		w := report.Window{Entries: r.file.Services}
		if r.sender != nil {
			w.Planned = rates[i]
		}
		begin := start.Add(time.Duration(i) * hold)
		err := r.collect(ctx, &w, begin.Add(hold/2))
		if err == nil { // in the first half, queues settle and load reports catch up
			w.Samples = w.Samples[len(w.Samples)-1:]
			err = r.collect(ctx, &w, begin.Add(hold))
		}
		if stopped, ok := errors.AsType[stoppedError](err); ok && stopped.Reason == string(v1alpha1.StopCheckBad) && time.Now().After(start) {
			w.Samples, w.BadCheck = append(w.Samples, r.settled(ctx, stopped.LoadTest)), stopped.Message
		} else if err != nil {
			return err.Error()
		}
		step := r.record.Bounds.Judge(w)
		if step.Load > 0 {
			r.record.Steps = append(r.record.Steps, step)
			r.say("step %d, %s", len(r.record.Steps), step)
		}
		switch {
		case err != nil:
			return err.Error()
		case report.Enough(r.record.Steps):
			return "the last step was " + string(step.Result) + ", so the load rises no further"
		case step.Load == 0 && len(r.record.Steps) > 0:
			return "no more marked requests came"
		case step.Load == 0:
			r.say("waiting for marked requests")
		}
	}
	return "all steps are done"
}

// settled waits for the last load reports of a stopped test. Otherwise a caller whose report came first would look like the bottleneck.
func (r *runner) settled(ctx context.Context, last *answers.LoadTest) *answers.LoadTest {
	r.say("a check has stopped the test; waiting for the last load reports")
	time.Sleep(min(r.file.Steps.Hold.Duration/3, 10*time.Second))
	if state, err := r.heartbeat(context.WithoutCancel(ctx)); err == nil {
		return state
	}
	return last
}

// collect adds states to a window until a time, and replaces its figures of the generator.
func (r *runner) collect(ctx context.Context, w *report.Window, until time.Time) error {
	if r.sender != nil {
		defer func() { w.Sent = r.sender.Take() }()
	}
	var kept time.Time
	for done := false; !done; {
		state, err := r.next(ctx)
		if err != nil {
			return err
		}
		// A window ends with the last state before its time, so that it has no requests of the next step.
		if done = time.Until(until) < mark.HeartbeatEvery; done || time.Since(kept) >= r.file.Steps.Hold.Duration/samplesPerStep {
			w.Samples, kept = append(w.Samples, state), time.Now()
		}
	}
	return nil
}
