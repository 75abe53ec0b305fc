package discovery_test

import (
	"slices"
	"testing"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/mark"
)

func TestAReaderThatIsCutOffTakesALoadTestAsStopped(t *testing.T) {
	f := newFeeds(t)
	f.export(t, "orders")
	r, updates := run(t, discovery.Config{Feeds: f})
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
	intent.Resign()
	expect(modelpb.MarkingState_MARKING_STATE_STOPPING)
}
