package loadtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/process/backoff"
)

// patience is how long servers may fail to answer before the test is open.
const patience = 10 * time.Second

var errNoAnswer = errors.New("the servers didn't answer in time")

// stoppedError is the answer in which a test has stopped.
type stoppedError struct{ *answers.LoadTest }

func (e stoppedError) Error() string { return fmt.Sprintf("%s (%s)", e.Message, e.Reason) }

// watch passes on the state of a test until it admits no more load, and returns why. It never waits for the reader of states, so a blocked
// terminal can't keep the load going. states is nil for a command that has joined an open test.
func watch(ctx context.Context, ask func(context.Context) (*answers.LoadTest, error), states chan<- *answers.LoadTest) error {
	opened := states == nil
	renewed := func() time.Time {
		if opened {
			return time.Now().Add(mark.HeartbeatTimeout + mark.HeartbeatEvery)
		}
		return time.Now().Add(patience)
	}
	deadline := renewed()
	for {
		asked := time.Now()
		attempt, cancel := context.WithDeadline(ctx, deadline)
		state, err := ask(attempt)
		cancel()
		switch {
		case err != nil && time.Until(deadline) < mark.HeartbeatEvery:
			return fmt.Errorf("%w: %w", errNoAnswer, err)
		case err != nil:
		case v1alpha1.LoadTestPhase(state.Phase).Ended():
			return stoppedError{state}
		case opened && (!state.Open || state.Leaderless):
			return fmt.Errorf("the test admits no more load: %s", cmp.Or(state.Waits, "the server knows no leader"))
		default:
			opened = state.Open
			deadline = renewed()
			if states != nil {
				select {
				case states <- state:
				default:
					return errors.New("the command's output is blocked, so it can't judge the steps")
				}
			}
		}
		if !backoff.Sleep(ctx, mark.HeartbeatEvery-time.Since(asked)) {
			return context.Cause(ctx)
		}
	}
}
