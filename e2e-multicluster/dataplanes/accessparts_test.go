//go:build linux && e2e

package dataplanes

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	xdscreds "google.golang.org/grpc/credentials/xds"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/xds"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
)

// unknown is the answer of an application to a caller without a certificate. To all others it answers with their name.
const unknown = "unknown"

// callerIn returns the name of the workload in a text that ends with its SPIFFE ID.
func callerIn(text string) string {
	_, name, _ := strings.Cut(text[max(0, strings.LastIndex(text, "spiffe://")):], "/workload/")
	return cmp.Or(name, unknown)
}

// naming answers gRPC calls with the name of the caller, from a network gateway's header, from the connection or from Envoy's header.
type naming struct {
	healthpb.UnimplementedHealthServer
}

func (naming) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	id := strings.Join(metadata.ValueFromIncomingContext(ctx, "x-forwarded-client-cert"), ",")
	if p, ok := peer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			id = info.SPIFFEID.String()
		}
	}
	id = cmp.Or(strings.Join(metadata.ValueFromIncomingContext(ctx, "x-pentad-caller"), ","), id)
	return &healthpb.HealthCheckResponse{}, grpc.SetHeader(ctx, metadata.Pairs(instanceHeader, callerIn(id)))
}

// startApplication returns the address of a server for HTTP and gRPC that knows nothing of Pentad.
func (e *estate) startApplication() string {
	rpc := grpc.NewServer()
	healthpb.RegisterHealthServer(rpc, naming{})
	server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			rpc.ServeHTTP(w, r)
			return
		}
		fmt.Fprint(w, callerIn(cmp.Or(r.Header.Get("X-Pentad-Caller"), strings.Join(r.Header.Values("X-Forwarded-Client-Cert"), ","))))
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	e.must(err)
	go func() { _ = server.Serve(listener) }()
	e.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
}

// startGRPCServer starts a proxyless server of a service, and returns a function that stops it.
func (e *estate) startGRPCServer(service, address string, flags ...string) (stop func()) {
	bootstrap := e.printBootstrap("grpc", service, append(flags, "--access", service)...)
	credentials, err := xdscreds.NewServerCredentials(xdscreds.ServerOptions{FallbackCreds: insecure.NewCredentials()})
	e.must(err)
	server, err := xds.NewGRPCServer(grpc.Creds(credentials), xds.BootstrapContentsForTesting(bootstrap))
	e.must(err)
	healthpb.RegisterHealthServer(server, naming{})
	listener, err := net.Listen("tcp", address)
	e.must(err)
	go func() { _ = server.Serve(listener) }()
	e.Cleanup(server.Stop)
	return server.Stop
}

// holder is a workload with its certificate and its sidecar.
type holder struct {
	*estate
	files                identity.Files
	folder, socket, port string
	running              *child
}

// startHolder starts the sidecar of a new workload. more has further fields of its configuration.
func (e *estate) startHolder(name string, more object) *holder {
	folder, err := os.MkdirTemp("", "access") // a socket needs a short path
	e.must(err)
	e.Cleanup(func() { _ = os.RemoveAll(folder) })
	h := &holder{estate: e, files: e.issueWorkload(name), folder: folder, socket: folder + "/socket", port: freeAddresses(e.T, 1)[0]}
	config := object{"relays": e.site.Relays(center), "dataDir": folder + "/data", "certificates": h.files, "listen": object{"socket": h.socket, "xds": h.port}}
	maps.Copy(config, more)
	text, err := yaml.Marshal(config)
	e.must(err)
	e.must(os.WriteFile(folder+"/sidecar.yaml", text, 0o600))
	h.start()
	e.Cleanup(func() { h.running.end(syscall.SIGKILL) })
	return h
}

func (h *holder) start() {
	cmd := exec.Command(h.binary, "sidecar", "--config", h.folder+"/sidecar.yaml")
	cmd.Stderr = h.logFile(filepath.Base(h.folder))
	ended, err := launch(cmd)
	h.must(err)
	h.running = &child{cmd.Process, ended}
	until(h.T, "the sidecar listens", func() error {
		conn, err := net.Dial("tcp", h.port)
		if err == nil {
			_ = conn.Close()
		}
		return err
	})
}

// showing returns the flags for a bootstrap with a certificate, followed by others.
func showing(files identity.Files, flags ...string) []string {
	return append([]string{"--cert", files.Cert, "--key", files.Key, "--ca", files.CA}, flags...)
}

// withoutSidecar returns the flags for an Envoy that connects to the relays itself.
func (e *estate) withoutSidecar(files identity.Files, flags ...string) []string {
	relays := e.site.Relays(center)
	return append(showing(files, "--relay", relays[0], "--relay", relays[1], "--secrets", e.TempDir()), flags...)
}

// runEnvoy starts an Envoy of a kind with free addresses.
func (e *estate) runEnvoy(kind, name string, flags ...string) *envoy {
	free := freeAddresses(e.T, 2)
	return startEnvoy(e.T, name, free[0], free[1], "delta", e.printBootstrap(kind, name, append(flags, "--listen", free[0], "--admin", free[1])...))
}

// applyAccess sets the policy of a service to a spec in YAML.
func (e *estate) applyAccess(service, spec string) {
	e.Helper()
	policy := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: service}, Spec: v1alpha1.ServicePolicySpec{Service: service}}
	e.must(yaml.UnmarshalStrict([]byte(spec), &policy.Spec))
	until(e.T, "the estate has the level for spec.access", func() error {
		_, err := e.operator.ServicePolicies().Apply(e.ctx, policy, metav1.ApplyOptions{FieldManager: "test"})
		return err
	})
}

// attempt makes a call, and returns the answer of the application, or how the call was refused. Details may follow a colon.
type attempt func() string

// gives returns an error unless an attempt has this outcome.
func (try attempt) gives(want string) error {
	if got := try(); got != want && !strings.HasPrefix(got, want+": ") {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

// becomes waits until an attempt has this outcome.
func (e *estate) becomes(what, want string, try attempt) {
	e.Helper()
	until(e.T, what, func() error { return try.gives(want) })
}

// requesting returns an attempt such as "GET /orders" that keeps its connection. The outcome of a refusal is its status and its reason.
// With files, it uses TLS and shows them. headers alternate between name and value.
func (e *estate) requesting(files *identity.Files, address, line string, headers ...string) attempt {
	transport, scheme := &http.Transport{}, "http://"
	e.Cleanup(transport.CloseIdleConnections)
	if files != nil {
		scheme, transport.TLSClientConfig = "https://", e.clientTLS(*files)
	}
	method, path, _ := strings.Cut(line, " ")
	return func() string {
		ctx, cancel := context.WithTimeout(e.ctx, patience)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, method, scheme+address+path, nil)
		e.must(err)
		for i := 0; i < len(headers); i += 2 {
			request.Header.Set(headers[i], headers[i+1])
		}
		request.Host = request.Header.Get("Host")
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "no answer: " + err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", response.Header.Get("x-pentad-reason")))
		}
		return string(body)
	}
}

// clientTLS shows a certificate, if files has one.
func (e *estate) clientTLS(files identity.Files) *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true} // the test is about the other side's checks
	if files.Cert != "" {
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		e.must(err)
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config
}

// callingWithTLS is like requesting, for a gRPC call.
func (e *estate) callingWithTLS(files identity.Files, address, service string, headers ...string) attempt {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(e.clientTLS(files))), grpc.WithAuthority(service+":9002"))
	e.must(err)
	e.Cleanup(func() { _ = conn.Close() })
	return dataPlane{call: func(ctx context.Context, _, _ string) (string, error) {
		var header metadata.MD
		_, err := healthpb.NewHealthClient(conn).Check(metadata.AppendToOutgoingContext(ctx, headers...), &healthpb.HealthCheckRequest{}, grpc.Header(&header))
		return strings.Join(header.Get(instanceHeader), ","), err
	}}.to(service)
}

// to returns an attempt to call a service by gRPC. The outcome of a refusal is its code.
func (p dataPlane) to(service string) attempt {
	return func() string {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		answer, err := p.call(ctx, service, "0")
		if err != nil {
			return fmt.Sprint(status.Code(err), ": ", err)
		}
		return answer
	}
}

// startLibrary starts the program of a language with the xDS credentials of its library. It also keeps calling the service without rules.
func (e *estate) startLibrary(name, language string, flags ...string) dataPlane {
	cmd := e.command(language, executable(e.T, "PENTAD_GRPC"))
	cmd.Env = append(cmd.Environ(), "XDS_CREDENTIALS=1")
	e.startProgram(name, cmd, flags...)
	return e.planes[len(e.planes)-1]
}

// exported returns the entry of a service in the registry, whose ports lead to one address.
func exported(name, address string) object {
	at := netip.MustParseAddrPort(address)
	return object{
		"name": name, "ports": []object{{"name": "http", "port": 80, "protocol": "HTTP"}, {"name": "grpc", "port": 9002, "protocol": "GRPC"}},
		"instances": []object{{"name": name, "address": at.Addr().String(), "ports": object{"http": at.Port(), "grpc": at.Port()}}},
	}
}
