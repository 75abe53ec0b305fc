package writer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const self = "estate/a1-vm/old"

// memory is a registry whose requests take simulated time. The conformance suite runs the Writer with real servers.
type memory struct {
	renewEvery time.Duration
	stateless  bool

	mu      sync.Mutex
	entries map[string]registry.Entry
	// writes has each write that has arrived.
	writes []write
	// fail returns the error for a request, or nil.
	fail  func(verb string, e registry.Entry) error
	delay func() time.Duration
}

type write struct {
	at        time.Time
	verb, key string
}

func key(e registry.Entry) string {
	owner := "native"
	if len(e.Origin) > 0 {
		owner = e.Origin[len(e.Origin)-1]
	}
	return fmt.Sprintf("%s %s:%d %s", e.Service, e.Host, e.Port, owner)
}

// do applies a request in the middle of its round trip.
func (m *memory) do(verb string, e registry.Entry, apply func()) (err error) {
	var there, back time.Duration
	m.with(func() { there, back = m.delay(), m.delay() })
	time.Sleep(there)
	m.with(func() {
		if verb != "own" && verb != "read" {
			m.writes = append(m.writes, write{time.Now(), verb, key(e)})
		}
		if m.fail != nil {
			err = m.fail(verb, e)
		}
		if err == nil {
			apply()
		}
	})
	time.Sleep(back)
	return err
}

func (m *memory) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *memory) Watch(context.Context, registry.Observer) error { panic("a Writer doesn't watch") }
func (m *memory) Close()                                         {}
func (m *memory) RenewEvery() time.Duration                      { return m.renewEvery }

func (m *memory) Stored(e registry.Entry) (registry.Entry, error) {
	if m.stateless {
		e.State = ready
	}
	return e, nil
}

func (m *memory) Read(_ context.Context, service string) (found []registry.Instance, err error) {
	err = m.do("read", registry.Entry{Service: service}, func() {
		for _, e := range m.entries {
			if e.Service == service {
				found = append(found, e.Instance)
			}
		}
	})
	return found, err
}

// Own returns all entries, because the Writer must not trust an adapter with rule 19.
func (m *memory) Own(context.Context) (found []registry.Entry, err error) {
	err = m.do("own", registry.Entry{}, func() { found = slices.Collect(maps.Values(m.entries)) })
	return found, err
}

func (m *memory) Put(_ context.Context, e registry.Entry) error {
	return m.do("put", e, func() { m.entries[key(e)], _ = m.Stored(e) })
}

func (m *memory) Renew(_ context.Context, e registry.Entry) error {
	return m.do("renew", e, func() { m.entries[key(e)] = e })
}

func (m *memory) Delete(_ context.Context, e registry.Entry) error {
	return m.do("delete", e, func() { delete(m.entries, key(e)) })
}

// world is a Writer in the cluster a1-vm, with its catalog and its registry. It lives in a bubble of testing/synctest.
type world struct {
	*testing.T
	*writertest.Catalog
	registry *memory
	spec     v1alpha1.RegistrySpec
	broken   Breakage
	paused   atomic.Bool
	writer   *Writer
	stop     func()
}

// inWorld runs a test in simulated time. The Writer doesn't run before start.
func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			T: t, Catalog: writertest.NewCatalog(t, "a1-vm", "a1-k8s", "b1-vm"), stop: func() {},
			registry: &memory{entries: map[string]registry.Entry{}, delay: func() time.Duration { return time.Millisecond }},
			spec:     v1alpha1.RegistrySpec{Export: &v1alpha1.RegistryExport{Services: []string{"*.default"}, WritesPerSecond: 100}},
		}
		defer func() { w.stop() }()
		test(w)
	})
}

// start runs a new Writer with the present spec, in place of the last one.
func (w *world) start() {
	w.stop()
	w.writer = New(Config{
		Name: "old", Estate: "estate", Cluster: "a1-vm", From: writertest.From("a1-vm"), Spec: w.spec.DeepCopy(), Catalog: w.Catalog,
		Open: func() (registry.Client, error) { return w.registry, nil }, Active: func() bool { return !w.paused.Load() }, Broken: w.broken,
	})
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := w.writer.Run(ctx); err != nil {
			w.Error(err)
		}
	})
	w.stop = func() { cancel(); running.Wait() }
}

// set makes a source export a service in the namespace default.
func (w *world) set(from, name string, addresses ...string) {
	w.Export(from, writertest.Service{Name: name + ".default", Endpoints: writertest.Endpoints(addresses...)})
}

// services returns the services s<from> to s<to-1>, each with one endpoint, or withdrawn.
func services(from, to int, exported bool) (all []writertest.Service) {
	for i := from; i < to; i++ {
		s := writertest.Service{Name: fmt.Sprintf("s%d.default", i)}
		if exported {
			s.Endpoints = writertest.Endpoints("10.0.0.1:80")
		}
		all = append(all, s)
	}
	return all
}

// own describes the Writer's entries.
func (w *world) own() (all []string) {
	w.registry.with(func() {
		for k, e := range w.registry.entries {
			if text, ok := strings.CutSuffix(k, " "+self); ok {
				all = append(all, text+map[modelpb.EndpointState]string{draining: " draining", unhealthy: " unhealthy"}[e.State])
			}
		}
	})
	slices.Sort(all)
	return all
}

// expect checks the Writer's entries after some time.
func (w *world) expect(after time.Duration, want ...string) {
	w.Helper()
	time.Sleep(after)
	if got := w.own(); !slices.Equal(got, want) {
		w.Fatalf("got the entries %q, want %q; the status is %+v", got, want, w.writer.Status())
	}
}

// expectState checks the state and the number of entries after some time.
func (w *world) expectState(after time.Duration, state string, entries int) Status {
	w.Helper()
	time.Sleep(after)
	s := w.writer.Status()
	if got := len(w.own()); s.State.String() != "REGISTRY_STATE_"+state || got != entries {
		w.Fatalf("got %d entries and the status %+v, want %d entries and the state %s", got, s, entries, state)
	}
	return s
}

// writes returns the writes since the last call.
func (w *world) writes() (all []write) {
	w.registry.with(func() { all, w.registry.writes = w.registry.writes, nil })
	return all
}

// busiest returns the most writes in any second.
func busiest(writes []write) (most int) {
	first := 0
	for i, w := range writes {
		for w.at.Sub(writes[first].at) >= time.Second {
			first++
		}
		most = max(most, i-first+1)
	}
	return most
}
