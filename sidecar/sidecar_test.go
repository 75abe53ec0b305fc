package sidecar

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	secretv3 "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/xds-relay/serve"
)

func TestADataPlaneMovesToTheNextRelay(t *testing.T) {
	one, two := loopback.Address(t), loopback.Address(t)
	p := newPlace(t, one, two)
	_, stop := p.relay("relay-1", one, cluster("orders", "same"))
	p.relay("relay-2", two, cluster("orders", "same"))
	p.sidecar()
	for _, want := range []string{"relay-1", "relay-2"} {
		d := p.open("orders", "")
		got, note := d.receive()
		if got.GetControlPlane().GetIdentifier() != want || note != "same" {
			t.Fatalf("%s answered with %q, want %s", got.GetControlPlane().GetIdentifier(), note, want)
		}
		if want == "relay-1" {
			stop()
			if err := d.ends(); status.Code(err) != codes.Unavailable {
				t.Errorf("the stream ended with %v", err)
			}
		}
	}
}

func TestWithoutRelaysADataPlaneStartsWithWhatTheWorkloadAcceptedLast(t *testing.T) {
	address := loopback.Address(t)
	p := newPlace(t, address)
	resources, stopRelay := p.relay("relay-1", address, cluster("orders", "good"))
	stopSidecar := p.sidecar()
	d := p.open("orders", "")
	good, _ := d.receive()
	d.accept(good)
	if _, err := resources.Commit(changes(t, cluster("orders", "refused"))...); err != nil {
		t.Fatal(err)
	}
	refused, note := d.receive()
	if note != "refused" {
		t.Fatalf("got %q", note)
	}
	d.request(&discovery.DiscoveryRequest{VersionInfo: good.GetVersionInfo(), ResponseNonce: refused.GetNonce(), ErrorDetail: &rpcstatus.Status{Message: "no"}})
	_ = d.CloseSend()
	_ = d.ends() // the relay has read the refusal, and so has the sidecar
	stopRelay()
	stopSidecar()

	p.sidecar()
	d = p.open("orders", "")
	if got, note := d.receive(); note != "good" {
		t.Fatalf("from disk: %q in %v", note, got)
	}
	p.relay("relay-1", address, cluster("orders", "new"))
	if err := d.ends(); status.Code(err) != codes.Unavailable {
		t.Errorf("a relay answers, and the stream ended with %v", err)
	}
	if _, note := p.open("orders", good.GetVersionInfo()).receive(); note != "new" {
		t.Errorf("from the relay: %q", note)
	}
}

// Without content that refuses calls, gRPC clients would wait for 15 s.
func TestWithoutRelaysCallsToAServiceThatIsNotStoredAreRefused(t *testing.T) {
	address := loopback.Address(t)
	p := newPlace(t, address)
	_, stop := p.relay("relay-1", address, cluster("orders", ""))
	p.sidecar()
	d := p.open("orders", "")
	accepted, _ := d.receive()
	d.accept(accepted)
	_ = d.CloseSend()
	_ = d.ends()
	stop()
	if got, _ := p.open("stock", "").receive(); len(got.GetResources()) != 1 {
		t.Errorf("got %v, want a cluster without endpoints", got)
	}
}

// A client must not lose what it has because the store has less or older content.
func TestWithoutRelaysAClientThatHasResourcesWaits(t *testing.T) {
	address := loopback.Address(t)
	p := newPlace(t, address)
	_, stop := p.relay("relay-1", address, cluster("orders", "old"))
	p.sidecar()
	d := p.open("orders", "")
	old, _ := d.receive()
	d.accept(old)
	_ = d.CloseSend()
	_ = d.ends()
	stop()
	if _, note := p.open("orders", "").receive(); note != "old" {
		t.Fatalf("the store has %q", note)
	}
	waits := p.open("orders", "7.0000000000000000")
	p.relay("relay-1", address, cluster("orders", "new"))
	if _, note := waits.receive(); note != "new" {
		t.Errorf("it got %q", note)
	}
}

func TestOtherUsersAreRefusedAtTheSocket(t *testing.T) {
	p := newPlace(t, loopback.Address(t))
	p.config.Users = []uint32{uint32(os.Getuid()) + 1}
	p.sidecar()
	if err := p.open("orders", "").ends(); status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), "add the number to users") {
		t.Errorf("got %v", err)
	}
}

func TestTheSocketGivesTheCertificateAndEachLaterOne(t *testing.T) {
	p := newPlace(t, loopback.Address(t))
	p.config.Listen.XDS = loopback.Address(t)
	p.sidecar()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	request := func(target string) secretv3.SecretDiscoveryService_StreamSecretsClient {
		stream, err := secretv3.NewSecretDiscoveryServiceClient(p.dial(target)).StreamSecrets(ctx, grpc.WaitForReady(true))
		if err == nil {
			err = stream.Send(&discovery.DiscoveryRequest{TypeUrl: serve.SecretType, ResourceNames: []string{"authorities", "certificate"}})
		}
		if err != nil && !errors.Is(err, io.EOF) { // after a refusal, Send returns io.EOF and Recv the status
			t.Fatal(err)
		}
		return stream
	}
	stream := request(p.socket())
	certificate := func(count int) (serial string) {
		got, err := stream.Recv()
		if err != nil || len(got.GetResources()) != count {
			t.Fatalf("%d secrets, %v, want %d", len(got.GetResources()), err, count)
		}
		accepts := &discovery.DiscoveryRequest{
			TypeUrl: serve.SecretType, ResourceNames: []string{"authorities", "certificate"}, VersionInfo: got.GetVersionInfo(), ResponseNonce: got.GetNonce(),
		}
		if err := stream.Send(accepts); err != nil {
			t.Fatal(err)
		}
		for _, r := range got.GetResources() {
			secret := &tlsv3.Secret{}
			if err := r.UnmarshalTo(secret); err != nil {
				t.Fatal(err)
			}
			if own := secret.GetTlsCertificate(); own != nil {
				pair, err := tls.X509KeyPair(own.GetCertificateChain().GetInlineBytes(), own.GetPrivateKey().GetInlineBytes())
				if err != nil {
					t.Fatal(err)
				}
				serial = pair.Leaf.SerialNumber.String()
			} else if got := string(secret.GetValidationContext().GetTrustedCa().GetInlineBytes()); got != string(p.authority.Root()) {
				t.Errorf("the authorities are %s", got)
			}
		}
		return serial
	}
	first := certificate(2)
	id := identity.ID{TrustDomain: "pentad.test", Role: identity.RoleWorkload, Name: "orders"}
	contents, err := p.authority.Make(ca.Request{ID: id, Validity: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for path, data := range map[string][]byte{p.config.Certificates.Key: contents.Key, p.config.Certificates.Cert: contents.Cert} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if second := certificate(1); second == first {
		t.Error("the renewed certificate is the old one")
	}
	if _, err := request("passthrough:///" + p.config.Listen.XDS).Recv(); status.Code(err) != codes.Unimplemented {
		t.Errorf("the loopback port answers a request for keys with %v", err)
	}
}

func TestAWrongConfigurationIsRefusedWithItsField(t *testing.T) {
	good := func() Config {
		return Config{
			Relays: []string{"10.0.0.1:7411"}, DataDir: "/data", Listen: Listen{Socket: "/run/s"}, Certificates: identity.Files{Cert: "a", Key: "b", CA: "c"},
		}
	}
	if c := good(); c.Validate() != nil {
		t.Fatal(c.Validate())
	}
	for want, edit := range map[string]func(*Config){
		"relays: has 0 relays: must name 1 to 8":             func(c *Config) { c.Relays = nil },
		`relays[1]: "a" is not host:port`:                    func(c *Config) { c.Relays = append(c.Relays, "a") },
		`relays[1]: "10.0.0.1:7411" is there twice`:          func(c *Config) { c.Relays = append(c.Relays, c.Relays[0]) },
		`listen.socket: "run/s" must be an absolute path`:    func(c *Config) { c.Listen.Socket = "run/s" },
		"has 200 bytes: the path of a socket":                func(c *Config) { c.Listen.Socket = "/" + strings.Repeat("s", 199) },
		`listen.xds: "0.0.0.0:1" must be a loopback address`: func(c *Config) { c.Listen.XDS = "0.0.0.0:1" },
		`listen.admin: "9" is not host:port`:                 func(c *Config) { c.Listen.Admin = "9" },
		"certificates.cert: must name a PEM file":            func(c *Config) { c.Certificates.Cert = "" },
		"certificates: must not be set together with pod":    func(c *Config) { c.Pod = &Pod{Cluster: "k1"} },
		"pod.cluster: must not be empty":                     func(c *Config) { c.Certificates, c.Pod = identity.Files{}, &Pod{} },
		`pod.agent: "nowhere" is not host:port`:              func(c *Config) { c.Certificates, c.Pod = identity.Files{}, &Pod{Cluster: "a", Agent: "nowhere"} },
	} {
		c := good()
		edit(&c)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// api plays the API server of a Kubernetes cluster, which accepts every token, and a federation server.
type api struct{ *ca.Authority }

func (api) Account(context.Context, string, string) (pods.Account, error) {
	return pods.Account{Namespace: "shop", Name: "orders"}, nil
}

func (a api) Sign(ctx context.Context, r *identitypb.PodRequest) (*identitypb.CertificateResponse, error) {
	key, err := identity.ParseRequest(r.GetRequest())
	if err != nil {
		return nil, err
	}
	id := identity.ID{TrustDomain: a.Domain(), Role: identity.RoleWorkload, Name: "pod/k1/shop/orders"}
	chain, err := a.Certify(ctx, ca.Request{ID: id, Cluster: "k1", Validity: 6 * time.Second}, key)
	return &identitypb.CertificateResponse{Certificate: identity.EncodeCertificates(chain...), Authorities: a.Root()}, err
}

func TestAPodGetsItsCertificateFromTheAgentAndRenewsIt(t *testing.T) {
	p := newPlace(t, loopback.Address(t))
	files := p.issue(identity.RoleAgent, "k1")
	agent, err := identity.Load(files)
	if err != nil {
		t.Fatal(err)
	}
	address, log := loopback.Address(t), slog.New(slog.DiscardHandler)
	service := pods.New(pods.Config{
		Cluster: "k1", Listener: loopback.Listen(t, address), TLS: agent.Open(), Tokens: api{p.authority}, Signer: api{p.authority}, Log: log,
	})
	go func() { _ = service.Run(t.Context()) }()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.config.Certificates, p.config.Pod = identity.Files{}, &Pod{Cluster: "k1", Agent: address, Token: token, CA: files.CA}
	if err := p.config.Enrol(t.Context(), log); err != nil {
		t.Fatal(err)
	}
	first, err := os.ReadFile(p.config.Certificates.Cert)
	if err != nil {
		t.Fatal(err)
	}
	p.sidecar()
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		now, err := os.ReadFile(p.config.Certificates.Cert)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("the certificate was not renewed: %v", err)
		}
		if string(now) != string(first) {
			break
		}
	}
}

func TestASocketThatADeadProcessLeftIsReplaced(t *testing.T) {
	p := newPlace(t, loopback.Address(t))
	stop := p.sidecar()
	left := p.config.Listen.Socket
	if err := os.Link(left, left+".left"); err != nil {
		t.Fatal(err)
	}
	stop() // removes the socket, which a killed process doesn't
	if err := os.Rename(left+".left", left); err != nil {
		t.Fatal(err)
	}
	p.sidecar()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p.config.Listen.Socket, p.config.DataDir = file, t.TempDir()
	if s, err := New(p.config, nil); err == nil {
		s.close()
		t.Error("a file that is not a socket was replaced")
	}
}
