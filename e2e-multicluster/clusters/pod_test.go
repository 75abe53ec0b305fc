//go:build linux && e2e

package clusters

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds" // the scheme xds:///

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
)

const (
	// httpPort and grpcPort are where pods and VMs serve.
	httpPort, grpcPort = "8080", "9000"
	// callTimeout is how long a client waits for an answer.
	callTimeout = 5 * time.Second
	// answeredBy is the header with the name of the cluster that answers a gRPC call.
	answeredBy = "answered-by"
)

// runsInPod does what pods run this test's program for, and reports whether it did.
func runsInPod() bool {
	if len(os.Args) < 2 {
		return false
	}
	switch os.Args[1] {
	case "serve":
		log.Fatal(serve())
	case "name":
		fmt.Print(os.Getenv("HOSTNAME"))
	case "stand-in":
		if err := runStandIn(os.Args[2]); err != nil {
			log.Fatal(err)
		}
	case "query":
		if err := queryStore(); err != nil {
			log.Fatal(err)
		}
	case "write-once":
		if err := writeOnce(http.DefaultClient, os.Args[2]); err != nil {
			log.Fatal(err)
		}
	case "write":
		log.Fatal(writeTo(os.Args[2]))
	case "greet":
		if err := greet(os.Args[2]); err != nil {
			log.Fatal(err)
		}
	default:
		return false
	}
	return true
}

// drain is how long a program still serves after SIGTERM. Until then, clients everywhere have learnt that its pod ends.
const drain = 5 * time.Second

// serve answers over HTTP and gRPC with the name of the cluster. /call?url=…&lane=… makes a call from here, and passes on the answer.
// With the variable ABRUPT it exits at once on SIGTERM, and with BROKEN its gRPC calls fail.
func serve() error {
	ending := make(chan os.Signal, 1)
	signal.Notify(ending, syscall.SIGTERM)
	go func() {
		<-ending
		if os.Getenv("ABRUPT") == "" {
			time.Sleep(drain)
		}
		os.Exit(0)
	}()
	ipv4.Register()
	cluster := os.Getenv("CLUSTER")
	listener, err := net.Listen("tcp", ":"+grpcPort)
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		if os.Getenv("BROKEN") != "" {
			return nil, status.Error(codes.Internal, "this release is broken")
		}
		if err := grpc.SetHeader(ctx, metadata.Pairs(answeredBy, cluster)); err != nil {
			return nil, err
		}
		return handle(ctx, request)
	}))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	failed := make(chan error, 2)
	go func() { failed <- server.Serve(listener) }()

	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%s %s", cluster, os.Getenv("HOSTNAME")) })
	d := &dialer{http: http.Client{Transport: &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment}}, channels: map[string]*grpc.ClientConn{}}
	http.HandleFunc("/call", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
		defer cancel()
		answer, err := d.call(ctx, r.FormValue("url"), r.FormValue("lane"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, answer)
	})
	go func() { failed <- http.ListenAndServe(":"+httpPort, nil) }()
	return <-failed
}

// dialer makes a new connection for each call over HTTP, and has one channel for each gRPC target.
type dialer struct {
	http     http.Client
	mu       sync.Mutex
	channels map[string]*grpc.ClientConn
}

// call returns the answer, which begins with the name of the cluster.
func (d *dialer) call(ctx context.Context, url, lane string) (string, error) {
	header := http.Header{}
	if lane != "" {
		header.Set(v1alpha1.HeaderLane, lane)
		ctx = metadata.AppendToOutgoingContext(ctx, v1alpha1.HeaderLane, lane)
	}
	if strings.HasPrefix(url, "xds:") {
		return d.callGRPC(ctx, url)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	request.Header = header
	response, err := d.http.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return string(text), err
}

func (d *dialer) callGRPC(ctx context.Context, target string) (string, error) {
	d.mu.Lock()
	channel := d.channels[target]
	if channel == nil {
		var err error
		if channel, err = grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
			d.mu.Unlock()
			return "", err
		}
		d.channels[target] = channel
	}
	d.mu.Unlock()
	var header metadata.MD
	if _, err := grpc_health_v1.NewHealthClient(channel).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Header(&header)); err != nil {
		return "", err
	}
	return strings.Join(header.Get(answeredBy), ""), nil
}

// identityFolder is where pods have their certificates.
const identityFolder = "/identity"

// relayHost is a name that the relays of every Kubernetes cluster have.
const relayHost = manifest.DataPlanes + "." + manifest.Namespace

// greet calls a relay with the pod's certificate, and returns an error if the relay refuses it.
func greet(relay string) error {
	certificate, err := tls.LoadX509KeyPair(filepath.Join(identityFolder, "tls.crt"), filepath.Join(identityFolder, "tls.key"))
	if err != nil {
		return err
	}
	authorities, err := os.ReadFile(filepath.Join(identityFolder, "ca.crt"))
	if err != nil {
		return err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authorities)
	config := &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: trusted, ServerName: relayHost}
	channel, err := grpc.NewClient(relay, grpc.WithTransportCredentials(credentials.NewTLS(config)))
	if err != nil {
		return err
	}
	defer channel.Close()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err = grpc_health_v1.NewHealthClient(channel).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	if status.Code(err) == codes.Unimplemented { // relays don't have this service, but they check the caller first
		return nil
	}
	return err
}
