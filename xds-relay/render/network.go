package render

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	headersv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	codecv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/upstream_codec/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// A network gateway is an Envoy through which callers in other networks reach one cluster. The caller chooses the cluster, and the gateway
// chooses the endpoint. This file has both sides.

// destination is what a caller has chosen before it connects to a network gateway. cell is empty without units.
type destination struct {
	service string
	port    *modelpb.Port
	cell    string
}

// gateways returns the gateways of a cluster as endpoints. For Envoys, their metadata has the headers that proxyFilters sets.
func (v View) gateways(c *tiers.Cluster, to destination) (all []*endpointv3.LbEndpoint) {
	for _, at := range c.Gateways {
		gateway := lbEndpoint(catalog.Endpoint{Address: at.Addr(), Port: at.Port(), Weight: 1})
		if v.Class.isEnvoy() {
			headers := map[string]*structpb.Value{headerService: structpb.NewStringValue(withNumber(to.service, to.port))}
			if to.cell != "" {
				headers[HeaderCell] = structpb.NewStringValue(to.cell)
			}
			gateway.Metadata = &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{sinceKey: {Fields: headers}}}
			if c.GatewayTLS.Offered() {
				gateway.Metadata.FilterMetadata["envoy.transport_socket_match"] = socketMatch(c.GatewayTLS.Identity)
			}
		}
		all = append(all, gateway)
	}
	return all
}

func socketMatch(identity string) *structpb.Struct {
	return &structpb.Struct{Fields: map[string]*structpb.Value{"gateway": structpb.NewStringValue(identity)}}
}

// secureGateways makes an Envoy use mutual TLS for the gateways among a cluster's endpoints, and expect each one's own identity.
func (v View) secureGateways(c *clusterv3.Cluster, s *catalog.Service) error {
	for _, identity := range gatewayIdentities(s, catalog.GatewayTLS.Used) {
		socket, err := tlsSocket(&tlsv3.UpstreamTlsContext{CommonTlsContext: v.envoyTLS([]string{identity})})
		if err != nil {
			return err
		}
		c.TransportSocketMatches = append(c.TransportSocketMatches,
			&clusterv3.Cluster_TransportSocketMatch{Name: identity, Match: socketMatch(identity), TransportSocket: socket})
	}
	return nil
}

// gatewayIdentities returns the workloads of the gateways that lead to a service in other networks, if wanted accepts their settings.
func gatewayIdentities(s *catalog.Service, wanted func(catalog.GatewayTLS) bool) (all []string) {
	for _, c := range s.Clusters {
		if behindGateways(c) && wanted(c.GatewayTLS) {
			all = append(all, c.GatewayTLS.Identity)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// gatewaysAlike reports whether two states of a service have the same TLS at their gateways.
func gatewaysAlike(a, b *catalog.Service) bool {
	crossed := func(s *catalog.Service) map[catalog.GatewayTLS]bool {
		all := map[catalog.GatewayTLS]bool{}
		for _, c := range s.Clusters {
			if c.GatewayTLS.Offered() {
				all[c.GatewayTLS] = behindGateways(c)
			}
		}
		return all
	}
	return maps.Equal(crossed(a), crossed(b))
}

// proxyFilters is like clientFilters, for an Envoy. It adds upstreamFilters to routing.
func proxyFilters(routing *routerv3.Router) ([]*hcmv3.HttpFilter, error) {
	upstream, upstreamErr := upstreamFilters()
	first, firstErr := policyFilters()
	if err := errors.Join(upstreamErr, firstErr); err != nil {
		return nil, err
	}
	routing.UpstreamHttpFilters = append(routing.UpstreamHttpFilters, upstream...)
	last, err := clientFilters(routing)
	return append(first, last...), err
}

// upstreamFilters returns the filters for each attempt. One that goes to a network gateway names its destination in headers. All other
// attempts lose these headers, and all lose headerCaller, because a service might copy them into its own calls. more is applied afterwards.
func upstreamFilters(more ...*mutationv3.HeaderMutation) ([]*hcmv3.HttpFilter, error) {
	changes := []*mutationv3.HeaderMutation{{Action: &mutationv3.HeaderMutation_Remove{Remove: headerCaller}}}
	for _, header := range []string{headerService, HeaderCell} {
		changes = append(changes, &mutationv3.HeaderMutation{Action: &mutationv3.HeaderMutation_Remove{Remove: header}},
			addHeader(header, "%UPSTREAM_METADATA("+sinceKey+":"+header+")%", overwrite)) // Envoy adds no empty value
	}
	naming, namingErr := filter("pentad.destination", &headersv3.HeaderMutation{Mutations: &headersv3.Mutations{
		RequestMutations: append(changes, more...), ResponseMutations: measureLatency(),
	}})
	codec, codecErr := filter("envoy.filters.http.upstream_codec", &codecv3.UpstreamCodec{})
	return []*hcmv3.HttpFilter{naming, codec}, errors.Join(namingErr, codecErr)
}

// onlyIn returns the part of a service that the gateways of a cluster serve: its endpoints and cells there. So no call takes a second hop.
// A cluster without spec.gateways is closed.
func onlyIn(cluster string, s *catalog.Service) *catalog.Service {
	own := func(all []catalog.ClusterEndpoints) []catalog.ClusterEndpoints {
		return slices.DeleteFunc(slices.Clone(all), func(c catalog.ClusterEndpoints) bool { return c.Cluster != cluster || len(c.Gateways) == 0 })
	}
	part := &catalog.Service{Name: s.Name, Details: s.Details, Clusters: own(s.Clusters), Cutovers: s.Cutovers, Marked: s.Marked}
	if len(part.Clusters) == 0 {
		return part
	}
	part.Policy = choiceOf(s.Policy)
	if s.Policy.MutualTLS() && part.Clusters[0].GatewayTLS.Offered() {
		part.Policy = cmp.Or(part.Policy, &v1alpha1.ServicePolicySpec{})
		part.Policy.Access = s.Policy.Access
	}
	part.Ports = slices.DeleteFunc(slices.Clone(s.Ports), func(p *modelpb.Port) bool { return !tiers.GatewaysCarry(p) })
	if s.Units != nil {
		units := *s.Units
		units.Cells, part.Units = nil, &units
		for _, cell := range s.Units.Cells {
			here := *cell
			if here.Clusters = own(cell.Clusters); len(here.Clusters) > 0 {
				units.Cells = append(units.Cells, &here)
			}
		}
	}
	return part
}

// choiceOf returns the part of a policy that chooses among endpoints, or nil if there is none. The caller has applied the rest.
func choiceOf(policy *v1alpha1.ServicePolicySpec) *v1alpha1.ServicePolicySpec {
	if policy == nil || len(policy.Split)+len(policy.Routes) == 0 && policy.HashHeader == "" && policy.Outliers == nil {
		return nil
	}
	part := &v1alpha1.ServicePolicySpec{Split: policy.Split, HashHeader: policy.HashHeader, Outliers: policy.Outliers}
	for _, r := range policy.Routes {
		part.Routes = append(part.Routes, v1alpha1.Route{Match: r.Match, Split: r.Split})
	}
	return part
}

// carriedScopes renders the names by which calls arrive at a network gateway. Only gRPC clients send a name without a number, and they mean
// the first port.
func carriedScopes(s *catalog.Service, b *builder) {
	for i, p := range s.Ports {
		if i == 0 {
			b.add(scope(s.Name, portName(s.Name, p)))
		}
		b.add(scope(withNumber(s.Name, p), portName(s.Name, p)))
	}
}
