package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/xds"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/loopback"
)

// TestAnEstateRunsWithItsOwnCertificates makes certificates only with commands. It then starts a server, an agent, two relays and
// the client of a workload with them, and uses the tools of an operator. The agent and the second relay get their certificates from
// the server. The client moves from one relay to the other and back.
func TestAnEstateRunsWithItsOwnCertificates(t *testing.T) {
	resolveTo("hz-a-vm.relays.pentad.test.", [4]byte{127, 0, 0, 1}, [4]byte{127, 0, 0, 2})

	a := newAdmin(t)
	kubeconfig, feeds, pages := a.startEstate()
	settleInParallel(t, pages)
	a.declare(kubeconfig)

	// One DNS name has the addresses of both relays, which use the same port.
	shared := loopback.Address(t)
	_, port, _ := net.SplitHostPort(shared)
	relays := map[string]string{"relay-1": shared, "relay-2": net.JoinHostPort("127.0.0.2", port)}
	a.pentad("certs", "issue", "relay", "hz-a-vm/relay-1")
	certificates := map[string]string{
		"relay-1": "certificates: {cert: certs/relay/hz-a-vm/relay-1/tls.crt, key: certs/relay/hz-a-vm/relay-1/tls.key, ca: certs/relay/hz-a-vm/relay-1/ca.crt}",
		"relay-2": a.invite("relay", "hz-a-vm/relay-2"),
	}
	servers := fmt.Sprintf("servers: [{name: hz-a, region: hangzhou, center: hz-a, grpc: %q}]", feeds)
	stops := map[string]func(){}
	for name, address := range relays {
		a.write(name+".yaml", `
name: %s
cluster: hz-a-vm
region: hangzhou
center: hz-a
dataDir: state/%s
listen: {grpc: %q, admin: %q}
%s
%s
`, name, name, address, loopback.Address(t), certificates[name], servers)
		stops[name] = a.start("relay", name+".yaml")
	}
	a.write("agent.yaml", `
cluster: hz-a-vm
region: hangzhou
center: hz-a
dataDir: state/agent
listen: {admin: %q}
%s
%s
relays: [{name: relay-1, grpc: %q}, {name: relay-2, grpc: %q}]
sources: [{name: static, type: file, path: registry.yaml}]
`, loopback.Address(t), a.invite("agent", "hz-a-vm"), servers, relays["relay-1"], relays["relay-2"])
	first, second := backend(t, "first"), backend(t, "second")
	a.register(first)
	a.start("agent", "agent.yaml")

	a.pentad("certs", "issue", "workload", "checkout")
	at := "certs/workload/checkout/"
	bootstrap := a.pentad("bootstrap", "grpc", "--node", "checkout-1", "--region", "hangzhou", "--center", "hz-a",
		"--relay", "hz-a-vm.relays.pentad.test:"+port, "--cert", filepath.Join(a.dir, at+"tls.crt"),
		"--key", filepath.Join(a.dir, at+"tls.key"), "--ca", filepath.Join(a.dir, at+"ca.crt"))
	resolver, err := xds.NewXDSResolverWithConfigForTesting([]byte(bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient("xds:///orders", grpc.WithResolvers(resolver), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	a.answers(conn, "first")
	if said := a.pentad("certs", "show", "agent.yaml"); !strings.Contains(said, "agent hz-a-vm of pentad.test") {
		t.Errorf("certs show of what the server signed: %s", said)
	}

	// The client may use either relay. It must get updates through each of them while the other is down.
	stops["relay-1"]()
	a.register(second)
	a.answers(conn, "second")
	a.start("relay", "relay-1.yaml")
	stops["relay-2"]()
	a.register(first)
	a.answers(conn, "first")
}

// invite makes a token as soon as the estate can, and returns the line of the configuration that names the file with the token.
func (a *admin) invite(role, name string) string {
	a.t.Helper()
	file := strings.ReplaceAll(role+"-"+name, "/", "-") + ".token"
	a.until("invite "+role+" "+name, func(context.Context) error {
		cmd := a.command("certs", "invite", role, name, "--kubeconfig", "certs/operator/alice/kubeconfig")
		var said strings.Builder
		cmd.Stderr = &said
		token, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("%w: %s", err, said.String())
		}
		a.write(file, "%s", token)
		return nil
	})
	return "join: {tokenFile: " + file + "}"
}

// declare declares the center and the cluster with the operator's kubeconfig. If kubectl is installed, it also reads them with
// kubectl.
func (a *admin) declare(kubeconfig string) {
	a.t.Helper()
	c, err := client.FromKubeconfig(kubeconfig)
	if err != nil {
		a.t.Fatal(err)
	}
	defer c.Close()
	options := metav1.ApplyOptions{FieldManager: "test"}
	a.until("declare the center", func(ctx context.Context) error {
		_, err := c.Centers().Apply(ctx, &v1alpha1.Center{
			ObjectMeta: metav1.ObjectMeta{Name: "hz-a"}, Spec: v1alpha1.CenterSpec{Region: "hangzhou", Role: v1alpha1.CenterFull},
		}, options)
		return err
	})
	a.until("declare the cluster", func(ctx context.Context) error {
		_, err := c.Clusters().Apply(ctx, &v1alpha1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Name: "hz-a-vm"}, Spec: v1alpha1.ClusterSpec{Center: "hz-a", Type: v1alpha1.ClusterVM},
		}, options)
		return err
	})
	kubectl, err := exec.LookPath("kubectl")
	if err != nil {
		a.t.Log("there is no kubectl on this machine: only the Go client used the kubeconfig")
		return
	}
	cmd := exec.Command(kubectl, "--kubeconfig", kubeconfig, "--cache-dir", a.t.TempDir(), "get", "clusters.pentad.dev", "-o", "name")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "hz-a-vm") {
		a.t.Errorf("kubectl: %v: %s", err, out)
	}
}

// register writes the registry file of the cluster, with one instance of the service orders.
func (a *admin) register(address string) {
	a.t.Helper()
	host, port, _ := net.SplitHostPort(address)
	a.write("registry.yaml", `
services:
- name: orders
  ports: [{name: grpc, port: 9000, protocol: GRPC}]
  check: {type: grpc, port: grpc, interval: 250ms, timeout: 5s, healthy: 1, unhealthy: 2}
  instances: [{name: orders-%s, address: %s, ports: {grpc: %s}, weight: 1, state: Ready}]
`, port, host, port)
}

// answers waits until the backend answers the client.
func (a *admin) answers(conn *grpc.ClientConn, want string) {
	a.t.Helper()
	a.until("an answer of the "+want+" backend", func(ctx context.Context) error {
		var header metadata.MD
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Header(&header))
		if got := header.Get("backend"); err == nil && (len(got) != 1 || got[0] != want) {
			return fmt.Errorf("%q answers", got)
		}
		return err
	})
}

// backend is a server that answers with its name.
func backend(t *testing.T, name string) (address string) {
	t.Helper()
	server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if err := grpc.SetHeader(ctx, metadata.Pairs("backend", name)); err != nil {
			return nil, err
		}
		return next(ctx, req)
	}))
	healthpb.RegisterHealthServer(server, health.NewServer())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

// resolveTo makes a DNS name resolve to addresses in this process. All other names have no address.
// Every dial reads net.DefaultResolver, so call resolveTo before t.Parallel. For the same reason, it is never undone.
func resolveTo(name string, addresses ...[4]byte) {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go func() {
			defer ours.Close()
			_ = answerDNS(ours, name, addresses)
		}()
		return theirs, nil
	}}
}

// answerDNS answers one question in the format for TCP (RFC 1035, 4.2.2).
func answerDNS(conn net.Conn, name string, addresses [][4]byte) error {
	size := make([]byte, 2)
	if _, err := io.ReadFull(conn, size); err != nil {
		return err
	}
	text := make([]byte, binary.BigEndian.Uint16(size))
	if _, err := io.ReadFull(conn, text); err != nil {
		return err
	}
	var message dnsmessage.Message
	if err := message.Unpack(text); err != nil {
		return err
	}
	message.Response, message.RecursionAvailable, message.Additionals = true, true, nil
	for _, question := range message.Questions {
		if question.Type != dnsmessage.TypeA || question.Name.String() != name {
			continue
		}
		for _, address := range addresses {
			message.Answers = append(message.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Type: question.Type, Class: question.Class, TTL: 1},
				Body:   &dnsmessage.AResource{A: address},
			})
		}
	}
	text, err := message.Pack()
	if err != nil {
		return err
	}
	_, err = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...))
	return err
}

// TestTheDocumentedOpenSSLCommandsMakeAnIdentity runs the page's own commands.
func TestTheDocumentedOpenSSLCommandsMakeAnIdentity(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("there is no openssl on this machine")
	}
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "guides", "run", "certificates.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "### openssl\n\n```sh\n")
	commands, _, found := strings.Cut(after, "```")
	if !found {
		t.Fatal("the page has no commands for openssl")
	}
	a := newAdmin(t)
	cmd := exec.Command("sh", "-eu", "-c", commands)
	cmd.Dir = a.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if said := a.pentad("certs", "show", "tls.crt", "tls.key", "ca.crt"); !strings.Contains(said, "agent hz-a-vm of pentad.example") {
		t.Error(said)
	}
	files := identity.Files{Cert: filepath.Join(a.dir, "tls.crt"), Key: filepath.Join(a.dir, "tls.key"), CA: filepath.Join(a.dir, "ca.crt")}
	source, err := identity.Load(files)
	if err != nil {
		t.Fatal(err)
	}
	if err := source.Trusted(time.Now()); err != nil {
		t.Error(err)
	}
}
