package bootstrap

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// EnvoyConfig describes an Envoy that is the egress proxy of the applications on its machine.
type EnvoyConfig struct {
	Config
	// Listen is where applications reach all services over HTTP/1.1, HTTP/2 and gRPC. Admin is where Envoy answers operators. Both are
	// loopback addresses with a port, because neither uses TLS.
	Listen, Admin string
	// TCP and Dubbo have a port for each service that applications reach over plain TCP or Dubbo, in the form PORT=SERVICE:PORT-NAME. The
	// ports are on the address of Listen.
	TCP, Dubbo []string
	// Inbound lists the ports of the application that the sidecar guards, in the form 0.0.0.0:8080=127.0.0.1:8081: where Envoy listens for
	// callers, and where the application listens.
	Inbound []string
	// NoGuard says that the sidecar doesn't guard the writes to Inbound, because the service has no units or its own guard.
	NoGuard bool
	// Shed makes the sidecar limit the requests in flight to Inbound, and refuse the least important ones under overload.
	Shed bool
	// Secrets is the folder for the files in Envoy's second result. If it is empty, this is the folder in which Envoy starts.
	Secrets   string
	Telemetry Telemetry
	// AllowUnderscores passes on headers with _ in their names at Inbound, except other spellings of trusted headers.
	AllowUnderscores bool
	// AllServices makes relays send every service from the start. Otherwise Envoy gets a service at its first call, or from the start if
	// the policy of Workload lists it in spec.calls.
	AllServices bool
}

// Names of the files and secrets with which Envoy reads the certificates.
const certificateSecret, authoritiesSecret = "certificate", "authorities"

// tree is a part of a file in JSON.
type tree = map[string]any

// Envoy returns the bootstrap JSON of an Envoy, the same bytes for the same EnvoyConfig. With certificates, it also returns small files
// for the folder Secrets, by their names. They refer to the certificates, and make Envoy read them again after a renewal: it does not do
// this for certificates in its bootstrap.
func Envoy(c EnvoyConfig) (text []byte, secrets map[string][]byte, err error) {
	listeners, guarded, err := c.validate()
	if err != nil {
		return nil, nil, fmt.Errorf("bootstrap: %w", err)
	}
	metadata := tree{"listeners": listeners}
	if !c.AllServices {
		metadata["onDemand"] = tree{"workload": c.Workload}
	}
	file := c.file(metadata)
	if len(guarded) > 0 {
		file["static_resources"] = c.guardedResources(guarded)
		c.limitConnections(file)
	}
	c.addTelemetry(file)
	return encodeAll(file, c.secrets())
}

// file returns the bootstrap of an Envoy that sends this metadata to relays, and has these other static clusters.
func (c EnvoyConfig) file(metadata tree, clusters ...tree) tree {
	node := tree{
		"id": c.Node, "cluster": c.Node, "locality": tree{"region": c.Region, "zone": c.Center},
		"metadata": tree{"pentad.dev": metadata},
	}
	if c.Workload != "" {
		node["cluster"] = c.Workload
	}
	ads := tree{"ads": tree{}, "resource_api_version": "V3"}
	file := tree{
		"node":  node,
		"admin": tree{"address": socket(c.Admin)},
		"dynamic_resources": tree{
			"ads_config": tree{
				"api_type": "DELTA_GRPC", "transport_api_version": "V3", "set_node_on_first_message_only": true,
				"grpc_services": relaysService(),
			},
			"lds_config": ads, "cds_config": ads,
		},
		"cluster_manager":  tree{"load_stats_config": tree{"api_type": "GRPC", "transport_api_version": "V3", "grpc_services": relaysService()}},
		"static_resources": tree{"clusters": append([]tree{c.relays()}, clusters...)},
		// By default, Envoy goes through the statistics of all clusters every 5 s. With 10,000 services, changes then wait for half a second.
		"stats_flush_on_admin":  true,
		"deferred_stat_options": tree{"enable_deferred_creation_stats": true},
	}
	c.allowCalls(file, metadata)
	return file
}

// relaysService returns the gRPC service from which Envoy gets resources.
func relaysService() []tree {
	return []tree{{"envoy_grpc": tree{
		"cluster_name": relaysCluster,
		"retry_policy": tree{"retry_back_off": tree{"base_interval": "0.1s", "max_interval": "2s"}},
	}}}
}

// encodeAll encodes a bootstrap, and a file for each secret.
func encodeAll(file tree, secrets map[string]tree) (text []byte, files map[string][]byte, err error) {
	files = map[string][]byte{}
	for name, content := range secrets {
		content["@type"], content["name"] = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret", name
		if files[name+".json"], err = encode(tree{"resources": []tree{content}}); err != nil {
			return nil, nil, err
		}
	}
	text, err = encode(file)
	return text, files, err
}

func encode(t tree) ([]byte, error) {
	b, err := json.MarshalIndent(t, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("bootstrap: %w", err)
	}
	return append(b, '\n'), nil
}

// validate returns the listeners by the names under which relays render them and the guarded ports, or all mistakes.
func (c EnvoyConfig) validate() ([]string, []inbound, error) {
	var errs field.ErrorList
	listen, listenErrs := loopback(field.NewPath("listen"), c.Listen)
	admin, adminErrs := loopback(field.NewPath("admin"), c.Admin)
	errs = append(append(errs, listenErrs...), adminErrs...)
	if len(errs) == 0 && listen == admin {
		errs = append(errs, field.Duplicate(field.NewPath("admin"), c.Admin))
	}
	if c.Certificates == nil && c.Secrets != "" {
		errs = append(errs, field.Invalid(field.NewPath("secrets"), c.Secrets, "must be empty without certificates: no file would be written there"))
	}
	own := ports{host: listen.Addr(), taken: []netip.AddrPort{listen, admin}}
	names := []string{"http/" + listen.String()}
	for _, p := range slices.Concat(own.parse("tcp", c.TCP), own.parse("dubbo", c.Dubbo)) {
		names = append(names, p.name())
	}
	guarded, inboundErrs := c.parseInbound(own.taken)
	for _, in := range guarded {
		own.taken = append(own.taken, in.public, in.private)
	}
	var telemetryErrs field.ErrorList
	names[0], telemetryErrs = c.reportingListener(names[0], own.taken...)
	errs = slices.Concat(errs, own.errs, inboundErrs, telemetryErrs)
	if err := utilerrors.NewAggregate([]error{c.Config.Validate(), errs.ToAggregate()}); err != nil {
		return nil, nil, err
	}
	return names, guarded, nil
}

func loopback(path *field.Path, value string) (netip.AddrPort, field.ErrorList) {
	at, err := netip.ParseAddrPort(value)
	if err != nil || !at.Addr().IsLoopback() || at.Addr().Zone() != "" || at.Port() == 0 {
		return at, field.ErrorList{field.Invalid(path, value, "must be a loopback address with a port, as in 127.0.0.1:15001: it has no TLS")}
	}
	return at, nil
}

// relaysCluster names the cluster of the relays in Envoy's statistics.
const relaysCluster = "pentad-relays"

// relays returns the cluster to which Envoy connects for its configuration: the relays or the sidecar. If a relay dies, Envoy goes on to
// another.
func (c EnvoyConfig) relays() tree {
	var endpoints []tree
	kind := "STATIC"
	addresses := c.Relays
	if c.Sidecar != "" {
		addresses = []string{c.Sidecar}
	}
	for _, relay := range addresses {
		host, _, _ := net.SplitHostPort(relay)
		if _, err := netip.ParseAddr(host); err != nil && c.Sidecar == "" {
			kind = "STRICT_DNS"
		}
		endpoints = append(endpoints, tree{"endpoint": tree{"address": socket(relay)}})
	}
	cluster := tree{
		"name": relaysCluster, "type": kind, "connect_timeout": "2s",
		"load_assignment": tree{"cluster_name": relaysCluster, "endpoints": []tree{{"lb_endpoints": endpoints}}},
		"typed_extension_protocol_options": tree{"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": tree{
			"@type": "type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions",
			// Pings show within 10 s that a relay's machine has vanished.
			"explicit_http_config": tree{"http2_protocol_options": tree{"connection_keepalive": tree{"interval": "5s", "timeout": "5s"}}},
		}},
	}
	if c.Certificates != nil {
		cluster["transport_socket"] = tree{"name": "envoy.transport_sockets.tls", "typed_config": c.tls()}
	}
	return cluster
}

// tls returns the settings with which Envoy shows its certificate, and accepts only relays. It checks their SPIFFE ids, not their host
// names, so relays can have any address.
func (c EnvoyConfig) tls() tree {
	return tree{
		"@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext",
		"common_tls_context": tree{
			"alpn_protocols": []string{"h2"},
			// By default, Envoy as a client stops at TLS 1.2.
			"tls_params":                         tree{"tls_minimum_protocol_version": "TLSv1_3", "tls_maximum_protocol_version": "TLSv1_3"},
			"tls_certificate_sds_secret_configs": []tree{c.secret(certificateSecret)},
			"combined_validation_context": tree{
				"default_validation_context": tree{"match_typed_subject_alt_names": []tree{{
					"san_type": "URI", "matcher": tree{"safe_regex": tree{"regex": "spiffe://[^/]+/relay/.+"}},
				}}},
				"validation_context_sds_secret_config": c.secret(authoritiesSecret),
			},
		},
	}
}

// secrets returns the secrets that refer to the certificates, by name.
func (c EnvoyConfig) secrets() map[string]tree {
	if c.Certificates == nil {
		return map[string]tree{}
	}
	return map[string]tree{
		certificateSecret: keyPair(c.Certificates.Certificate, c.Certificates.Key),
		authoritiesSecret: {"validation_context": tree{"trusted_ca": tree{"filename": watched(c.Certificates.CA)}}},
	}
}

func keyPair(certificate, key string) tree {
	return tree{"tls_certificate": tree{"certificate_chain": tree{"filename": watched(certificate)}, "private_key": tree{"filename": watched(key)}}}
}

func (c EnvoyConfig) secretFile(name string) string {
	return watched(filepath.ToSlash(filepath.Join(c.Secrets, name+".json")))
}

// watched returns a path in a form that Envoy can watch for changes: it must contain a slash.
func watched(path string) string {
	if strings.Contains(path, "/") {
		return path
	}
	return "./" + path
}

// socket returns an address that has been validated.
func socket(address string) tree {
	if strings.HasPrefix(address, "/") {
		return tree{"pipe": tree{"path": address}}
	}
	host, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	return tree{"socket_address": tree{"address": host, "port_value": port}}
}
