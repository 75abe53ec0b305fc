package conformance

import (
	"context"
	"slices"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

// exporting starts a Sink with one service, and waits until the registry has it.
func (s *Scene) exporting(instances ...registry.Instance) (k *Sink, orders string) {
	s.t.Helper()
	k, orders = s.NewSink("old"), s.native("orders")
	k.Export(orders, instances...)
	k.Start()
	k.Want(orders, instances...)
	return k, orders
}

// checkExport checks which services and endpoints are written, and their origin (rules 18 and 23).
func (s *Scene) checkExport() {
	k := s.NewSink("old")
	orders, unnamed, bound := s.native("orders"), s.native("unnamed"), s.native("bound")
	k.Spec.Export.Services = []string{s.Service(orders), s.Service(bound), s.Service(s.native("mark"))}
	k.exportFrom(nearCluster+"/kubernetes", orders, s.Instances(1, 2)...)
	k.exportFrom(farCluster+"/file", orders, s.Instance(3))
	k.exportFrom(homeCluster+"/"+k.name, orders, s.Instance(4))
	k.Export(unnamed, s.Instance(5))
	k.Export(bound, s.Instance(6))
	k.Catalog.BindToUnits(s.Service(bound))
	k.Start()
	k.wantIdle()
	k.Want(orders, s.Instances(1, 2)...)
	k.Want(unnamed)
	k.Want(bound)
	want := registry.Origin{sceneEstate + "/" + nearCluster + "/kubernetes", k.self()}
	for _, i := range k.found(orders) {
		if !slices.Equal(i.Origin, want) {
			s.violated("the entry %s has the origin %q, want %q", Address(i), i.Origin, want)
		}
	}
	k.WantState(modelpb.RegistryState_REGISTRY_STATE_SYNCED)
	k.Stop()
	s.Eventually(func() error {
		return errorIf(s.Network.Open() > 0, "%d connections are open after Close", s.Network.Open())
	})
}

// checkExportedChanges adds an endpoint, and changes its state, its weight and its labels. Callers never find a second entry for it (rule 5).
func (s *Scene) checkExportedChanges() {
	k, orders := s.exporting(s.Instance(1))
	changed := s.Instance(2)
	for _, state := range []modelpb.EndpointState{modelpb.EndpointState_ENDPOINT_STATE_DRAINING, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY} {
		k.Export(orders, s.Instances(1, 2)...)
		k.Want(orders, s.Instances(1, 2)...)
		changed.State = state
		k.Export(orders, s.Instance(1), changed)
		k.Want(orders, s.Instance(1))
	}
	changed = s.Instance(2)
	changed.Weight, changed.Metadata = 9*registry.UsualWeight, map[string]string{"stage": "canary"}
	k.Export(orders, s.Instance(1), changed)
	k.eventually(func() error {
		found := k.found(orders)
		slices.SortFunc(found, func(a, b registry.Instance) int { return a.Port - b.Port })
		good := len(found) == 2 && (s.lacks.Weights || found[1].Weight > found[0].Weight) && (s.lacks.Metadata || found[1].Metadata["stage"] == "canary")
		return errorIf(!good, "got the entries %+v, want two, and the second with more weight and stage=canary", found)
	})
	k.Want(orders, s.Instances(1, 2)...)
}

// checkWithdrawal withdraws an endpoint, and then the service, which comes back.
func (s *Scene) checkWithdrawal() {
	k, orders := s.exporting(s.Instances(1, 2)...)
	k.Export(orders, s.Instance(2))
	k.Want(orders, s.Instance(2))
	k.wantOwn(orders, s.Instance(2))
	k.Export(orders)
	k.Want(orders)
	k.Export(orders, s.Instance(1))
	k.Want(orders, s.Instance(1))
}

// checkLargeRemoval checks that a large removal waits for its code (rule 20).
func (s *Scene) checkLargeRemoval() {
	all := s.Instances(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
	k, orders := s.exporting(all...)
	k.Export(orders, all[0])
	status := k.WantState(modelpb.RegistryState_REGISTRY_STATE_HELD)
	if status.Removal != 11 {
		s.violated("%d entries wait for the confirmation, want 11", status.Removal)
	}
	k.Want(orders, all...)
	k.Spec.Export.ConfirmedRemoval = status.RemovalCode
	k.Start()
	k.Want(orders, all[0])
	k.WantState(modelpb.RegistryState_REGISTRY_STATE_SYNCED)
}

// checkWriterRestart checks that entries outlive their writer, and that a new one writes only differences, and only with a fresh catalog
// (rules 20, 21 and 22).
func (s *Scene) checkWriterRestart() {
	k, orders := s.exporting(s.Instances(1, 2)...)
	// These endpoints have everything that a layout may store in another form.
	payments, odd := s.native("payments"), s.Instances(3, 4, 5)
	odd[0].Weight, odd[0].Metadata = 7, map[string]string{"stage": "canary", "app.kubernetes.io/version": "v1.2"}
	odd[1].State, odd[2].State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	k.Export(payments, odd...)
	k.wantIdle()
	k.Want(payments, odd[0])
	k.Stop()
	k.Want(orders, s.Instances(1, 2)...)
	k.wantOwn(orders, s.Instances(1, 2)...)

	k.Export(orders, s.Instance(2))
	k.Catalog.SetState(mirror.LastKnownGood)
	k.changes.Store(0)
	k.lists.Store(0)
	k.Start()
	k.eventually(func() error { return errorIf(k.lists.Load() < 2, "the writer has not listed its entries twice") })
	if n := k.changes.Load(); n > 0 {
		s.violated("got %d writes before the catalog was fresh", n)
	}
	k.Catalog.SetState(mirror.Fresh)
	k.Want(orders, s.Instance(2))
	k.eventually(func() error { return errorIf(k.Writer.Status().Pending > 0, "writes are pending") })
	if n := k.changes.Load(); n != 1 {
		s.violated("got %d writes for one difference: if Own returns an entry in another form than Put got it, implement registry.Encoder", n)
	}
}

// checkDrift deletes one entry behind the writer's back, changes another, and adds a third (rule 22).
func (s *Scene) checkDrift() {
	k, orders := s.exporting(s.Instances(1, 2)...)
	found := k.found(orders)
	if len(found) != 2 {
		s.violated("got the entries %+v, want two", found)
	}
	changed, added := found[1], s.Instance(3)
	changed.Origin = append(registry.Origin{"there.example/west/old"}, changed.Origin...)
	added.Origin = found[0].Origin
	k.withClient(func(client registry.Writer) {
		for i, write := range []func(context.Context, registry.Entry) error{client.Delete, client.Put, client.Put} {
			entry := registry.Entry{Service: orders, Instance: []registry.Instance{found[0], changed, added}[i]}
			entry.ID = ""
			s.Eventually(func() error { return write(s.t.Context(), entry) })
		}
	})
	k.eventually(func() error {
		got := k.found(orders)
		good := slices.Equal(addresses(got), addresses(found)) && slices.Equal(got[0].Origin, added.Origin) && slices.Equal(got[1].Origin, added.Origin)
		return errorIf(!good, "got the entries %+v, want %+v", got, found)
	})
}

// checkSilentCluster checks that the entries of a silent cluster stay, also after a restart of the agent, until it withdraws them (rule 20).
func (s *Scene) checkSilentCluster() {
	k, orders, payments := s.NewSink("old"), s.native("orders"), s.native("payments")
	near, far := nearCluster+"/kubernetes", farCluster+"/file"
	k.exportFrom(near, orders, s.Instance(1))
	k.exportFrom(near, payments, s.Instance(2))
	k.exportFrom(far, payments, s.Instance(3))
	k.Start()
	k.Want(orders, s.Instance(1))
	k.Want(payments, s.Instance(2))

	k.Catalog.SetSilent(nearCluster, true)
	k.wantIdle()
	k.Want(orders, s.Instance(1))
	k.wantOwn(payments, s.Instances(2, 3)...)

	k.Stop()
	k.forgetCatalog()
	k.Start()
	k.wantIdle()
	k.Want(orders, s.Instance(1))

	k.exportFrom(near, payments, s.Instance(2))
	k.Want(orders)
}

// checkNativeEntries checks that a native entry with the same address and port wins, whether it comes before or after ours (rule 19).
func (s *Scene) checkNativeEntries() {
	k, orders := s.NewSink("old"), s.native("orders")
	s.Server.Register(s.t, orders, s.Instances(1, 9)...)
	k.Export(orders, s.Instances(1, 2, 3)...)
	k.Start()
	k.wantIdle()
	k.Want(orders, s.Instances(2, 3)...)
	s.Server.Register(s.t, orders, s.Instance(2))
	k.Want(orders, s.Instance(3))
	s.Server.Deregister(s.t, orders, s.Instance(1))
	k.Want(orders, s.Instances(1, 3)...)
	k.Export(orders)
	k.Want(orders)
	s.wantRegistered(orders, s.Instances(2, 9)...)
}

// wantRegistered waits until callers of a service find exactly these instances, no matter who wrote them.
func (s *Scene) wantRegistered(native string, instances ...registry.Instance) {
	s.t.Helper()
	s.Eventually(func() error {
		got, want := addresses(s.Server.Instances(s.t, native)), addresses(instances)
		return errorIf(!slices.Equal(got, want), "%s has the instances %v, want %v", native, got, want)
	})
}

// besideAnother starts two Sinks in different clusters. The first writes the instances 1 and 2, and the second 2 and 3.
func (s *Scene) besideAnother() (first, second *Sink, orders string) {
	s.t.Helper()
	first, orders = s.exporting(s.Instances(1, 2)...)
	second = s.NewSink("old")
	second.cluster, second.Spec.Export.Cluster = nearCluster, nearCluster
	second.Export(orders, s.Instances(2, 3)...)
	second.Start()
	second.wantIdle()
	second.Want(orders, s.ofSecondSink()...)
	return first, second, orders
}

// ofSecondSink returns the entries that the second Sink of besideAnother has in the registry.
func (s *Scene) ofSecondSink() []registry.Instance {
	if s.lacks.Twins {
		return s.Instances(3)
	}
	return s.Instances(2, 3)
}

// checkAnotherSink checks that the sinks of two clusters leave each other's entries alone (rule 19).
func (s *Scene) checkAnotherSink() {
	first, second, orders := s.besideAnother()
	first.Stop() // so that it repairs nothing
	second.wantIdle()
	first.Want(orders, s.Instances(1, 2)...)
	second.wantOwn(orders, s.ofSecondSink()...)
	second.Export(orders)
	second.Want(orders)
	first.Want(orders, s.Instances(1, 2)...)
}

// checkPurge checks that a purge deletes all entries of one sink, and no others. It needs no catalog, and no confirmation (rule 21).
func (s *Scene) checkPurge() {
	first, _, orders := s.besideAnother()
	s.Server.Register(s.t, orders, s.Instance(9))
	payments, many := s.native("payments"), s.Instances(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	first.Export(payments, many...)
	first.Want(payments, many...)
	first.Catalog.SetState(mirror.NotReady)
	first.Spec.Export.Purge = true
	first.Start()
	first.WantState(modelpb.RegistryState_REGISTRY_STATE_PURGED)
	first.Want(payments)
	s.wantRegistered(orders, s.Instances(2, 3, 9)...)
}

// checkCutSink checks that a writer reports a registry that it can't reach, and catches up afterwards.
func (s *Scene) checkCutSink() {
	k, orders := s.exporting(s.Instances(1, 2)...)
	s.Network.Cut()
	k.Export(orders, s.Instances(2, 3)...)
	k.WantState(modelpb.RegistryState_REGISTRY_STATE_LOST)
	s.Network.Heal()
	k.Want(orders, s.Instances(2, 3)...)
	k.WantState(modelpb.RegistryState_REGISTRY_STATE_SYNCED)
}

// checkEmptyRegistry checks that the entries come back after the server has restarted without them.
func (s *Scene) checkEmptyRegistry() {
	k, orders := s.exporting(s.Instances(1, 2)...)
	s.Server.Restart(s.t, true)
	k.Want(orders, s.Instances(1, 2)...)
	k.Export(orders, s.Instances(2, 3)...)
	k.Want(orders, s.Instances(2, 3)...)
	k.WantState(modelpb.RegistryState_REGISTRY_STATE_SYNCED)
}
