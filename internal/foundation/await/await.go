// Package await polls a condition until it holds, for tests and their harnesses. The condition runs in the caller's
// goroutine, at least once. The package also works in a bubble of testing/synctest.
//
// A package of tests usually states its timeout once:
//
//	var eventually = await.Poll{Within: time.Minute, Every: 5 * time.Millisecond}.Must
package await

import (
	"context"
	"time"
)

// T is the part of testing.TB that reports a timeout.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Poll says how long and how often a condition is checked.
type Poll struct {
	Within time.Duration // the timeout; it doesn't interrupt a check
	Every  time.Duration // the pause between two checks
}

// True reports whether holds returns true before the timeout.
func (p Poll) True(holds func() bool) bool {
	for deadline := time.Now().Add(p.Within); !holds(); time.Sleep(p.Every) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// Try calls try until it succeeds. After the timeout, it returns the last error.
func (p Poll) Try(try func() error) (err error) {
	p.True(func() bool {
		err = try()
		return err == nil
	})
	return err
}

// Must ends the test unless holds returns true before the timeout. What names the condition.
func (p Poll) Must(t T, what string, holds func() bool) {
	t.Helper()
	if !p.True(holds) {
		t.Fatalf("%s: not within %s", what, p.Within)
	}
}

// MustSucceed ends the test with the last error unless try succeeds before the timeout. What names the condition.
func (p Poll) MustSucceed(t T, what string, try func() error) {
	t.Helper()
	if err := p.Try(try); err != nil {
		t.Fatalf("%s: not within %s: %v", what, p.Within, err)
	}
}

// Until calls try until it succeeds, and pauses for every between two calls. When ctx ends, it returns the last error of try.
func Until(ctx context.Context, every time.Duration, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}

		select {
		case <-ctx.Done():
			return err
		case <-time.After(every):
		}
	}
}
