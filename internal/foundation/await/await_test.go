package await

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// failure records the message with which a test would end.
type failure string

func (*failure) Helper() {}

func (f *failure) Fatalf(format string, args ...any) { *f = failure(fmt.Sprintf(format, args...)) }

// failing returns a function whose first n calls fail.
func failing(n int) func() error {
	calls := 0
	return func() error {
		if calls++; calls <= n {
			return fmt.Errorf("call %d failed", calls)
		}
		return nil
	}
}

func TestOnlyATimeoutFailsTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		poll := Poll{Within: 5 * time.Second, Every: 2 * time.Second}

		for failures, want := range map[int][2]failure{
			0: {},
			3: {},
			4: {"a leader: not within 5s", "a leader: not within 5s: call 4 failed"},
		} {
			var got [2]failure
			try := failing(failures)
			poll.Must(&got[0], "a leader", func() bool { return try() == nil })
			poll.MustSucceed(&got[1], "a leader", failing(failures))

			if got != want {
				t.Errorf("after %d failures: got %q, want %q", failures, got, want)
			}
		}
	})
}

func TestUntilReturnsTheLastErrorWhenTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failures, want := range map[int]string{2: "<nil>", 3: "call 3 failed"} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			try := failing(failures)
			err := Until(ctx, 2*time.Second, func(context.Context) error { return try() })
			cancel()

			if got := fmt.Sprint(err); got != want {
				t.Errorf("after %d failures: got %s, want %s", failures, got, want)
			}
		}
	})
}
