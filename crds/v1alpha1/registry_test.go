package v1alpha1

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// oldConsul returns a valid Registry after some edits, with its defaults.
func oldConsul(edits ...func(*RegistrySpec)) *Registry {
	r := &Registry{ObjectMeta: metav1.ObjectMeta{Name: "old"}, Spec: RegistrySpec{
		Type: RegistryConsul, Addresses: []string{"consul.example.com:8500"},
		Import: &RegistryImport{Clusters: []RegistryCluster{{Name: "hz-a-vm"}}},
		Export: &RegistryExport{Cluster: "hz-a-vm", Services: []string{"*.shop"}},
	}}
	for _, edit := range edits {
		edit(&r.Spec)
	}
	DefaultRegistry(r)
	return r
}

type withRegistries struct {
	declared
	registries []*Registry
}

func (w withRegistries) Registries() iter.Seq[*Registry] { return slices.Values(w.registries) }

func TestAWrongRegistryIsRefusedWithFieldAndValue(t *testing.T) {
	expect(t, Validate(oldConsul()))
	for _, c := range []struct {
		edit func(*RegistrySpec)
		want mistake
	}{
		{func(s *RegistrySpec) { s.Type = "consul" }, mistake{"spec.type", "consul", `"Consul"`}},
		{func(s *RegistrySpec) { s.Addresses = nil }, mistake{"spec.addresses", "", "at least one"}},
		{func(s *RegistrySpec) { s.Addresses[0] = "http://a:1" }, mistake{"spec.addresses[0]", "http://a:1", "without a scheme"}},
		{func(s *RegistrySpec) { s.Addresses[0] = "a:0" }, mistake{"spec.addresses[0]", "a:0", "host:port"}},
		{func(s *RegistrySpec) { s.Addresses = make([]string, 17) }, mistake{"spec.addresses", 17, "at most 16"}},
		{func(s *RegistrySpec) { s.Credentials = "/etc/token" }, mistake{"spec.credentials", "/etc/token", "label"}},
		{func(s *RegistrySpec) { s.Import, s.Export = nil, nil }, mistake{"spec.import", "", "import, export or both"}},
		{func(s *RegistrySpec) { s.Etcd = &EtcdRegistry{} }, mistake{"spec.etcd", "", "belongs to the type Etcd"}},
		{func(s *RegistrySpec) { s.Import.Labels = []string{"a b"} }, mistake{"spec.import.labels[0]", "a b", "alphanumeric"}},
		{func(s *RegistrySpec) { s.Import.Services = []string{"a\n"} }, mistake{"spec.import.services[0]", "a\n", "control"}},
		{func(s *RegistrySpec) { s.Export.Services = nil }, mistake{"spec.export.services", "", "must name"}},
		{func(s *RegistrySpec) { s.Export.Services[0] = "Orders" }, mistake{"spec.export.services[0]", "Orders", "lower case"}},
		{func(s *RegistrySpec) { s.Export.WritesPerSecond = -1 }, mistake{"spec.export.writesPerSecond", -1, "from 1 to 10000"}},
		{func(s *RegistrySpec) { s.Names.Template = "{name}" }, mistake{"spec.names.template", "{name}", "service.namespace"}},
		{func(s *RegistrySpec) { s.Names.Template = "{name}.{name}" }, mistake{"spec.names.template", "{name}.{name}", "once"}},
		{func(s *RegistrySpec) { s.Names.Exceptions = map[string]string{"A": "a"} }, mistake{"spec.names.exceptions[A]", "a", "service.namespace"}},
		{func(s *RegistrySpec) { s.Names.Exceptions = map[string]string{"A": "a.b", "B": "a.b"} }, mistake{"spec.names.exceptions[B]", "a.b", `"A" gives`}},
		{func(s *RegistrySpec) { s.Cutover = &RegistryCutover{Percent: 101} }, mistake{"spec.cutover.percent", 101, "from 0 to 100"}},
		{func(s *RegistrySpec) { s.Import, s.Cutover = nil, &RegistryCutover{} }, mistake{"spec.cutover", "", "needs spec.import"}},
	} {
		expect(t, Validate(oldConsul(c.edit)), c.want)
	}
}

func TestNoInstanceCanBelongToTwoClusters(t *testing.T) {
	type condition = RegistryCluster
	in := func(network string) []string { return []string{network} }
	dc := func(value string) map[string]string { return map[string]string{"dc": value} }
	overlap := []mistake{{"spec.import.clusters[1]", "b", `also belong to cluster "a"`}}
	for name, c := range map[string]struct {
		a, b condition
		want []mistake
	}{
		"other networks":     {condition{Networks: in("10.1.0.0/16")}, condition{Networks: in("10.2.0.0/16")}, nil},
		"other metadata":     {condition{Networks: in("10.0.0.0/8"), Metadata: dc("a")}, condition{Metadata: dc("b")}, nil},
		"a part":             {condition{Networks: in("10.0.0.0/8")}, condition{Networks: in("10.2.0.0/16")}, overlap},
		"unrelated keys":     {condition{Metadata: dc("a")}, condition{Metadata: map[string]string{"zone": "b"}}, overlap},
		"network or dc":      {condition{Networks: in("10.1.0.0/16")}, condition{Metadata: dc("b")}, overlap},
		"no condition":       {condition{Metadata: dc("a")}, condition{}, []mistake{{"spec.import.clusters[1].networks", "", "each needs"}}},
		"address, not range": {condition{Metadata: dc("a")}, condition{Networks: in("10.1.0.1")}, []mistake{{"spec.import.clusters[1].networks[0]", "10.1.0.1", "range"}}},
	} {
		c.a.Name, c.b.Name = "a", "b"
		t.Run(name, func(t *testing.T) {
			expect(t, Validate(oldConsul(func(s *RegistrySpec) { s.Import.Clusters = []condition{c.a, c.b} })), c.want...)
		})
	}
}

func TestARegistryAndItsClustersKeepEachOther(t *testing.T) {
	d := withRegistries{estate(), []*Registry{oldConsul()}}
	expect(t, ValidateReferences(oldConsul(), nil, d))
	moved := oldConsul(func(s *RegistrySpec) { s.Export.Cluster = "lost" })
	expect(t, ValidateReferences(moved, nil, d), mistake{"spec.export.cluster", "lost", "declared Cluster"})
	expect(t, ValidateDelete(d.clusters["hz-a-vm"], d), mistake{"metadata.name", "hz-a-vm", `registry "old" names this cluster`})
	expect(t, ValidateUpdate(moved, oldConsul()), mistake{"spec.export.cluster", "lost", "pentad registry purge old"})
	expect(t, ValidateUpdate(moved, oldConsul(func(s *RegistrySpec) { s.Export.Purge = true })))

	d.registries = slices.Repeat(d.registries, MaxRegistries)
	expect(t, ValidateReferences(oldConsul(), nil, d), mistake{"metadata.name", "old", "at most 256"})
	expect(t, ValidateReferences(oldConsul(), oldConsul(), d))
}

func TestARegistryIsReadyWhenAllItsDirectionsWork(t *testing.T) {
	r := oldConsul()
	for _, step := range []struct {
		condition metav1.Condition
		want      string
	}{
		{metav1.Condition{Type: ConditionImported, Status: "True", Reason: "Synced", Message: "3 services"}, "Consul|Synced|Waiting|no report"},
		{metav1.Condition{Type: ConditionExported, Status: "False", Reason: "Lost", Message: "no answer"}, "Consul|Synced|Lost|no answer"},
		{metav1.Condition{Type: ConditionExported, Status: "True", Reason: "Synced", Message: "2 entries"}, "Consul|Synced|Synced|3 services; 2 entries"},
	} {
		SetReported(r, step.condition, time.Unix(1, 0))
		var cells []string
		for _, cell := range registryKind.Cells(r) {
			cells = append(cells, cell.(string))
		}
		if got := strings.Join(cells, "|"); !strings.HasPrefix(got, step.want) {
			t.Errorf("got %q, want %q", got, step.want)
		}
		if got, want := registryReady(r).status == "True", strings.Contains(step.want, "Synced|Synced"); got != want {
			t.Errorf("%s: ready is %v, want %v", step.want, got, want)
		}
	}
}

func TestTagsHostNamesAndSentinelNeedLevel5(t *testing.T) {
	sentinel := func(name string) func(*RegistrySpec) {
		return func(s *RegistrySpec) {
			s.Type, s.Consul, s.Redis = RegistryRedis, nil, &RedisRegistry{SentinelPrimary: name}
		}
	}
	for want, edit := range map[string]func(*RegistrySpec){
		"spec.import.resolveHostNames": func(s *RegistrySpec) { s.Import.ResolveHostNames = true },
		"spec.consul.tags":             func(s *RegistrySpec) { s.Consul = &ConsulRegistry{Tags: true} },
		"spec.redis.sentinelPrimary":   sentinel("mymaster"),
	} {
		expect(t, Validate(oldConsul(edit)))
		if level, got := LevelOf(oldConsul(edit)); level != 5 || got != want {
			t.Errorf("got level %d for %q, want 5 for %q", level, got, want)
		}
	}
	expect(t, Validate(oldConsul(sentinel("my master"))), mistake{"spec.redis.sentinelPrimary", "my master", "no spaces"})
}
