package bootstrap

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// MOSNConfig describes a MOSN that is the egress proxy of the applications on its machine.
type MOSNConfig struct {
	Config
	// Host is the loopback address of all ports, and Admin a loopback address with a port, where MOSN answers operators. None uses TLS.
	Host, Admin string
	// These have a port for each service that applications call, in the form PORT=SERVICE:PORT-NAME. HTTP includes HTTP/2 and gRPC. Bolt
	// is the protocol of SOFARPC.
	HTTP, Bolt, TCP []string
	// Dubbo has at most two ports, at which MOSN reads attachments. At those of PlainDubbo it doesn't, so their services can't have shards.
	Dubbo, PlainDubbo []string
}

// attachmentListeners are the only names of listeners at which MOSN reads the attachments of Dubbo calls. They work alike.
var attachmentListeners = [...]string{"egress_dubbo", "ingress_dubbo"}

// mosnCodecs are the codecs of MOSN for each kind of port with routes.
var mosnCodecs = map[string]string{"http": "Http1,Http2", "bolt": "bolt,boltv2", "dubbo": "dubbo", "plain-dubbo": "dubbo"}

// MOSN returns the configuration of a MOSN in JSON, the same bytes for the same MOSNConfig.
//
// The listeners are in MOSN's own format. Listeners from xDS would hold back the messages of gRPC streams, and close connections after
// 90 s without data. Routes, clusters and endpoints come from the relays.
func MOSN(c MOSNConfig) ([]byte, error) {
	all, err := c.validate()
	if err != nil {
		return nil, fmt.Errorf("bootstrap: %w", err)
	}
	listeners, subscriptions, free := []tree{}, []tree{}, attachmentListeners[:]
	for _, p := range all {
		name := p.name()
		if p.protocol == "dubbo" {
			name, free = free[0], free[1:]
		}
		listeners = append(listeners, mosnListener(name, p))
		if p.protocol != "tcp" {
			subscriptions = append(subscriptions, mosnSubscription(p))
		}
	}
	return encode(tree{
		// MOSN sends neither its name nor a locality.
		"node": tree{
			"id": c.Node, "cluster": cmp.Or(c.Workload, c.Node), "metadata": tree{"pentad.dev": tree{"program": "mosn", "center": c.Center}},
		},
		"admin": tree{"address": mosnSocket(c.Admin)},
		// Otherwise a second MOSN with its file in the same folder would replace the first.
		"disable_upgrade": true,
		"servers":         []tree{{"default_log_path": "stdout", "default_log_level": "INFO", "listeners": listeners}},
		"dynamic_resources": tree{"ads_config": tree{
			"api_type": "GRPC", "grpc_services": []tree{{"envoy_grpc": tree{"cluster_name": relaysCluster}}},
			// MOSN repeats a request at this interval, and only then notices that its stream has ended.
			"refresh_delay": tree{"seconds": 1},
		}},
		"static_resources": tree{"clusters": []tree{c.relays()}, "listeners": subscriptions},
	})
}

// validate returns the ports, or all mistakes.
func (c MOSNConfig) validate() ([]port, error) {
	admin, errs := loopback(field.NewPath("admin"), c.Admin)
	host, err := netip.ParseAddr(c.Host)
	if err != nil || !host.IsLoopback() || host.Zone() != "" {
		errs = append(errs, field.Invalid(field.NewPath("host"), c.Host, "must be a loopback address, as in 127.0.0.1: the ports have no TLS"))
	}
	if len(c.Dubbo) > len(attachmentListeners) {
		errs = append(errs, field.Invalid(field.NewPath("dubbo"), c.Dubbo,
			"MOSN reads attachments at two ports at most: use plain-dubbo for services without shards, or a second MOSN, or Envoy"))
	}
	own := ports{host: host, taken: []netip.AddrPort{admin}}
	all := slices.Concat(own.parse("http", c.HTTP), own.parse("bolt", c.Bolt), own.parse("dubbo", c.Dubbo),
		own.parse("plain-dubbo", c.PlainDubbo), own.parse("tcp", c.TCP))
	if own.count == 0 {
		errs = append(errs, field.Required(field.NewPath("http, bolt, dubbo, plain-dubbo or tcp"),
			"a port for each service that applications call, as in 15001=orders:http"))
	}
	return all, utilerrors.NewAggregate([]error{c.Config.Validate(), append(errs, own.errs...).ToAggregate()})
}

func mosnListener(name string, p port) tree {
	filter := tree{"type": "tcp_proxy", "config": tree{"cluster": p.target}}
	if codecs, routed := mosnCodecs[p.protocol]; routed {
		config := tree{"downstream_protocol": codecs, "router_config_name": p.target}
		if p.protocol == "http" {
			config["extend_config"] = tree{"Http2": tree{"http2_use_stream": true}}
		}
		filter = tree{"type": "proxy", "config": config}
	}
	return tree{
		"name": name, "address": p.at.String(), "bind_port": true, "connection_idle_timeout": "0s",
		"filter_chains": []tree{{"filters": []tree{filter}}},
	}
}

// mosnSubscription returns a listener that binds no port. MOSN requests only the routes that a listener in the format of xDS names.
func mosnSubscription(p port) tree {
	return tree{
		"name": "routes of " + p.name(), "address": mosnSocket(p.at.String()), "deprecated_v1": tree{"bind_to_port": false},
		"filter_chains": []tree{{"filters": []tree{{
			"name": "envoy.filters.network.http_connection_manager",
			"typed_config": tree{
				"@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
				"rds":   tree{"route_config_name": p.target},
			},
		}}}},
	}
}

// relays returns the cluster to which MOSN connects for its configuration: the relays or the sidecar. For each attempt, MOSN picks an address
// at random and reads the certificates again.
func (c MOSNConfig) relays() tree {
	addresses := c.Relays
	if c.Sidecar != "" {
		addresses = []string{c.Sidecar}
	}
	var endpoints []tree
	for _, address := range addresses {
		endpoints = append(endpoints, tree{"endpoint": tree{"address": mosnSocket(address)}})
	}
	cluster := tree{
		"name": relaysCluster, "lb_policy": "RANDOM", "connect_timeout": "2s",
		"load_assignment": tree{"cluster_name": relaysCluster, "endpoints": []tree{{"lb_endpoints": endpoints}}},
	}
	if files := c.Certificates; files != nil {
		cluster["transport_socket"] = tree{"name": "envoy.transport_sockets.tls", "typed_config": tree{
			"@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext",
			"common_tls_context": tree{
				"tls_certificates":   []tree{{"certificate_chain": tree{"filename": files.Certificate}, "private_key": tree{"filename": files.Key}}},
				"validation_context": tree{"trusted_ca": tree{"filename": files.CA}},
			},
		}}
	}
	return cluster
}

// mosnSocket is like socket, but keeps the brackets of an IPv6 address, because MOSN just appends a colon and the port.
func mosnSocket(address string) tree {
	out := socket(address)
	if parts, ok := out["socket_address"].(tree); ok {
		parts["address"] = address[:strings.LastIndexByte(address, ':')]
	}
	return out
}
