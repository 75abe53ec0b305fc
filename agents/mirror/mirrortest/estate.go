// Package mirrortest serves the feeds of a small estate over loopback, for tests of the parts that read a Mirror.
package mirrortest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/await"
)

// Estate is what a federation server holds. The centers hz-a and hz-b are in the region hz, and sh-a is in sh. Each has a cluster with the
// center's name.
type Estate struct {
	// Set has the feeds. The Estate is their writer.
	Set *feed.Set

	t       testing.TB
	address string
	server  *grpc.Server
}

// New returns an Estate that serves until the test ends.
func New(t testing.TB) *Estate {
	e := &Estate{Set: NewSet(t), t: t, address: "127.0.0.1:0"}
	var intent []feed.Change
	for _, center := range []string{"hz-a", "hz-b", "sh-a"} {
		intent = append(intent,
			feed.Change{Kind: v1alpha1.KindCenter, Key: center, Value: fmt.Appendf(nil, `{"spec": {"region": %q}}`, center[:2])},
			feed.Change{Kind: v1alpha1.KindCluster, Key: center, Value: fmt.Appendf(nil, `{"spec": {"center": %q}}`, center)})
	}
	Write(t, e.Set.Log(feed.IntentID), intent...)
	e.Start()
	t.Cleanup(e.Stop)
	return e
}

// Start serves the feeds again after Stop, at the same address.
func (e *Estate) Start() {
	service, err := feed.NewService(feed.ServiceConfig{Set: e.Set, AuthorizeRead: func(context.Context, feed.ID) error { return nil }})
	check(e.t, err)
	listener, err := net.Listen("tcp", e.address)
	check(e.t, err)
	server := grpc.NewServer(feed.ServerOptions()...)
	feedpb.RegisterFeedsServer(server, service)
	e.address, e.server = listener.Addr().String(), server
	go func() { _ = server.Serve(listener) }()
}

// Stop ends the server and its connections.
func (e *Estate) Stop() { e.server.Stop() }

// Put sets the endpoints of a service in a cluster. See Service.
func (e *Estate) Put(cluster, service string, addresses ...string) {
	Write(e.t, e.Set.Log(model.FeedID(cluster, "static")), Service(e.t, service, addresses...)...)
}

// Delete removes a service from a cluster.
func (e *Estate) Delete(cluster, service string) {
	Write(e.t, e.Set.Log(model.FeedID(cluster, "static")),
		feed.Change{Kind: model.KindService, Key: service}, feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(service, "0")})
}

// Mirror runs a Mirror of the cluster hz-a, until stop is called or the test ends. It sets Cluster, Servers and Log in cfg.
func (e *Estate) Mirror(cfg mirror.Config) (m *mirror.Mirror, stop func()) {
	cfg.Cluster, cfg.Servers, cfg.Log = "hz-a", []feed.Peer{{Name: "server", Address: e.address}}, slog.New(slog.DiscardHandler)
	m = mirror.New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := m.Run(ctx); err != nil {
			e.t.Error(err)
		}
	}()
	stop = func() { cancel(); <-done }
	e.t.Cleanup(stop)
	return m, stop
}

// Service returns the records of a service with the port http, 80. Its endpoints are ready, and serve it at 8080.
func Service(t testing.TB, name string, addresses ...string) []feed.Change {
	table := source.NewTable()
	table.PutService(&modelpb.Service{Name: name, Ports: []*modelpb.Port{{Name: "http", Number: 80, Protocol: modelpb.Protocol_PROTOCOL_HTTP}}})
	for _, address := range addresses {
		table.PutEndpoint(name, address, map[string]uint32{"http": 8080}, &modelpb.Endpoint{Address: address})
	}
	changes, err := table.Whole()
	check(t, err)
	if len(addresses) == 0 {
		changes = append(changes, feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(name, "0")})
	}
	return changes
}

// NewSet returns an empty set of feeds in memory.
func NewSet(t testing.TB) *feed.Set {
	set, err := feed.OpenSet("", feed.Options{})
	check(t, err)
	return set
}

// Write commits changes to a log. It begins the log if necessary.
func Write(t testing.TB, log *feed.Log, changes ...feed.Change) {
	if log.Position().IsZero() {
		_, err := log.Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, 0, 1), nil)
		check(t, err)
	}
	_, err := log.Commit(changes...)
	check(t, err)
}

// Eventually waits until a condition is true.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	await.Poll{Within: 2 * time.Minute, Every: 5 * time.Millisecond}.Must(t, what, ok)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
