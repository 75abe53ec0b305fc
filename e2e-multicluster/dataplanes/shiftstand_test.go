//go:build linux && e2e

package dataplanes

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// stand has the catalog, the renderers and the xDS servers of a relay in hz-a, without an estate. So a test can write any record of a
// shift. Its instances answer like those of a fleet, and have the names of their centers.
type stand struct {
	*fleet
	catalog *catalog.Catalog
	views   map[*render.Renderer]*feed.Log
	servers map[string]*http.Server
	ports   map[string]uint32
	// reports registers the service for load reports, if the test wants them.
	reports []func(*grpc.Server)
	// telemetry is for the next proxy.
	telemetry bootstrap.Telemetry
}

func startStand(t testing.TB) *stand {
	s := &stand{
		fleet:   &fleet{estate: &estate{T: t, ctx: context.WithoutCancel(t.Context())}, arrivals: map[string][]arrival{}},
		catalog: catalog.New(), views: map[*render.Renderer]*feed.Log{}, servers: map[string]*http.Server{}, ports: map[string]uint32{},
	}
	for name, region := range map[string]string{"hz-a": "hangzhou", "sh-a": "shanghai", "sh-b": "shanghai", "sz-a": "shenzhen"} {
		s.declare(v1alpha1.KindCenter, name, "{region: "+region+"}")
		s.declare(v1alpha1.KindCluster, name, "{center: "+name+"}")
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		s.must(err)
		server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.answer(name, w, r) })}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = server.Serve(listener) }()
		t.Cleanup(func() { _ = server.Close() })
		s.servers[name], s.ports[name] = server, uint32(listener.Addr().(*net.TCPAddr).Port)
	}
	return s
}

// apply changes the catalog, and renders the change for each view.
func (s *stand) apply(id feed.ID, records ...*feed.Record) {
	s.Helper()
	changed := s.catalog.Apply(id, feed.Batch{Records: records})
	for _, r := range s.catalog.Rejected() {
		s.Fatalf("rejected: %+v", r)
	}
	for renderer, log := range s.views {
		_, err := renderer.Update(s.catalog, changed, log)
		s.must(err)
	}
}

// declare declares an object whose spec is given as YAML.
func (s *stand) declare(kind, name, spec string) {
	s.Helper()
	plain, err := yaml.YAMLToJSON([]byte(spec))
	s.must(err)
	value, err := json.Marshal(object{"spec": json.RawMessage(plain)})
	s.must(err)
	s.apply(feed.IntentID, &feed.Record{Kind: kind, Key: name, Value: value})
}

// record returns a record whose message is given as YAML.
func (s *stand) record(kind, key string, m proto.Message, text string) *feed.Record {
	s.Helper()
	plain, err := yaml.YAMLToJSON([]byte(text))
	s.must(errors.Join(err, protojson.Unmarshal(plain, m)))
	value, err := model.Encode(m)
	s.must(err)
	return &feed.Record{Kind: kind, Key: key, Value: value}
}

// export lets the cluster of a center export a service, with the ports http and grpc.
func (s *stand) export(service, center string) {
	s.Helper()
	port := s.ports[center]
	s.apply(model.FeedID(center, "static"),
		s.record(model.KindService, service, &modelpb.Service{},
			"{name: "+service+", ports: [{name: http, number: 80, protocol: PROTOCOL_HTTP}, {name: grpc, number: 9002, protocol: PROTOCOL_GRPC}]}"),
		s.record(model.KindEndpointSlice, model.SliceKey(service, "1"), &modelpb.EndpointSlice{}, s.yaml(object{
			"service": service, "portNames": []string{"http", "grpc"},
			"endpoints": []object{{"address": "127.0.0.1", "ports": []uint32{port, port}, "state": "ENDPOINT_STATE_READY"}},
		})))
}

func (s *stand) yaml(value any) string {
	text, err := yaml.Marshal(value)
	s.must(err)
	return string(text)
}

// steer writes the record of a shift that does the same to orders and to carts.
func (s *stand) steer(fields string) {
	s.Helper()
	s.apply(feed.IntentID, s.record(model.KindShift, "sale", &modelpb.Shift{},
		"{name: sale, services: [{name: carts, steered: true, "+fields+"}, {name: orders, steered: true, "+fields+"}]}"))
}

// relay serves the view of a class, and returns the settings for the bootstrap of its data planes.
func (s *stand) relay(class render.Class) bootstrap.Config {
	renderer, err := render.New(render.View{Class: class, Region: "hangzhou", Center: center, Reports: s.reports != nil})
	s.must(err)
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	_, beginErr := renderer.Begin(s.catalog, 1, log)
	_, updateErr := renderer.Update(s.catalog, nil, log)
	s.must(errors.Join(beginErr, updateErr))
	s.views[renderer] = log
	return bootstrap.Config{Node: class.String(), Region: "hangzhou", Center: center, Relays: []string{serveResources(s.T, class, log, s.reports...)}, SingleRelay: true}
}

// proxy starts an egress proxy or a gateway, and returns its address.
func (s *stand) proxy(class render.Class) string {
	free, relay := freeAddresses(s.T, 2), s.relay(class)
	config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{Config: relay, Listen: free[0], Admin: free[1], Telemetry: s.telemetry})
	if class == render.ClassGateway {
		config, _, err = bootstrap.Gateway(bootstrap.GatewayConfig{Config: relay, Listen: free[0], Admin: free[1], Plaintext: true, Telemetry: s.telemetry})
	}
	s.must(err)
	s.proxies = append(s.proxies, startEnvoy(s.T, class.String(), free[0], free[1], "delta", config))
	return free[0]
}

// expectAccepted checks that no Envoy has rejected a resource.
func (s *stand) expectAccepted() {
	for _, proxy := range s.proxies {
		if rejected := proxy.rejected(); len(rejected) > 0 {
			s.Errorf("%s rejected %v", proxy.name, slices.Sorted(maps.Keys(rejected)))
		}
	}
}
