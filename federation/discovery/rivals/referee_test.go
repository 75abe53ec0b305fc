package rivals

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// streamOf returns the context of a stream from a replica of an agent.
func streamOf(t *testing.T, process, transitions string) (context.Context, context.CancelFunc) {
	said := metadata.Pairs(installationHeader, "one", runHeader, process, transitionsHeader, transitions)
	return context.WithCancel(metadata.NewIncomingContext(t.Context(), said))
}

// An agent announces only the feeds that change. If one of them ends its wait, the quiet ones must not stay refused.
func TestAllFeedsAreCheckedAgainWhenOneEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set, err := feed.OpenSet(t.TempDir(), feed.Options{})
		if err != nil {
			t.Fatal(err)
		}
		referee := New(set, slog.New(slog.DiscardHandler))
		quiet, busy := model.ReportsFeed("a"), model.FeedID("a", "static")
		first, stopFirst := streamOf(t, "first", "1")
		second, stopSecond := streamOf(t, "second", "2")
		defer stopSecond()
		if err := referee.Refusal(first, quiet); err != nil {
			t.Fatal(err)
		}
		if err := referee.Refusal(second, quiet); !errors.Is(err, ErrRival) {
			t.Fatalf("the second replica got %v, want ErrRival", err)
		}
		stopFirst()
		synctest.Wait()
		if err := referee.Refusal(second, busy); err != nil {
			t.Fatal(err)
		}
		if again, _ := referee.look(); !again["a"] {
			t.Fatal("the feed that was refused is not checked again")
		}
		if again, _ := referee.look(); again["a"] {
			t.Fatal("the feeds are checked again for ever")
		}
	})
}
