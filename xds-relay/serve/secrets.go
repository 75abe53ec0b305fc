package serve

import (
	"fmt"
	"strconv"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	secretv3 "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// maxSecrets limits the names in a request for secrets. Envoy opens a stream for each.
const maxSecrets = 4

// secrets answers from Config.Secret. These secrets differ between data planes and never change, so they need no table.
type secrets struct {
	secretv3.UnimplementedSecretDiscoveryServiceServer
	server *Server
}

// DeltaSecrets serves the incremental variant of SDS. Its streams count against the budget of their identity, like all others.
func (s secrets) DeltaSecrets(client secretv3.SecretDiscoveryService_DeltaSecretsServer) error {
	return s.server.run(client, func(st *stream) error {
		st.onlySecrets.Store(true)
		var node Node
		for n := 0; ; n++ {
			if err := st.pause(1); err != nil {
				return err
			}
			request, err := client.Recv()
			if err != nil {
				return err
			}
			if n == 0 {
				node = nodeOf(request.GetNode())
			}
			if refusal := request.GetErrorDetail(); refusal != nil && s.server.complaints.Allow() {
				s.server.cfg.Log.Warn("a data plane can't use its certificate, and can't call services with access rules",
					"identity", st.identity, "error", fmt.Sprintf("%.500s", refusal.GetMessage()))
			}
			if names := request.GetResourceNamesSubscribe(); len(names) > 0 {
				if err := s.answer(client, node, names, strconv.Itoa(n)); err != nil {
					return err
				}
			}
		}
	})
}

func (s secrets) answer(client secretv3.SecretDiscoveryService_DeltaSecretsServer, node Node, names []string, nonce string) error {
	if len(names) > maxSecrets {
		return status.Errorf(codes.InvalidArgument, "resource_names_subscribe has %d names: must have at most %d", len(names), maxSecrets)
	}
	response := &discovery.DeltaDiscoveryResponse{TypeUrl: SecretType, Nonce: nonce}
	for _, name := range names {
		body, ok := s.server.cfg.Secret(node, name)
		secret := &anypb.Any{}
		if !ok || proto.Unmarshal(body, secret) != nil {
			response.RemovedResources = append(response.RemovedResources, name)
			continue
		}
		response.Resources = append(response.Resources, &discovery.Resource{Name: name, Version: strconv.FormatUint(hashOf(body), 16), Resource: secret})
	}
	return client.Send(response)
}
