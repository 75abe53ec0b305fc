package discovery_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/mark"
)

func TestAReaderThatIsCutOffTakesALoadTestAsStopped(t *testing.T) {
	f := newFeeds(t)
	f.export(t, "orders")
	var sinceQuorum atomic.Int64
	r, updates := run(t, discovery.Config{Feeds: f, SinceQuorum: func() time.Duration { return time.Duration(sinceQuorum.Load()) }})
	<-updates
	value, err := model.Encode(&modelpb.Marking{
		Name: "sale", CredentialSha256: mark.Hash("secret"), Services: []string{"orders"}, State: modelpb.MarkingState_MARKING_STATE_RUNNING,
	})
	if err != nil {
		t.Fatal(err)
	}
	intent := f.set.Log(feed.IntentID)
	if _, err := intent.Commit(feed.Change{Kind: model.KindMarking, Key: "sale", Value: value}); err != nil {
		t.Fatal(err)
	}
	var version uint64
	expect := func(want modelpb.MarkingState, changed ...string) {
		t.Helper()
		u := <-updates
		r.Read(func(c *catalog.Catalog) {
			if c.Marking() == nil || c.Marking().GetState() != want || c.RulesVersion() <= version || !slices.Equal(u.Changed, changed) {
				t.Errorf("got %v at version %d with changes of %q, want %s after %d with %q", c.Marking(), c.RulesVersion(), u.Changed, want, version, changed)
			}
			version = c.RulesVersion()
		})
	}
	expect(modelpb.MarkingState_MARKING_STATE_RUNNING, "orders")
	sinceQuorum.Store(int64(time.Minute))
	expect(modelpb.MarkingState_MARKING_STATE_STOPPING)
	sinceQuorum.Store(0)
	expect(modelpb.MarkingState_MARKING_STATE_RUNNING)
	intent.Resign()
	expect(modelpb.MarkingState_MARKING_STATE_STOPPING)
}
