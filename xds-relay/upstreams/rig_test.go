package upstreams

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/xds-relay/serve"
	"pentad.dev/pentad/xds-relay/upstreams/upstreamtest"
)

const prefix = "old_"

// must returns the result of a step of the setup that doesn't fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// until waits until get returns want.
func until[T comparable](t testing.TB, what string, want T, get func() T) {
	t.Helper()
	poll := await.Poll{Within: time.Minute, Every: 2 * time.Millisecond}
	if !poll.True(func() bool { return get() == want }) {
		t.Fatalf("%s: got %v, want %v", what, get(), want)
	}
}

// cluster returns a cluster whose content is a text.
func cluster(name, text string) proto.Message {
	return &clusterv3.Cluster{Name: name, AltStatName: text}
}

// rig is an upstream and the xDS part of a relay. The workload TEAM/NAME has the key TEAM. The relay's own cluster is own=1.
type rig struct {
	t           testing.TB
	authorities *ca.Authorities
	upstream    *upstreamtest.Server
	config      Config
	own         *feed.Log
	// down is the protocol of clients.
	down, address string
	cache         *Cache
}

func newRig(t testing.TB, up, down string) *rig {
	r := &rig{t: t, down: down, address: loopback.Address(t), own: feed.NewLog("own", feed.Filter{}, feed.Options{})}
	r.authorities = must(ca.OpenAuthorities(filepath.Join(t.TempDir(), "ca"), "pentad.test", 24*time.Hour))
	files := r.issue(identity.RoleWorkload, "upstream")
	r.upstream = upstreamtest.New(t, files)
	r.config = Config{
		Servers: Servers{{
			Name: "old", Address: loopback.Address(t), Allow: []string{"127.0.0.1/32"}, Protocol: up, TLS: TLS{CA: files.CA}, Prefix: prefix,
			Keys: []Rule{{Workload: "(.+)/.+", Key: "$1"}},
		}},
		Dir: t.TempDir(), Identity: must(identity.Load(r.issue(identity.RoleRelay, "vm/relay-1"))),
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), wait: time.Hour,
	}
	must(r.own.Begin(1, nil))
	r.setOwn(cluster("own", "1"))
	return r
}

// eachCombination runs a test with both protocols on both sides of the relay.
func eachCombination(t *testing.T, test func(*testing.T, *rig)) {
	t.Parallel()
	for _, up := range []string{SotW, Delta} {
		for _, down := range []string{SotW, Delta} {
			t.Run(up+" to "+down, func(t *testing.T) {
				t.Parallel()
				test(t, newRig(t, up, down))
			})
		}
	}
}

func (r *rig) issue(role identity.Role, name string) identity.Files {
	dir := r.t.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	id := identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}
	return must(files, r.authorities.Issue(ca.Request{ID: id, Hosts: []string{"127.0.0.1"}, Validity: time.Hour}, files))
}

func (r *rig) setOwn(resources ...proto.Message) {
	for _, m := range resources {
		packed := upstreamtest.Pack(m)
		must(r.own.Commit(feed.Change{Kind: packed.GetTypeUrl(), Key: must(decode(packed.GetTypeUrl(), packed)), Value: must(proto.Marshal(packed))}))
	}
}

func (r *rig) startUpstream() (stop func()) {
	return r.upstream.Serve(loopback.Listen(r.t, r.config.Servers[0].Address))
}

func (r *rig) startRelay() (stop func()) {
	cache := must(New(r.config))
	xds := must(serve.New(serve.Config{View: serve.View{Class: "test", Resources: r.own}, Supplement: cache.Supplement, Drain: time.Millisecond}))
	rpc := grpc.NewServer(append(serve.ServerOptions(), r.config.Identity.ServerOptions(identity.RoleWorkload)...)...)
	xds.Register(rpc)
	listener := loopback.Listen(r.t, r.address)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = rpc.Serve(listener) })
	for _, run := range []func(context.Context) error{cache.Run, xds.Run} {
		running.Go(func() {
			if err := run(ctx); err != nil {
				r.t.Error(err)
			}
		})
	}
	r.cache, stop = cache, func() {
		rpc.Stop()
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

// reports waits until the status has a problem that contains text, or with an empty text until it has none.
func (r *rig) reports(text string) {
	r.t.Helper()
	until(r.t, "problems", text, func() string {
		all := strings.Join(r.cache.Status()[0].Problems, "\n")
		if text != "" && strings.Contains(all, text) {
			return text
		}
		return all
	})
}

// hasKeys waits for the keys in the status, each as KEY:STREAMS:RESOURCES.
func (r *rig) hasKeys(want string) {
	r.t.Helper()
	until(r.t, "keys", want, func() string {
		var keys []string
		for _, k := range r.cache.Status()[0].Keys {
			keys = append(keys, fmt.Sprintf("%s:%d:%d", k.Key, k.Streams, k.Resources))
		}
		return strings.Join(keys, " ")
	})
}

// client is the stream of a data plane. It claims to be the node "blue", which must not matter.
type client struct {
	t     testing.TB
	wire  wire
	close func()
	// requests contains the last request of each type. clusters contains the text of each cluster, or "absent".
	requests map[string]request
	clusters map[string]string
}

func (r *rig) connect(workload string) *client {
	source := must(identity.Load(r.issue(identity.RoleWorkload, workload)))
	conn := must(peering.Dial(r.address, source.Client(identity.RoleRelay), nil, grpc.WithDefaultCallOptions(grpc.WaitForReady(true))))
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	c := &client{t: r.t, wire: must(openWire(ctx, conn, r.down)), requests: map[string]request{}, clusters: map[string]string{}, close: func() {
		cancel()
		_ = conn.Close()
	}}
	r.t.Cleanup(c.close)
	return c
}

// request requests sorted names, or without any the wildcard.
func (c *client) request(typeURL string, names ...string) *client {
	last := c.requests[typeURL]
	c.requests[typeURL] = request{
		node: &corev3.Node{Id: "blue", Cluster: "blue"}, typeURL: typeURL, names: names, before: last.names, nonce: last.nonce,
		cached: slices.Collect(maps.Keys(c.clusters)),
	}
	return must(c, c.wire.send(c.requests[typeURL]))
}

func (c *client) watch(clusters ...string) *client { return c.request(serve.ClusterType, clusters...) }

// next receives and acknowledges one response.
func (c *client) next() answer {
	c.t.Helper()
	a, err := c.wire.receive("")
	if err != nil {
		c.t.Fatalf("the client has %q: %v", c, err)
	}
	ack := c.requests[a.typeURL]
	ack.before, ack.cached, ack.version, ack.nonce, ack.replies = ack.names, nil, a.version, a.nonce, true
	c.requests[a.typeURL] = must(ack, c.wire.send(ack))
	if a.typeURL != serve.ClusterType {
		return a
	}
	if a.whole {
		a.absent = slices.AppendSeq(a.absent, maps.Keys(c.clusters))
	}
	for _, name := range a.absent {
		c.clusters[name] = "absent"
	}
	for _, r := range a.resources {
		c.clusters[r.name] = unpack(r.body, &clusterv3.Cluster{}).GetAltStatName()
	}
	return a
}

func (c *client) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(c.clusters)) {
		all = append(all, name+"="+c.clusters[name])
	}
	return strings.Join(all, " ")
}

// gets receives responses until the client has these clusters. On the way, each cluster must be as before, or as wanted.
func (c *client) gets(want string) *client {
	c.t.Helper()
	allowed := strings.Fields(c.String() + " " + want)
	for c.String() != want {
		c.next()
		for got := range strings.FieldsSeq(c.String()) {
			if !slices.Contains(allowed, got) {
				c.t.Fatalf("got %s on the way to %q", got, want)
			}
		}
	}
	return c
}
