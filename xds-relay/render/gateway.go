package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	groupv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/router/cluster_specifiers/priority_group/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// A gateway is an Envoy for requests from outside. It chooses a route twice. The front (gatewayfront.go) finds service and shard, and
// writes them into headers. Then the service's own routes apply, nearly as in an egress proxy. This file has the differences.

const (
	// headerService is the key of a gateway's scopes: first frontName, and then the name of a service. Network gateways use it too.
	headerService = "x-pentad-service"
	// retryNamespace is where gatewayretry.lua names the cluster for the next attempt.
	retryNamespace = "pentad.dev.retry"
)

// public returns a service with only the port that its policy opens to gateways, if any. refused says if that port doesn't exist.
func public(s *catalog.Service) (_ *catalog.Service, refused string) {
	open := *s
	open.Ports = nil
	if s.Policy == nil || s.Policy.Gateway == nil {
		return &open, ""
	}
	i := slices.IndexFunc(s.Ports, func(p *modelpb.Port) bool { return p.GetName() == s.Policy.Gateway.Port })
	if i < 0 {
		return &open, fmt.Sprintf("at gateways, because spec.gateway.port of its policy is %q, and it has no such port", s.Policy.Gateway.Port)
	}
	open.Ports = s.Ports[i : i+1]
	return &open, ""
}

// gatewayRoutes changes the routes of a port, which suit gRPC clients, for a gateway.
func gatewayRoutes(config *routev3.RouteConfiguration, s *catalog.Service, p *modelpb.Port) error {
	host := config.GetVirtualHosts()[0]
	// The names of cells and units are internal, and so is the load of instances.
	config.ResponseHeadersToRemove = []string{HeaderCell, "x-pentad-unit", "x-pentad-unitization", "x-pentad-since", headerLoadMetrics}
	if err := envoyRoutes(host, s, p); err != nil || s.Units == nil {
		return err
	}
	if s.Policy != nil && s.Policy.Gateway != nil && s.Policy.Gateway.AllowEscapedSlashes {
		onlyPlainReads(host)
	}
	retry := host.GetRetryPolicy()
	retry.RetryOn += ",retriable-headers"
	retry.RetriableHeaders = []*routev3.HeaderMatcher{presence(HeaderCell, true)}
	retry.RefreshClusterOnRetry = true
	retry.RetryPriority = nil // it would apply the priorities of one cluster to another
	return nil
}

// followGuards lets the routes of a service with units send a refused request to the cell that the guard names.
func followGuards(config *routev3.RouteConfiguration) error {
	for _, r := range config.GetVirtualHosts()[0].GetRoutes() {
		// The routes for HeaderCell never match here. They keep their form, in which Clusters finds every cell.
		named := slices.ContainsFunc(r.GetMatch().GetHeaders(), func(h *routev3.HeaderMatcher) bool { return h.GetName() == HeaderCell })
		action := r.GetRoute()
		if action == nil || named || refuses(r) {
			continue
		}
		// gatewayretry.lua appends the cell to the route's name. A request that was split goes to the usual instances there.
		owner, pools := &groupv3.PriorityGroup{Name: "owner"}, map[string]bool{}
		for _, c := range targetsOf(action) {
			owner.Clusters = append(owner.Clusters, &groupv3.ClusterWeight{ClusterName: c.GetName(), Weight: cmp.Or(c.GetWeight(), wrapperspb.UInt32(1))})
			if at := strings.LastIndexByte(c.GetName(), '/'); at >= 0 { // a cluster that drops calls is in no cell
				r.Name = c.GetName()[:at]
				pools[r.Name] = true
			}
		}
		if len(pools) != 1 {
			r.Name = config.GetName() + when(strings.Contains(targetsOf(action)[0].GetName(), twinInfix), twinInfix)
		}
		specifier := &groupv3.PriorityGroupClusterSpecifier{OverrideMetadataNamespace: retryNamespace, PriorityGroups: []*groupv3.PriorityGroup{owner}}
		if sticky := action.GetWeightedClusters().GetUseHashPolicy(); sticky != nil {
			specifier.RandomValueSpecifier = &groupv3.PriorityGroupClusterSpecifier_UseHashPolicy{UseHashPolicy: sticky}
		}
		groups, err := pack(specifier)
		if err != nil {
			return err
		}
		action.ClusterSpecifier = &routev3.RouteAction_InlineClusterSpecifierPlugin{InlineClusterSpecifierPlugin: &routev3.ClusterSpecifierPlugin{
			Extension: &corev3.TypedExtensionConfig{Name: "envoy.router.cluster_specifier_plugin.priority_group", TypedConfig: groups},
		}}
	}
	return nil
}
