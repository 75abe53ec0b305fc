package agent

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// markedFeed keeps only whether a feed has the mark of a lost registry.
type markedFeed struct {
	source.Sink
	marked atomic.Bool
}

func (f *markedFeed) Problem(error) {}

func (f *markedFeed) Replace([]feed.Change) error {
	f.marked.Store(false)
	return nil
}

func (f *markedFeed) commit(changes ...feed.Change) error {
	report, err := model.DecodeSourceReport(changes[0].Key, changes[0].Value)
	f.marked.Store(err == nil && report.GetState() == modelpb.SourceState_SOURCE_STATE_LOST)
	return nil
}

// sinkUser is a source that runs a function.
type sinkUser func(source.Sink)

func (u sinkUser) Run(_ context.Context, out source.Sink) error {
	u(out)
	return nil
}

func TestAFeedIsMarkedOnlyWhileItsRegistryStaysLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &markedFeed{}
		expect := func(what string, after time.Duration, want bool) {
			t.Helper()
			if time.Sleep(after); f.marked.Load() != want {
				t.Errorf("%s: the feed is marked: %t, want %t", what, !want, want)
			}
		}
		const most = demoteAfter * 3 / 4
		err := demoting{name: "legacy", commit: f.commit, Source: sinkUser(func(out source.Sink) {
			out.Problem(source.ErrLost)
			expect("a short loss", most, false)
			out.Problem(nil)
			expect("after a short loss", most, false)
			out.Problem(source.ErrLost)
			expect("the next loss", most, false)
			out.Problem(errors.Join(source.ErrLost, errors.New("another reason")))
			expect("a long loss", most, true)
			_ = out.Replace(nil)
			expect("a whole answer", most, false)
			expect("still lost after that answer", most, true)
			out.Problem(errors.New("access denied"))
			expect("a refusal", 2*most, false)
			out.Problem(source.ErrLost)
		})}.Run(t.Context(), f)
		if err != nil {
			t.Fatal(err)
		}
		expect("after the end of the source", 2*most, false)
	})
}
