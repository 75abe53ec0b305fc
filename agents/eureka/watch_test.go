package eureka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// model is a Eureka with one application. A test decides when its two caches are refreshed, and when it forgets its recent changes.
type model struct {
	// statuses has the status of each instance by ID. recent has the changed instances, and "" for a deleted one.
	statuses, recent map[string]string

	mu      sync.Mutex
	answers map[string][]byte
}

func (m *model) set(id, status string) {
	if _, known := m.statuses[id]; status != "" {
		m.statuses[id], m.recent[id] = status, status
	} else if known {
		delete(m.statuses, id)
		m.recent[id] = ""
	}
}

func (m *model) refresh(paths ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	count := counts{}
	for _, status := range m.statuses {
		count[status]++
	}
	type object = map[string]any
	for _, path := range paths {
		var instances []object
		for id, status := range map[string]map[string]string{pathAll: m.statuses, pathDelta: m.recent}[path] {
			instances = append(instances, object{
				"instanceId": id, "status": status, "port": object{"$": 80}, "actionType": map[bool]string{true: "DELETED", false: "ADDED"}[status == ""],
			})
		}
		m.answers[path], _ = json.Marshal(object{"applications": object{
			"apps__hashcode": count.hash(), "application": []object{{"name": "ORDERS", "instance": instances}},
		}})
	}
}

// ServeHTTP refuses a path without an answer.
func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if answer := m.answers[strings.TrimPrefix(r.URL.Path, "/eureka")]; answer != nil {
		_, _ = w.Write(answer)
	} else {
		w.WriteHeader(http.StatusForbidden)
	}
}

// states is an Observer that keeps the state of each instance by ID.
type states struct {
	of      map[string]modelpb.EndpointState
	wholes  int
	problem error
}

func (s *states) Whole(services map[string][]registry.Instance, _ bool) {
	s.of = map[string]modelpb.EndpointState{}
	s.wholes++
	for service, instances := range services {
		s.Service(service, instances)
	}
}

func (s *states) Service(service string, instances []registry.Instance) {
	for _, instance := range instances {
		s.Put(service, instance)
	}
}
func (s *states) Put(_ string, instance registry.Instance) { s.of[instance.ID] = instance.State }
func (s *states) Delete(_, id string)                      { delete(s.of, id) }
func (s *states) Problem(err error)                        { s.problem = err }

func connection(spec v1alpha1.RegistrySpec, credentials registry.Credentials) registry.Connection {
	return registry.Connection{
		Spec: &spec, Self: "estate/cluster/eureka", Credentials: credentials, Log: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
	}
}

type testingT interface {
	Context() context.Context
	Cleanup(func())
	Fatal(...any)
}

// rig is a watch of a model, without timers.
type rig struct {
	*model
	t     testingT
	watch *watch
	seen  states
}

// newRig returns a watch that has read the instances.
func newRig(t testingT, f faults, ids ...string) *rig {
	r := &rig{t: t, model: &model{statuses: map[string]string{}, recent: map[string]string{}, answers: map[string][]byte{}}}
	for _, id := range ids {
		r.statuses[id] = statusUp
	}
	r.refresh(pathAll, pathDelta)
	server := httptest.NewServer(r.model)
	t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	c, err := adapter(f).Open(connection(v1alpha1.RegistrySpec{Addresses: []string{address}}, registry.Credentials{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	r.watch = &watch{client: c.(*client), address: address}
	r.restart()
	return r
}

// restart begins a new watch, as the reader does after an error.
func (r *rig) restart() {
	r.watch = &watch{client: r.watch.client, address: r.watch.address, out: &r.seen}
	if err := r.watch.readAll(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}

// poll polls as if some time had passed.
func (r *rig) poll(passed time.Duration) error {
	r.watch.readAt, r.watch.replacedAt = r.watch.readAt.Add(-passed), r.watch.replacedAt.Add(-passed)
	return r.watch.poll(r.t.Context())
}

// catchUp refreshes the caches, polls after some time, and compares. It begins a new watch after an error.
func (r *rig) catchUp(passed time.Duration) error {
	r.refresh(pathAll, pathDelta)
	if r.poll(passed) != nil {
		r.restart()
	}
	want := map[string]modelpb.EndpointState{}
	for id, status := range r.statuses {
		want[id] = stateOf(status)
	}
	if !maps.Equal(r.seen.of, want) {
		return fmt.Errorf("got %v, want %v", r.seen.of, want)
	}
	return nil
}

// scenes each return an error if a rule is broken, and name the fault that breaks it.
var scenes = map[string]struct {
	fault faults
	play  func(*rig) error
}{
	"a missed delta is found by the hash": {faults{ignoreHash: true}, func(r *rig) error {
		r.set("c", statusUp)
		clear(r.recent)
		return r.catchUp(readAllAtMost)
	}},
	"a missed exchange with the same hash is found by reading all": {faults{neverReadAll: true}, func(r *rig) error {
		r.set("a", "")
		r.set("c", statusUp)
		clear(r.recent)
		return r.catchUp(readAllEvery)
	}},
	"a restart between two polls ends the watch and removes nothing": {faults{trustEmpty: true}, func(r *rig) error {
		clear(r.statuses)
		r.set("a", statusUp)
		r.refresh(pathAll, pathDelta)
		if err := r.poll(readAllAtMost); err == nil || len(r.seen.of) != 2 {
			return fmt.Errorf("got %v and %v, want an error and both instances", err, r.seen.of)
		}
		return nil
	}},
}

func TestWhatDeltasMissIsFound(t *testing.T) {
	for name, scene := range scenes {
		if err := scene.play(newRig(t, faults{}, "a", "b")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPlantedBugsOfTheWatchAreFound(t *testing.T) {
	suite.Planted(t)
	for name, scene := range scenes {
		if scene.play(newRig(t, scene.fault, "a", "b")) == nil {
			t.Errorf("not found: %s", name)
		}
	}
}

func TestChangesComeByDeltaAlone(t *testing.T) {
	r := newRig(t, faults{}, "a", "b")
	for _, change := range [][2]string{{"c", statusUp}, {"a", statusOutOfService}, {"b", ""}, {"b", statusDown}} {
		r.set(change[0], change[1])
		if err := r.catchUp(0); err != nil || r.seen.wholes != 1 {
			t.Fatalf("after %v: %v, with %d lists", change, err, r.seen.wholes)
		}
	}
}

func TestAnOlderListDoesNotUndoADelta(t *testing.T) {
	r := newRig(t, faults{}, "a", "b")
	r.set("a", "")
	r.refresh(pathDelta)
	if err := r.poll(readAllEvery); err != nil || r.seen.wholes != 2 || len(r.seen.of) != 1 {
		t.Errorf("got %v and %v after %d lists, want only b after 2", err, r.seen.of, r.seen.wholes)
	}
}

func TestAServerWithoutDeltasIsReadWhole(t *testing.T) {
	r := newRig(t, faults{}, "a", "b", "c", "d")
	r.set("a", "")
	r.refresh(pathAll)
	r.mu.Lock()
	delete(r.answers, pathDelta)
	r.mu.Unlock()
	if err := r.poll(readAllAtMost); err != nil || len(r.seen.of) != 3 {
		t.Errorf("got %v and %v, want three instances", err, r.seen.of)
	}
}

func TestAServerThatIsStartingCountsAsLost(t *testing.T) {
	r := newRig(t, faults{})
	r.mu.Lock()
	clear(r.answers)
	r.mu.Unlock()
	if err := r.watch.Watch(t.Context(), &r.seen); !errors.Is(err, source.ErrLost) {
		t.Errorf("got %v, want a lost server", err)
	}
}

func TestOwnOmitsADeletedEntryThatTheCacheStillHas(t *testing.T) {
	r := newRig(t, faults{})
	c := r.watch.client
	entry := registry.Entry{Service: "orders", Instance: registry.Instance{Host: "127.0.0.2", Port: 80, Origin: registry.Origin{c.conn.Self}}}
	registration, _ := c.encode(entry)
	r.mu.Lock()
	r.answers = map[string][]byte{
		pathAll: fmt.Appendf(nil, `{"applications":{"application":{"name":"ORDERS",%s}}`, registration[1:]), c.pathOf(entry): {},
	}
	r.mu.Unlock()
	for _, want := range []int{1, 0} {
		got, err := c.Own(t.Context())
		if err := errors.Join(err, c.Delete(t.Context(), entry)); err != nil || len(got) != want {
			t.Fatalf("got %v, %v, want %d entries", got, err, want)
		}
	}
}

func TestAWatchRemovesOnlyWhatWasDeletedAndCatchesUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(t, faults{}, "a", "b")
		deleted := map[string]bool{}
		t.Repeat(map[string]func(*rapid.T){
			"change": func(t *rapid.T) {
				id := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "id")
				status := rapid.SampledFrom([]string{statusUp, statusDown, statusOutOfService, ""}).Draw(t, "status")
				r.set(id, status)
				deleted[id] = deleted[id] || status == ""
			},
			"refresh": func(t *rapid.T) {
				r.refresh(rapid.SliceOfN(rapid.SampledFrom([]string{pathAll, pathDelta}), 1, 2).Draw(t, "caches")...)
			},
			"forget": func(*rapid.T) { clear(r.recent) },
			"lose": func(*rapid.T) {
				clear(r.recent)
				clear(r.statuses)
				r.refresh(pathAll, pathDelta)
			},
			"poll": func(t *rapid.T) {
				before := maps.Clone(r.seen.of)
				err := r.poll(rapid.SampledFrom([]time.Duration{0, readAllAtMost, readAllEvery}).Draw(t, "passed"))
				for id := range before {
					if _, stays := r.seen.of[id]; !stays && !deleted[id] {
						t.Fatalf("%s was removed, but never deleted", id)
					}
				}
				if err != nil {
					r.restart()
				}
			},
		})
		if err := r.catchUp(readAllEvery); err != nil {
			t.Fatal(err)
		}
	})
}
