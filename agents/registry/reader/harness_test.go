package reader_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

const grace = time.Minute

type services = map[string][]registry.Instance

// script is a client whose answers a test gives by hand. The conformance suite has the real ones.
type script struct {
	// watches passes on the observer of each call of Watch. An error in fail ends the call.
	watches chan registry.Observer
	fail    chan error

	mu      sync.Mutex
	truth   services
	readErr error
	reads   int
	closed  bool
}

func newScript() *script {
	return &script{watches: make(chan registry.Observer), fail: make(chan error)}
}

func (s *script) Watch(ctx context.Context, out registry.Observer) error {
	for watches := s.watches; ; watches = nil {
		select {
		case watches <- out:
		case err := <-s.fail:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *script) Read(_ context.Context, service string) ([]registry.Instance, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	return s.truth[service], s.readErr
}

func (s *script) Close() { s.locked(func() { s.closed = true }) }

func (s *script) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// harness runs a reader in simulated time.
type harness struct {
	t      *testing.T
	cfg    reader.Config
	feed   *conformance.Recorder
	sink   source.Sink
	reader *reader.Reader
	client *script
	// out is the observer of the last connection.
	out  registry.Observer
	stop func()
	// wrong has the failed expectations.
	wrong []string
}

func config() reader.Config {
	return reader.Config{Name: "old", Estate: "here", Cluster: "east", Grace: grace, Spec: &v1alpha1.RegistrySpec{
		Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: "east"}}},
	}}
}

// play runs a scenario, and returns its failed expectations.
func play(t *testing.T, faults reader.Faults, scenario func(*harness)) (wrong []string) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, cfg: config(), feed: &conformance.Recorder{}, stop: func() {}}
		h.cfg.Faults, h.sink = faults, h.feed
		defer func() { h.stop(); wrong = h.wrong }()
		scenario(h)
	})
	return wrong
}

// start starts a new reader.
func (h *harness) start() {
	h.stop()
	h.client = newScript()
	h.cfg.Open = func() (registry.Client, error) { return h.client, nil }
	h.run()
}

func (h *harness) run() {
	r, err := reader.New(h.cfg)
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := r.Run(ctx, h.sink); err != nil {
			h.t.Error(err)
		}
	})
	h.reader, h.stop = r, func() { cancel(); running.Wait() }
}

// connect gives the first answer of the next watch.
func (h *harness) connect(all services, complete bool) {
	h.out = <-h.client.watches
	h.out.Whole(all, complete)
	synctest.Wait()
}

// begin starts a reader, and lets the grace of its first connection pass.
func (h *harness) begin(all services) {
	h.start()
	h.connect(all, true)
	time.Sleep(grace + time.Second)
}

func (h *harness) lose() {
	h.client.fail <- fmt.Errorf("a test: %w", source.ErrLost)
	synctest.Wait()
}

func (h *harness) expect(good bool, format string, args ...any) {
	if !good {
		h.wrong = append(h.wrong, fmt.Sprintf(format, args...))
	}
}

// want expects the instances with these numbers in a service of the namespace default.
func (h *harness) want(service string, numbers ...int) {
	synctest.Wait()
	var want []string
	for _, i := range instances(numbers...) {
		want = append(want, conformance.Address(i))
	}
	slices.Sort(want)
	got := slices.Sorted(maps.Keys(h.feed.Endpoints(service + ".default")))
	h.expect(slices.Equal(got, want), "at %s, %s has %v, want %v", time.Now().UTC().Format(time.TimeOnly), service, got, want)
}

func (h *harness) endpoint(service string, n int) conformance.Endpoint {
	synctest.Wait()
	return h.feed.Endpoints(service + ".default")[conformance.Address(instance(n))]
}

func (h *harness) wantProblem(lost bool, text string) {
	synctest.Wait()
	err := h.feed.LastProblem()
	h.expect(errors.Is(err, source.ErrLost) == lost && (err == nil) == (text == "") && strings.Contains(fmt.Sprint(err), text),
		"got the problem %v, want %q, lost: %v", err, text, lost)
}

func instance(n int) registry.Instance {
	return registry.Instance{ID: fmt.Sprint("id-", n), Host: fmt.Sprintf("127.1.%d.%d", n/250, n%250+1), Port: 9000}
}

func instances(numbers ...int) (all []registry.Instance) {
	for _, n := range numbers {
		all = append(all, instance(n))
	}
	return all
}

func with(n int, change func(*registry.Instance)) registry.Instance {
	i := instance(n)
	change(&i)
	return i
}

// forgetful is a sink whose servers don't answer at the start.
type forgetful struct{ source.Sink }

func (forgetful) Last(context.Context) ([]*feed.Record, error) {
	return nil, errors.New("no server answers")
}

// gated is a sink that counts the calls of Apply, and lets each wait until the gate is closed.
type gated struct {
	source.Sink
	gate    chan struct{}
	applied int
}

func (g *gated) Apply(changes []feed.Change) error {
	<-g.gate
	g.applied++
	return g.Sink.Apply(changes)
}
