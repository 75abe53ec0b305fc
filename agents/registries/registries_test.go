package registries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

// agentReport returns a record of the agent's reports, or nil.
func (m *member) agentReport(kind, key string) []byte {
	log, _ := m.agent.Feeds().Get(model.ReportsFeed(cluster))
	if record, ok := log.Get(kind, key); ok {
		return record.Value
	}
	return nil
}

func (m *member) knowsRegistries() any {
	agent, err := model.DecodeAgent(model.AgentKey, m.agentReport(model.KindAgent, model.AgentKey))
	check(m, err)
	return !agent.GetRegistriesUnknown()
}

func TestARegistryIsAddedChangedAndRemoved(t *testing.T) {
	m := newMember(t)
	m.start()
	m.declare(imported("old"), imported("theirs", func(s *v1alpha1.RegistrySpec) { s.Import.Clusters[0].Name = "b1-vm" }))
	m.feeds("old", "orders.default")
	m.imports("old", "Synced")

	cutover := imported("old", func(s *v1alpha1.RegistrySpec) { s.Cutover = &v1alpha1.RegistryCutover{Percent: 5} })
	cutover.Generation = 7
	m.declare(cutover)
	m.until("7", func() any {
		report, _ := model.DecodeRegistryReport("old", m.agentReport(model.KindRegistryReport, "old"))
		return report.GetGeneration()
	})
	if got := read(m.memory, func() int { return m.memory.opened }); got != 1 {
		t.Errorf("%d clients were opened, want 1: neither a cutover nor another cluster's Registry needs one", got)
	}

	m.declare(imported("old", func(s *v1alpha1.RegistrySpec) { s.Names.Template = "{name}.shop" }))
	m.feeds("old", "orders.shop")

	m.declare()
	m.feeds("old")
	m.until("true", func() any { return m.agentReport(model.KindRegistryReport, "old") == nil })
	m.declare(imported("old"))
	m.feeds("old", "orders.default")
}

func TestAnAgentStartsItsRegistriesWithoutAServer(t *testing.T) {
	m := newMember(t)
	m.start()
	m.declare(imported("old"))
	m.feeds("old", "orders.default")
	m.stop()

	m.start()
	m.feeds("old", "orders.default")
	if m.knowsRegistries() == true {
		t.Error("the agent says that it knows all Registries, but no server has answered")
	}
	m.declare(imported("old"))
	m.until("true", m.knowsRegistries)
}

// survivesARestart returns an error if a saved Registry is missing after a restart, or after an answer of a server that is behind.
func survivesARestart(t *testing.T, broken breakage) error {
	cfg := &newMember(t).cfg
	openDeclared(cfg).apply(whole(t, 5, imported("old")))
	cfg.broken = broken
	d := openDeclared(cfg)
	if d.inForce["old"] == nil {
		return errors.New("the Registry is missing after the restart")
	}
	if d.apply(whole(t, 4)) || d.inForce["old"] == nil {
		return errors.New("a server that is behind has removed the Registry")
	}
	if !d.apply(whole(t, 6)) || len(openDeclared(cfg).inForce) > 0 {
		t.Error("a later removal is not saved")
	}
	return nil
}

func TestAServerThatIsBehindRemovesNoRegistry(t *testing.T) {
	check(t, survivesARestart(t, breakage{}))
}

func TestPlantedLossesOfRegistriesAreFound(t *testing.T) {
	suite.Planted(t)
	for _, broken := range []breakage{{forget: true}, {followBehind: true}} {
		if survivesARestart(t, broken) == nil {
			t.Errorf("%+v is not found", broken)
		}
	}
}

func TestADamagedOrOversizedFileIsNotUsed(t *testing.T) {
	cfg := &newMember(t).cfg
	check(t, os.WriteFile(cfg.File, []byte(`{"registries": {"old": `), 0o600))
	d := openDeclared(cfg)
	if d.apply(whole(t, 1, imported("old"))); len(openDeclared(cfg).inForce) != 1 {
		t.Error("the damaged file is not replaced")
	}
	cfg.MaxSaved = 10
	if d.apply(whole(t, 2, imported("new"))); len(d.inForce) != 1 || len(openDeclared(cfg).inForce) != 0 {
		t.Error("want the Registry in force, and no outdated file")
	}
}

func TestBrokenRegistriesHarmNoOther(t *testing.T) {
	m := newMember(t)
	m.sources = map[string]source.Source{"static": sourceFunc(func(ctx context.Context, out source.Sink) error {
		check(t, out.Replace(nil))
		<-ctx.Done()
		return nil
	})}
	m.start()
	defer close(m.memory.release)
	m.offer("192.0.2.7:80")
	broken := []*v1alpha1.Registry{
		imported("panics", exports), imported("static"),
		imported("unknown", exports, func(s *v1alpha1.RegistrySpec) { s.Type = "Future" }),
		imported("invalid", func(s *v1alpha1.RegistrySpec) { s.Addresses = nil }),
	}
	m.declare(append(broken, imported("hangs"))...)
	m.imports("panics", "Failed the adapter has a bug")
	m.exports("panics", "has a bug")
	m.imports("static", `Failed the agent's configuration has a source called "static"`)
	m.imports("unknown", `Failed spec.type: this agent has no adapter for "Future"`)
	m.exports("unknown", "Failed spec.type")
	m.imports("invalid", "Failed spec.addresses")

	m.declare(append(broken, imported("good", exports))...) // the removal of "hangs" never ends
	m.feeds("good", "orders.default")
	m.written(1, "")
	m.until("<nil>", func() any { return m.agent.Ready() })
}

func TestOldCredentialsWorkUntilTheNewOnesDo(t *testing.T) {
	m := newMember(t)
	m.memory.tokens = []string{"first"}
	m.start()
	m.offer("192.0.2.7:80")
	m.declare(imported("old", exports, func(s *v1alpha1.RegistrySpec) { s.Credentials, s.TLS = "consul", true }))
	m.imports("old", `Failed spec.credentials: the agent's configuration has no credentials called "consul"`)
	m.exports("old", "Failed spec.credentials")

	m.write("token", "first\n")
	m.write("registries.yaml", "credentials: [{name: consul, addresses: ['old.test:8500'], tokenFile: token}]")
	m.imports("old", "Synced")
	m.exports("old", "Synced")
	m.written(1, "first")

	m.write("token", "second\n")
	m.imports("old", "the new credentials are not in use yet: the token is refused")
	m.exports("old", "the new credentials are not in use yet: the token is refused")
	m.offer("192.0.2.7:80", "192.0.2.8:80")
	m.written(2, "first")

	read(m.memory, func() any { m.memory.tokens = []string{"second"}; return nil })
	m.imports("old", "Synced")
	m.offer("192.0.2.7:80", "192.0.2.8:80", "192.0.2.9:80")
	m.written(3, "second")
	m.exports("old", "Synced")
}

func TestOnlyTheActiveReplicaWrites(t *testing.T) {
	m := newMember(t)
	var active atomic.Bool
	var asked atomic.Int32
	m.cfg.Active = func() bool { asked.Add(1); return active.Load() }
	m.start()
	m.offer("192.0.2.7:80")
	m.declare(imported("old", exports))
	m.until("true", func() any { return asked.Load() > 5 })
	if got := read(m.memory, func() int { return len(m.memory.entries) }); got > 0 {
		t.Fatalf("an inactive replica has written %d entries", got)
	}
	active.Store(true)
	m.written(1, "")
}

func TestMetricsShowEachDirectionUntilItsRegistryIsRemoved(t *testing.T) {
	m, metrics := newMember(t), prometheus.NewRegistry()
	m.start()
	metrics.MustRegister(m.manager.Collector())
	gathered := func() any {
		families, err := metrics.Gather()
		check(t, err)
		var series []string
		for _, family := range families {
			for _, metric := range family.GetMetric() {
				text := family.GetName()
				for _, label := range metric.GetLabel() {
					text += " " + label.GetValue()
				}
				series = append(series, fmt.Sprint(text, " ", metric.GetGauge().GetValue()))
			}
		}
		return series
	}
	m.offer("192.0.2.7:80", "192.0.2.8:80")
	m.declare(imported("old", exports, func(s *v1alpha1.RegistrySpec) { s.Import.Services = []string{"order"} }))
	m.imports("old", `Empty spec.import.services: no service matches "order", and the registry has "orders"`)
	for _, want := range []string{"state import old Empty 1", "state export old Synced 1", "exported_entries old 2", "pending_writes old 0", "left_out old 0"} {
		m.until("pentad_agent_registry_"+want, gathered)
	}
	m.declare()
	m.until("[]", gathered)
}
