package registries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/outbound"
)

const (
	cluster = "a1-vm"
	// soon is the longest wait for an event that takes milliseconds, because the machine may be busy.
	soon = time.Minute
)

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// memory is a registry in memory with one instance of the service orders. Its clients never dial. The host in a spec's address says how
// they behave: the hosts panics and hangs do that.
type memory struct {
	// release ends the clients that hang.
	release chan struct{}

	mu sync.Mutex
	// tokens are the accepted ones, and used is the token of the last write.
	tokens  []string
	used    string
	opened  int
	entries map[string]registry.Entry
}

type memoryClient struct {
	*memory
	registry.Connection
}

func (m *memory) open(c registry.Connection) (registry.Client, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.opened++
	return memoryClient{m, c}, nil
}

// do calls f under the lock, if the client's token is accepted.
func (c memoryClient) do(f func()) error {
	switch host, _, _ := strings.Cut(c.Spec.Addresses[0], "."); host {
	case "panics":
		panic("a bug")
	case "hangs":
		<-c.release
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.tokens, c.Credentials.Token) {
		return errors.New("the token is refused")
	}
	f()
	return nil
}

func (c memoryClient) Watch(ctx context.Context, out registry.Observer) error {
	instances, err := c.Read(ctx, "orders")
	if err != nil {
		return err
	}
	out.Whole(map[string][]registry.Instance{"orders": instances}, true)
	<-ctx.Done()
	return nil
}

func (c memoryClient) Read(_ context.Context, service string) (instances []registry.Instance, err error) {
	err = c.do(func() {
		if service == "orders" {
			instances = []registry.Instance{{ID: "1", Host: "192.0.2.1", Port: 80}}
		}
	})
	return instances, err
}

func (c memoryClient) Own(context.Context) (entries []registry.Entry, err error) {
	err = c.do(func() { entries = slices.Collect(maps.Values(c.entries)) })
	return entries, err
}

func (c memoryClient) Put(_ context.Context, e registry.Entry) error {
	return c.do(func() { c.entries[e.Host], c.used = e, c.Credentials.Token })
}

func (c memoryClient) Delete(_ context.Context, e registry.Entry) error {
	return c.do(func() { delete(c.entries, e.Host) })
}

func (memoryClient) Close() {}

// read returns the result of f, which may read the fields.
func read[T any](m *memory, f func() T) T {
	m.mu.Lock()
	defer m.mu.Unlock()
	return f()
}

// intentOf passes the batches of a test to a Manager.
type intentOf chan feed.Batch

func (i intentOf) Read(ctx context.Context, take func(feed.Batch)) {
	for {
		select {
		case <-ctx.Done():
			return
		case batch := <-i:
			take(batch)
		}
	}
}

// member is a real agent with a Manager. No server answers it.
type member struct {
	*testing.T
	cfg     Config
	dir     string
	sources map[string]source.Source
	memory  *memory
	catalog *writertest.Catalog
	intent  intentOf
	seq     uint64

	agent   *agent.Agent
	manager *Manager
	stop    func()
}

func newMember(t *testing.T) *member {
	m := &member{
		T: t, dir: t.TempDir(), intent: make(intentOf), catalog: writertest.NewCatalog(t, cluster),
		memory: &memory{release: make(chan struct{}), tokens: []string{""}, entries: map[string]registry.Entry{}},
	}
	m.cfg = Config{
		Estate: "test", Cluster: cluster, From: writertest.From(cluster),
		File: filepath.Join(m.dir, "registries.json"), SettingsFile: filepath.Join(m.dir, "registries.yaml"),
		Adapters: []registry.Adapter{{Type: v1alpha1.RegistryConsul, Open: m.memory.open}},
		Intent:   m.intent, Catalog: m.catalog, Network: &outbound.Network{}, Pace: 50, Log: slog.New(slog.DiscardHandler),
	}
	return m
}

func (m *member) start() {
	var err error
	m.agent, err = agent.New(agent.Config{
		Cluster: cluster, DataDir: filepath.Join(m.dir, "agent"), Sources: m.sources, Registries: true, Log: m.cfg.Log,
		Servers: []feed.Peer{{Name: "nobody", Address: loopback.Address(m)}},
	})
	check(m, err)
	m.cfg.Agent = m.agent
	m.manager, err = New(m.cfg)
	check(m, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{m.agent.Run, m.manager.Run} {
		running.Go(func() {
			if err := run(ctx); err != nil {
				m.Error(err)
			}
		})
	}
	m.stop = func() { cancel(); running.Wait() }
	m.Cleanup(m.stop)
}

// imported returns a Registry that the cluster imports.
func imported(name string, edits ...func(*v1alpha1.RegistrySpec)) *v1alpha1.Registry {
	r := &v1alpha1.Registry{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.RegistrySpec{
		Type: v1alpha1.RegistryConsul, Addresses: []string{name + ".test:8500"},
		Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: cluster}}},
	}}
	for _, edit := range edits {
		edit(&r.Spec)
	}
	v1alpha1.DefaultRegistry(r)
	return r
}

func exports(s *v1alpha1.RegistrySpec) {
	s.Export = &v1alpha1.RegistryExport{Cluster: cluster, Services: []string{"*"}}
}

// whole returns a batch of the intent with exactly these Registries.
func whole(t testing.TB, seq uint64, registries ...*v1alpha1.Registry) feed.Batch {
	batch := feed.Batch{Reset: true, To: feed.Position{Incarnation: 1, Seq: seq}}
	for _, r := range registries {
		value, err := json.Marshal(r)
		check(t, err)
		batch.Records = append(batch.Records, &feed.Record{Kind: v1alpha1.KindRegistry, Key: r.Name, Value: value})
	}
	return batch
}

// declare makes these Registries the only ones.
func (m *member) declare(registries ...*v1alpha1.Registry) {
	m.seq++
	m.intent <- whole(m, m.seq, registries...)
}

// offer gives the catalog a service with these endpoints.
func (m *member) offer(addresses ...string) {
	m.catalog.Export(cluster+"/vms", writertest.Service{Name: "payments.shop", Endpoints: writertest.Endpoints(addresses...)})
}

func (m *member) write(name, content string) {
	check(m, process.ReplaceFile(filepath.Join(m.dir, name), []byte(content), 0o600))
}

// until waits until the text of get's result contains want.
func (m *member) until(want string, get func() any) {
	m.Helper()
	poll := await.Poll{Within: soon, Every: 2 * time.Millisecond}
	if !poll.True(func() bool { return strings.Contains(fmt.Sprint(get()), want) }) {
		m.Fatalf("got %v, want %q", get(), want)
	}
}

// imports and exports wait until the state of a Registry, followed by its error, contains a text.
func (m *member) imports(name, want string) {
	m.Helper()
	m.until(want, func() any { return m.manager.Status()[name].Import })
}

func (m *member) exports(name, want string) {
	m.Helper()
	m.until(want, func() any { return m.manager.Status()[name].Export })
}

// feeds waits until the feed of a Registry has exactly these services.
func (m *member) feeds(name string, want ...string) {
	m.Helper()
	m.until(fmt.Sprint(want), func() any {
		log, ok := m.agent.Feeds().Get(model.FeedID(cluster, name))
		if !ok || log.Position().IsZero() {
			return "no feed"
		}
		var services []string
		for r := range log.All() {
			if r.Kind == model.KindService {
				services = append(services, r.Key)
			}
		}
		return services
	})
}

// written waits until the registry has a number of entries, and the last write had a token.
func (m *member) written(entries int, token string) {
	m.Helper()
	m.until(fmt.Sprintf("[%d %s]", entries, token), func() any {
		return read(m.memory, func() []any { return []any{len(m.memory.entries), m.memory.used} })
	})
}
