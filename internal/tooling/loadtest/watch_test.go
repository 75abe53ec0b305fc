package loadtest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/crds/answers"
)

func TestTheLoadEndsWithinTwoSeconds(t *testing.T) {
	type ask = func(context.Context) (*answers.LoadTest, error)
	answer := func(state answers.LoadTest) ask {
		return func(context.Context) (*answers.LoadTest, error) { return &state, nil }
	}
	for want, then := range map[string]ask{
		"Switchover": answer(answers.LoadTest{Phase: "Stopping", Reason: "Switchover"}),
		"no leader":  answer(answers.LoadTest{Open: true, About: answers.About{Leaderless: true}}),
		"refused":    func(context.Context) (*answers.LoadTest, error) { return nil, errors.New("refused") },
		"deadline":   func(ctx context.Context) (*answers.LoadTest, error) { <-ctx.Done(); return nil, ctx.Err() },
	} {
		synctest.Test(t, func(t *testing.T) {
			fault, asked := time.Now().Add(10*time.Second), 0
			err := watch(t.Context(), func(ctx context.Context) (*answers.LoadTest, error) {
				if time.Now().After(fault) {
					return then(ctx)
				}
				if asked++; asked == 5 {
					return nil, errors.New("one lost heartbeat ends nothing")
				}
				return &answers.LoadTest{Open: true}, nil
			}, make(chan *answers.LoadTest, 100))
			if took := time.Since(fault); !strings.Contains(err.Error(), want) || took < 0 || took >= 2*time.Second {
				t.Errorf("got %v after %s, want %q", err, took, want)
			}
		})
	}
}
