package render

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/unitization/route"
)

// A call's importance is the higher number of its header and of the policy. This file is the last step for HTTP and gRPC routes. It
// replaces a route by one for each importance that needs different treatment, and by one for health checks.

const (
	// healthChecks begins the paths of gRPC's health checks, which are never dropped.
	healthChecks = "/grpc.health.v1.Health/"
	// maxImportanceBytes limits the routes of a port after this step. The rest of a record is left for what httpRoutes adds.
	maxImportanceBytes = feed.MaxValue * 3 / 4
	// dropScale turns a share in 0.01 % into a weight in millionths.
	dropScale = 100
)

// applyImportance lets the routes of a port drop the calls that a shift sheds. It lets Envoys write the importance into the header, where
// guards and the next services read it.
func (f *refiner) applyImportance(host *routev3.VirtualHost) {
	callees := append([]*refiner{f}, f.steeredBackends()...)
	drops := slices.ContainsFunc(callees, func(c *refiner) bool { return c.service.Shift != nil && len(c.service.Shift.Drops) > 0 })
	if !drops && len(f.importances) == 0 && f.declared(nil) == 0 {
		return
	}
	var out []*routev3.Route
	for _, r := range host.GetRoutes() {
		out = append(out, f.byImportance(r, callees)...)
	}
	if proto.Size(&routev3.VirtualHost{Routes: out}) > maxImportanceBytes {
		f.reduced = fmt.Sprintf("importance is ignored and no calls are dropped, because the routes of port %s would be too large: use fewer lanes or routes", f.port.GetName())
		return
	}
	if host.Routes = out; drops && f.view.Class.isEnvoy() {
		host.ResponseHeadersToAdd = append(host.ResponseHeadersToAdd, droppedHeaders()...)
	}
}

// declared returns the importance that the policy gives to the calls of a route, or 0 if it gives none.
func (f *refiner) declared(r *routev3.Route) int32 {
	if f.service.Policy == nil {
		return 0
	}
	return cmp.Or(f.importances[r], f.service.Policy.Importance)
}

// byImportance returns the routes that replace r.
func (f *refiner) byImportance(r *routev3.Route, callees []*refiner) (all []*routev3.Route) {
	if r.GetRoute() == nil || refuses(r) {
		return []*routev3.Route{r}
	}
	usual, dropping := f.withImportance(r, v1alpha1.MostImportant, callees)
	// A gateway has removed the caller's header.
	for header := int32(v1alpha1.LeastImportant); header > v1alpha1.MostImportant && f.view.Class != ClassGateway; header-- {
		if own, drops := f.withImportance(r, header, callees); !proto.Equal(own, usual) {
			own.Match.Headers = append(own.Match.Headers, f.view.headerMatcher(v1alpha1.ValueMatch{Name: route.HeaderImportance, Exact: strconv.Itoa(int(header))}))
			all, dropping = append(all, own), dropping || drops
		}
	}
	all = append(all, usual)
	if !dropping || model.HTTPVersion(f.port) == 1 {
		return all
	}
	var checks []*routev3.Route
	for _, match := range onlyHealthChecks(r.GetMatch()) {
		checks = append(checks, proto.CloneOf(r))
		checks[len(checks)-1].Match = match
	}
	return append(checks, all...)
}

// withImportance returns a copy of a route for the calls whose header has this importance, and whether it drops any.
func (f *refiner) withImportance(r *routev3.Route, header int32, callees []*refiner) (_ *routev3.Route, drops bool) {
	out, declared := proto.CloneOf(r), f.declared(r)
	if f.view.Class == ClassGateway && declared != 0 || f.view.Class == ClassEnvoy && declared > header {
		out.RequestHeadersToAdd = append(out.RequestHeadersToAdd, addHeader(route.HeaderImportance, strconv.Itoa(int(declared)), overwrite).GetAppend())
	}
	targets := targetsOf(out.GetRoute())
	scale(targets, model.WholeShare*dropScale)
	var kept, dropped []*routev3.WeightedCluster_ClusterWeight
	for _, t := range targets {
		cluster, share := dropOf(t.GetName(), r, max(header, declared), callees)
		if share < model.WholeShare {
			kept = append(kept, t)
		}
		if share == 0 {
			continue
		}
		at := slices.IndexFunc(dropped, func(d *routev3.WeightedCluster_ClusterWeight) bool { return d.GetName() == cluster })
		if at < 0 {
			at, dropped = len(dropped), append(dropped, weightedCluster(cluster, 0))
		}
		part := uint32(max(1, uint64(t.GetWeight().GetValue())*uint64(share)/model.WholeShare))
		dropped[at].Weight.Value += part
		t.Weight.Value = max(1, t.Weight.Value-part)
	}
	action := out.GetRoute()
	if len(dropped) == 0 {
		action.ClusterSpecifier = proto.CloneOf(r.GetRoute()).GetClusterSpecifier() // without the scaled weights
		return out, false
	}
	byHash := action.GetWeightedClusters().GetRandomValueSpecifier()
	if f.view.sendTo(action, append(kept, dropped...), ""); action.GetWeightedClusters() != nil {
		action.GetWeightedClusters().RandomValueSpecifier = byHash
	}
	return out, true
}

// dropOf returns the share of a route's calls to a cluster that the shift of the cluster's service drops, and the cluster that drops them.
// With routes of the Gateway API, that service is a backend, whose policy may raise the number of the importance.
func dropOf(cluster string, r *routev3.Route, importance int32, callees []*refiner) (shed string, share uint32) {
	port := portIn(cluster)
	for _, c := range callees {
		if c.service.Shift != nil && portName(c.service.Name, c.port) == port {
			importance = max(importance, c.declared(r))
			return shedName(port, importance), c.service.Shift.Drops[importance]
		}
	}
	return "", 0
}

// onlyHealthChecks returns matches that together take the health checks among the calls of a match.
func onlyHealthChecks(match *routev3.RouteMatch) (all []*routev3.RouteMatch) {
	expression := match.GetSafeRegex().GetRegex()
	if expression == "" {
		return withPrefix(proto.CloneOf(match), healthChecks)
	}
	for _, method := range []string{"Check", "List", "Watch"} {
		if ok, _ := regexp.MatchString("^(?:"+expression+")$", healthChecks+method); ok { // admission has checked the expression
			all = append(all, atPath(match, healthChecks+method)...)
		}
	}
	return all
}
