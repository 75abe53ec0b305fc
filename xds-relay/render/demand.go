package render

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	ondemandv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/on_demand/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// MarkerPrefix begins the name of the empty cluster by which an Envoy asks for a service, as in uses/orders.
const MarkerPrefix = "uses/"

const (
	// filterDemand is the name of all filters for first calls, so that one entry in a service's routes turns them off.
	filterDemand = "pentad.demand"
	// headerMarker has the name of the marker while the directory is searched.
	headerMarker = "x-pentad-marker"
	// firstCallWaits is how long a call waits for its service. Envoy pauses up to this long before it tries another relay.
	firstCallWaits = 2 * time.Second
)

//go:embed demand.lua
var demandScript string

// Start is what an Envoy with on-demand discovery has before its first call.
type Start struct {
	// Workload is the key of its record of KindCalls. It may be empty.
	Workload string
	// Services are the targets of its listeners for TCP and Dubbo.
	Services []string
	// Own has the Body of its listeners for HTTP and of the directory's scopes, by type URL and name.
	Own map[string]map[string][]byte
}

// StartOf returns the Start of an Envoy with these listeners, or nil if it gets all services. release is its major and minor version.
// Envoys before 1.40 get all: they are untested, and before 1.38 a first call with an unfinished body takes another path.
func StartOf(metadata map[string]any, release [2]uint32, listeners []string) *Start {
	ours, _ := metadata[sinceKey].(map[string]any)
	wish, ok := ours["onDemand"].(map[string]any)
	if !ok || slices.Compare(release[:], []uint32{1, 40}) < 0 {
		return nil
	}
	start, b := &Start{Own: map[string]map[string][]byte{TypeListener: {}, TypeScope: {}}}, builder{}
	start.Workload, _ = wish["workload"].(string)
	for _, name := range listeners {
		if strings.HasPrefix(name, listenHTTP+"/") {
			b.add(egressListener(name, true))
		} else {
			start.Services = append(start.Services, UsedService(name[strings.LastIndexByte(name, '/')+1:]))
		}
	}
	// A bootstrap has one listener for HTTP. No budget would cover the memory for more.
	if len(b.resources) > 1 {
		return nil
	}
	for part := range directoryParts {
		b.add(scope(directoryName(part), directoryName(part)))
	}
	if b.err != nil {
		return nil
	}
	for _, r := range b.resources {
		start.Own[r.Type][r.Name] = r.Body
	}
	return start
}

// UsedService returns the service to which an Envoy's cluster, marker, scope or routes belong.
func UsedService(name string) string {
	return strings.TrimSuffix(ServiceOf(strings.TrimPrefix(name, MarkerPrefix)), clusterSetDomain)
}

// Targets is like Clusters, and includes the clusters that get copies of calls.
func Targets(typeURL string, body []byte) []string {
	config := &routev3.RouteConfiguration{}
	if typeURL != TypeRoute || proto.Unmarshal(lastField(body, valueOfAny), config) != nil {
		return Clusters(typeURL, body)
	}
	names := clustersIn(config)
	for _, host := range config.GetVirtualHosts() {
		for _, r := range routesIn(host) {
			for _, mirror := range r.GetRoute().GetRequestMirrorPolicies() {
				names = append(names, mirror.GetCluster())
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// markerCluster renders a marker. It never gets a call.
func markerCluster(name string) (Resource, error) {
	return encode(TypeCluster, name, &clusterv3.Cluster{Name: name, AltStatName: "pentad-markers"})
}

// askOnDemand makes a connection manager hold a request without a route until the relay has sent its service.
func askOnDemand(manager *hcmv3.HttpConnectionManager) error {
	constants := fmt.Sprintf("local parts, directory, marker, header, domain, filter = %d, %q, %q, %q, %q, %q\n",
		directoryParts, directoryPrefix, MarkerPrefix, headerMarker, clusterSetDomain, filterDemand)
	find, findErr := filter(filterDemand, &luav3.Lua{DefaultSourceCode: inline(constants + demandScript), ClearRouteCache: wrapperspb.Bool(false)})
	wait, waitErr := filter(filterDemand, &ondemandv3.OnDemand{Odcds: &ondemandv3.OnDemandCds{Source: ads(), Timeout: durationpb.New(firstCallWaits)}})
	route, routeErr := filter(filterDemand, &luav3.Lua{DefaultSourceCode: inline("function envoy_on_request(handle) handle:clearRouteCache() end")})
	// Envoy chooses a request's filters by its first route, so the service's routes can't turn any on for a first call.
	for _, f := range manager.GetHttpFilters() {
		f.Disabled = false
	}
	manager.HttpFilters = append([]*hcmv3.HttpFilter{find, wait, route}, manager.GetHttpFilters()...)

	replies := manager.GetLocalReplyConfig()
	listed := proto.CloneOf(replies.GetMappers()[0]) // the reply for an unknown host
	listed.Filter = &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{AndFilter: &accesslogv3.AndFilter{
		Filters: []*accesslogv3.AccessLogFilter{listed.GetFilter(), whenTrue("'" + filterDemand + "' in metadata.filter_metadata")},
	}}}
	listed.Body = inline("pentad: the service exists, but this Envoy has no route: no relay has answered since the first call, or no cluster exports the port\n")
	replies.Mappers = slices.Insert(replies.GetMappers(), 0, listed)
	return errors.Join(findErr, waitErr, routeErr)
}
