package render

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// connectTimeout limits the time for a new connection if no policy does. gRPC ignores it.
const connectTimeout = 2 * time.Second

// Service renders a service for a view. These are the names for service "orders" with the ports grpc (9000, the first) and admin:
//
//	Listener                   orders and orders:9000, orders:<number of admin>
//	RouteConfiguration         orders:grpc, orders:admin
//	Cluster, and its endpoints orders:grpc, orders:admin
//
// With units, there are also names for each candidate cell:
//
//	Cluster, and its endpoints orders:grpc/rz01.hz-a, orders:admin/rz01.hz-a
//
// In this case orders:grpc has no endpoints, and refused calls are routed to it. Lanes and policies add clusters for pools, such as
// orders:grpc|lane:blue and orders:grpc|version=v2/rz01.hz-a. A TrafficShift adds orders:grpc|@sh-a and orders:grpc|shed=4.
//
// A resource comes before those that name it: endpoints, clusters, routes, listeners. The result contains every resource that a
// route names.
func Service(s *catalog.Service, v View) ([]Resource, error) {
	r, err := render(rendering{}, s, v)
	if err != nil {
		return nil, err
	}
	return r.all(), nil
}

// assignments renders the endpoints of each port.
func assignments(s *catalog.Service, v View) ([]Resource, error) {
	b := builder{}
	for _, p := range s.Ports {
		if v.broken.has(breakSilence) && len(v.from().Tiers(s, p.GetName())) == 0 {
			continue
		}
		b.add(assignment(portName(s.Name, p), v.from().Tiers(s, p.GetName()), destination{s.Name, p, ""}, v))
	}
	return b.done(s)
}

// clusters renders the clusters of each port. They depend on ports, policy, pools, candidate cells and whether a shift or a load test runs,
// and for MOSN on weights.
func clusters(s *catalog.Service, all pools, v View) ([]Resource, error) {
	b := builder{}
	for _, p := range s.Ports {
		if v.hasUnits(s) {
			b.add(v.cluster(portName(s.Name, p), s, p, "", poolState{}))
			cellClusters(s, p, all, v, &b)
		} else {
			poolClusters(s, destination{s.Name, p, ""}, all, v, &b)
		}
		v.shedClusters(s, p, &b)
	}
	if v.hasTwins(s) {
		for _, c := range b.resources {
			b.add(twinCluster(c))
		}
	}
	return b.done(s)
}

// poolClusters renders the cluster of each pool at a destination.
func poolClusters(s *catalog.Service, to destination, all pools, v View, b *builder) {
	for _, p := range append([]pool{{}}, all.all...) {
		name := p.cluster(to)
		b.add(v.cluster(name, s, to.port, to.cell, all.states[name]))
		if v.hasLegs(s) {
			v.legClusters(s, p, to, all.states[name], b)
		}
	}
}

// listeners renders the names by which callers know the service. They depend only on its ports.
func listeners(s *catalog.Service, v View) ([]Resource, error) {
	b := builder{}
	switch v.Class {
	case ClassEnvoy:
		scopes(s, &b)
		return b.done(s)
	case ClassGateway:
		for _, p := range s.Ports { // at most one
			b.add(scope(s.Name, portName(s.Name, p)))
		}
		return b.done(s)
	case ClassNetworkGateway:
		carriedScopes(s, &b)
		return b.done(s)
	case ClassMOSN: // its bootstrap names the routes
		return nil, nil
	}
	for i, p := range s.Ports {
		if i == 0 {
			b.add(listener(s.Name, portName(s.Name, p)))
		}
		b.add(listener(withNumber(s.Name, p), portName(s.Name, p)))
	}
	return b.done(s)
}

func portsAlike(a, b *catalog.Service) bool {
	return slices.EqualFunc(a.Ports, b.Ports, func(p, q *modelpb.Port) bool {
		return p == q || proto.Equal(p, q)
	})
}

// policiesAlike compares pointers first. Only the policies for network gateways are copies.
func policiesAlike(a, b *catalog.Service) bool {
	return a.Policy == b.Policy || reflect.DeepEqual(a.Policy, b.Policy)
}

// portName returns the name of a port's route, cluster and endpoints. It is unique, because service names contain no colon.
func portName(service string, p *modelpb.Port) string { return service + ":" + p.GetName() }

// withNumber returns the name by which callers choose a port.
func withNumber(host string, p *modelpb.Port) string {
	return host + ":" + strconv.FormatUint(uint64(p.GetNumber()), 10)
}

// builder collects resources up to the first error.
type builder struct {
	resources []Resource
	err       error
}

func (b *builder) done(s *catalog.Service) ([]Resource, error) {
	if b.err != nil {
		return nil, fmt.Errorf("render service %q: %w", s.Name, b.err)
	}
	return b.resources, nil
}

// fail records an error, unless it is nil.
func (b *builder) fail(err error) { b.err = cmp.Or(b.err, err) }

func (b *builder) add(r Resource, err error) {
	if b.fail(err); b.err == nil {
		b.resources = append(b.resources, r)
	}
}

// plainRoutes returns the routes of a port without units.
func plainRoutes(s *catalog.Service, p *modelpb.Port) *routev3.RouteConfiguration {
	name := portName(s.Name, p)
	action := &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: name}}
	setTimeout(action, s.Policy)
	return routeConfiguration(name, &routev3.Route{Match: anyPath(), Action: &routev3.Route_Route{Route: action}})
}

// onlyLanes refines routes for Dubbo and MOSN, which follow nothing but lanes.
func (f *refiner) onlyLanes(host *routev3.VirtualHost) (err error) {
	host.Routes, err = f.refine(inNearestCell(host.GetRoutes()), []rule{{}})
	return err
}

// httpRoutes converts the routes of a port, which suit gRPC clients, for the class of the view, and refines them. It changes config.
func (f *refiner) httpRoutes(config *routev3.RouteConfiguration) (Resource, error) {
	s, host, class, b := f.service, config.GetVirtualHosts()[0], f.view.Class, builder{}
	switch class {
	case ClassEnvoy, ClassNetworkGateway:
		b.fail(envoyRoutes(host, s, f.port))
	case ClassGateway:
		b.fail(gatewayRoutes(config, s, f.port))
	}
	if class == ClassMOSN {
		b.fail(f.onlyLanes(host))
		b.fail(mosnRoutes(host, s, f.port))
	} else {
		var err error
		f.retries = host.GetRetryPolicy()
		host.Routes, err = f.refineHTTP(host.GetRoutes())
		b.fail(err)
		f.applyImportance(host)
	}
	if class == ClassGRPC {
		b.fail(f.nameInAdvance(host, f.useLegs(host)))
	}
	if class != ClassMOSN {
		b.fail(f.routeMarked(host))
	}
	needs := needsOf(config)
	if class.isEnvoy() {
		b.fail(f.proxyPolicy(host))
	}
	if class == ClassEnvoy {
		b.fail(configure(&config.TypedPerFilterConfig, filterDemand, &routev3.FilterConfig{Disabled: true}))
	}
	if class == ClassNetworkGateway {
		b.fail(f.view.checkAtGateway(host, s))
	}
	if class == ClassGateway && s.Units != nil {
		b.fail(followGuards(config))
	}
	if marked := slices.ContainsFunc(host.GetRoutes(), forAllReads); marked && class == ClassGRPC {
		host.Routes = grpcReads(host.GetRoutes(), s.Units.Reads)
	} else if marked {
		b.fail(envoyReads(host, s.Units.Reads, f.port))
	}
	if b.err != nil {
		return Resource{}, b.err
	}
	return encodeRoutes(TypeRoute, config.GetName(), config, needs...)
}

// needsOf returns the clusters to which routes send calls, and their endpoints.
func needsOf(config *routev3.RouteConfiguration) (needs []Name) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(clustersIn(config)))) {
		needs = append(needs, Name{TypeCluster, name}, Name{TypeEndpoint, strings.TrimSuffix(name, aggregateMark)})
	}
	return needs
}

// setTimeout limits the duration of a whole call. gRPC uses max_stream_duration, where grpc_timeout_header_max lets a shorter
// deadline of the caller take precedence. A proxy uses timeout for calls without a deadline, and its default is 15 s.
func setTimeout(action *routev3.RouteAction, policy *v1alpha1.ServicePolicySpec) {
	action.Timeout = durationpb.New(0)
	if policy == nil || policy.Timeouts == nil || policy.Timeouts.Request == nil || policy.Timeouts.Request.Duration <= 0 {
		return
	}
	setDuration(action, policy.Timeouts.Request.Duration)
}

func setDuration(action *routev3.RouteAction, request time.Duration) {
	action.Timeout = durationpb.New(request)
	action.MaxStreamDuration = &routev3.RouteAction_MaxStreamDuration{
		MaxStreamDuration:    durationpb.New(request),
		GrpcTimeoutHeaderMax: durationpb.New(request),
	}
}

func routeConfiguration(name string, routes ...*routev3.Route) *routev3.RouteConfiguration {
	return &routev3.RouteConfiguration{
		Name: name,
		VirtualHosts: []*routev3.VirtualHost{{
			Name: name,
			// Each route configuration belongs to one service, which callers reach under several names and with any authority.
			Domains: []string{"*"},
			Routes:  routes,
		}},
	}
}

func anyPath() *routev3.RouteMatch {
	return &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: ""}}
}

func connectTimeoutOf(s *catalog.Service) time.Duration {
	if s.Policy != nil && s.Policy.Timeouts != nil && s.Policy.Timeouts.Connect != nil &&
		s.Policy.Timeouts.Connect.Duration > 0 {
		return s.Policy.Timeouts.Connect.Duration
	}
	return connectTimeout
}

// cluster renders the cluster of a pool. cell is empty if the pool is in none.
func (v View) cluster(name string, s *catalog.Service, p *modelpb.Port, cell string, state poolState) (Resource, error) {
	c, err := v.newCluster(name, s, p, cell, state)
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeCluster, name, c, Name{TypeEndpoint, name})
}

func (v View) newCluster(name string, s *catalog.Service, p *modelpb.Port, cell string, state poolState) (c *clusterv3.Cluster, err error) {
	c = edsCluster(name, connectTimeoutOf(s))
	c.LbPolicy = v.balancing(s)
	v.reportLoad(c)
	if v.Class.isEnvoy() {
		c.Metadata = cellLabels(s, cell)
		options := upstreamHTTP(model.HTTPVersion(p))
		if v.Class == ClassNetworkGateway && s.Policy.MutualTLS() {
			options.HttpFilters, err = upstreamFilters(nameCaller()...)
		}
		err = errors.Join(err, proxied(c, options), v.secureGateways(c, s))
	}
	return c, errors.Join(err, v.limit(c, s.Policy, state), v.secure(c, s))
}

func edsCluster(name string, connect time.Duration) *clusterv3.Cluster {
	return &clusterv3.Cluster{
		Name:                 name,
		ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_EDS},
		EdsClusterConfig:     &clusterv3.Cluster_EdsClusterConfig{EdsConfig: ads()},
		ConnectTimeout:       durationpb.New(connect),
		// With ROUND_ROBIN, gRPC selects localities by weight. Envoy needs this for that.
		CommonLbConfig: &clusterv3.Cluster_CommonLbConfig{
			LocalityConfigSpecifier: &clusterv3.Cluster_CommonLbConfig_LocalityWeightedLbConfig_{
				LocalityWeightedLbConfig: &clusterv3.Cluster_CommonLbConfig_LocalityWeightedLbConfig{},
			},
		},
		CircuitBreakers: unlimited(),
	}
}

// unlimited removes the default limit of 1,024 concurrent requests in data planes, including gRPC. Otherwise calls above it would
// fail, although no policy says so. Java reads the largest uint32 as -1, and then refuses every call.
func unlimited() *clusterv3.CircuitBreakers {
	const most = 1<<31 - 1
	return &clusterv3.CircuitBreakers{Thresholds: []*clusterv3.CircuitBreakers_Thresholds{{
		Priority:           corev3.RoutingPriority_DEFAULT,
		MaxConnections:     wrapperspb.UInt32(most),
		MaxPendingRequests: wrapperspb.UInt32(most),
		MaxRequests:        wrapperspb.UInt32(most),
	}}}
}

func ads() *corev3.ConfigSource {
	return &corev3.ConfigSource{
		ResourceApiVersion:    corev3.ApiVersion_V3,
		ConfigSourceSpecifier: &corev3.ConfigSource_Ads{Ads: &corev3.AggregatedConfigSource{}},
	}
}
