package render

import (
	"fmt"
	"slices"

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
	// The names of cells and units are internal.
	config.ResponseHeadersToRemove = []string{HeaderCell, "x-pentad-unit", "x-pentad-unitization", "x-pentad-since"}
	if err := envoyRoutes(host, s, p); err != nil || s.Units == nil {
		return err
	}
	retry := host.GetRetryPolicy()
	retry.RetryOn += ",retriable-headers"
	retry.RetriableHeaders = []*routev3.HeaderMatcher{presence(HeaderCell, true)}
	retry.RefreshClusterOnRetry = true
	retry.RetryPriority = nil // it would apply the priorities of one cluster to another
	for _, r := range host.GetRoutes() {
		// The routes for HeaderCell never match here. They keep their form, in which Clusters finds every cell.
		named := slices.ContainsFunc(r.GetMatch().GetHeaders(), func(h *routev3.HeaderMatcher) bool { return h.GetName() == HeaderCell })
		if r.GetRoute() == nil || named || refuses(r) {
			continue
		}
		groups, err := pack(&groupv3.PriorityGroupClusterSpecifier{
			OverrideMetadataNamespace: retryNamespace,
			PriorityGroups: []*groupv3.PriorityGroup{{
				Name: "owner", Clusters: []*groupv3.ClusterWeight{{ClusterName: r.GetRoute().GetCluster(), Weight: wrapperspb.UInt32(1)}},
			}},
		})
		if err != nil {
			return err
		}
		r.Name = config.GetName() // gatewayretry.lua appends the cell
		r.GetRoute().ClusterSpecifier = &routev3.RouteAction_InlineClusterSpecifierPlugin{InlineClusterSpecifierPlugin: &routev3.ClusterSpecifierPlugin{
			Extension: &corev3.TypedExtensionConfig{Name: "envoy.router.cluster_specifier_plugin.priority_group", TypedConfig: groups},
		}}
	}
	return nil
}
