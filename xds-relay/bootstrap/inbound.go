package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// maxInbound limits the guarded ports of one Envoy.
	maxInbound = 16
	// maxWrite is the largest body of a write, in bytes.
	maxWrite = 16 << 20
	// guardCluster leads to the sidecar, on other connections than xDS.
	guardCluster = "pentad-guard"
	// guardMetadata is the namespace in which the sidecar marks admitted writes.
	guardMetadata = "pentad.dev.guard"
)

// inbound is a guarded port: Envoy listens at public, and the application at private.
type inbound struct{ public, private netip.AddrPort }

// name is the name of the listener's routes and cluster. The sidecar takes the application's address from it.
func (in inbound) name() string { return "inbound/" + in.private.String() }

// parseInbound parses the field Inbound. taken are Envoy's other addresses.
func (c EnvoyConfig) parseInbound(taken []netip.AddrPort) (all []inbound, errs field.ErrorList) {
	path := field.NewPath("inbound")
	if len(c.Inbound) > maxInbound {
		return nil, field.ErrorList{field.TooMany(path, len(c.Inbound), maxInbound)}
	}
	if len(c.Inbound) > 0 && !strings.HasPrefix(c.Sidecar, "/") {
		errs = append(errs, field.Invalid(field.NewPath("sidecar"), c.Sidecar, "must be the path of a sidecar's socket: it decides on the writes to inbound"))
	}
	for i, text := range c.Inbound {
		from, to, _ := strings.Cut(text, "=")
		public, err := netip.ParseAddrPort(from)
		private, wrong := loopback(path, to)
		clashes := func(other netip.AddrPort) bool {
			return other == private || other.Port() == private.Port() && !other.Addr().IsLoopback() ||
				other == public || other.Port() == public.Port() && (!public.Addr().IsLoopback() || other.Addr().IsUnspecified())
		}
		switch {
		case err != nil || public.Port() == 0 || public.Addr().Zone() != "" || len(wrong) > 0:
			errs = append(errs, field.Invalid(path.Index(i), text,
				"must be Envoy's address for callers and the application's loopback address, as in 0.0.0.0:8080=127.0.0.1:8081"))
		case public.Port() == private.Port() || slices.ContainsFunc(taken, clashes):
			errs = append(errs, field.Invalid(path.Index(i), text, "must have two different ports that this Envoy doesn't use otherwise"))
		default:
			all, taken = append(all, inbound{public, private}), append(taken, public, private)
		}
	}
	return all, errs
}

// guardedResources returns the static resources of an Envoy with guarded ports.
func (c EnvoyConfig) guardedResources(ports []inbound) tree {
	clusters := []tree{c.relays(), localCluster(guardCluster, c.Sidecar, tree{"explicit_http_config": tree{"http2_protocol_options": tree{}}})}
	var listeners []tree
	for _, in := range ports {
		listeners = append(listeners, in.listener())
		clusters = append(clusters, localCluster(in.name(), in.private.String(), tree{
			"use_downstream_protocol_config": tree{"http_protocol_options": tree{}, "http2_protocol_options": tree{}},
		}))
	}
	return tree{"listeners": listeners, "clusters": clusters}
}

func localCluster(name, address string, protocol tree) tree {
	const options = "upstreams.http.v3.HttpProtocolOptions"
	return tree{
		"name": name, "type": "STATIC", "connect_timeout": "2s",
		"load_assignment":                  tree{"cluster_name": name, "endpoints": []tree{{"lb_endpoints": []tree{{"endpoint": tree{"address": socket(address)}}}}}},
		"circuit_breakers":                 tree{"thresholds": []tree{{"max_connections": maxConnections, "max_requests": maxConnections, "max_pending_requests": maxConnections}}},
		"typed_extension_protocol_options": tree{"envoy.extensions." + options: typed(options, protocol)},
	}
}

// listener follows rule 9 of ownership.
func (in inbound) listener() tree {
	routes := relaysService()
	routes[0]["initial_metadata"] = []tree{{"key": "pentad-inbound", "value": "true"}} // the sidecar answers by itself
	manager := extension("http", "filters.network.http_connection_manager.v3.HttpConnectionManager", tree{
		"stat_prefix": fmt.Sprintf("inbound_%d", in.public.Port()),
		"rds": tree{"route_config_name": in.name(), "config_source": tree{
			"resource_api_version": "V3", "initial_fetch_timeout": "0s",
			"api_config_source": tree{"api_type": "GRPC", "transport_api_version": "V3", "grpc_services": routes},
		}},
		"normalize_path": true, "merge_slashes": true, "request_headers_timeout": "30s",
		// Some servers read x_pentad_shard as x-pentad-shard.
		"common_http_protocol_options": tree{"headers_with_underscores_action": "DROP_HEADER"},
		"http2_protocol_options":       tree{"allow_connect": true},
		"upgrade_configs":              []tree{{"upgrade_type": "websocket", "enabled": false}},
		"http_filters":                 guardFilters(),
		"local_reply_config":           tree{"mappers": []tree{unanswered()}},
	})
	return tree{"name": in.name(), "address": socket(in.public.String()), "filter_chains": []tree{{"filters": []tree{manager}}}}
}

// guardFilters returns the filters for writes. render.Inbound refers to their names.
func guardFilters() []tree {
	return []tree{
		// The guard decides when the request is complete. Otherwise the caller could delay the write by sending slowly.
		extension("pentad.buffer", "filters.http.buffer.v3.Buffer", tree{"max_request_bytes": maxWrite}),
		// It fails open, so that the answer to an admitted write arrives if the sidecar dies. The next filter refuses the other writes.
		extension("pentad.guard", "filters.http.ext_proc.v3.ExternalProcessor", tree{
			"grpc_service": tree{"envoy_grpc": tree{"cluster_name": guardCluster}}, "failure_mode_allow": true, "message_timeout": "1s",
			"processing_mode":     tree{"request_header_mode": "SEND", "response_header_mode": "SEND", "response_trailer_mode": "SEND"},
			"response_attributes": []string{"response.code_details"},
			"metadata_options":    tree{"receiving_namespaces": tree{"untyped": []string{guardMetadata}}},
			"forward_rules": tree{"allowed_headers": tree{"patterns": []tree{
				{"exact": "x-pentad-shard"}, {"exact": "content-type"}, {"exact": ":status"}, {"exact": "content-length"}, {"exact": "grpc-status"},
			}}},
		}),
		extension("pentad.admitted", "filters.http.rbac.v3.RBAC", tree{"rules": tree{"action": "ALLOW", "policies": tree{"admitted": tree{
			"principals": []tree{{"any": true}},
			"permissions": []tree{{"sourced_metadata": tree{"metadata_matcher": tree{
				"filter": guardMetadata, "path": []tree{{"key": "admitted"}}, "value": tree{"bool_match": true},
			}}}},
		}}}}),
		// An application may pass on the refusal of another service. Callers would take it for this guard's, and repeat the write.
		extension("router", "filters.http.router.v3.Router", tree{"upstream_http_filters": []tree{
			extension("pentad.applied", "filters.http.header_mutation.v3.HeaderMutation", tree{"mutations": tree{
				"response_mutations": []tree{{"remove": "x-pentad-reason"}, {"remove": "x-pentad-cell"}},
			}}),
			extension("codec", "filters.http.upstream_codec.v3.UpstreamCodec", tree{}),
		}}),
	}
}

// unanswered replaces the 403 for writes on which the sidecar has not decided. With 503, callers' proxies avoid this instance.
func unanswered() tree {
	return tree{
		"filter": tree{"extension_filter": extension("envoy.access_loggers.extension_filters.cel", "access_loggers.filters.cel.v3.ExpressionFilter",
			tree{"expression": "response.code_details.startsWith('rbac_access_denied')"})},
		"status_code":    503,
		"headers_to_add": []tree{{"header": tree{"key": "x-pentad-reason", "value": "NO_PERMIT"}}},
		"body":           tree{"inline_string": "refused: NO_PERMIT: the sidecar of this instance doesn't answer; the request was not applied"},
	}
}

// extension returns a named extension of Envoy.
func extension(name, kind string, config tree) tree {
	return tree{"name": name, "typed_config": typed(kind, config)}
}

func typed(kind string, config tree) tree {
	config["@type"] = "type.googleapis.com/envoy.extensions." + kind
	return config
}
