package instance

import (
	"errors"
	"testing"
	"time"
)

func TestWhenAnInstanceIsReadyAndWhenItServes(t *testing.T) {
	var s state
	now, refused := time.Now(), errors.New("connection refused")
	fail := func() { s.checked(refused, false, now) }
	pass := func() { s.checked(nil, false, now) }

	for _, step := range []struct {
		name          string
		do            func()
		ready, serves bool
	}{
		{"before the first map", func() {}, false, false},
		{"started at once", func() { s.start(now) }, false, false},
		{"healthy", pass, true, true},
		{"after two failed checks", func() { fail(); fail() }, true, true},
		{"after the third", fail, false, true},
		{"healthy again", pass, true, true},
		{"in a freeze", func() { s.paused = true }, true, false},
		{"a standby", func() { s.wait("") }, true, false},
		{"started after a move", func() { s.start(now); fail() }, true, false},
		{"too long without its store", func() { now = now.Add(startsWithin + 1); s.checked(refused, true, now) }, false, false},
		{"a standby after that", func() { s.wait("") }, true, false},
		{"too long with its store", func() { s.start(now); now = now.Add(startsWithin + 1); fail() }, false, false},
		{"a standby whose start has failed", func() { s.wait("") }, false, false},
		{"started and healthy", func() { s.start(now); pass() }, true, true},
		{"leaving", func() { s.leaving = true }, false, true},
	} {
		step.do()
		if ready, serves := s.healthy(now), s.serving(); (ready == nil) != step.ready || (serves == nil) != step.serves {
			t.Errorf("%s: got %v and %v, want ready %t and serving %t", step.name, ready, serves, step.ready, step.serves)
		}
	}
}

// usedStore is a Store to which a client has connected.
type usedStore struct {
	Store
	forgotten bool
}

func (s *usedStore) Used() bool { return !s.forgotten }

func (s *usedStore) Forget() { s.forgotten = true }

func TestEachStartOfAProgramMustUseItsStoreAgain(t *testing.T) {
	i := New(Config{Dir: t.TempDir(), Stores: map[string]Store{"db": &usedStore{}}})
	i.now.phase = waiting
	i.Wait("")

	i.now.phase = serving
	if got := i.UnusedStore(); got != "db" {
		t.Errorf("got the unused store %q, want db", got)
	}
}
