package render

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// TypeSecret is the type of an Envoy's certificate, and of the authorities that it trusts (SDS).
const TypeSecret = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret"

// A sidecar adds one of these client features to the node of a data plane, so that relays can name those without a certificate.
const (
	FeatureCertificate   = "pentad.dev.certificate"
	FeatureNoCertificate = "pentad.dev.no_certificate"
)

// everyWorkload is the entry of callers or servers that matches all workloads.
const everyWorkload = "workload/**"

// Package bootstrap defines these names.
const (
	// certificateProvider has the certificate and the authorities of a gRPC client or server (gRFC A29).
	certificateProvider = "default"
	// relaysCluster leads an Envoy to its relays or its sidecar, which both serve the two secrets.
	relaysCluster                        = "pentad-relays"
	certificateSecret, authoritiesSecret = "certificate", "authorities"
)

// secure makes the callers of a service with access rules show their certificate, and check the certificate of its instances. MOSN can't
// get its certificate by xDS, so its calls have none, and instances refuse them.
func (v View) secure(c *clusterv3.Cluster, s *catalog.Service) (err error) {
	if !s.Policy.MutualTLS() || v.Class == ClassMOSN {
		return nil
	}
	servers := s.Policy.Access.Servers
	if len(servers) == 0 {
		servers = []string{everyWorkload}
	}
	common := v.envoyTLS(servers)
	if v.Class == ClassGRPC {
		common = v.grpcTLS(slices.Concat(servers, gatewayIdentities(s, catalog.GatewayTLS.Used)))
	}
	c.TransportSocket, err = tlsSocket(&tlsv3.UpstreamTlsContext{CommonTlsContext: common})
	return err
}

// markOf returns a text that changes with the TLS of a service's clusters, for the names of its localities. gRPC for Go keeps its
// connections when their settings change, and gRPC for Java may even open new ones with the old settings. In a new locality, both begin
// again. The endpoints follow their cluster (rule 4), so the new settings are there by then.
func (v View) markOf(s *catalog.Service) string {
	if v.Class != ClassGRPC || !s.Policy.MutualTLS() {
		return ""
	}
	return markFor(slices.Concat(s.Policy.Access.Servers, gatewayIdentities(s, catalog.GatewayTLS.Used)))
}

func markFor(servers []string) string {
	return fmt.Sprintf("/tls-%08x", uint32(xxhash.Sum64String(strings.Join(servers, " "))))
}

func tlsSocket(context proto.Message) (*corev3.TransportSocket, error) {
	packed, err := pack(context)
	return &corev3.TransportSocket{Name: "envoy.transport_sockets.tls", ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: packed}}, err
}

// grpcTLS returns the settings of a gRPC client that accepts these servers, or without any, those of a server.
func (v View) grpcTLS(servers []string) *tlsv3.CommonTlsContext {
	provider := &tlsv3.CertificateProviderPluginInstance{InstanceName: certificateProvider}
	check := &tlsv3.CertificateValidationContext{CaCertificateProviderInstance: provider}
	for _, server := range servers {
		//lint:ignore SA1019 gRPC ignores the newer field, and would accept every certificate
		check.MatchSubjectAltNames = append(check.MatchSubjectAltNames, v.identity(server))
	}
	return &tlsv3.CommonTlsContext{
		TlsCertificateProviderInstance: provider,
		ValidationContextType:          &tlsv3.CommonTlsContext_ValidationContext{ValidationContext: check},
	}
}

// envoyTLS is like grpcTLS, for an Envoy that calls. Envoy chooses the ALPN by the version of HTTP.
func (v View) envoyTLS(servers []string) *tlsv3.CommonTlsContext {
	source := &corev3.ConfigSource{
		ResourceApiVersion: corev3.ApiVersion_V3,
		ConfigSourceSpecifier: &corev3.ConfigSource_ApiConfigSource{ApiConfigSource: &corev3.ApiConfigSource{
			ApiType: corev3.ApiConfigSource_DELTA_GRPC, TransportApiVersion: corev3.ApiVersion_V3,
			GrpcServices: []*corev3.GrpcService{{TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{
				ClusterName: relaysCluster,
				RetryPolicy: &corev3.RetryPolicy{RetryBackOff: &corev3.BackoffStrategy{
					BaseInterval: durationpb.New(100 * time.Millisecond), MaxInterval: durationpb.New(2 * time.Second),
				}},
			}}}},
		}},
	}
	check := &tlsv3.CertificateValidationContext{}
	for _, server := range servers {
		check.MatchTypedSubjectAltNames = append(check.MatchTypedSubjectAltNames,
			&tlsv3.SubjectAltNameMatcher{SanType: tlsv3.SubjectAltNameMatcher_URI, Matcher: v.identity(server)})
	}
	return &tlsv3.CommonTlsContext{
		// By default, Envoy as a client stops at TLS 1.2.
		TlsParams:                      &tlsv3.TlsParameters{TlsMaximumProtocolVersion: tlsv3.TlsParameters_TLSv1_3},
		TlsCertificateSdsSecretConfigs: []*tlsv3.SdsSecretConfig{{Name: certificateSecret, SdsConfig: source}},
		ValidationContextType: &tlsv3.CommonTlsContext_CombinedValidationContext{
			CombinedValidationContext: &tlsv3.CommonTlsContext_CombinedCertificateValidationContext{
				DefaultValidationContext:         check,
				ValidationContextSdsSecretConfig: &tlsv3.SdsSecretConfig{Name: authoritiesSecret, SdsConfig: source},
			},
		},
	}
}

// CertificateFiles returns the files of a data plane's certificate, which its bootstrap lists in the metadata of its node. It returns
// false if there are none.
func CertificateFiles(metadata map[string]any) (certificate, key, authorities string, ok bool) {
	ours, _ := metadata[sinceKey].(map[string]any)
	files, _ := ours["certificates"].(map[string]any)
	certificate, _ = files["cert"].(string)
	key, _ = files["key"].(string)
	authorities, _ = files["ca"].(string)
	return certificate, key, authorities, certificate != "" && key != "" && authorities != ""
}

// FileSecret renders a secret for an Envoy without a sidecar. It contains only the names of the Envoy's own files, which Envoy reads
// again when they are replaced. It returns false for an unknown name, or if the metadata has no files.
func FileSecret(name string, metadata map[string]any) (Resource, bool) {
	file := func(path string) *corev3.DataSource {
		return &corev3.DataSource{Specifier: &corev3.DataSource_Filename{Filename: path}}
	}
	certificate, key, authorities, ok := CertificateFiles(metadata)
	secret := &tlsv3.Secret{Name: name}
	switch {
	case ok && name == certificateSecret:
		secret.Type = &tlsv3.Secret_TlsCertificate{TlsCertificate: &tlsv3.TlsCertificate{CertificateChain: file(certificate), PrivateKey: file(key)}}
	case ok && name == authoritiesSecret:
		secret.Type = &tlsv3.Secret_ValidationContext{ValidationContext: &tlsv3.CertificateValidationContext{TrustedCa: file(authorities)}}
	default:
		return Resource{}, false
	}
	r, err := encode(TypeSecret, name, secret)
	return r, err == nil
}

// WithoutTLS returns a cluster without its TLS, for a data plane that has no certificate, and would reject it. It returns
// every other resource unchanged, also the clusters of other xDS servers, which don't name workloads of this trust domain.
func WithoutTLS(resource *anypb.Any, trustDomain string) *anypb.Any {
	workloads := "spiffe://" + trustDomain + "/workload/"
	names := func(text string) bool { return bytes.Contains(resource.GetValue(), []byte(text)) }
	c := &clusterv3.Cluster{}
	if resource.GetTypeUrl() != TypeCluster || !names(workloads) && !names(regexp.QuoteMeta(workloads)) || resource.UnmarshalTo(c) != nil {
		return resource
	}
	c.TransportSocket, c.TransportSocketMatches = nil, nil
	if plain, err := pack(c); err == nil {
		return plain
	}
	return resource
}

// accessGaps is the part of Gaps that is about access rules.
func accessGaps(policy *v1alpha1.ServicePolicySpec) []string {
	if !policy.MutualTLS() {
		return nil
	}
	gaps := []string{
		ClassEnvoy.String() + " for Dubbo and TCP: calls fail, because access needs TLS and no instance checks these ports",
		ClassMOSN.String() + ": has no certificate for access, so it matches only rules for " + v1alpha1.Anyone,
		ClassNetworkGateway.String() + ": carries calls with access only to clusters whose spec.gatewayTLS.mode is Prefer or Require",
	}
	if policy.Access.Mode == v1alpha1.AccessReport {
		gaps = append(gaps, ClassGRPC.String()+" servers: with access.mode Report, they log no calls, and refuse those without a certificate")
	}
	return gaps
}
