package render

import (
	"strings"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/catalog"
)

// nowhere is the cluster in routes that refuse every call. It never exists: the names of clusters contain a colon.
const nowhere = "absent"

// Absent returns the content for a name that doesn't exist, or no longer exists. This content refuses calls, because without an
// answer a gRPC client would wait for 15 s, and a deletion would not stop traffic.
//
//   - Listener, RouteConfiguration: refuse every call with 503, in gRPC UNAVAILABLE, which shows that the call was not applied.
//   - Cluster: finds its endpoints under its own name. An aggregate stays one, of its usual cluster.
//   - ClusterLoadAssignment: has no endpoints.
//
// It returns false if this package does not render the type, if the name is empty, or if it is the name of a Listener of a server or
// an Envoy, for which only OnDemand gives an answer.
func Absent(typeURL, name string, v View) (Resource, bool) {
	if name == "" || v.Validate() != nil || typeURL == TypeListener && (IsServerListener(name) || v.Class.isEnvoy()) {
		return Resource{}, false
	}
	var r Resource
	var err error
	switch typeURL {
	case TypeListener, TypeRoute, TypeGenericRoute:
		routes, failed := refuseAll(name)
		if failed != nil {
			return Resource{}, false
		}
		switch {
		case typeURL == TypeListener:
			r, err = inlineListener(name, routes)
		case typeURL == TypeGenericRoute:
			r, err = genericRoutes(routes, nil)
		case v.Class == ClassMOSN:
			r, err = encode(TypeRoute, name, routeConfiguration(name, mosnRefuse(anyPath(), 503)))
		default:
			r, err = encode(TypeRoute, name, routes)
		}
	case TypeCluster:
		if plain, ok := strings.CutSuffix(name, aggregateMark); ok && v.Class == ClassGRPC {
			r, err = aggregate(name, nil, plain)
		} else {
			r, err = v.cluster(name, &catalog.Service{}, nil, "", poolState{})
		}
	case TypeEndpoint:
		r, err = encode(TypeEndpoint, name, &endpointv3.ClusterLoadAssignment{ClusterName: name})
	default:
		return Resource{}, false
	}
	return r, err == nil
}

// refuseAll refuses every call by the fault filter. Java and Node refuse whole resources with a direct response. The route must name a
// cluster. It has no endpoints, so the calls also fail in a data plane without the fault filter.
func refuseAll(name string) (*routev3.RouteConfiguration, error) {
	fault, err := unavailable()
	return routeConfiguration(name, &routev3.Route{
		Match:                anyPath(),
		Action:               &routev3.Route_Route{Route: &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: nowhere}}},
		TypedPerFilterConfig: map[string]*anypb.Any{filterFault: fault},
	}), err
}
