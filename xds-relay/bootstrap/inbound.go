package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/xds-relay/internal/headers"
)

const (
	// maxInbound limits the inbound ports of one Envoy.
	maxInbound = 16
	// maxWrite is the largest body of a write, in bytes.
	maxWrite = 16 << 20
	// guardCluster leads to the sidecar, on other connections than xDS.
	guardCluster = "pentad-guard"
	// shedCluster leads to the sidecar too. It is separate, so that reads can't use up the streams for writes.
	shedCluster = "pentad-shed"
	// guardMetadata is the namespace in which the sidecar marks admitted writes.
	guardMetadata = "pentad.dev.guard"
)

// inbound is a port of the application: Envoy listens at public, and the application at private.
type inbound struct {
	public, private  netip.AddrPort
	allowUnderscores bool
}

// name is the name of the listener's routes and cluster. The sidecar takes the application's address from it.
func (in inbound) name() string { return "inbound/" + in.private.String() }

// parseInbound parses the field Inbound. taken are Envoy's other addresses.
func (c EnvoyConfig) parseInbound(taken []netip.AddrPort) (all []inbound, errs field.ErrorList) {
	path := field.NewPath("inbound")
	if len(c.Inbound) > maxInbound {
		return nil, field.ErrorList{field.TooMany(path, len(c.Inbound), maxInbound)}
	}
	switch socket := strings.HasPrefix(c.Sidecar, "/"); {
	case len(c.Inbound) == 0 && (c.Access != "" || c.NoGuard || c.Shed):
		errs = append(errs, field.Required(path, "with access, shed or no-guard: the ports at which Envoy takes calls for the application"))
	case len(c.Inbound) == 0 && c.AllowUnderscores:
		errs = append(errs, field.Required(path, "with allow-underscores: only these ports remove headers"))
	case c.Shed && !socket:
		errs = append(errs, field.Invalid(field.NewPath("sidecar"), c.Sidecar, "must be the path of a sidecar's socket with shed: the sidecar holds the limit"))
	case c.NoGuard && c.Access == "" && !c.Shed:
		errs = append(errs, field.Required(field.NewPath("access"), "with no-guard, unless shed is set: otherwise Envoy would check nothing"))
	case c.NoGuard && !socket && c.Certificates == nil:
		errs = append(errs, field.Required(field.NewPath("certificates"), "with access, or the path of a sidecar's socket: Envoy shows a certificate to callers"))
	case len(c.Inbound) > 0 && !c.NoGuard && !socket:
		errs = append(errs, field.Invalid(field.NewPath("sidecar"), c.Sidecar,
			"must be the path of a sidecar's socket: it decides on the writes to inbound; a service without units uses access or shed with no-guard"))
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
			all, taken = append(all, inbound{public, private, c.AllowUnderscores}), append(taken, public, private)
		}
	}
	return all, errs
}

// guardedResources returns the static resources of an Envoy with inbound ports.
func (c EnvoyConfig) guardedResources(ports []inbound) tree {
	clusters := []tree{c.relays()}
	http2 := func() tree { return tree{"explicit_http_config": tree{"http2_protocol_options": tree{}}} }
	if !c.NoGuard {
		clusters = append(clusters, localCluster(guardCluster, c.Sidecar, http2()))
	}
	if c.Shed {
		clusters = append(clusters, localCluster(shedCluster, c.Sidecar, http2()))
	}
	var listeners []tree
	for _, in := range ports {
		listeners = append(listeners, c.listener(in))
		clusters = append(clusters, localCluster(in.name(), in.private.String(), tree{
			"use_downstream_protocol_config": tree{"http_protocol_options": tree{}, "http2_protocol_options": tree{}},
			"common_http_protocol_options":   tree{"max_headers_count": headers.InnerCount},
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

// listener returns the listener of an inbound port.
func (c EnvoyConfig) listener(in inbound) tree {
	manager := func() tree {
		var limit []tree
		if c.Shed {
			limit = []tree{shedFilter()}
		}
		if c.NoGuard {
			return in.unguarded(limit)
		}
		return in.guarded(limit)
	}
	listener := tree{"name": in.name(), "address": socket(in.public.String()), "filter_chains": []tree{{"filters": []tree{httpManager(manager())}}}}
	if c.Access != "" {
		listener["listener_filters"] = []tree{extension("tls", "filters.listener.tls_inspector.v3.TlsInspector", tree{})}
		listener["continue_on_listener_filters_timeout"] = true // a caller may connect long before its first request
		listener["filter_chains"] = c.checkedChains(manager)
	}
	return listener
}

func httpManager(config tree) tree {
	return extension("http", "filters.network.http_connection_manager.v3.HttpConnectionManager", config)
}

// manager returns what the connection managers of all inbound ports have.
func (in inbound) manager() tree {
	// Some servers read x_pentad_shard as x-pentad-shard.
	options := tree{"headers_with_underscores_action": "DROP_HEADER", "max_headers_count": headers.InnerCount}
	manager := tree{
		"stat_prefix":    fmt.Sprintf("inbound_%d", in.public.Port()),
		"normalize_path": true, "merge_slashes": true, "request_headers_timeout": "30s",
		"common_http_protocol_options": options, "max_request_headers_kb": headers.InnerKiB,
		"http2_protocol_options": tree{"allow_connect": true},
	}
	if in.allowUnderscores {
		options["headers_with_underscores_action"] = "ALLOW"
		manager["early_header_mutation_extensions"] = []tree{extension("pentad.aliases", "http.early_header_mutation.header_mutation.v3.HeaderMutation",
			tree{"mutations": []tree{{"remove_on_match": tree{"key_matcher": tree{"safe_regex": tree{"regex": headers.Aliases()}}}}}})}
	}
	return manager
}

// guarded returns a connection manager that follows rule 9 of ownership. limit is empty, or contains the filter that sheds overload.
func (in inbound) guarded(limit []tree) tree {
	routes := relaysService()
	routes[0]["initial_metadata"] = []tree{{"key": "pentad-inbound", "value": "true"}} // the sidecar answers by itself
	manager := in.manager()
	manager["rds"] = tree{"route_config_name": in.name(), "config_source": tree{
		"resource_api_version": "V3", "initial_fetch_timeout": "0s",
		"api_config_source": tree{"api_type": "GRPC", "transport_api_version": "V3", "grpc_services": routes},
	}}
	manager["upgrade_configs"] = []tree{{"upgrade_type": "websocket", "enabled": false}}
	manager["http_filters"] = guardFilters(limit)
	manager["local_reply_config"] = tree{"mappers": []tree{unanswered()}}
	return manager
}

// unguarded returns a connection manager that passes on every request that the filters in limit admit. Only callers limit how long a call
// takes.
func (in inbound) unguarded(limit []tree) tree {
	manager := in.manager()
	forward := tree{"cluster": in.name(), "timeout": "0s", "idle_timeout": "0s"}
	var routes []tree
	if len(limit) > 0 { // the requests of a load test fail if the limit doesn't answer in time
		closed := typed("filters.http.ext_proc.v3.ExtProcPerRoute", tree{"overrides": tree{"failure_mode_allow": false}})
		routes = []tree{{
			"match": tree{"prefix": "", "headers": []tree{{"name": mark.Header, "string_match": tree{"prefix": mark.Prefix}}}},
			"route": forward, "typed_per_filter_config": tree{"pentad.shed": closed},
		}}
	}
	routes = append(routes, tree{"match": tree{"prefix": ""}, "route": forward})
	manager["route_config"] = tree{"virtual_hosts": []tree{{"name": in.name(), "domains": []string{"*"}, "routes": routes}}}
	manager["upgrade_configs"] = []tree{{"upgrade_type": "websocket"}}
	manager["http_filters"] = append(limit, extension("router", "filters.http.router.v3.Router", tree{}))
	manager["local_reply_config"] = tree{"mappers": []tree{}}
	return manager
}

// shedFilter returns the filter that lets each request wait for the sidecar's limit. Without a sidecar, requests pass.
func shedFilter() tree {
	var shown []tree
	for _, name := range []string{":method", ":path", "content-type", "upgrade", "x-pentad-importance", mark.Header} {
		shown = append(shown, tree{"exact": name})
	}
	return extension("pentad.shed", "filters.http.ext_proc.v3.ExternalProcessor", tree{
		"grpc_service":       tree{"envoy_grpc": tree{"cluster_name": shedCluster}, "initial_metadata": []tree{{"key": "pentad-shed", "value": "true"}}},
		"failure_mode_allow": true,
		// A request waits for up to 0.5 s. With the default of 0.2 s, it would then pass in spite of the limit.
		"message_timeout":     "0.6s",
		"processing_mode":     tree{"request_header_mode": "SEND", "response_header_mode": "SEND"},
		"response_attributes": []string{"response.code_details"},
		"forward_rules":       tree{"allowed_headers": tree{"patterns": shown}},
		"mutation_rules":      tree{"allow_envoy": true}, // refusals have x-envoy-ratelimited
	})
}

// guardFilters returns the filters of a guarded listener. render.Inbound refers to the names of the filters for writes.
func guardFilters(limit []tree) []tree {
	// The guard decides when the request is complete. Otherwise the caller could delay the write by sending slowly.
	buffer := extension("pentad.buffer", "filters.http.buffer.v3.Buffer", tree{"max_request_bytes": maxWrite})
	// The limit comes before the guard, so that a write that waits uses none of its time, and delays no freeze.
	return slices.Concat([]tree{buffer}, limit, []tree{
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
		extension("pentad.admitted", rbac, denying("undecided", tree{"not_rule": tree{"sourced_metadata": tree{"metadata_matcher": tree{
			"filter": guardMetadata, "path": []tree{{"key": "admitted"}}, "value": tree{"bool_match": true},
		}}}})),
		// An application may pass on the refusal of another service. Callers would take it for this guard's, and repeat the write.
		extension("router", "filters.http.router.v3.Router", tree{"upstream_http_filters": []tree{
			extension("pentad.applied", "filters.http.header_mutation.v3.HeaderMutation", tree{"mutations": tree{
				"response_mutations": []tree{{"remove": "x-pentad-reason"}, {"remove": "x-pentad-cell"}},
			}}),
			extension("codec", "filters.http.upstream_codec.v3.UpstreamCodec", tree{}),
		}}),
	})
}

// unanswered replaces the 403 for writes on which the sidecar has not decided. With 503, callers' proxies avoid this instance.
func unanswered() tree {
	return refusal("undecided", 503, "NO_PERMIT", "the sidecar of this instance doesn't answer")
}

// rbac is the kind of the filters that refuse requests.
const rbac = "filters.http.rbac.v3.RBAC"

// denying returns the configuration of a filter that refuses some requests by a policy with this name.
func denying(policy string, requests tree) tree {
	return tree{"rules": tree{"action": "DENY", "policies": tree{policy: tree{"principals": []tree{{"any": true}}, "permissions": []tree{requests}}}}}
}

// refusal replaces Envoy's answer to the requests that a policy has refused. The policy none stands for those that no policy allows.
func refusal(policy string, status int, reason, why string) tree {
	return tree{
		"filter": tree{"extension_filter": extension("envoy.access_loggers.extension_filters.cel", "access_loggers.filters.cel.v3.ExpressionFilter",
			tree{"expression": "response.code_details == 'rbac_access_denied_matched_policy[" + policy + "]'"})},
		"status_code":    status,
		"headers_to_add": []tree{{"header": tree{"key": "x-pentad-reason", "value": reason}}},
		"body":           tree{"inline_string": "refused: " + reason + ": " + why + "; the request was not applied"},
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
