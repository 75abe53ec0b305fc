package reader_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

const (
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

// rules has a scenario for each rule, and the bug that the scenario must find.
var rules = []struct {
	name     string
	scenario func(*harness)
	bug      reader.Faults
}{
	{"the older of two names stays", olderNameStays, reader.Faults{YoungerNameWins: true}},
	{"an agent takes its cluster's instances", selection, reader.Faults{NoSelection: true}},
	{"a new agent goes on from the feed", resume, reader.Faults{NoResume: true}},
	{"an incomplete answer removes nothing", incomplete, reader.Faults{TrustIncomplete: true}},
	{"a new connection adds at once and removes later", newConnection, reader.Faults{NoGrace: true}},
	{"the last endpoint needs a confirmation", lastEndpoint, reader.Faults{NoConfirmation: true}},
	{"a third of the source needs a confirmation", third, reader.Faults{NoConfirmation: true}},
	{"an unknown state changes nothing", unknownState, reader.Faults{TrustUnknownState: true}},
	{"bad entries are left out one by one", badEntries, reader.Faults{BadEntrySpoilsService: true}},
	{"the old client goes on until the new one has read", newClient, reader.Faults{CloseOldClientFirst: true}},
	{"entries from this estate are dropped", origins, reader.Faults{ImportOwnEntries: true}},
	{name: "a service outlives its last instance by a day", scenario: vacantService},
	{name: "settings that match nothing are explained", scenario: typos},
	{name: "a port with TLS gets a label", scenario: tlsLabel},
	{name: "either key of the metadata gives an instance its unit", scenario: unitLabel},
	{name: "a host name follows DNS", scenario: hostNames},
	{name: "addresses stay while DNS doesn't answer", scenario: silentDNS},
	{name: "a name in another cluster counts in a collision", scenario: nameElsewhere},
	{name: "aliases and the port are in the service", scenario: aliasesAndPort},
	{name: "two entries at one address are one endpoint", scenario: duplicates},
	{name: "an empty first answer waits if the feed is unknown", scenario: unknownFeed},
	{name: "a new spec applies to the resumed content", scenario: newSpec},
	{name: "changes are batched while the sink is busy", scenario: batches},
	{name: "errors are printable and short", scenario: printableErrors},
	{name: "retries slow down and survive a panic", scenario: retries},
}

func TestRules(t *testing.T) {
	for _, rule := range rules {
		t.Run(rule.name, func(t *testing.T) {
			for _, wrong := range play(t, reader.Faults{}, rule.scenario) {
				t.Error(wrong)
			}
		})
	}
}

func TestPlantedBugsAreFound(t *testing.T) {
	suite.Planted(t)
	for _, rule := range rules {
		if rule.bug != (reader.Faults{}) && len(play(t, rule.bug, rule.scenario)) == 0 {
			t.Errorf("%s: the scenario doesn't find the bug %+v", rule.name, rule.bug)
		}
	}
}

func olderNameStays(h *harness) {
	h.begin(services{"foo": instances(1)})
	h.out.Put("Foo", instance(2))
	h.want("foo", 1)
	h.start()
	h.connect(services{"Foo": instances(2), "foo": instances(1)}, true)
	h.want("foo", 1)
	got := h.reader.Status()
	h.expect(got.LeftOut == 1 && slices.Equal(got.Collisions, []reader.Collision{{Service: "foo.default", Kept: "foo", Refused: "Foo"}}), "got %+v", got)
	h.out.Service("foo", nil)
	time.Sleep(3 * time.Second)
	h.want("foo", 2)
	h.expect(h.feed.Service("foo.default").GetDetails().GetNativeName() == "Foo", "the service doesn't have the new native name")
}

func selection(h *harness) {
	h.cfg.Spec.Import.Services = []string{"ord*"}
	h.cfg.Spec.Import.Clusters = []v1alpha1.RegistryCluster{
		{Name: "west"}, {Name: "east", Networks: []string{"127.1.0.0/24"}, Metadata: map[string]string{"site": "a"}},
	}
	at := func(site string) func(*registry.Instance) {
		return func(i *registry.Instance) { i.Metadata = map[string]string{"site": site} }
	}
	h.begin(services{"orders": {with(1, at("a")), with(2, at("a")), with(3, at("b")), instance(4), with(300, at("a"))}, "other": {with(5, at("a"))}})
	h.want("orders", 1, 2)
	h.want("other")
	h.out.Put("orders", with(2, at("b")))
	h.want("orders", 1)
	h.expect(h.reader.Status().LeftOut == 0, "instances of other clusters count as left out")
}

func nameElsewhere(h *harness) {
	h.cfg.Spec.Import.Clusters[0].Networks = []string{"127.1.0.0/24"}
	h.begin(services{"foo": instances(300)})
	h.out.Put("Foo", instance(1))
	h.want("foo")
	h.out.Delete("foo", instance(300).ID)
	h.want("foo", 1)
}

func resume(h *harness) {
	h.cfg.Spec.Import.Labels = []string{"version"}
	all := services{"orders": {with(1, func(i *registry.Instance) {
		i.Metadata, i.Aliases = map[string]string{"version": "v2"}, []string{"a.B"}
	}), instance(2)}}
	h.begin(all)
	created := h.feed.Service("orders.default").GetCreatedUnixMs()
	h.start()
	time.Sleep(time.Hour)
	h.expect(h.feed.Replaced() == 1, "the reader has delivered before the registry answered")
	h.connect(nil, true)
	h.want("orders", 1, 2)
	service := h.feed.Service("orders.default")
	h.expect(h.endpoint("orders", 1).GetDetails().GetLabels()["version"] == "v2" && len(service.GetDetails().GetAliases()) == 1, "labels or aliases are lost")
	h.out.Service("orders", all["orders"][:1])
	time.Sleep(grace + time.Second)
	h.want("orders", 1)
	h.expect(h.feed.Service("orders.default").GetCreatedUnixMs() == created, "the export has a new age")
}

func newSpec(h *harness) {
	h.begin(services{"orders": instances(1), "pay": instances(2)})
	h.stop()
	h.cfg.Spec.Import.Services, h.cfg.Spec.Names.Template = []string{"pay"}, "old-{name}.default"
	h.start()
	h.connect(nil, true)
	h.want("old-pay", 2)
	h.expect(len(h.feed.Services()) == 1, "got the services %v", h.feed.Services())
}

func unknownFeed(h *harness) {
	h.begin(services{"orders": instances(1)})
	h.stop()
	h.sink = forgetful{h.feed}
	h.start()
	h.connect(nil, true)
	time.Sleep(grace - time.Second)
	h.want("orders", 1)
	time.Sleep(2 * time.Second)
	h.want("orders")
}

func incomplete(h *harness) {
	h.begin(services{"orders": instances(1), "pay": instances(2)})
	h.out.Whole(services{"orders": instances(1, 3)}, false)
	time.Sleep(time.Hour)
	h.want("orders", 1, 3)
	h.want("pay", 2)
	h.start()
	h.connect(nil, false)
	time.Sleep(time.Hour)
	h.want("pay", 2)
	h.out.Whole(services{"orders": instances(1)}, true)
	time.Sleep(3 * time.Second)
	h.want("orders", 1)
	h.want("pay")
}

func newConnection(h *harness) {
	h.begin(services{"orders": instances(1, 2, 3), "pay": instances(6, 7, 8, 9)})
	h.lose()
	time.Sleep(time.Hour)
	h.wantProblem(true, "a test")
	h.connect(services{"orders": instances(4, 5), "pay": instances(6, 7, 8, 9)}, true)
	h.wantProblem(false, "")
	h.want("orders", 1, 2, 3, 4, 5)
	h.out.Put("orders", instance(1))
	h.out.Put("orders", instance(2))
	h.out.Delete("orders", instance(5).ID) // this connection has shown the instance, so its removal is real
	time.Sleep(grace - time.Second)
	h.want("orders", 1, 2, 3, 4)
	h.expect(h.reader.Status().Waiting == 1, "got %+v, want one waiting endpoint", h.reader.Status())
	time.Sleep(2 * time.Second)
	h.want("orders", 1, 2, 4)
}

func lastEndpoint(h *harness) {
	h.begin(services{"orders": instances(1), "pay": instances(2, 3, 4, 5, 6)})
	h.client.locked(func() { h.client.truth = services{"orders": instances(1)} })
	h.out.Service("orders", nil)
	time.Sleep(1999 * time.Millisecond)
	h.client.locked(func() { h.expect(h.client.reads == 0, "the reader has asked too early") })
	time.Sleep(time.Minute)
	h.want("orders", 1)
	h.wantProblem(false, "")
	h.client.locked(func() { h.client.truth, h.client.readErr = nil, errors.New("no such path") })
	time.Sleep(time.Minute)
	h.want("orders", 1)
	h.wantProblem(false, "no such path")
	h.client.locked(func() { h.client.readErr = nil })
	time.Sleep(time.Minute)
	h.want("orders")
	h.wantProblem(false, "")
}

func vacantService(h *harness) {
	h.begin(services{"orders": instances(1)})
	created := h.feed.Service("orders.default").GetCreatedUnixMs()
	for what, change := range []func(){
		func() { h.out.Service("orders", nil) },
		func() { h.out.Put("orders", instance(1)) },
		func() { h.out.Service("orders", nil) },
		func() { h.begin(nil) },
	} {
		change()
		time.Sleep(23 * time.Hour)
		h.expect(h.feed.Service("orders.default").GetCreatedUnixMs() == created, "after change %d, the service is gone or has a new age", what)
	}
	h.want("orders")
	time.Sleep(2 * time.Hour)
	h.expect(len(h.feed.Services()) == 0, "got the services %v after a day", h.feed.Services())
}

func typos(h *harness) {
	type spec = v1alpha1.RegistryImport
	site := func(i *registry.Instance) { i.Metadata = map[string]string{"site": "a"} }
	all := services{"orders": {with(1, site), instance(300)}, "bad": {with(2, func(i *registry.Instance) { i.Port = 0 })}}
	for want, edit := range map[string]func(*spec){
		"": func(s *spec) { s.Services, s.Clusters[0].Networks = []string{"ord*"}, []string{"127.1.0.0/24"} },
		`no service matches "odrers", and the registry has "orders", "bad"`:           func(s *spec) { s.Services = []string{"odrers"} },
		`no service matches "pay*"`:                                                   func(s *spec) { s.Services = []string{"orders", "pay*"} },
		`[127.2.0.0/16], and the other instances have "127.1.0.0/24", "127.1.1.0/24"`: func(s *spec) { s.Clusters[0].Networks = []string{"127.2.0.0/16"} },
		`networks [127.1.11.0/24], and`:                                               func(s *spec) { s.Clusters[0].Networks = []string{"127.1.0.0/24", "127.1.11.0/24"} },
		`"site=A", and the other instances have "site=a", "no site"`:                  func(s *spec) { s.Clusters[0].Metadata = map[string]string{"site": "A"} },
		`all instances are left out, for example in service "bad"`:                    func(s *spec) { s.Services = []string{"bad"} },
	} {
		h.stop()
		h.cfg = config()
		edit(h.cfg.Spec.Import)
		h.begin(all)
		time.Sleep(time.Minute)
		got := h.reader.Status().Mismatch
		h.expect(strings.Contains(got, want) && (got == "") == (want == ""), "got %q, want %q", got, want)
	}
}

func third(h *harness) {
	h.begin(services{"orders": instances(1, 2, 3, 4, 5, 6, 7, 8, 9)})
	for n := 9; n > 5; n-- {
		h.out.Delete("orders", instance(n).ID)
		time.Sleep(100 * time.Millisecond)
	}
	h.want("orders", 1, 2, 3, 4, 5, 6, 7)
	h.out.Put("orders", instance(7))
	time.Sleep(5 * time.Second)
	h.want("orders", 1, 2, 3, 4, 5, 7)
	h.out.Delete("orders", instance(7).ID)
	h.want("orders", 1, 2, 3, 4, 5)
}

func unknownState(h *harness) {
	h.begin(services{"orders": {with(1, func(i *registry.Instance) { i.State = unhealthy })}})
	h.out.Service("orders", []registry.Instance{with(1, func(i *registry.Instance) { i.StateUnknown, i.Weight = true, 1<<20 })})
	e := h.endpoint("orders", 1)
	h.expect(e.GetState() == unhealthy && e.GetWeight() == model.MaxWeight, "got %v", e.Endpoint)
}

func badEntries(h *harness) {
	h.cfg.Spec.Import.Labels = []string{"version"}
	all := instances(100)
	for n, spoil := range []func(*registry.Instance){
		func(i *registry.Instance) { i.Host = "orders.example\n" },
		func(i *registry.Instance) { i.Host = "0.0.0.0" },
		func(i *registry.Instance) { i.Port = 0 },
		func(i *registry.Instance) { *i = registry.Instance{ID: "\x1b[2J", Err: errors.New("bad\nline")} },
		func(i *registry.Instance) { i.Metadata = map[string]string{"blob": strings.Repeat("x", 1<<20)} },
		func(i *registry.Instance) { i.Metadata = map[string]string{"version": "<b>"} },
		func(i *registry.Instance) { i.Aliases = []string{"a\x00"} },
		func(i *registry.Instance) { i.Origin = registry.Origin{"nonsense"} },
		func(i *registry.Instance) { i.State = 9 },
	} {
		all = append(all, with(n, spoil))
	}
	h.begin(services{"orders": all, "订单": instances(1), strings.Repeat("long", 1000): instances(1), "a\x00b": instances(1)})
	h.want("orders", 100)
	got := h.reader.Status()
	h.expect(got.LeftOut == 12 && len(got.Examples) == reader.MaxExamples && got.Services == 1, "got %+v", got)
	for _, example := range got.Examples {
		h.expect(len(example) < 1000 && !strings.ContainsAny(example, "\n\x1b\x00"), "the example %q isn't short and printable", example)
	}
	h.out.Put("orders", instance(2))
	h.out.Delete("orders", instance(1).ID)
	h.want("orders", 2, 100)
	h.expect(h.reader.Status().LeftOut == 10, "got %+v", h.reader.Status())
}

func newClient(h *harness) {
	h.begin(services{"orders": instances(1)})
	old, oldOut := h.client, h.out
	h.client = newScript()
	h.reader.Reopen()
	h.client.fail <- errors.New("wrong password")
	h.wantProblem(false, "wrong password")
	oldOut.Put("orders", instance(2))
	h.want("orders", 1, 2)
	h.connect(services{"orders": instances(1, 2, 3)}, true)
	oldOut.Put("orders", instance(4))
	h.want("orders", 1, 2, 3)
	h.wantProblem(false, "")
	old.locked(func() { h.expect(old.closed, "the old client is open") })
}

func origins(h *harness) {
	from := func(steps ...string) func(*registry.Instance) { return func(i *registry.Instance) { i.Origin = steps } }
	h.begin(services{"orders": {instance(1), with(2, from("there/a/b")), with(3, from("here/a/b", "there/a/b"))}})
	h.want("orders", 1, 2)
	h.expect(h.endpoint("orders", 1).Origin == nil && slices.Equal(h.endpoint("orders", 2).Origin, []string{"there/a/b"}), "an origin is wrong")
	h.out.Put("orders", instance(2))
	h.expect(h.endpoint("orders", 2).Origin == nil, "the endpoint keeps an origin that its entry has lost")
}

func aliasesAndPort(h *harness) {
	h.cfg.Spec.Port = v1alpha1.RegistryPort{Name: "grpc", Number: 81}
	named := func(aliases ...string) func(*registry.Instance) {
		return func(i *registry.Instance) { i.Aliases = aliases }
	}
	h.begin(services{"Orders": {with(1, named("b", "a")), with(2, named("b", "c"))}})
	for _, want := range []string{"a b c", "a b"} {
		synctest.Wait()
		got := h.feed.Service("orders.default")
		port := got.GetPorts()[0]
		h.expect(strings.Join(got.GetDetails().GetAliases(), " ") == want && got.GetDetails().GetNativeName() == "Orders" &&
			port.GetNumber() == 81 && port.GetProtocol() == modelpb.Protocol_PROTOCOL_GRPC, "got %v, want the aliases %s", got, want)
		h.out.Delete("Orders", instance(2).ID)
	}
}

func duplicates(h *harness) {
	h.begin(services{"orders": {
		instance(1),
		with(1, func(i *registry.Instance) { i.ID, i.State = "twin", unhealthy }),
		with(1, func(i *registry.Instance) { i.ID, i.State, i.Origin = "copy", draining, registry.Origin{"there/a/b"} }),
	}})
	h.expect(h.endpoint("orders", 1).GetState() == unhealthy, "got %v, want the worse native state", h.endpoint("orders", 1).Endpoint)
	h.out.Delete("orders", "twin")
	h.expect(h.endpoint("orders", 1).GetState() == modelpb.EndpointState_ENDPOINT_STATE_READY, "the endpoint isn't ready")
	h.want("orders", 1)
}

func batches(h *harness) {
	sink := &gated{Sink: h.feed, gate: make(chan struct{})}
	h.sink = sink
	h.begin(nil)
	for n := range 5 {
		h.out.Put("orders", instance(n))
		synctest.Wait()
	}
	close(sink.gate)
	h.want("orders", 0, 1, 2, 3, 4)
	h.expect(sink.applied == 2, "got %d batches, want 2", sink.applied)
}

func printableErrors(h *harness) {
	h.begin(nil)
	h.out.Problem(errors.New("a\n\x1b[2J" + strings.Repeat("x", 1<<20)))
	h.wantProblem(false, `a\n\x1b[2J`)
	h.expect(len(h.feed.LastProblem().Error()) < 2000, "the problem is too long")
}

func retries(h *harness) {
	var calls []time.Time
	h.cfg.Open = func() (registry.Client, error) {
		calls = append(calls, time.Now())
		panic("a bug")
	}
	h.run()
	time.Sleep(10 * time.Minute)
	h.wantProblem(false, "a bug")
	h.stop()
	n := len(calls)
	h.expect(n > 40 && n < 130 && calls[n-1].Sub(calls[n-2]) != calls[n-2].Sub(calls[n-3]), "got %d calls, want one about every 10 s, with jitter", n)
}

func TestAWrongSpecIsRefusedWithItsField(t *testing.T) {
	for field, spoil := range map[string]func(*v1alpha1.RegistrySpec){
		"spec.import:":         func(s *v1alpha1.RegistrySpec) { s.Import = nil },
		"spec.import.clusters": func(s *v1alpha1.RegistrySpec) { s.Import.Clusters[0].Name = "west" },
		"networks[0]":          func(s *v1alpha1.RegistrySpec) { s.Import.Clusters[0].Networks = []string{"10"} },
		"spec.names.template":  func(s *v1alpha1.RegistrySpec) { s.Names.Template = "x" },
		"spec.port.name":       func(s *v1alpha1.RegistrySpec) { s.Port.Name = "A" },
	} {
		cfg := config()
		spoil(cfg.Spec)
		if _, err := reader.New(cfg); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("got %v, want an error about %s", err, field)
		}
	}
}

func tlsLabel(h *harness) {
	for kind, secure := range map[v1alpha1.RegistryType]string{v1alpha1.RegistryConsul: "true", v1alpha1.RegistryNacos: "true", v1alpha1.RegistryEureka: ""} {
		h.cfg.Spec.Type = kind
		h.begin(services{"orders": {
			instance(0), with(1, (*registry.Instance).MarkTLS), with(2, func(i *registry.Instance) { i.Metadata = map[string]string{"secure": "true"} }),
		}})
		for n, want := range []string{"", "true", secure} {
			got := h.endpoint("orders", n).GetDetails().GetLabels()[registry.TLSKey]
			h.expect(got == want, "%s, instance %d: got %q, want %q", kind, n, got, want)
		}
	}
}

func unitLabel(h *harness) {
	metadata := []map[string]string{
		nil,
		{registry.UnitKey: "rz01"},
		{v1alpha1.LabelUnit: "rz02"},
		{registry.UnitKey: "rz03", v1alpha1.LabelUnit: "rz03"},
		{registry.UnitKey: "rz01", v1alpha1.LabelUnit: "rz02"},
		{registry.UnitKey: "rz01, rz02"},
	}
	var all []registry.Instance
	for n := range metadata {
		all = append(all, with(n, func(i *registry.Instance) { i.Metadata = metadata[n] }))
	}
	h.begin(services{"orders": all})

	h.want("orders", 0, 1, 2, 3)
	for n, want := range []string{"", "rz01", "rz02", "rz03"} {
		got := h.endpoint("orders", n).GetDetails().GetLabels()[v1alpha1.LabelUnit]
		h.expect(got == want, "instance %d: got the unit %q, want %q", n, got, want)
	}

	got := h.reader.Status()
	examples := fmt.Sprint(got.Examples)
	explained := strings.Contains(examples, "name different units") && strings.Contains(examples, "must be the name of a unit")
	h.expect(got.LeftOut == 2 && explained, "got %+v", got)
}
