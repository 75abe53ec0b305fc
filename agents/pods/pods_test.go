package pods

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
)

// cluster plays the API server and the federation servers.
type cluster struct {
	signed []*identitypb.PodRequest
	states chan string
}

func (c *cluster) Account(_ context.Context, token, audience string) (Account, error) {
	if audience != "pentad/k1" || token != "good" {
		return Account{}, fmt.Errorf("%w: it is %q", ErrToken, token)
	}
	return Account{"shop", "orders"}, nil
}

func (c *cluster) Sign(_ context.Context, r *identitypb.PodRequest) (*identitypb.CertificateResponse, error) {
	switch r.GetName() {
	case "cell/b.hz-a":
		return nil, fmt.Errorf("%w: spec.workloads must give it that name", join.ErrRefused)
	case "cell/away.hz-a":
		return nil, errors.New("no server answers")
	}
	c.signed = append(c.signed, r)
	return &identitypb.CertificateResponse{Certificate: []byte("signed"), Authorities: []byte("trusted")}, nil
}

func request(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
}

// serve runs a Service for the agent of cluster k1, and returns its address and the authority of its certificate.
func serve(t *testing.T, c *cluster) (address string, authority *ca.Authority) {
	t.Helper()
	authority, err := ca.Create("pentad.test", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	agent := ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: identity.RoleAgent, Name: "k1"}, Hosts: []string{"127.0.0.1"}, Validity: time.Hour}
	if err := authority.Issue(agent, files); err != nil {
		t.Fatal(err)
	}
	source, err := identity.Load(files)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	service := New(Config{
		Cluster: "k1", Listener: listener, TLS: source.Open(), Tokens: c, Signer: c, Programs: c, Log: slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- service.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return listener.Addr().String(), authority
}

func TestAPodShowsItsTokenToTheAgentOfItsOwnClusterAlone(t *testing.T) {
	c := &cluster{}
	address, authority := serve(t, c)
	trusted, err := identity.ParseCertificates(authority.Root())
	if err != nil {
		t.Fatal(err)
	}
	other, err := ca.Create("pentad.test", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	others, err := identity.ParseCertificates(other.Root())
	if err != nil {
		t.Fatal(err)
	}
	for name, call := range map[string]struct {
		client Client
		name   string
		want   string // empty: it gets the certificate
	}{
		"its own":           {Client{Agent: address, Cluster: "k1", Authorities: trusted}, "", ""},
		"another cluster":   {Client{Agent: address, Cluster: "k2", Authorities: trusted}, "", "is not the agent of cluster k2"},
		"another authority": {Client{Agent: address, Cluster: "k1", Authorities: others}, "", "certificate"},
		"a name of others":  {Client{Agent: address, Cluster: "k1", Authorities: trusted}, "cell/b.hz-a", "refused: spec.workloads"},
	} {
		got, err := call.client.Certificate(t.Context(), "good\n", call.name, []byte(request(t)))
		if (err == nil) != (call.want == "") || err != nil && (!strings.Contains(err.Error(), call.want) || strings.Count(err.Error(), "refused") > 1) || err == nil && got.Certificate != "signed" {
			t.Errorf("%s: %+v, %v, want %q", name, got, err, call.want)
		}
	}
	if len(c.signed) != 1 {
		t.Errorf("%d certificates were signed, want 1", len(c.signed))
	}
}

func TestAPodGetsACertificateForItsToken(t *testing.T) {
	c := &cluster{}
	address, authority := serve(t, c)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority.Root())
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}}}
	defer client.CloseIdleConnections()

	for name, r := range map[string]struct {
		authorization, query, body string
		code                       int
		says                       string
	}{
		"its own name":              {"Bearer good", "", request(t), 200, "signed"},
		"a name with rights":        {"Bearer good\n", "?name=cell/a.hz-a", request(t), 200, "signed"},
		"a name of others":          {"Bearer good", "?name=cell/b.hz-a", request(t), 403, "spec.workloads"},
		"no server":                 {"Bearer good", "?name=cell/away.hz-a", request(t), 503, "no server answers"},
		"another token":             {"Bearer stolen", "", request(t), 401, "the token is refused"},
		"no token":                  {"", "", request(t), 401, "for the audience pentad/k1"},
		"not a request":             {"Bearer good", "", "hello", 400, "a certificate request in PEM"},
		"a request that is too big": {"Bearer good", "", strings.Repeat(request(t), 100), 400, "at most 16384 bytes"},
	} {
		call, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+address+Path+r.query, strings.NewReader(r.body))
		if err != nil {
			t.Fatal(err)
		}
		call.Header.Set("Authorization", strings.TrimSpace(r.authorization))
		answer, err := client.Do(call)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != r.code || !strings.Contains(string(body), r.says) {
			t.Errorf("%s: %s, %q, %v, want %d with %q", name, answer.Status, body, err, r.code, r.says)
		}
		if r.code == 200 {
			got := Certificate{}
			if err := json.Unmarshal(body, &got); err != nil || got != (Certificate{"signed", "trusted"}) {
				t.Errorf("%s: %+v, %v", name, got, err)
			}
		}
	}
	for _, r := range c.signed {
		if r.GetNamespace() != "shop" || r.GetServiceAccount() != "orders" {
			t.Errorf("a certificate was signed for %v", r)
		}
	}
	if len(c.signed) != 2 {
		t.Errorf("%d certificates were signed, want 2", len(c.signed))
	}
}
