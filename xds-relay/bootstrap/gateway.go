package bootstrap

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// GatewayConfig describes an Envoy that takes requests from outside.
type GatewayConfig struct {
	Config
	// Listen is the IP address and port for callers. Admin and Secrets are as in EnvoyConfig.
	Listen, Admin, Secrets string
	// TLSCert and TLSKey are the PEM files that callers see. Plaintext says that there are none on purpose.
	TLSCert, TLSKey string
	Plaintext       bool
	// Proxies is the number of HTTP proxies in front of the gateway, whose entries in X-Forwarded-For it trusts.
	Proxies uint8
	// JWKS is the URL of the keys that sign bearer tokens. It may be empty. JWKSCA is the PEM file that verifies its server.
	JWKS, JWKSCA string
	Telemetry    Telemetry
	// MoreTLS has further certificates, for the callers that ask for their names by SNI.
	MoreTLS []KeyPair
}

// KeyPair names the PEM files of a certificate and its key.
type KeyPair struct{ Certificate, Key string }

// The Listener that relays render refers to these names.
const publicSecret, keysCluster = "public", "pentad-jwks"

const (
	// maxListenerName is the longest name that relays accept.
	maxListenerName = 1024
	// maxConnections limits the callers' connections, so that they can't take all memory.
	maxConnections = 50_000
	// maxCertificates is the most public certificates that relays accept.
	maxCertificates = 64
)

// Gateway is like Envoy, for a gateway.
func Gateway(c GatewayConfig) (text []byte, secrets map[string][]byte, err error) {
	envoy := EnvoyConfig{Config: c.Config, Listen: c.Listen, Admin: c.Admin, Secrets: c.Secrets, Telemetry: c.Telemetry}
	listener, errs := c.listener(envoy.secretFile(publicSecret))
	listener, telemetryErrs := envoy.reportingGateway(listener)
	clusters, keysErrs := c.keyServer()
	if err := utilerrors.NewAggregate([]error{c.Config.Validate(), slices.Concat(errs, keysErrs, telemetryErrs).ToAggregate()}); err != nil {
		return nil, nil, fmt.Errorf("bootstrap: %w", err)
	}
	file := envoy.gatewayFile("gateway", listener, clusters...)
	all := envoy.secrets()
	if !c.Plaintext {
		all[publicSecret] = keyPair(c.TLSCert, c.TLSKey)
	}
	for i, pair := range c.MoreTLS {
		all[fmt.Sprintf("%s-%d", publicSecret, i+2)] = keyPair(pair.Certificate, pair.Key)
	}
	return encodeAll(file, all)
}

// gatewayFile returns the bootstrap of an Envoy with one listener, to which other machines connect.
func (c EnvoyConfig) gatewayFile(program, listener string, clusters ...tree) tree {
	file := c.file(tree{"program": program, "listeners": []string{listener}}, clusters...)
	c.limitConnections(file)
	c.addTelemetry(file)
	return file
}

// reportingGateway is like reportingListener, for an Envoy whose only addresses are Listen and Admin. openAddress checks these.
func (c EnvoyConfig) reportingGateway(listener string) (string, field.ErrorList) {
	listen, _ := netip.ParseAddrPort(c.Listen)
	admin, _ := netip.ParseAddrPort(c.Admin)
	return c.reportingListener(listener, listen, admin)
}

func (c EnvoyConfig) limitConnections(file tree) {
	file["overload_manager"] = tree{"resource_monitors": []tree{{
		"name": "envoy.resource_monitors.global_downstream_max_connections",
		"typed_config": tree{
			"@type":                             "type.googleapis.com/envoy.extensions.resource_monitors.downstream_connections.v3.DownstreamConnectionsConfig",
			"max_active_downstream_connections": maxConnections,
		},
	}}}
	file["admin"] = tree{"address": socket(c.Admin), "ignore_global_conn_limit": true}
}

// openAddress parses the address of a gateway, and checks its admin address.
func openAddress(listen, adminPage string) (netip.AddrPort, field.ErrorList) {
	admin, errs := loopback(field.NewPath("admin"), adminPage)
	at, err := netip.ParseAddrPort(listen)
	switch {
	case err != nil || at.Port() == 0 || at.Addr().Zone() != "":
		errs = append(errs, field.Invalid(field.NewPath("listen"), listen, "must be an IP address with a port, as in 0.0.0.0:8443"))
	case at == admin, at.Port() == admin.Port() && at.Addr().IsUnspecified():
		errs = append(errs, field.Invalid(field.NewPath("admin"), adminPage, "must have another port than listen"))
	}
	return at, errs
}

// listener returns the name from which relays render the gateway's Listener.
func (c GatewayConfig) listener(secretFile string) (string, field.ErrorList) {
	at, errs := openAddress(c.Listen, c.Admin)
	query := url.Values{}
	switch {
	case c.Plaintext && (c.TLSCert+c.TLSKey != "" || len(c.MoreTLS) > 0):
		errs = append(errs, field.Forbidden(field.NewPath("plaintext"), "must not be set together with tls-cert or tls-key"))
	case c.Plaintext:
	case len(c.MoreTLS) >= maxCertificates:
		errs = append(errs, field.TooMany(field.NewPath("tls-cert"), len(c.MoreTLS)+1, maxCertificates))
	case c.TLSCert == "" || c.TLSKey == "" || slices.ContainsFunc(c.MoreTLS, func(p KeyPair) bool { return p.Certificate == "" || p.Key == "" }):
		errs = append(errs, field.Required(field.NewPath("tls-cert"),
			"together with tls-key, the PEM files for the public hosts; or plaintext, behind a load balancer that ends TLS"))
	default:
		query.Set("tls", secretFile)
	}
	if len(c.MoreTLS) > 0 {
		query.Set("more", strconv.Itoa(len(c.MoreTLS)))
	}
	if c.JWKS != "" {
		query.Set("jwks", c.JWKS)
	}
	if c.Proxies > 0 {
		query.Set("proxies", strconv.Itoa(int(c.Proxies)))
	}
	name := "gateway/" + at.String()
	if len(query) > 0 {
		name += "?" + query.Encode()
	}
	if over := len(name) - maxListenerName; over > 0 {
		errs = append(errs, field.Invalid(field.NewPath("secrets"), c.Secrets, fmt.Sprintf("together with jwks, must be %d bytes shorter", over)))
	}
	return name, errs
}

// keyServer returns the cluster that leads to the server in JWKS, if there is one.
func (c GatewayConfig) keyServer() ([]tree, field.ErrorList) {
	if c.JWKS == "" {
		return nil, nil
	}
	wrong := field.ErrorList{field.Invalid(field.NewPath("jwks"), c.JWKS, "must be a URL with https and without a user, as in https://login.example.com/keys")}
	at, err := url.Parse(c.JWKS)
	if err != nil || at.Scheme != "https" || at.Hostname() == "" || at.User != nil {
		return nil, wrong
	}
	address := net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), "443"))
	if _, _, err := splitHostPort(address); err != nil {
		return nil, wrong
	}
	if c.JWKSCA == "" {
		return nil, field.ErrorList{field.Required(field.NewPath("jwks-ca"), "the PEM file that verifies the server in jwks")}
	}
	return []tree{remoteCluster(keysCluster, address, c.JWKSCA)}, nil
}

// remoteCluster returns a static cluster for a valid host and port. With a PEM file of authorities, it uses TLS, offers the protocols, and
// verifies the host.
func remoteCluster(name, address, authorities string, protocols ...string) tree {
	host, _, _ := net.SplitHostPort(address)
	kind, san, sni := "LOGICAL_DNS", "DNS", host
	if _, err := netip.ParseAddr(host); err == nil {
		kind, san, sni = "STATIC", "IP_ADDRESS", ""
	}
	cluster := tree{
		"name": name, "type": kind, "dns_lookup_family": "ALL", "connect_timeout": "5s",
		"load_assignment": tree{"cluster_name": name, "endpoints": []tree{{"lb_endpoints": []tree{{"endpoint": tree{"address": socket(address)}}}}}},
	}
	if authorities == "" {
		return cluster
	}
	context := tree{
		"tls_params": tree{"tls_maximum_protocol_version": "TLSv1_3"},
		"validation_context": tree{
			"trusted_ca":                    tree{"filename": authorities},
			"match_typed_subject_alt_names": []tree{{"san_type": san, "matcher": tree{"exact": host}}},
		},
	}
	if len(protocols) > 0 {
		context["alpn_protocols"] = protocols
	}
	cluster["transport_socket"] = extension("envoy.transport_sockets.tls", "transport_sockets.tls.v3.UpstreamTlsContext",
		tree{"sni": sni, "common_tls_context": context})
	return cluster
}
