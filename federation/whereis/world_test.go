package whereis

import (
	"encoding/json"
	"iter"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	ready     = modelpb.EndpointState_ENDPOINT_STATE_READY
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

// world has clusters a and b in centers of the same names in region east, and c in region west.
type world struct {
	v1alpha1.Lookup
	t        *testing.T
	catalog  *catalog.Catalog
	heard    map[string]Hearing
	centers  []*v1alpha1.Center
	clusters []*v1alpha1.Cluster
	policies []*v1alpha1.ServicePolicy
	units    []*v1alpha1.Unitization
	stores   map[string]*v1alpha1.Store
}

func (w *world) Centers() iter.Seq[*v1alpha1.Center]           { return slices.Values(w.centers) }
func (w *world) Clusters() iter.Seq[*v1alpha1.Cluster]         { return slices.Values(w.clusters) }
func (w *world) Policies() iter.Seq[*v1alpha1.ServicePolicy]   { return slices.Values(w.policies) }
func (w *world) Unitizations() iter.Seq[*v1alpha1.Unitization] { return slices.Values(w.units) }
func (w *world) Store(name string) (*v1alpha1.Store, bool) {
	return w.stores[name], w.stores[name] != nil
}
func (w *world) Center(name string) (*v1alpha1.Center, bool) {
	at := slices.IndexFunc(w.centers, func(c *v1alpha1.Center) bool { return c.Name == name })
	if at < 0 {
		return nil, false
	}
	return w.centers[at], true
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, catalog: catalog.New(), heard: map[string]Hearing{}}
	for name, region := range map[string]string{"a": "east", "b": "east", "c": "west"} {
		w.centers = append(w.centers, &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.CenterSpec{Region: region}})
		w.clusters = append(w.clusters, &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Center: name}})
		w.heard[name] = Hearing{Heard: true, Age: time.Second}
	}
	return w
}

func (w *world) change(id feed.ID, records ...*feed.Record) {
	w.catalog.Apply(id, feed.Batch{Records: records})
}

func (w *world) record(kind, key string, m proto.Message) *feed.Record {
	w.t.Helper()
	value, err := model.Encode(m)
	if err != nil {
		w.t.Fatal(err)
	}
	return &feed.Record{Kind: kind, Key: key, Value: value}
}

// exports has a cluster export a service since a day of 2026, on port grpc 9000.
func (w *world) exports(cluster, service string, day int, endpoints ...*modelpb.Endpoint) {
	w.t.Helper()
	w.exportsPort(cluster, service, day, &modelpb.Port{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}, endpoints...)
}

func (w *world) exportsPort(cluster, service string, day int, port *modelpb.Port, endpoints ...*modelpb.Endpoint) {
	w.t.Helper()
	since := time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC)
	w.change(model.FeedID(cluster, "vm"),
		w.record(model.KindService, service, &modelpb.Service{Name: service, Ports: []*modelpb.Port{port}, CreatedUnixMs: since.UnixMilli()}),
		w.record(model.KindEndpointSlice, service+"/0",
			&modelpb.EndpointSlice{Service: service, PortNames: []string{port.GetName()}, Endpoints: endpoints}))
}

func at(address string, state modelpb.EndpointState) *modelpb.Endpoint {
	return &modelpb.Endpoint{Address: address, Ports: []uint32{9000}, State: state, Weight: 1}
}

func (w *world) policy(service string, failover ...v1alpha1.FailoverTier) {
	w.policies = append(w.policies, &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "p-" + service},
		Spec: v1alpha1.ServicePolicySpec{Service: service, Failover: failover}})
}

func (w *world) cluster(name string) *v1alpha1.Cluster {
	return w.clusters[slices.IndexFunc(w.clusters, func(c *v1alpha1.Cluster) bool { return c.Name == name })]
}

func (w *world) drain(center string) {
	c, _ := w.Center(center)
	c.Annotations = map[string]string{v1alpha1.DrainAnnotation: v1alpha1.Drain{By: "ops"}.String()}
}

func (w *world) expire(cluster string) {
	w.change(feed.IntentID, w.record(model.KindLiveness, cluster,
		&modelpb.Liveness{Cluster: cluster, State: modelpb.LivenessState_LIVENESS_STATE_EXPIRED}))
	w.silence(cluster)
}

func (w *world) silence(cluster string) {
	w.catalog.SetSilent(cluster, true)
	w.heard[cluster] = Hearing{Heard: true, Age: 3 * time.Minute}
}

// estate declares the objects.
func (w *world) estate() *Estate {
	w.t.Helper()
	declare := func(kind string, o v1alpha1.Object) {
		value, err := json.Marshal(o)
		if err != nil {
			w.t.Fatal(err)
		}
		w.change(feed.IntentID, &feed.Record{Kind: kind, Key: o.GetName(), Value: value})
	}
	for _, c := range w.centers {
		declare(v1alpha1.KindCenter, c)
	}
	for _, c := range w.clusters {
		declare(v1alpha1.KindCluster, c)
	}
	for _, p := range w.policies {
		declare(v1alpha1.KindServicePolicy, p)
	}
	for _, u := range w.units {
		declare(v1alpha1.KindUnitization, u)
	}
	return New(Knowledge{Catalog: w.catalog, Declared: w, Clusters: w.heard})
}
