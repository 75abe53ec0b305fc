package discovery_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/await"
)

// feeds holds feeds that a test writes.
type feeds struct {
	set  *feed.Set
	late atomic.Bool
}

func (f *feeds) Set() *feed.Set { return f.set }

func (f *feeds) Ready() error {
	if f.late.Load() {
		return discovery.ErrNotReady
	}
	return nil
}

func newFeeds(t *testing.T) *feeds {
	t.Helper()
	set, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	f := &feeds{set: set}
	f.write(t, feed.IntentID, feed.Change{Kind: "Center", Key: "hz-a", Value: []byte(`{"spec":{"region":"hangzhou"}}`)},
		feed.Change{Kind: "Cluster", Key: "vm", Value: []byte(`{"spec":{"center":"hz-a"}}`)})
	return f
}

func (f *feeds) write(t *testing.T, id feed.ID, whole ...feed.Change) *feed.Log {
	t.Helper()
	l := f.set.Log(id)
	if _, err := l.Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, l.Highest().Incarnation, 1), whole); err != nil {
		t.Fatal(err)
	}
	return l
}

// export makes cluster vm export a service.
func (f *feeds) export(t *testing.T, service string) *feed.Log {
	t.Helper()
	value, err := model.Encode(&modelpb.Service{Name: service, Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}})
	if err != nil {
		t.Fatal(err)
	}
	return f.write(t, model.FeedID("vm", "static"), feed.Change{Kind: model.KindService, Key: service, Value: value})
}

// run runs a reader until the test ends, and returns its updates without the catalog.
func run(t *testing.T, cfg discovery.Config) (*discovery.Reader, <-chan discovery.Update) {
	t.Helper()
	cfg.Log = slog.New(slog.DiscardHandler)
	r := discovery.New(cfg)
	updates := make(chan discovery.Update, 100)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- r.Run(ctx, func(u discovery.Update) error {
			u.Catalog = nil
			updates <- u
			return nil
		})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return r, updates
}

var eventually = await.Poll{Within: 2 * time.Minute, Every: 5 * time.Millisecond}.Must

func services(r *discovery.Reader) (names []string) {
	r.Read(func(c *catalog.Catalog) { names = c.Names() })
	return names
}

func TestTheFirstUpdateWaitsUntilTheFeedsAreReady(t *testing.T) {
	f := newFeeds(t)
	f.late.Store(true)
	f.export(t, "orders")
	r, updates := run(t, discovery.Config{Feeds: f})
	eventually(t, "the catalog has the service", func() bool { return slices.Equal(services(r), []string{"orders"}) })
	if err := r.Ready(); !errors.Is(err, discovery.ErrNotReady) || len(updates) > 0 {
		t.Errorf("before the feeds are ready: Ready() = %v, %d updates", err, len(updates))
	}
	f.late.Store(false)
	if u := <-updates; !u.First || u.Revision != 1 || len(u.Changed) > 0 {
		t.Errorf("first update: %+v", u)
	}
	eventually(t, "the reader is ready", func() bool { return r.Ready() == nil })
}

func TestUpdatesNameWhatChangedAndTheRevision(t *testing.T) {
	f := newFeeds(t)
	r, updates := run(t, discovery.Config{Feeds: f})
	<-updates
	f.export(t, "orders")
	if u := <-updates; u.First || !slices.Equal(u.Changed, []string{"orders"}) {
		t.Errorf("after an export: %+v", u)
	}
	intent, _ := f.set.Get(feed.IntentID)
	if _, err := intent.Commit(feed.Change{Kind: "Switchover", Key: "x", Value: []byte("{}")}); err != nil {
		t.Fatal(err)
	}
	if u := <-updates; u.Revision != 2 || len(u.Changed) > 0 {
		t.Errorf("after a revision that changes no service: %+v", u)
	}
	if got := services(r); !slices.Equal(got, []string{"orders"}) {
		t.Errorf("services: %q", got)
	}
}

func TestAClusterWhoseFeedsAreRemovedIsNotSilent(t *testing.T) {
	f := newFeeds(t)
	log := f.export(t, "orders")
	r, _ := run(t, discovery.Config{Feeds: f, SilentAfter: time.Millisecond})
	log.Resign()
	eventually(t, "the cluster is silent", func() bool { return slices.Equal(r.Silent(), []string{"vm"}) })
	if err := f.set.Remove(log.ID()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "no cluster is silent", func() bool { return len(r.Silent()) == 0 })
}

func TestAnErrorOfTheConsumerEndsRun(t *testing.T) {
	want := errors.New("disk full")
	r := discovery.New(discovery.Config{Feeds: newFeeds(t), Log: slog.New(slog.DiscardHandler)})
	if err := r.Run(t.Context(), func(discovery.Update) error { return want }); !errors.Is(err, want) {
		t.Errorf("Run: %v, want %v", err, want)
	}
	if err := r.Ready(); err == nil {
		t.Error("ready though the first update failed")
	}
}

func TestOwnFeedsTakeThePlaceOfCopies(t *testing.T) {
	copies, own := newFeeds(t), newFeeds(t)
	copies.export(t, "old")
	log := own.export(t, "new")
	r, updates := run(t, discovery.Config{Feeds: copies, Own: own.set})
	<-updates
	names := func() (names []string) {
		r.Read(func(c *catalog.Catalog) { names = c.Names() })
		return names
	}
	if got := names(); !slices.Equal(got, []string{"new"}) {
		t.Errorf("the services are %q", got)
	}
	if _, err := log.Commit(feed.Change{Kind: model.KindService, Key: "new"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "no services once the process has withdrawn its own", func() bool { return len(names()) == 0 })
}
