package conformance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
)

// Run runs the whole suite. It starts one server, and runs the checks one after another. Each check has its own services.
func Run(t *testing.T, adapter registry.Adapter, start func(t *testing.T) Server) {
	server := start(t)
	t.Run("source", func(t *testing.T) { RunSource(t, adapter, server) })
	t.Run("sink", func(t *testing.T) { RunSink(t, adapter, server) })
}

// RunSource runs the checks of an adapter as a source. It leaves out the checks that don't apply to the server.
func RunSource(t *testing.T, adapter registry.Adapter, server Server) {
	for i, check := range sourceChecks() {
		if check.applies != nil && !check.applies(server) {
			continue
		}
		t.Run(check.name, func(t *testing.T) {
			s := NewScene(t, adapter, server)
			s.prefix = fmt.Sprintf("source%d", i)
			check.run(s)
		})
	}
}

// sourceBug is a violation of a rule, in the reader or in the adapter, and the check that must find it.
type sourceBug struct {
	name, foundBy string
	// shows is a part of the violation's text. Without it, a wait that ends for another reason would count as a find.
	shows  string
	faults reader.Faults
	// spoil wraps the adapter's client. It may be nil.
	spoil func(registry.Client) registry.Client
}

// RunPlantedSource plants bugs in the reader and around the adapter, and fails unless the suite finds each one. It needs the build tag planted.
func RunPlantedSource(t *testing.T, adapter registry.Adapter, server Server) {
	checks := map[string]sourceCheck{}
	for _, check := range sourceChecks() {
		checks[check.name] = check
	}
	for i, bug := range sourceBugs() {
		check := checks[bug.foundBy]
		if check.applies != nil && !check.applies(server) {
			continue
		}
		t.Run(bug.name, func(t *testing.T) {
			s := NewScene(t, bug.plantIn(adapter), server)
			s.prefix, s.faults, s.Patience = fmt.Sprintf("sourcebug%d", i), bug.faults, s.grace()+2*time.Second
			found := s.violationOf(check)
			if found != "" && !strings.Contains(found, bug.shows) { // the machine may be too slow for the short waits
				s.Stop()
				s = NewScene(t, bug.plantIn(adapter), server)
				s.prefix, s.faults = fmt.Sprintf("sourcebug%dslow", i), bug.faults
				found = s.violationOf(check)
			}
			if !strings.Contains(found, bug.shows) {
				t.Fatalf("the check %q gave %q, want a violation with %q", check.name, found, bug.shows)
			}
			t.Logf("%s: %s", check.name, found)
		})
	}
}

func (b sourceBug) plantIn(adapter registry.Adapter) registry.Adapter {
	if open := adapter.Open; b.spoil != nil {
		adapter.Open = func(c registry.Connection) (registry.Client, error) {
			client, err := open(c)
			if err != nil {
				return nil, err
			}
			return b.spoil(client), nil
		}
	}
	return adapter
}

// violationOf runs a check, and returns the first violation instead of failing the test.
func (s *Scene) violationOf(check sourceCheck) (found string) {
	type stop struct{}
	s.fatal = func(args ...any) {
		found, _, _ = strings.Cut(fmt.Sprint(args...), "\n")
		panic(stop{})
	}
	defer func() {
		if cause := recover(); cause != nil && cause != (stop{}) {
			panic(cause)
		}
	}()
	check.run(s)
	return ""
}
