package conformance

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// sourceCheck is one check of an adapter as a source.
type sourceCheck struct {
	name string
	run  func(*Scene)
	// applies is nil if the check applies to every server.
	applies func(Server) bool
}

func sourceChecks() []sourceCheck {
	hasCredentials := func(s Server) bool { return !LacksOf(s).Credentials }
	return []sourceCheck{
		{"first list", (*Scene).checkFirstList, nil},
		{"changes", (*Scene).checkChanges, nil},
		{"removal", (*Scene).checkRemoval, nil},
		{"selection", (*Scene).checkSelection, nil},
		{"typo", (*Scene).checkTypo, nil},
		{"host names", (*Scene).checkHostNames, func(s Server) bool { return !LacksOf(s).HostNames }},
		{"colliding names", (*Scene).checkCollision, nil},
		{"origins", (*Scene).checkOrigins, func(s Server) bool { return !LacksOf(s).Origins }},
		{"bad entries", (*Scene).checkBadEntries, nil},
		{"half of the instances gone", (*Scene).checkHalfGone, nil},
		{"false removal", (*Scene).checkFalseRemoval, nil},
		{"restart of the agent", (*Scene).checkAgentRestart, nil},
		{"cut connection", func(s *Scene) { s.checkCut(s.Network.Cut, nil) }, nil},
		// Only an adapter's time limits end this one, and Pace doesn't shorten them.
		{"silent connection", func(s *Scene) { s.Patience *= 2; s.checkCut(s.Network.Silence, nil) }, func(Server) bool { return suite.Soak() }},
		{"expired session", func(s *Scene) { s.checkCut(s.Network.Cut, s.Server.(Expirer)) }, func(s Server) bool { _, ok := s.(Expirer); return ok }},
		{"revoked credentials", (*Scene).checkRevoked, hasCredentials},
		{"new credentials", (*Scene).checkNewCredentials, hasCredentials},
		{"restart of the server", (*Scene).checkServerRestart, nil},
		{"empty answer after a restart", (*Scene).checkEmptyRestart, nil},
	}
}

// checkFirstList checks that the first delivery has everything (rules 1, 4 and 9), and that the adapter leaves no connection behind.
func (s *Scene) checkFirstList() {
	want := map[string][]registry.Instance{}
	for short, instances := range map[string][]registry.Instance{"orders": s.Instances(1, 2, 3), "payments": s.Instances(3, 4)} {
		want[s.register(short, instances...)] = instances
	}
	s.Spec.Import.Services = nil
	s.Start()
	s.Eventually(func() error { return errorIf(s.Feed.Replaced() == 0, "the reader has delivered nothing") })
	for native, instances := range want {
		if got := s.Feed.Endpoints(s.Service(native)); len(got) != len(instances) {
			s.violated("the first list has the endpoints %v of %s, want %d", slices.Sorted(maps.Keys(got)), native, len(instances))
		}
		s.Want(native, instances...)
		s.wantState(native, instances[0])
		service := s.Feed.Service(s.Service(native))
		port := service.GetPorts()[0]
		if service.GetDetails().GetNativeName() != native || port.GetName() != s.Spec.Port.Name || port.GetNumber() != uint32(s.Spec.Port.Number) {
			s.violated("got the service %v, want the native name %q and the port %v", service, native, s.Spec.Port)
		}
	}
	s.WantNoProblem()
	s.Stop()
	s.Eventually(func() error {
		return errorIf(s.Network.Open() > 0, "%d connections are open after Close", s.Network.Open())
	})
}

// checkChanges adds instances and services, and changes states, weights and labels.
func (s *Scene) checkChanges() {
	const label = "stage"
	s.Spec.Import.Labels = []string{label}
	later := s.register("later")
	orders := s.started(s.Instance(1))
	s.Server.Register(s.t, orders, s.Instance(2))
	s.Want(orders, s.Instances(1, 2)...)
	s.Server.Register(s.t, later, s.Instance(3))
	s.Want(later, s.Instance(3))

	changed := s.Instance(2)
	for _, step := range []struct {
		lacks bool
		state modelpb.EndpointState
	}{
		{s.lacks.Draining, modelpb.EndpointState_ENDPOINT_STATE_DRAINING},
		{s.lacks.Unhealthy, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY},
		{false, modelpb.EndpointState_ENDPOINT_STATE_READY},
	} {
		if !step.lacks {
			changed.State = step.state
			s.Server.Register(s.t, orders, changed)
			s.wantState(orders, changed)
		}
	}
	if !s.lacks.Weights {
		changed.Weight *= 3
		s.Server.Register(s.t, orders, changed)
		s.wantEndpoint(orders, changed, "three times the weight of the other endpoint", func(e Endpoint) bool {
			return e.GetWeight() == 3*max(1, s.Feed.Endpoints(s.Service(orders))[Address(s.Instance(1))].GetWeight())
		})
	}
	if !s.lacks.Metadata {
		changed.Metadata = map[string]string{label: "canary", "owner": "team-a"}
		s.Server.Register(s.t, orders, changed)
		s.wantEndpoint(orders, changed, "only the label stage=canary", func(e Endpoint) bool {
			return maps.Equal(e.GetDetails().GetLabels(), map[string]string{label: "canary"})
		})
	}
	s.Want(orders, s.Instances(1, 2)...)
}

// checkRemoval removes an instance, and then the service, which comes back.
func (s *Scene) checkRemoval() {
	orders := s.started(s.Instances(1, 2)...)
	s.Server.Deregister(s.t, orders, s.Instance(1))
	s.Want(orders, s.Instance(2))
	s.Server.Deregister(s.t, orders, s.Instance(2))
	s.Want(orders)
	s.Server.Register(s.t, orders, s.Instance(1))
	s.Want(orders, s.Instance(1))
	s.WantNoProblem()
}

// checkSelection checks that an agent takes only the instances of its cluster (rule 6).
func (s *Scene) checkSelection() {
	cluster := &s.Spec.Import.Clusters[0]
	cluster.Networks = []string{"127.1.0.0/24"}
	ours, otherNetwork := s.Instance(1), s.Instance(300)
	var others []registry.Instance
	if !s.lacks.Metadata {
		cluster.Metadata = map[string]string{"site": "east"}
		ours.Metadata, otherNetwork.Metadata = cluster.Metadata, cluster.Metadata
		others = s.Instances(2, 3)
		others[0].Metadata = map[string]string{"site": "west"}
	}
	orders := s.register("orders", append(others, ours, otherNetwork)...)
	s.Start()
	s.Want(orders, ours)
}

// checkCollision checks that the older of two names keeps the service, also after a restart of the agent (rule 1).
func (s *Scene) checkCollision() {
	younger, older := s.register("alpha"), s.register("beta", s.Instance(1))
	s.Spec.Names.Exceptions = map[string]string{younger: "both.shop", older: "both.shop"}
	s.Start()
	s.Want(older, s.Instance(1))
	s.Server.Register(s.t, younger, s.Instance(2))
	for restarted := range 2 {
		if restarted == 1 {
			s.Start()
		}
		s.Eventually(func() error {
			got := s.Reader.Status().Collisions
			return errorIf(len(got) != 1 || got[0].Kept != older, "got the collisions %v, want one in which %q stays", got, older)
		})
		s.Want(older, s.Instance(1))
	}
	s.WantNoRemoval()
	s.Server.Deregister(s.t, older, s.Instance(1))
	s.Want(younger, s.Instance(2))
}

// checkOrigins checks that entries from this estate are dropped, and that others keep their origin (rule 18).
func (s *Scene) checkOrigins() {
	native, foreign, own := s.Instance(1), s.Instance(2), s.Instance(3)
	foreign.Origin = registry.Origin{"there.example/west/old"}
	own.Origin = registry.Origin{sceneEstate + "/north/other", "there.example/west/old"}
	orders := s.register("orders", native, foreign, own)
	s.Start()
	s.Want(orders, native, foreign)
	for _, i := range []registry.Instance{native, foreign} {
		s.wantEndpoint(orders, i, fmt.Sprintf("the origin %q", i.Origin), func(e Endpoint) bool { return slices.Equal(e.Origin, i.Origin) })
	}
}

// checkBadEntries checks that each bad entry is left out alone, and counted (rule 17).
func (s *Scene) checkBadEntries() {
	orders := s.started(s.Instance(1))
	var bad []registry.Instance
	add := func(lacks bool, spoil func(*registry.Instance)) {
		if i := s.Instance(10 + len(bad)); !lacks {
			spoil(&i)
			bad = append(bad, i)
		}
	}
	add(s.lacks.HostNames, func(i *registry.Instance) { i.Host = "localhost" })
	add(s.lacks.PortZero, func(i *registry.Instance) { i.Port = 0 })
	add(s.lacks.Metadata || s.lacks.LargeMetadata, func(i *registry.Instance) { i.Metadata = map[string]string{"blob": strings.Repeat("x", 100_000)} })
	if len(bad) > 0 {
		s.Server.Register(s.t, orders, bad...)
	}
	undecodable := 0
	if corrupter, ok := s.Server.(Corrupter); ok {
		corrupter.RegisterUndecodable(s.t, orders)
		undecodable = 1
	}
	s.wantLeftOut(len(bad) + undecodable)
	s.Server.Register(s.t, orders, s.Instance(2))
	s.Want(orders, s.Instances(1, 2)...)
	s.WantNoProblem()
	if len(bad) > 0 {
		s.Server.Deregister(s.t, orders, bad...)
	}
	s.wantLeftOut(undecodable)
}

// checkTypo checks that a misspelt name is reported together with the right one.
func (s *Scene) checkTypo() {
	orders := s.register("orders", s.Instance(1))
	s.Spec.Import.Services = []string{orders + "x"}
	s.Start()
	s.WantMismatch(fmt.Sprintf("no service matches %q, and the registry has %q", orders+"x", orders))
}

// checkHostNames checks that an instance with a host name gets the address that the system's resolver gives.
func (s *Scene) checkHostNames() {
	s.Spec.Import.ResolveHostNames, s.allow = true, []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	named, resolved := s.Instance(1), s.Instance(1)
	named.Host, resolved.Host = "localhost", "127.0.0.1"
	orders := s.register("orders", named, s.Instance(2))
	s.Start()
	s.Want(orders, resolved, s.Instance(2))
	s.Server.Deregister(s.t, orders, named)
	s.Want(orders, s.Instance(2))
}

func (s *Scene) wantLeftOut(want int) {
	s.t.Helper()
	s.Eventually(func() error {
		got := s.Reader.Status()
		return errorIf(got.LeftOut != want || len(got.Examples) != want, "%d entries are left out, want %d, each with its reason", got.LeftOut, want)
	})
}

func (s *Scene) wantState(native string, i registry.Instance) {
	s.t.Helper()
	s.wantEndpoint(native, i, i.State.String(), func(e Endpoint) bool { return e.GetState() == i.State })
}

func (s *Scene) wantEndpoint(native string, i registry.Instance, want string, good func(Endpoint) bool) {
	s.t.Helper()
	service := s.Service(native)
	s.Eventually(func() error {
		e, there := s.Feed.Endpoints(service)[Address(i)]
		return errorIf(!there || !good(e), "the endpoint %s of %s is {%v} from %q, want %s", Address(i), service, e.Endpoint, e.Origin, want)
	})
}

func errorIf(wrong bool, format string, args ...any) error {
	if wrong {
		return fmt.Errorf(format, args...)
	}
	return nil
}
