package render

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model"
)

// The name of a gRPC server's Listener ends with its listening address (gRFC A36). A server that checks its callers also names its service:
//
//	grpc/server?xds.resource.listening_address=10.0.0.1:9000
//	grpc/server/orders?xds.resource.listening_address=10.0.0.1:9000
const serverPrefix, addressParameter = "grpc/server", "?xds.resource.listening_address="

// ServerListenerPrefix begins the names of the Listeners of servers that take every call.
const ServerListenerPrefix = serverPrefix + addressParameter

// ServerListener renders the Listener that a gRPC server requests. The server serves only if the address in the Listener is its own,
// spelled in the same way (gRFC A36). Connections use plaintext, or the fallback in the server's own credentials, unless the service's
// access rules want TLS. rules is the Body of the routes that ServerRules names, or nil if there are none.
func ServerListener(name string, rules []byte) (Resource, error) {
	service, host, port, err := parseServer(name)
	if err != nil {
		return Resource{}, err
	}
	router, routerErr := filter(filterRouter, &routerv3.Router{})
	manager := &hcmv3.HttpConnectionManager{
		StatPrefix:     name,
		HttpFilters:    []*hcmv3.HttpFilter{router},
		RouteSpecifier: &hcmv3.HttpConnectionManager_RouteConfig{RouteConfig: serverRoutes(name)},
	}
	chain := &listenerv3.FilterChain{Name: "plaintext"}
	if service != "" {
		err = checkCallers(chain, manager, service, rules)
	}
	hcm, managerErr := pack(manager)
	if err := errors.Join(err, routerErr, managerErr); err != nil {
		return Resource{}, err
	}
	chain.Filters = []*listenerv3.Filter{{
		Name:       "envoy.filters.network.http_connection_manager",
		ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: hcm},
	}}
	return encode(TypeListener, name, &listenerv3.Listener{
		Name: name,
		Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
			Address:       host,
			PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(port)},
		}}},
		FilterChains: []*listenerv3.FilterChain{chain},
	})
}

// serverRoutes returns the routes of a server. Without non_forwarding_action, it would answer UNAVAILABLE.
func serverRoutes(name string) *routev3.RouteConfiguration {
	return routeConfiguration(name, &routev3.Route{
		Match:  anyPath(),
		Action: &routev3.Route_NonForwardingAction{NonForwardingAction: &routev3.NonForwardingAction{}},
	})
}

// checkCallers adds a filter that refuses every call, unless the routes replace its rules (gRFC A41). The rules are in the routes, because
// those apply to open connections, while a changed Listener closes them.
func checkCallers(chain *listenerv3.FilterChain, manager *hcmv3.HttpConnectionManager, service string, rules []byte) error {
	refuse, err := filter(filterAccess, noRules())
	manager.HttpFilters = append([]*hcmv3.HttpFilter{refuse}, manager.HttpFilters...)
	manager.RouteSpecifier = &hcmv3.HttpConnectionManager_Rds{Rds: &hcmv3.Rds{ConfigSource: ads(), RouteConfigName: accessPrefix + service}}
	routes := &routev3.RouteConfiguration{}
	if err = errors.Join(err, proto.Unmarshal(lastField(rules, valueOfAny), routes)); err != nil {
		return err
	}
	if hosts := routes.GetVirtualHosts(); len(hosts) > 0 && hosts[0].GetName() == hostWithTLS {
		chain.Name = hostWithTLS
		chain.TransportSocket, err = tlsSocket(&tlsv3.DownstreamTlsContext{
			CommonTlsContext: View{}.grpcTLS(nil), RequireClientCertificate: wrapperspb.Bool(true),
		})
	}
	return err
}

// ServerRules returns the name of the RouteConfiguration with the access rules of a server, by the name of its Listener. It returns false
// for all other Listeners.
func ServerRules(listener string) (string, bool) {
	if !IsServerListener(listener) {
		return "", false
	}
	service, _, _, err := parseServer(listener)
	return accessPrefix + service, err == nil && service != ""
}

// OnDemand returns the content of a name that exists only because a client requests it: a gRPC server's Listener, any Listener of an
// Envoy, or what instances get for a service without access rules. It returns false for all other names, and if the address in the name is
// invalid.
func OnDemand(typeURL, name string, v View) (Resource, bool) {
	if typeURL == TypeFilter && strings.HasPrefix(name, accessPrefix) {
		r, err := accessFilter(name, noRules())
		return r, err == nil
	}
	if typeURL == TypeRoute && strings.HasPrefix(name, accessPrefix) { // so that no upstream server can fill the name
		return Absent(typeURL, name, v)
	}
	if typeURL == TypeCluster && v.Class == ClassEnvoy && strings.HasPrefix(name, MarkerPrefix) {
		r, err := markerCluster(name)
		return r, err == nil
	}
	if typeURL == TypeListener && v.Class.isEnvoy() {
		r, err := v.Class.ownListener(name)
		return r, err == nil
	}
	if typeURL != TypeListener || !IsServerListener(name) {
		return Resource{}, false
	}
	r, err := ServerListener(name, nil)
	return r, err == nil
}

// IsServerListener reports whether a name belongs to a server's Listener.
func IsServerListener(name string) bool {
	return strings.HasPrefix(name, serverPrefix) && strings.Contains(name, addressParameter)
}

// parseServer returns the host in its original spelling, because the server compares that. service may be empty.
func parseServer(name string) (service, host string, port uint16, err error) {
	server, address, _ := strings.Cut(name, addressParameter)
	service, named := strings.CutPrefix(server, serverPrefix+"/")
	switch {
	case server == serverPrefix:
		service = ""
	case !named || len(model.ValidateServiceName(field.NewPath("service"), service)) > 0:
		return "", "", 0, fmt.Errorf("listener name: invalid value %q: must begin with %q, or with %q", name,
			ServerListenerPrefix, serverPrefix+"/SERVICE"+addressParameter)
	}
	parsed, err := netip.ParseAddrPort(address)
	if err != nil || parsed.Port() == 0 {
		return "", "", 0, fmt.Errorf("listener name: invalid listening address %q: must be an IP address and a port, "+
			`as in "10.0.0.1:9000" or "[::]:9000"`, address)
	}
	host = address[:strings.LastIndexByte(address, ':')]
	return service, strings.Trim(host, "[]"), parsed.Port(), nil
}
