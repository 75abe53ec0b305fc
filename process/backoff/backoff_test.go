package backoff

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestPausesDoubleUpToTheLongestAndBeginAgainAfterAReset(t *testing.T) {
	b := Backoff{First: 3, Longest: 25}
	for range 2 {
		for n, want := range []time.Duration{3, 6, 12, 24, 25, 25} {
			if next, after := b.Next(), After(n, b.First, b.Longest); next != want || after != want {
				t.Errorf("pause %d: got %d from Next and %d from After, want %d", n, next, after, want)
			}
		}
		b.Reset()
	}
}

func TestALongOutageDoesNotOverflowThePause(t *testing.T) {
	for _, longest := range []time.Duration{time.Millisecond, time.Minute, math.MaxInt64} {
		b, last := Backoff{First: time.Second, Longest: longest}, time.Duration(0)
		for n := range 200 {
			got := b.Next()
			if after := After(n, time.Second, longest); got < last || got > longest || after != got {
				t.Fatalf("pause %d up to %s: got %s from Next and %s from After; the last one was %s", n, longest, got, after, last)
			}
			last = got
		}
		if last != longest {
			t.Errorf("got %s in the end, want %s", last, longest)
		}
	}
}

func TestPausesGrowFromARaisedFirstPause(t *testing.T) {
	b := Backoff{First: 1, Longest: 100}
	b.Next()
	b.First = 10
	raised := b.Next()
	b.First = 1
	if next := b.Next(); raised != 10 || next != 20 {
		t.Errorf("got %d and %d, want 10 and 20", raised, next)
	}
}

func TestJitterFillsItsRange(t *testing.T) {
	least, most := time.Hour, time.Duration(0)
	for range 10000 {
		got := Jitter(time.Second, 0.5, 1.5)
		least, most = min(least, got), max(most, got)
	}
	if least < 500*time.Millisecond || least > 600*time.Millisecond || most < 1400*time.Millisecond || most > 1500*time.Millisecond {
		t.Errorf("got pauses from %s to %s, want from 500ms to 1.5s", least, most)
	}
}

func TestSleepEndsWithThePauseOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if slept := Sleep(ctx, time.Second); !slept || time.Since(began) != time.Second {
			t.Errorf("got %v after %s, want true after 1s", slept, time.Since(began))
		}
		if slept := Sleep(ctx, time.Hour); slept || time.Since(began) != time.Minute {
			t.Errorf("got %v after %s, want false after 1m", slept, time.Since(began))
		}
	})
}
