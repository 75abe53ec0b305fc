package sidecar

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"

	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// A data plane without a certificate rejects the clusters of services with access rules, and some libraries then lose their other
// services too. So it gets these clusters without TLS, and the service refuses or reports its calls. The store keeps what the relay sent.

// hasCertificate reports whether a data plane can show a certificate: an Envoy by SDS, and a gRPC library from files.
func (s *streams) hasCertificate(node *corev3.Node) bool {
	if node.GetUserAgentName() == "envoy" {
		return s.withSecrets
	}
	_, _, _, ok := render.CertificateFiles(node.GetMetadata().AsMap())
	return ok
}

// markCertificate returns the result of hasCertificate, and adds it to the node for the relay.
func (s *streams) markCertificate(node *corev3.Node) bool {
	has, feature := s.hasCertificate(node), render.FeatureNoCertificate
	if has {
		feature = render.FeatureCertificate
	}
	if node != nil {
		node.ClientFeatures = append(node.ClientFeatures, feature)
	}
	return has
}

// changedStream sends other answers than it is given.
type changedStream[Q, A any] struct {
	grpc.BidiStreamingServer[Q, A]
	change func(*A)
}

// Send changes an answer, and sends it.
func (s changedStream[Q, A]) Send(answer *A) error {
	s.change(answer)
	return s.BidiStreamingServer.Send(answer)
}

// SendMsg is like Send, for the encoded answers of package serve.
func (s changedStream[Q, A]) SendMsg(encoded any) error {
	codec, answer := serve.Codec(), new(A)
	data, err := codec.Marshal(encoded)
	if err != nil {
		return err
	}
	defer data.Free()
	if err := codec.Unmarshal(data, answer); err != nil {
		return err
	}
	return s.Send(answer)
}

func withoutTLS(answer *discovery.DiscoveryResponse, trustDomain string) {
	for i, resource := range answer.GetResources() {
		answer.Resources[i] = render.WithoutTLS(resource, trustDomain)
	}
}

func withoutTLSDelta(answer *discovery.DeltaDiscoveryResponse, trustDomain string) {
	for _, resource := range answer.GetResources() {
		resource.Resource = render.WithoutTLS(resource.GetResource(), trustDomain)
	}
}
