package render

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
)

// The directory tells Envoys with on-demand discovery which services exist. Envoy never ends a subscription that a request has caused, so
// it must not ask for every host that a caller names. The directory has parts, so that a new service doesn't send all names again.
const directoryPrefix, directoryParts = "directory/", 16

// KindCalls is the kind of the records with spec.calls of a service's policy, separated by spaces. Only the feed for Envoys has them.
const KindCalls = "calls"

func directoryName(part int) string { return directoryPrefix + strconv.Itoa(part) }

// listedIn returns the part of the directory that lists a service. demand.lua computes the same.
func listedIn(service string) int {
	sum := 0
	for _, c := range []byte(UsedService(service)) {
		sum = (sum*31 + int(c)) % 65521
	}
	return sum % directoryParts
}

// renderDirectory returns the parts of the directory that differ when updated replaces the served renderings. With nil, it returns all parts.
func (r *Renderer) renderDirectory(updated map[string]rendering) (changes []feed.Change) {
	if r.view.Class != ClassEnvoy {
		return nil
	}
	var markers [directoryParts][]string
	var changed [directoryParts]bool
	list := func(name string, now rendering) {
		if part := listedIn(name); len(now.listeners) > 0 && (changed[part] || updated == nil) {
			markers[part] = append(markers[part], MarkerPrefix+UsedService(name))
		}
	}
	for name, now := range updated {
		if (len(now.listeners) > 0) != (len(r.served[name].listeners) > 0) {
			changed[listedIn(name)] = true
		}
	}
	if updated != nil && !slices.Contains(changed[:], true) {
		return nil
	}
	for name, now := range updated {
		list(name, now)
	}
	for name, now := range r.served {
		if _, replaced := updated[name]; !replaced {
			list(name, now)
		}
	}
	for part := range directoryParts {
		if !changed[part] && updated != nil {
			continue
		}
		if res, err := directoryPart(part, markers[part]); r.check(directoryName(part), []Resource{res}, err) {
			changes = append(changes, change(res))
		}
	}
	return changes
}

// directoryPart renders routes that lead to the marker in headerMarker, if that is one of these. Other requests get a route too, because
// Envoy's on-demand filter would otherwise wait for one, without a timeout.
func directoryPart(part int, markers []string) (Resource, error) {
	config := routeConfiguration(directoryName(part), &routev3.Route{
		Match: anyPath(), Action: &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: 503}},
	})
	config.VhostHeader = headerMarker
	if slices.Sort(markers); len(markers) > 0 {
		config.VirtualHosts = append(config.VirtualHosts, &routev3.VirtualHost{Name: "listed", Domains: slices.Compact(markers), Routes: []*routev3.Route{{
			Match:  anyPath(),
			Action: &routev3.Route_Route{Route: &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_ClusterHeader{ClusterHeader: headerMarker}}},
			Metadata: &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{
				filterDemand: {Fields: map[string]*structpb.Value{"listed": structpb.NewBoolValue(true)}},
			}},
		}}})
	}
	return encode(TypeRoute, config.GetName(), config)
}

// renderCalls returns the records of KindCalls. They come from the intent alone, because a caller may start before it is exported.
func renderCalls(c *catalog.Catalog) (all []Resource) {
	calls := c.Calls()
	for _, service := range slices.Sorted(maps.Keys(calls)) {
		all = append(all, Resource{Type: KindCalls, Name: service, Body: []byte(strings.Join(calls[service], " "))})
	}
	return all
}
