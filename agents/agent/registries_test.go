package agent

import (
	"context"
	"errors"
	"sync"
	"testing"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

// add adds a source to the running agent, and returns a function that stops the source.
func (m *member) add(name string, s source.Source) (stop func()) {
	m.t.Helper()
	<-m.agent.Begun()
	run, err := m.agent.AddSource(name, s)
	check(m.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	m.t.Cleanup(stop)
	return stop
}

func withRegistries(t *testing.T, relay *holder) *member {
	m := newMember(t, nil, relay)
	m.config.Sources, m.config.Registries = nil, true
	return m
}

func TestASourceIsAddedReplacedAndRemovedAtRunTime(t *testing.T) {
	relay, first, second := newHolder(t, "relay"), newScript(), newScript()
	m := withRegistries(t, relay)
	m.start()
	stop := m.add("vms", first)
	check(t, m.agent.Ready(), first.replace("orders"), relay.shows("orders"))
	incarnation := m.position().Incarnation

	stop()
	stop = m.add("vms", second)
	if l, _ := m.agent.set.Get(vms); l.Len() != 1 {
		t.Errorf("the feed has %d records before the new source has answered, want 1", l.Len())
	}
	check(t, second.replace("assets"), relay.shows("assets"))

	stop()
	m.agent.RemoveSource("vms")
	check(t, relay.shows(), relay.until("end of the report", func() bool { return relay.report().GetSource() == "" }))

	m.add("vms", first)
	check(t, first.replace("orders"), relay.shows("orders"))
	if got := m.position().Incarnation; got != incarnation {
		t.Errorf("the feed has incarnation %d, want still %d", got, incarnation)
	}
}

// No server and no relay answers here, so a source that asks them gets an error.
func TestOnlyARegistryFromBeforeTheStartAsksForItsLastContent(t *testing.T) {
	m := newMember(t, nil)
	m.config.Sources, m.config.Registries = nil, true
	m.start()
	last := func(name string) error {
		s := newScript()
		m.add(name, s)
		return s.do(func(out source.Sink) error { _, err := out.Last(t.Context()); return err })
	}
	if err := last("before"); !errors.Is(err, errNoCopy) {
		t.Errorf("got %v, want %v", err, errNoCopy)
	}
	m.agent.RegistriesKnown()
	check(t, last("after"))
}

func TestARegistryCannotTakeTheNameOfAConfiguredSource(t *testing.T) {
	relay, s := newHolder(t, "relay"), newScript()
	m := newMember(t, s, relay)
	m.start()
	check(t, s.replace("orders"))
	if _, err := m.agent.AddSource("vms", newScript()); !says(err, `a source called "vms"`) {
		t.Errorf("got %v, want an error about the name", err)
	}
	m.agent.RemoveSource("vms")
	check(t, s.apply(changes("assets")...), relay.shows("assets", "orders"))
}

// keepsFeedsUntilItKnows restarts an agent that had a Registry, and returns an error if the agent empties that feed too early.
func keepsFeedsUntilItKnows(t *testing.T, broken breakage) error {
	relay, s := newHolder(t, "relay"), newScript()
	m := withRegistries(t, relay)
	m.start()
	stop := m.add("vms", s)
	check(t, s.replace("orders"), relay.shows("orders"))
	stop()
	m.stop()

	m.broken = broken
	m.start()
	<-m.agent.Begun()
	m.agent.retire()
	if m.agent.writerOf(vms) != nil {
		return errors.New("the agent emptied a feed before it knew its Registries")
	}
	unknown := func() bool {
		record, _ := m.agent.reports.log.Get(model.KindAgent, model.AgentKey)
		agent, err := model.DecodeAgent(record.Key, record.Value)
		check(t, err)
		return agent.GetRegistriesUnknown()
	}
	before := unknown()
	m.agent.RegistriesKnown()
	if !before || unknown() {
		t.Errorf("registries_unknown is %v at first and %v later, want true and false", before, unknown())
	}
	return relay.shows()
}

func TestNoFeedIsEmptiedBeforeTheRegistriesAreKnown(t *testing.T) {
	check(t, keepsFeedsUntilItKnows(t, breakage{}))
}

func TestPlantedEarlyRetirementIsFound(t *testing.T) {
	suite.Planted(t)
	if err := keepsFeedsUntilItKnows(t, breakage{retireUnknown: true}); !says(err, "before it knew") {
		t.Errorf("got %v, want the bug to be found", err)
	}
}
