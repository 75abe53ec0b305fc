package render

import (
	"fmt"
	"net/netip"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// ServerListenerPrefix begins the names of servers' Listeners. The listening address follows (gRFC A36).
const ServerListenerPrefix = "grpc/server?xds.resource.listening_address="

// ServerListener renders the Listener that a gRPC server requests by its listening address. The name alone determines it: the
// server serves only if the address in the Listener is its own, spelled in the same way (gRFC A36). The route has
// non_forwarding_action, since without it the server answers UNAVAILABLE. Connections use plaintext, or the fallback in the
// server's own credentials.
func ServerListener(name string) (Resource, error) {
	host, port, err := listeningAddress(name)
	if err != nil {
		return Resource{}, err
	}
	router, err := filter(filterRouter, &routerv3.Router{})
	if err != nil {
		return Resource{}, err
	}
	hcm, err := pack(&hcmv3.HttpConnectionManager{
		StatPrefix:  name,
		HttpFilters: []*hcmv3.HttpFilter{router},
		RouteSpecifier: &hcmv3.HttpConnectionManager_RouteConfig{
			RouteConfig: routeConfiguration(name, &routev3.Route{
				Match:  anyPath(),
				Action: &routev3.Route_NonForwardingAction{NonForwardingAction: &routev3.NonForwardingAction{}},
			}),
		},
	})
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeListener, name, &listenerv3.Listener{
		Name: name,
		Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
			Address:       host,
			PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(port)},
		}}},
		FilterChains: []*listenerv3.FilterChain{{
			Name: "plaintext",
			Filters: []*listenerv3.Filter{{
				Name:       "envoy.filters.network.http_connection_manager",
				ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: hcm},
			}},
		}},
	})
}

// OnDemand returns the content of a name that exists only because a client requests it: a gRPC server's Listener, or any Listener of
// an Envoy. It returns false for all other names, and if the address in the name is invalid.
func OnDemand(typeURL, name string, v View) (Resource, bool) {
	if typeURL == TypeListener && v.Class.isEnvoy() {
		r, err := v.Class.ownListener(name)
		return r, err == nil
	}
	if typeURL != TypeListener || !IsServerListener(name) {
		return Resource{}, false
	}
	r, err := ServerListener(name)
	return r, err == nil
}

// IsServerListener reports whether a name belongs to a server's Listener.
func IsServerListener(name string) bool { return strings.HasPrefix(name, ServerListenerPrefix) }

// listeningAddress returns the host in its original spelling, because the server compares that.
func listeningAddress(name string) (host string, port uint16, err error) {
	address, ok := strings.CutPrefix(name, ServerListenerPrefix)
	if !ok {
		return "", 0, fmt.Errorf("listener name: invalid value %q: must begin with %q", name, ServerListenerPrefix)
	}
	parsed, err := netip.ParseAddrPort(address)
	if err != nil || parsed.Port() == 0 {
		return "", 0, fmt.Errorf("listener name: invalid listening address %q: must be an IP address and a port, "+
			`as in "10.0.0.1:9000" or "[::]:9000"`, address)
	}
	host = address[:strings.LastIndexByte(address, ':')]
	return strings.Trim(host, "[]"), parsed.Port(), nil
}
