package intent

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
)

var quiet = slog.New(slog.DiscardHandler)

// reader stores the keys of the records that it gets.
type reader struct {
	mu   sync.Mutex
	keys []string
}

func (r *reader) take(b feed.Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range b.Records {
		r.keys = append(r.keys, record.Kind+" "+record.Key)
	}
}

func (r *reader) until(t *testing.T, want ...string) {
	t.Helper()
	got := func() []string {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Sorted(slices.Values(r.keys))
	}

	poll := await.Poll{Within: 2 * time.Minute, Every: time.Millisecond}
	if !poll.True(func() bool { return slices.Equal(got(), want) }) {
		t.Fatalf("got %q, want %q", got(), want)
	}
}

func TestEachReaderGetsWhatAgentsNeedAndThenTheChanges(t *testing.T) {
	set, err := feed.OpenSet("", feed.Options{})
	check(t, err)
	service, err := feed.NewService(feed.ServiceConfig{Set: set, AuthorizeRead: func(context.Context, feed.ID) error { return nil }})
	check(t, err)
	address := loopback.Address(t)
	server := grpc.NewServer(feed.ServerOptions()...)
	feedpb.RegisterFeedsServer(server, service)
	listener := loopback.Listen(t, address)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)

	level, err := model.Encode(&modelpb.Level{Level: 4})
	check(t, err)
	declared := set.Log(feed.IntentID)
	_, err = declared.Begin(1, []feed.Change{
		{Kind: model.KindLevel, Key: model.LevelKey, Value: level}, {Kind: "Store", Key: "orders", Value: []byte("{}")},
		{Kind: "ServicePolicy", Key: "orders", Value: []byte("{}")},
	})
	check(t, err)
	f, err := New(Config{Servers: []feed.Peer{{Name: "hz-a", Address: address}}, Log: quiet})
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = f.Run(ctx) })
	var early, late reader
	running.Go(func() { f.Read(ctx, early.take) })
	early.until(t, "Level estate", "Store orders")
	running.Go(func() { f.Read(ctx, late.take) })
	late.until(t, "Level estate", "Store orders")
	_, err = declared.Commit(feed.Change{Kind: "Store", Key: "payments", Value: []byte("{}")})
	check(t, err)
	for _, r := range []*reader{&early, &late} {
		r.until(t, "Level estate", "Store orders", "Store payments")
	}
}

func TestAWrongConfigurationNamesItsFields(t *testing.T) {
	if _, err := New(Config{}); err == nil || err.Error() != "servers: must name at least one federation server\nlog: must not be nil" {
		t.Errorf("got %v", err)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
