package serve

// The type URLs of the resources that have their own rules.
const (
	ListenerType = "type.googleapis.com/envoy.config.listener.v3.Listener"
	RouteType    = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"
	ClusterType  = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
	EndpointType = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	ScopeType    = "type.googleapis.com/envoy.config.route.v3.ScopedRouteConfiguration"
	SecretType   = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret"
	// GenericRouteType has the routes of Envoy's generic_proxy, for Dubbo.
	GenericRouteType = "type.googleapis.com/envoy.extensions.filters.network.generic_proxy.v3.RouteConfiguration"
	// FilterType has the configuration of one filter of an Envoy (ECDS).
	FilterType = "type.googleapis.com/envoy.config.core.v3.TypedExtensionConfig"
)

// kind is how responses of one resource type behave.
type kind struct {
	url string
	// label names the type in metrics. It comes from a closed list.
	label string
	// whole says that a SotW response contains everything that the stream requests. The client deletes resources that are missing
	// in it.
	whole bool
	// wildcard says that a request without names means all resources.
	wildcard bool
	// urgent says that a change is sent even if one response is unanswered. Changes of endpoints may be removals, which must not
	// wait for the next changes.
	urgent bool
	// gated says that the resources name clusters. So on wildcard streams they wait until the client has these.
	gated bool
	// owned says that the resources contain ownership, so a client with newer content from elsewhere must not get older content
	// (see catchup.go).
	owned bool
	// incremental says that a response contains only changes and the names of removed resources.
	incremental bool
	// rank is the order in which types are sent if several have changes.
	rank int
}

// kindOf returns the behaviour of a type. A type that relays don't serve has no label.
func kindOf(url string) kind {
	switch url {
	case SecretType:
		return kind{url: url, label: "SDS", rank: 0}
	case FilterType:
		return kind{url: url, label: "ECDS", urgent: true, rank: 3}
	case ClusterType:
		return kind{url: url, label: "CDS", whole: true, wildcard: true, rank: 1}
	case EndpointType:
		return kind{url: url, label: "EDS", urgent: true, rank: 2}
	case ListenerType:
		return kind{url: url, label: "LDS", whole: true, wildcard: true, gated: true, rank: 4}
	case RouteType, GenericRouteType:
		return kind{url: url, label: "RDS", gated: true, owned: true, rank: 5}
	case ScopeType: // names routes, which the client requests when it has the scope
		return kind{url: url, label: "SRDS", whole: true, wildcard: true, rank: 6}
	default:
		return kind{url: url}
	}
}
