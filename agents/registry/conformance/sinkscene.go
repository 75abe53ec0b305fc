package conformance

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// The clusters in the catalog of a Sink. The first two are in one center, and the third is in another region.
const (
	homeCluster = "a1-vm"
	nearCluster = "a1-k8s"
	farCluster  = "b1-vm"
)

// sinkSpeedUp is how much faster than its adapter a writer runs. It compares with the registry once a minute, and several checks wait for that.
const sinkSpeedUp = 4

// Sink is a writer into the server of a Scene, with its catalog. An adapter's own tests can use it too.
type Sink struct {
	// Spec exports all services of the catalog. A test may change it, and Pace, before Start.
	Spec    *v1alpha1.RegistrySpec
	Pace    registry.Pace
	Catalog *writertest.Catalog
	// Writer is nil before Start.
	Writer *writer.Writer

	scene                 *Scene
	estate, cluster, name string
	// changes counts the calls to Put and Delete. lists counts the calls to Own.
	changes, lists atomic.Int64
	marks          int
	stop           func()
}

// NewSink returns a Sink that is not started yet. It stops when the test ends. name is its Registry's name: Sinks with equal names own the
// same entries.
func (s *Scene) NewSink(name string) *Sink {
	k := &Sink{Spec: s.Spec.DeepCopy(), scene: s, estate: sceneEstate, cluster: homeCluster, name: s.prefix + name, stop: func() {}}
	k.Spec.Import, k.Spec.Export = nil, &v1alpha1.RegistryExport{Cluster: homeCluster, Services: []string{"*"}, WritesPerSecond: 200}
	k.Pace = max(s.Pace, 1) * sinkSpeedUp
	k.forgetCatalog()
	s.t.Cleanup(k.Stop)
	return k
}

// forgetCatalog gives the Sink an empty catalog, in which no cluster has been heard.
func (k *Sink) forgetCatalog() {
	k.Catalog = writertest.NewCatalog(k.scene.t, homeCluster, nearCluster, farCluster)
}

func (k *Sink) self() string { return k.estate + "/" + k.cluster + "/" + k.name }

func (k *Sink) open(spec *v1alpha1.RegistrySpec) (registry.Client, error) {
	c := k.scene.Connection()
	c.Spec, c.Self = spec, k.self()
	return k.scene.Adapter.Open(c)
}

// Start starts a new writer, as after a restart of the agent.
func (k *Sink) Start() {
	k.Stop()
	spec := k.Spec.DeepCopy()
	k.Writer = writer.New(writer.Config{
		Name: k.name, Estate: k.estate, Cluster: k.cluster, From: writertest.From(k.cluster), Spec: spec, Catalog: k.Catalog,
		Pace: k.Pace, Broken: k.scene.broken,
		Open: func() (registry.Client, error) {
			client, err := k.open(spec)
			if err != nil {
				return nil, err
			}
			return countedClient{writingClient{client, client.(registry.Writer)}, k}, nil
		},
	})
	k.stop = k.scene.inBackground(k.Writer.Run)
}

// Stop stops the writer, if it runs.
func (k *Sink) Stop() { k.stop() }

// inBackground calls run until the returned function is called, or the test ends.
func (s *Scene) inBackground(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			s.t.Errorf("a reader or a writer has stopped: %v", err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(stop)
	return stop
}

// Export puts a service with these instances into the catalog, in the Sink's own cluster. Without instances, it withdraws the service.
func (k *Sink) Export(native string, instances ...registry.Instance) {
	k.exportFrom(homeCluster+"/file", native, instances...)
}

// exportFrom is Export for any <cluster>/<source>.
func (k *Sink) exportFrom(from, native string, instances ...registry.Instance) {
	service := writertest.Service{Name: k.scene.Service(native), Native: native}
	for _, i := range instances {
		service.Endpoints = append(service.Endpoints, &modelpb.Endpoint{
			Address: i.Host, Ports: []uint32{uint32(i.Port)}, State: i.State, Weight: i.Weight, Details: &modelpb.EndpointDetails{Labels: i.Metadata},
		})
	}
	k.Catalog.Export(from, service)
}

// found returns the Sink's entries that a caller of a service finds.
func (k *Sink) found(native string) []registry.Instance {
	k.scene.t.Helper()
	return slices.DeleteFunc(k.scene.Server.Instances(k.scene.t, native), func(i registry.Instance) bool { return !i.Origin.WrittenBy(k.self()) })
}

// Want waits until the Sink's ready entries of a service have the addresses of exactly these instances. Without instances, it waits until
// the Sink has no entry there.
func (k *Sink) Want(native string, instances ...registry.Instance) {
	k.scene.t.Helper()
	k.eventually(func() error {
		found := k.found(native)
		if len(instances) > 0 {
			found = slices.DeleteFunc(found, func(i registry.Instance) bool { return i.State != modelpb.EndpointState_ENDPOINT_STATE_READY })
		}
		got, want := addresses(found), addresses(instances)
		return errorIf(!slices.Equal(got, want), "%s has the entries %v of %s, want %v", native, got, k.self(), want)
	})
}

// WantState waits until the writer has a state, and returns its status.
func (k *Sink) WantState(want modelpb.RegistryState) (status writer.Status) {
	k.scene.t.Helper()
	k.eventually(func() error {
		status = k.Writer.Status()
		return errorIf(status.State != want, "the writer's state is not %s", want)
	})
	return status
}

// wantIdle waits until the writer has seen all changes of the catalog, and has nothing more to write.
func (k *Sink) wantIdle() {
	k.scene.t.Helper()
	k.marks++
	mark, instance := k.scene.native("mark"), k.scene.Instance(1000+k.marks)
	k.Export(mark, instance)
	k.Want(mark, instance)
	k.eventually(func() error { return errorIf(k.Writer.Status().Pending > 0, "writes are pending") })
}

// wantOwn waits until the adapter lists entries at exactly these addresses in a service, whatever their states.
func (k *Sink) wantOwn(native string, instances ...registry.Instance) {
	k.scene.t.Helper()
	k.withClient(func(client registry.Writer) {
		k.eventually(func() error {
			entries, err := client.Own(k.scene.t.Context())
			var own []registry.Instance
			for _, e := range entries {
				if !e.Origin.WrittenBy(k.self()) {
					k.scene.violated("Own returns the entry %s of %s with the origin %q", Address(e.Instance), e.Service, e.Origin)
				}
				if e.Service == native {
					own = append(own, e.Instance)
				}
			}
			got, want := addresses(own), addresses(instances)
			return errorIf(err != nil || !slices.Equal(got, want), "Own returns %v for %s and the error %v, want %v", got, native, err, want)
		})
	})
}

// withClient calls f with another client that owns the Sink's entries.
func (k *Sink) withClient(f func(registry.Writer)) {
	k.scene.t.Helper()
	client, err := k.open(k.Spec)
	if err != nil {
		k.scene.t.Fatal(err)
	}
	defer client.Close()
	f(client.(registry.Writer))
}

// eventually waits until check passes. A writer that deletes another one's entry ends the wait, because the check may then never pass.
func (k *Sink) eventually(check func() error) {
	k.scene.t.Helper()
	err := poll(k.scene.Patience, func() error {
		if k.scene.trespassed.Load() {
			return nil
		}
		return check()
	})
	if k.scene.trespassed.Load() {
		k.scene.violated("a writer has tried to delete an entry of the other one")
	}
	if err != nil {
		k.scene.violated("after %s: %v\nthe writer's status: %+v", k.scene.Patience, err, k.Writer.Status())
	}
}

// native returns the native name of a service that only this scene uses.
func (s *Scene) native(short string) string { return s.Server.Name(fmt.Sprint(s.prefix, short)) }

func addresses(instances []registry.Instance) (all []string) {
	for _, i := range instances {
		all = append(all, Address(i))
	}
	slices.Sort(all)
	return all
}
