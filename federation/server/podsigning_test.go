package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/server/internal/issuing"
)

// certificateRequest returns a request for a new key.
func certificateRequest(t *testing.T) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{"elsewhere"}}, key)
	check(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
}

func TestAnAgentGetsCertificatesForThePodsOfItsOwnCluster(t *testing.T) {
	t.Parallel()
	s := newSigningShop(t, time.Hour)
	c := clusterIn("s1", "s1")
	c.Spec.Type = v1alpha1.ClusterKubernetes
	create(t, s.api.Clusters(), c)
	signer := func(role identity.Role, name string) join.PodSigner {
		return join.PodSigner{Source: s.source(role, name), Servers: []join.Server{{Name: "s1", Address: s.configs[0].Listen.GRPC}}}
	}
	request := &identitypb.PodRequest{Namespace: "shop", ServiceAccount: "orders", Request: certificateRequest(t)}
	answer, err := signer(identity.RoleAgent, c.Name).Sign(t.Context(), request)
	check(t, err)
	chain, err := identity.ParseCertificates(answer.GetCertificate())
	check(t, err)
	id, err := identity.FromCertificate(chain[0])
	check(t, err)
	if id.RoleName() != "workload/pod/s1-vm/shop/orders" || len(chain[0].DNSNames) > 0 ||
		time.Until(chain[0].NotAfter) > issuing.PodValidity {
		t.Errorf("the certificate is for %s and %q, until %s", id, chain[0].DNSNames, chain[0].NotAfter)
	}
	if _, err := signer(identity.RoleAgent, "k2").Sign(t.Context(), request); !errors.Is(err, join.ErrRefused) || !strings.Contains(err.Error(), "k2 is not declared") {
		t.Errorf("the agent of a cluster that isn't declared: %v", err)
	}
	if _, err := signer(identity.RoleRelay, c.Name+"/one").Sign(t.Context(), request); err == nil || !strings.Contains(err.Error(), "must have one of the roles") {
		t.Errorf("a relay: %v", err)
	}
	_, err = s.api.RevokeIdentity(t.Context(), "workload", "pod/s1-vm/shop/orders", "it was stolen")
	check(t, err)
	if _, err := signer(identity.RoleAgent, c.Name).Sign(t.Context(), request); !errors.Is(err, join.ErrRefused) || !strings.Contains(err.Error(), "pentad certs restore") {
		t.Errorf("a pod that is revoked: %v", err)
	}
	audit, err := os.ReadFile(filepath.Join(s.configs[0].DataDir, "audit.log"))
	check(t, err)
	want := `"requestURI":"/pentad/identities/workload/pod/s1-vm/shop/orders","verb":"sign"`
	if !strings.Contains(string(audit), want) || !strings.Contains(string(audit), `"pentad.dev/service-account":"shop/orders"`) {
		t.Errorf("the audit log lacks %s:\n%s", want, audit)
	}
}
