package certs

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
)

// podCluster plays the API server of a cluster, which accepts every token, and a federation server.
type podCluster struct{ *ca.Authority }

func (podCluster) Account(context.Context, string, string) (pods.Account, error) {
	return pods.Account{Namespace: "shop", Name: "orders"}, nil
}

func (c podCluster) Sign(ctx context.Context, r *identitypb.PodRequest) (*identitypb.CertificateResponse, error) {
	key, err := identity.ParseRequest(r.GetRequest())
	if err != nil {
		return nil, err
	}
	id := identity.ID{TrustDomain: c.Domain(), Role: identity.RoleWorkload, Name: "pod/k1/shop/orders"}
	chain, err := c.Certify(ctx, ca.Request{ID: id, Cluster: "k1", Validity: 24 * time.Hour}, key)
	return &identitypb.CertificateResponse{Certificate: identity.EncodeCertificates(chain...), Authorities: c.Root()}, err
}

func TestAPodGetsFilesThatWorkloadsCanUse(t *testing.T) {
	authority, err := ca.Create("pentad.test", 48*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := func(of string) identity.Files {
		return identity.Files{Cert: filepath.Join(dir, of, "tls.crt"), Key: filepath.Join(dir, of, "tls.key"), CA: filepath.Join(dir, of, "ca.crt")}
	}
	agent := ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: identity.RoleAgent, Name: "k1"}, Validity: time.Hour}
	if err := authority.Issue(agent, files("agent")); err != nil {
		t.Fatal(err)
	}
	source, err := identity.Load(files("agent"))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	service := pods.New(pods.Config{
		Cluster: "k1", Listener: listener, TLS: source.Open(), Tokens: podCluster{}, Signer: podCluster{authority}, Log: slog.New(slog.DiscardHandler),
	})
	go func() { _ = service.Run(t.Context()) }()
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte("token\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) (string, error) {
		var out bytes.Buffer
		root := NewCommand()
		root.SetArgs(args)
		root.SetOut(&out)
		root.SetErr(&out)
		err := root.ExecuteContext(t.Context())
		return out.String(), err
	}
	pod := files("pod")
	if out, err := run("pod", "--cluster", "k1", "--agent", listener.Addr().String(), "--token", token, "--ca", files("agent").CA,
		"--output", filepath.Dir(pod.Cert)); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	got, err := identity.Load(pod)
	if err != nil {
		t.Fatal(err)
	}
	if got.ID().RoleName() != "workload/pod/k1/shop/orders" || got.Trusted(time.Now()) != nil {
		t.Errorf("the certificate is for %s, %v", got.ID(), got.Trusted(time.Now()))
	}
	// The startup probe of a sidecar runs this.
	if out, err := run("show", pod.Cert, pod.Key, pod.CA); err != nil {
		t.Errorf("certs show: %v:\n%s", err, out)
	}
	if out, err := run("show", filepath.Join(dir, "none", "tls.crt")); err == nil {
		t.Errorf("certs show finds nothing wrong with a file that is missing:\n%s", out)
	}
}
