package server

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/server/internal/issuing"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

// signing returns the configuration of an intermediate authority whose certificates are valid for the given time.
func (e *estate) signing(validity time.Duration) *Signing {
	e.t.Helper()
	intermediate, err := e.authority.Intermediate("signer", time.Hour)
	check(e.t, err)
	dir := e.t.TempDir()
	s := &Signing{Cert: filepath.Join(dir, "signer.crt"), Key: filepath.Join(dir, "signer.key"), Validity: &metav1.Duration{Duration: validity}}
	check(e.t, os.WriteFile(s.Cert, intermediate.Cert, 0o600))
	check(e.t, os.WriteFile(s.Key, intermediate.Key, 0o600))
	return s
}

// knowsCertificates waits until the estate has the level that allows servers to sign certificates.
func (e *estate) knowsCertificates() {
	e.t.Helper()
	comes(e.t, "level of certificates", func() error {
		if level := e.servers[0].machine.Level(); level < 4 {
			return fmt.Errorf("it is %d", level)
		}
		return nil
	})
}

// newSigningShop returns a shop with one server that signs certificates, valid for the given time.
func newSigningShop(t *testing.T, validity time.Duration, changes ...func(*Signing)) *shop {
	t.Helper()
	e := layEstate(t, 1)
	e.configs[0].Signing, e.configs[0].Listen.Join = e.signing(validity), loopback.Address(t)
	for _, change := range changes {
		change(e.configs[0].Signing)
	}
	e.start(0)
	e.leader()
	e.knowsCertificates()
	s := &shop{estate: e, regions: map[string]string{"s1": "east"}, sites: map[string]*shopSite{}}
	s.api = s.client()
	create(t, s.api.Centers(), center("s1", "east"))
	return s
}

// clusterIn returns a cluster in a center.
func clusterIn(name, center string) *v1alpha1.Cluster {
	return &v1alpha1.Cluster{ObjectMeta: named(cluster(name)), Spec: v1alpha1.ClusterSpec{Center: center}}
}

// invited creates a token and returns a configuration with its file.
func (s *shop) invited(role identity.Role, name string) *join.Config {
	s.t.Helper()
	invitation, err := s.api.InviteMember(s.t.Context(), string(role), name, nil, 0)
	check(s.t, err)
	path := filepath.Join(s.t.TempDir(), "token")
	check(s.t, os.WriteFile(path, []byte(invitation.Token), 0o600))
	return &join.Config{TokenFile: path}
}

// wire forwards connections to a server, and records which are open.
type wire struct {
	address string

	mu   sync.Mutex
	open map[int]bool
}

func newWire(t *testing.T, to string) *wire {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	w := &wire{address: listener.Addr().String(), open: map[int]bool{}}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for n := 0; ; n++ {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go w.pass(n, conn, to)
		}
	}()
	return w
}

func (w *wire) pass(n int, conn net.Conn, to string) {
	defer conn.Close()
	server, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer server.Close()
	w.note(n, true)
	defer w.note(n, false)
	go func() {
		_, _ = io.Copy(server, conn)
		_ = server.Close()
	}()
	_, _ = io.Copy(conn, server)
}

func (w *wire) note(n int, open bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[n] = open; !open {
		delete(w.open, n)
	}
}

func (w *wire) connections() map[int]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[int]bool{}
	for n := range w.open {
		all[n] = true
	}
	return all
}

// A cluster joins with two tokens. Its certificates are renewed while its streams stay open, and the streams end when
// the cluster is revoked.
func TestAClusterJoinsRenewsAndIsRevoked(t *testing.T) {
	t.Parallel()
	s := newSigningShop(t, scaled(15*time.Second))
	create(t, s.api.Clusters(), clusterIn("s1", "s1"))
	p := s.newShopSite("s1")
	p.agent.Certificates, p.relay.Certificates = identity.Files{}, identity.Files{}
	p.agent.Join, p.relay.Join = s.invited(identity.RoleAgent, cluster("s1")), s.invited(identity.RoleRelay, cluster("s1")+"/one")
	check(t, errors.Join(p.agent.Enrol(t.Context(), s.log), p.relay.Enrol(t.Context(), s.log)))
	toServer := newWire(t, s.configs[0].Listen.GRPC)
	p.agent.Servers[0].GRPC = toServer.address
	p.startRelay()
	p.startAgent()
	p.startDataPlane()
	p.waitFor("s1:1", patient)

	source, err := identity.Load(p.agent.Certificates)
	check(t, err)
	first, open := source.Certificate(), toServer.connections()
	comes(t, "renewal", func() error {
		if _, err := source.Reload(); err != nil || source.Certificate().Equal(first) {
			return fmt.Errorf("the certificate is the first one, %v", err)
		}
		return nil
	})
	now := toServer.connections()
	for n := range open {
		if !now[n] {
			t.Errorf("connection %d of the agent ended with the renewal", n)
		}
	}
	p.runs(1, 2)
	p.waitFor("s1:1 s1:2", patient)

	_, err = s.api.RevokeIdentity(t.Context(), "cluster", cluster("s1"), "it was stolen")
	check(t, err)
	began := time.Now()
	comes(t, "end of the agent's streams", func() error {
		for _, m := range s.servers[0].connected.List() {
			if m.Gone == 0 {
				return fmt.Errorf("%s %s is connected", m.Role, m.Name)
			}
		}
		return nil
	})
	if took := time.Since(began); took > scaled(5*time.Second) {
		t.Errorf("streams ended %s after the revocation", took)
	}
	known, err := s.api.Identities(t.Context())
	check(t, err)
	said := map[string]client.Identity{}
	for _, i := range known {
		said[i.Identity] = i
	}
	if revoked := said["cluster/"+cluster("s1")]; revoked.Revoked == nil || revoked.Reason != "it was stolen" {
		t.Errorf("the list says %+v", revoked)
	}
	audit, err := os.ReadFile(filepath.Join(s.configs[0].DataDir, "audit.log"))
	check(t, err)
	for _, want := range []string{
		`"requestURI":"/pentad/invitations/agent/` + cluster("s1") + `"`, `"requestURI":"/pentad/identities/agent/` + cluster("s1") + `","verb":"join"`, `"verb":"renew"`,
	} {
		if !strings.Contains(string(audit), want) {
			t.Errorf("the audit log lacks %s", want)
		}
	}
}

func TestATokenLetsOneKeyInOnce(t *testing.T) {
	t.Parallel()
	s := newSigningShop(t, time.Hour)
	if _, err := s.api.InviteMember(t.Context(), "agent", cluster("s1"), nil, 0); !errors.Is(err, client.ErrOrder) || !strings.Contains(err.Error(), "declare it first") {
		t.Errorf("inviting a cluster that is not declared: %v", err)
	}
	create(t, s.api.Clusters(), clusterIn("s1", "s1"))
	for _, c := range []struct{ role, name, want string }{
		{"server", "s2", "role"}, {"agent", "A/b", "name"}, {"relay", cluster("s1"), "CLUSTER/RELAY"},
	} {
		if _, err := s.api.InviteMember(t.Context(), c.role, c.name, nil, 0); !errors.Is(err, client.ErrOrder) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("inviting %s %s: %v", c.role, c.name, err)
		}
	}
	whom := "agent/" + cluster("s1")
	token, folder := s.invited(identity.RoleAgent, cluster("s1")), t.TempDir()
	refused := func(what, dir, want string) {
		t.Helper()
		var usage *process.UsageError
		if _, err := token.Certificate(t.Context(), dir, whom, s.log); !errors.As(err, &usage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}
	files, err := token.Certificate(t.Context(), folder, whom, s.log)
	check(t, err)
	source, err := identity.Load(files)
	check(t, err)
	if err := source.Trusted(time.Now()); err != nil || source.ID().RoleName() != whom {
		t.Errorf("the certificate is for %s, %v", source.ID(), err)
	}
	refused("another machine with the same token", t.TempDir(), "used already, with another key")
	if problems := fmt.Sprint(s.servers[0].status().Certificates); !strings.Contains(problems, whom+" can't join: token: ") {
		t.Errorf("the status says %s", problems)
	}
	check(t, os.Remove(token.TokenFile))
	again, err := token.Certificate(t.Context(), folder, whom, s.log)
	if err != nil || again != files {
		t.Errorf("a restart without the token's file: %v, %v", again, err)
	}
	refused("a new machine without a token", t.TempDir(), "pentad token create")

	waits := s.invited(identity.RoleAgent, cluster("s1"))
	s.stop(0)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := waits.Certificate(ctx, t.TempDir(), whom, s.log); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("joining while no server answers, until it is stopped: %v", err)
	}
}

// renewal asks a server to renew the certificate of the source, for a new key.
func (e *estate) renewal(i int, source *identity.Source) (*identitypb.CertificateResponse, error) {
	e.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(e.t, err)
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: "agent/other"}}, key)
	check(e.t, err)
	conn, err := grpc.NewClient(e.configs[i].Listen.GRPC, grpc.WithTransportCredentials(credentials.NewTLS(source.Client(identity.RoleServer))))
	check(e.t, err)
	defer conn.Close()
	request := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
	return identitypb.NewRenewalClient(conn).Renew(e.t.Context(), &identitypb.RenewRequest{Request: request}, grpc.WaitForReady(true))
}

// The one server that is left signs for an agent whose certificate was made elsewhere.
func TestACertificateIsRenewedWithoutAQuorum(t *testing.T) {
	t.Parallel()
	e := layEstate(t, 3)
	e.configs[0].Signing = e.signing(time.Hour)
	for i := range e.configs {
		e.start(i)
	}
	e.leader()
	e.knowsCertificates()
	agent := e.source(identity.RoleAgent, "k1")
	for _, c := range []struct {
		source *identity.Source
		server int
		want   codes.Code
	}{
		{e.source(identity.RoleServer, "s2"), 0, codes.PermissionDenied},
		{agent, 1, codes.Unimplemented},
	} {
		if _, err := e.renewal(c.server, c.source); status.Code(err) != c.want {
			t.Errorf("%s at server %d: %v, want %v", c.source.ID(), c.server+1, err, c.want)
		}
	}
	e.stop(1)
	e.stop(2)
	answer, err := e.renewal(0, agent)
	check(t, err)
	certs, err := identity.ParseCertificates(answer.GetCertificate())
	check(t, err)
	if id, err := identity.FromCertificate(certs[0]); err != nil || id != agent.ID() {
		t.Errorf("the new certificate is for %s, %v", id, err)
	}
	if !slices.Equal(certs[0].DNSNames, agent.Certificate().DNSNames) || fmt.Sprint(certs[0].IPAddresses) != fmt.Sprint(agent.Certificate().IPAddresses) {
		t.Errorf("the new certificate has other hosts: %v %v", certs[0].DNSNames, certs[0].IPAddresses)
	}
}

// The port for joining refuses requests that are too large or too frequent.
func TestThePortForJoiningBoundsItsCallers(t *testing.T) {
	t.Parallel()
	s := newSigningShop(t, time.Hour)
	authorities, err := os.ReadFile(s.configs[0].Certificates.CA)
	check(t, err)
	roots, err := identity.ParseCertificates(authorities)
	check(t, err)
	conn, err := grpc.NewClient(s.configs[0].Listen.Join, grpc.WithTransportCredentials(credentials.NewTLS(identity.Unidentified(roots, identity.RoleServer))))
	check(t, err)
	defer conn.Close()
	ask := func(request string) error {
		_, err := identitypb.NewJoiningClient(conn).Redeem(t.Context(), &identitypb.RedeemRequest{Request: []byte(request)}, grpc.WaitForReady(true))
		return err
	}
	if err := ask(strings.Repeat("x", issuing.MaxJoinRequest)); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a large request: %v", err)
	}
	if err := ask("x"); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "it is not PEM") {
		t.Errorf("a request that is none: %v", err)
	}
	comes(t, "refusal of too many", func() error {
		if err := ask("x"); status.Code(err) != codes.ResourceExhausted {
			return fmt.Errorf("%w", err)
		}
		return nil
	})
}

func TestAClusterThatStaysDeletedIsRevoked(t *testing.T) {
	t.Parallel()
	e := layEstate(t, 1)
	var passed atomic.Int64
	e.configs[0].adjust.Clock = func() time.Time { return time.Now().Add(time.Duration(passed.Load())) }
	e.start(0)
	e.leader()
	e.knowsCertificates()
	c := e.operator(0)
	create(t, c.Centers(), center("s1", "r1"))
	for _, name := range []string{"s1", "back"} {
		create(t, c.Clusters(), clusterIn(name, "s1"))
		check(t, c.Clusters().Delete(t.Context(), cluster(name), metav1.DeleteOptions{}))
	}
	create(t, c.Clusters(), clusterIn("back", "s1"))
	machine := e.servers[0].machine
	if machine.Revoked("agent/" + cluster("s1")) {
		t.Error("the cluster is revoked as soon as it is deleted")
	}
	passed.Store(int64(leftAfter))
	comes(t, "revocation of the deleted cluster", func() error {
		if !machine.Revoked("agent/" + cluster("s1")) {
			return errors.New("its agent is not revoked")
		}
		return nil
	})
	if machine.Revoked("agent/" + cluster("back")) {
		t.Error("a Cluster that was declared again is revoked")
	}
}
