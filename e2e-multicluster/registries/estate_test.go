//go:build linux && e2e

package registries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/xds"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
)

const (
	// patience limits each wait. It is long because the machine may be busy.
	patience = 90 * time.Second
	lookEach = 50 * time.Millisecond
)

// twoCenters has two servers, so it loses its quorum when one of them stops.
const twoCenters = `
trustDomain: pentad.test
regions: [{name: hangzhou, centers: [{name: hz-a}, {name: hz-b}]}]
relays: 1
services: [{name: catalog, instances: 2}]
`

func TestMain(m *testing.M) {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler)) // client-go reports each connection that ends with a server
	ipv4.Register()
	m.Run()
}

// estate is an estate of real processes beside a real etcd.
type estate struct {
	testing.TB
	binary string
	site   *dev.Site
	api    *client.Client
	// etcd is etcd's own client, and etcdAt its address.
	etcd   *clientv3.Client
	etcdAt string
}

func newEstate(t testing.TB) *estate {
	e := &estate{TB: t, binary: os.Getenv("PENTAD_BINARY")}
	if e.binary == "" {
		suite.Need(t, errors.New("PENTAD_BINARY is not set: run make e2e-registries"))
	}
	e.startEtcd()
	dir := t.TempDir()
	file := filepath.Join(dir, "estate.yaml")
	e.must(os.WriteFile(file, []byte(twoCenters), 0o644))
	var err error
	e.site, err = dev.Open(dev.Config{
		Estate: file, Data: filepath.Join(dir, "estate"), Binary: e.binary, LocalRegistries: true, Lookups: true,
		Out: io.Discard, Log: slog.New(slog.DiscardHandler),
	})
	e.must(err)
	t.Cleanup(func() {
		e.site.Close()
		if t.Failed() {
			log, _ := os.ReadFile(filepath.Join(dir, "estate", "logs", dev.AgentName("hz-a")+".log"))
			t.Logf("the end of the agent's log:\n%s", log[max(0, len(log)-4000):])
		}
	})
	e.must(e.site.Up(t.Context()))
	e.api, err = e.site.Client(0)
	e.must(err)
	t.Cleanup(e.api.Close)
	return e
}

func (e *estate) startEtcd() {
	suite.Need(e.TB, suite.Command("etcd", "Debian's package etcd-server"))
	e.etcdAt = loopback.Address(e.TB)
	clients, peers := "http://"+e.etcdAt, "http://"+loopback.Address(e.TB)
	server := exec.Command("etcd", "--data-dir", filepath.Join(e.TempDir(), "etcd"), "--unsafe-no-fsync",
		"--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	e.must(server.Start())
	e.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
	var err error
	e.etcd, err = clientv3.New(clientv3.Config{Endpoints: []string{clients}, Logger: zap.NewNop()})
	e.must(err)
	e.Cleanup(func() { e.etcd.Close() })
	e.until("etcd answers", func(ctx context.Context) error { _, err := e.etcd.Get(ctx, "any"); return err })
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

// until tries until it succeeds.
func (e *estate) until(what string, try func(context.Context) error) {
	e.Helper()
	await.Poll{Within: patience, Every: lookEach}.MustSucceed(e, what, func() error {
		ctx, cancel := context.WithTimeout(e.Context(), 5*time.Second)
		defer cancel()
		return try(ctx)
	})
}

// apply applies a Registry. It repeats the call, because a new estate needs a moment to reach the level of the kind.
func (e *estate) apply(name, spec string) {
	e.Helper()
	r := &v1alpha1.Registry{ObjectMeta: metav1.ObjectMeta{Name: name}}
	e.must(yaml.UnmarshalStrict([]byte(spec), &r.Spec))
	e.until("the Registry "+name+" is accepted", func(ctx context.Context) error {
		_, err := e.api.Registries().Apply(ctx, r, metav1.ApplyOptions{FieldManager: "test", Force: true})
		return err
	})
}

// pentad runs a command of the binary, and returns its output with single spaces.
func (e *estate) pentad(args ...string) (string, error) {
	out, err := exec.CommandContext(e.Context(), e.binary, append(args, "--kubeconfig", e.site.Kubeconfig())...).CombinedOutput()
	return strings.Join(strings.Fields(string(out)), " "), err
}

// shows waits until `pentad registry list` prints some texts.
func (e *estate) shows(texts ...string) {
	e.Helper()
	e.until("pentad registry", func(context.Context) error {
		out, _ := e.pentad("registry")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				time.Sleep(10 * lookEach) // each start of the binary is expensive
				return fmt.Errorf("got %q, want %q", out, text)
			}
		}
		return nil
	})
}

// instance starts a gRPC server, and returns its address.
func (e *estate) instance() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	e.must(err)
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	e.Cleanup(server.Stop)
	return listener.Addr().String()
}

// register writes an instance into etcd, as gRPC naming does.
func (e *estate) register(service, address string) {
	e.Helper()
	_, err := e.etcd.Put(e.Context(), service+"/"+address, fmt.Sprintf(`{"Op":0,"Addr":%q,"Metadata":null}`, address))
	e.must(err)
}

func (e *estate) deregister(service, address string) {
	e.Helper()
	_, err := e.etcd.Delete(e.Context(), service+"/"+address)
	e.must(err)
}

// caller makes one call, and returns the address of the instance that answered.
type caller func(context.Context) (string, error)

// caller returns a gRPC client in a center that finds a service over xDS.
func (e *estate) caller(center, service string) caller {
	files := e.site.Workload(center)
	config, err := bootstrap.GRPC(bootstrap.Config{
		Node: "caller", Region: "hangzhou", Center: center, Relays: e.site.Relays(center), SingleRelay: true,
		Certificates: &bootstrap.Certificates{Certificate: files.Cert, Key: files.Key, CA: files.CA},
	})
	e.must(err)
	resolver, err := xds.NewXDSResolverWithConfigForTesting(config)
	e.must(err)
	conn, err := grpc.NewClient("xds:///"+service, grpc.WithResolvers(resolver), grpc.WithTransportCredentials(insecure.NewCredentials()))
	e.must(err)
	e.Cleanup(func() { conn.Close() })
	return func(ctx context.Context) (string, error) {
		var from peer.Peer
		if _, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&from)); err != nil {
			return "", err
		}
		return from.Addr.String(), nil
	}
}

// reaches waits until a caller's calls go to exactly these instances.
func (e *estate) reaches(what string, call caller, want ...string) {
	e.Helper()
	e.until(what, func(ctx context.Context) error {
		got := map[string]bool{}
		for range 4 * (len(want) + 1) {
			address, err := call(ctx)
			if err != nil {
				return err
			}
			got[address] = true
		}
		if !slices.Equal(slices.Sorted(maps.Keys(got)), slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("calls go to %v, want %v", got, want)
		}
		return nil
	})
}
