package conformance

import (
	"context"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/agents/registry/writer/writertest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

// checkLoop lets two estates import a service and export it again. An endpoint that one of them withdraws must leave both (rule 18).
//
// Each estate reads the server as one Registry and writes it as another. So the estates form a ring, as they do with two servers.
func (s *Scene) checkLoop() {
	orders := s.native("orders")
	here, there := s.NewSink("out"), s.NewSink("out")
	there.estate = "there.example"
	relayed := orders
	if s.lacks.Twins { // the second estate needs another service for the same addresses
		relayed = s.native("relayed")
		there.Spec.Names.Exceptions = map[string]string{relayed: s.Service(orders)}
	}
	here.Export(orders, s.Instances(1, 2)...)
	here.Start()
	here.Want(orders, s.Instances(1, 2)...)
	there.Start()
	there.importing(orders)
	there.Want(relayed, s.Instances(1, 2)...)
	// The first answer of this reader has the entries of both estates.
	imported := here.importing(relayed)
	s.Eventually(func() error { return errorIf(imported.Replaced() == 0, "the reader has delivered nothing") })
	if back := imported.Endpoints(s.Service(relayed)); len(back) > 0 {
		s.violated("%d endpoints have come back into their own estate", len(back))
	}
	here.Export(orders, s.Instance(2))
	here.Want(orders, s.Instance(2))
	there.Want(relayed, s.Instance(2))
	here.Export(orders)
	s.wantRegistered(orders)
	s.wantRegistered(relayed)
}

// importing starts a reader that imports one service of the server into the Sink's catalog.
func (k *Sink) importing(native string) *Recorder {
	k.scene.t.Helper()
	spec := k.Spec.DeepCopy()
	spec.Export, spec.Import = nil, &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: k.cluster}}, Services: []string{native}}
	r, err := reader.New(reader.Config{
		Name: "in", Estate: k.estate, Cluster: k.cluster, Spec: spec, Grace: time.Second, Pace: k.scene.Pace,
		Open: func() (registry.Client, error) { return k.open(spec) },
	})
	if err != nil {
		k.scene.t.Fatal(err)
	}
	out := &catalogFeed{id: feed.ID(k.cluster + "/in"), catalog: k.Catalog}
	k.scene.inBackground(func(ctx context.Context) error { return r.Run(ctx, out) })
	return &out.Recorder
}

// catalogFeed is a source.Sink that also applies the records to a catalog.
type catalogFeed struct {
	Recorder
	id      feed.ID
	catalog *writertest.Catalog
}

func (f *catalogFeed) Replace(whole []feed.Change) error {
	f.forward(whole, true)
	return f.Recorder.Replace(whole)
}

func (f *catalogFeed) Apply(changes []feed.Change) error {
	f.forward(changes, false)
	return f.Recorder.Apply(changes)
}

func (f *catalogFeed) forward(changes []feed.Change, reset bool) {
	batch := feed.Batch{Reset: reset}
	for _, c := range changes {
		batch.Records = append(batch.Records, &feed.Record{Kind: c.Kind, Key: c.Key, Value: c.Value})
	}
	f.catalog.Apply(f.id, batch)
}
