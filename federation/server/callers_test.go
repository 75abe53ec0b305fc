package server

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
)

func TestEachPortRefusesOtherCAsAndRoles(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	config := e.configs[0]

	identities := e.source(identity.RoleServer, "s2")
	raft, err := identity.Load(config.RaftCertificates)
	check(t, err)

	for name, c := range map[string]struct {
		address       string
		trusts, shows *identity.Source
	}{
		"Raft without a certificate":   {config.Listen.Raft, raft, nil},
		"Raft with the identities' CA": {config.Listen.Raft, raft, identities},
		"gRPC without a certificate":   {config.Listen.GRPC, identities, nil},
		"gRPC with Raft's CA":          {config.Listen.GRPC, identities, raft},
		"gRPC as a workload":           {config.Listen.GRPC, identities, e.source(identity.RoleWorkload, "shop")},
		"gRPC as an operator":          {config.Listen.GRPC, identities, e.source(identity.RoleOperator, "mei")},
	} {
		client := c.trusts.Client(identity.RoleServer)
		client.MaxVersion = tls.VersionTLS12 // the client then learns of a refusal within the handshake
		client.GetClientCertificate = nil
		if c.shows != nil {
			client.GetClientCertificate = c.shows.Client().GetClientCertificate
		}

		eventually(t, "a TLS alert for "+name, patient, func() bool {
			conn, err := tls.Dial("tcp", c.address, client)
			if err == nil {
				_ = conn.Close()
				t.Fatalf("%s: accepted", name)
			}
			alert, ok := errors.AsType[*net.OpError](err)
			return ok && alert.Op == "remote error"
		})
	}
}

// The test lists the registered methods, so it fails for a new one that forgets to check its callers.
func TestAgentsAndRelaysCallOnlyTheirOwnMethods(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	e.leader()

	// Other tests show which feeds, permits, leases and certificates each caller gets from these methods.
	const both = "Publish Subscribe Hold Rules Renew Confirm"
	for source, allowed := range map[*identity.Source]string{
		e.source(identity.RoleAgent, "vm"):     both + " Sign Content Tunnel",
		e.source(identity.RoleRelay, "vm/one"): both + " Call",
	} {
		conn, err := peering.Dial(e.configs[0].Listen.GRPC, source.Client(identity.RoleServer), nil)
		check(t, err)
		defer conn.Close()

		for service, info := range e.servers[0].grpc.GetServiceInfo() {
			for _, m := range info.Methods {
				if slices.Contains(strings.Fields(allowed), m.Name) {
					continue
				}

				method := path.Join("/", service, m.Name)
				ctx, cancel := context.WithTimeout(t.Context(), patient)
				err := conn.Invoke(ctx, method, &emptypb.Empty{}, &emptypb.Empty{}, grpc.WaitForReady(true))
				cancel()
				if status.Code(err) != codes.PermissionDenied {
					t.Errorf("%s calls %s: got %v", source.ID(), method, err)
				}
			}
		}
	}
}

func TestACheckupProbesNoAddressFromItsRequest(t *testing.T) {
	t.Parallel()
	e := &tenantEstate{estate: newEstate(t, 1), users: map[string]*http.Transport{}}
	e.leader()

	address := loopback.Address(t)
	body := `{"routes": [{"to": "s9", "port": "grpc", "address": "` + address + `"}]}`
	got := e.do(asAdmin, "POST "+checkup.Path+"?address="+address, body)
	if got.ok(); strings.Contains(got.body, address) {
		t.Errorf("got %s", got.body)
	}
}
