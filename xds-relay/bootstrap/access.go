package bootstrap

import (
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// noRules is the policy that refuses every request while a service has no access rules. Relays send one with the same name.
const noRules = "no-rules"

// maxPattern limits the compiled size of a regular expression in Envoy. Its default of 100 is too low for identities with wildcards.
const maxPattern = 4000

// validateAccess checks the name of the service whose access rules apply.
func (c Config) validateAccess() field.ErrorList {
	if c.Access != "" && len(validation.IsDNS1123Subdomain(c.Access)) > 0 {
		return field.ErrorList{field.Invalid(field.NewPath("access"), c.Access, "must be the name of a service, as in orders or orders.shop")}
	}
	return nil
}

// files returns the metadata by which relays and sidecars know that a data plane has a certificate, and where.
func (t *Certificates) files() tree {
	return tree{"cert": watched(t.Certificate), "key": watched(t.Key), "ca": watched(t.CA)}
}

// allowCalls adds what an Envoy needs to call services with access rules. metadata is Pentad's part of the metadata of its node.
func (c EnvoyConfig) allowCalls(file, metadata tree) {
	if c.Certificates != nil {
		metadata["certificates"] = c.Certificates.files()
	}
	file["layered_runtime"] = tree{"layers": []tree{
		{"name": "pentad", "static_layer": tree{"re2.max_program_size.error_level": maxPattern}},
		{"name": "admin", "admin_layer": tree{}}, // as without layered_runtime
	}}
}

// checkedChains returns the filter chains of a listener that checks its callers: one with mutual TLS and one without. So only the rules
// decide whether calls need a certificate, and a change of them closes no connection. manager returns a new connection manager.
func (c EnvoyConfig) checkedChains(manager func() tree) []tree {
	secure, plain := c.checked(manager()), c.checked(manager())
	// A caller may begin to use TLS only with its next connection.
	plain["common_http_protocol_options"].(tree)["max_connection_duration"] = "10s"
	plain["http1_safe_max_connection_duration"] = true
	return []tree{
		{
			"filter_chain_match": tree{"transport_protocol": "tls"}, "filters": []tree{httpManager(secure)},
			"transport_socket_connect_timeout": "10s",
			"transport_socket": extension("envoy.transport_sockets.tls", "transport_sockets.tls.v3.DownstreamTlsContext", tree{
				"require_client_certificate": true,
				// A resumed session would outlive the caller's certificate.
				"disable_stateless_session_resumption": true, "disable_stateful_session_resumption": true,
				"common_tls_context": tree{
					"alpn_protocols":                       []string{"h2", "http/1.1"},
					"tls_certificate_sds_secret_configs":   []tree{c.secret(certificateSecret)},
					"validation_context_sds_secret_config": c.secret(authoritiesSecret),
				},
			}),
		},
		{"filters": []tree{httpManager(plain)}},
	}
}

// checked puts the access rules in front of the other filters of a connection manager, which it changes and returns. The filter is in the
// bootstrap and only its rules come from relays, so without them it refuses every request.
func (c EnvoyConfig) checked(manager tree) tree {
	rules := tree{"name": "access/" + c.Access, "config_discovery": tree{
		"config_source":  tree{"ads": tree{}, "resource_api_version": "V3"},
		"type_urls":      []string{"type.googleapis.com/envoy.extensions." + rbac},
		"default_config": typed(rbac, denying(noRules, tree{"any": true})),
	}}
	manager["http_filters"] = append([]tree{rules}, manager["http_filters"].([]tree)...)
	// The application gets the caller's identity in x-forwarded-client-cert, which no caller can set.
	manager["forward_client_cert_details"], manager["set_current_client_cert_details"] = "SANITIZE_SET", tree{"uri": true}

	replies := manager["local_reply_config"].(tree)
	replies["mappers"] = append([]tree{
		refusal("none", 403, "ACCESS_DENIED", "no rule in spec.access of the service's policy allows this call"),
		refusal(noRules, 503, "NO_ACCESS_RULES", "this instance has no access rules: no relay answers, or the policy has no spec.access"),
	}, replies["mappers"].([]tree)...)

	logs, _ := manager["access_log"].([]tree)
	for _, kind := range []struct{ verdict, text string }{{"access.enforced", "denied"}, {"access.shadow", "would be denied"}} {
		log := extension("envoy.access_loggers.stderr", "access_loggers.stream.v3.StderrAccessLog", tree{"log_format": tree{"json_format": tree{
			"access": kind.text, "service": c.Access, "time": "%START_TIME%", "caller": "%DOWNSTREAM_PEER_URI_SAN%",
			"address": "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS%", "method": "%REQ(:METHOD):32%", "path": "%PATH(NQ:PATH):256%",
			"onBehalfOf": "%REQ(X-PENTAD-CALLER):800%",
		}}})
		log["filter"] = denied(kind.verdict)
		logs = append(logs, log)
	}
	manager["access_log"] = logs
	return manager
}

// denied selects the requests that a set of rules doesn't allow. Package render sets the first part of its name.
func denied(rules string) tree {
	return tree{"metadata_filter": tree{"match_if_key_not_found": false, "matcher": tree{
		"filter": "envoy.filters.http.rbac", "path": []tree{{"key": rules + "_engine_result"}}, "value": tree{"string_match": tree{"exact": "denied"}},
	}}}
}

// secret says where Envoy finds its certificate or the authorities: at the sidecar, or in a file.
func (c EnvoyConfig) secret(name string) tree {
	source := tree{"resource_api_version": "V3", "path_config_source": tree{"path": c.secretFile(name)}}
	if c.Sidecar != "" {
		source = tree{"resource_api_version": "V3", "api_config_source": tree{
			"api_type": "GRPC", "transport_api_version": "V3", "grpc_services": relaysService(),
		}}
	}
	return tree{"name": name, "sds_config": source}
}
