package render

import (
	"errors"
	"slices"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	headersv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	codecv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/upstream_codec/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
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
		}
		all = append(all, gateway)
	}
	return all
}

// proxyFilters is like clientFilters, for an Envoy. Each attempt that goes to a network gateway names its destination in headers. All other
// attempts lose these headers, because a service might copy them into its own calls. It changes routing.
func proxyFilters(routing *routerv3.Router) ([]*hcmv3.HttpFilter, error) {
	var changes []*mutationv3.HeaderMutation
	for _, header := range []string{headerService, HeaderCell} {
		changes = append(changes, &mutationv3.HeaderMutation{Action: &mutationv3.HeaderMutation_Remove{Remove: header}},
			addHeader(header, "%UPSTREAM_METADATA("+sinceKey+":"+header+")%", overwrite)) // Envoy adds no empty value
	}
	naming, namingErr := filter("pentad.destination", &headersv3.HeaderMutation{Mutations: &headersv3.Mutations{
		RequestMutations: changes, ResponseMutations: measureLatency(),
	}})
	codec, codecErr := filter("envoy.filters.http.upstream_codec", &codecv3.UpstreamCodec{})
	first, firstErr := policyFilters()
	if err := errors.Join(namingErr, codecErr, firstErr); err != nil {
		return nil, err
	}
	routing.UpstreamHttpFilters = append(routing.UpstreamHttpFilters, naming, codec)
	last, err := clientFilters(routing)
	return append(first, last...), err
}

// onlyIn returns the part of a service that the gateways of a cluster serve: its endpoints and cells there. So no call takes a second hop.
// A cluster without spec.gateways is closed.
func onlyIn(cluster string, s *catalog.Service) *catalog.Service {
	own := func(all []catalog.ClusterEndpoints) []catalog.ClusterEndpoints {
		return slices.DeleteFunc(slices.Clone(all), func(c catalog.ClusterEndpoints) bool { return c.Cluster != cluster || len(c.Gateways) == 0 })
	}
	part := &catalog.Service{Name: s.Name, Details: s.Details, Clusters: own(s.Clusters), Cutovers: s.Cutovers}
	if len(part.Clusters) == 0 {
		return part
	}
	part.Policy = choiceOf(s.Policy)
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
