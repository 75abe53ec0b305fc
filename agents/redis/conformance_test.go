//go:build e2e

package redis

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

// customLayouts has each type of key, and each encoding.
func customLayouts() []*v1alpha1.RedisCustom {
	expiry := &v1alpha1.RedisExpiry{Seconds: testSession, Time: v1alpha1.RedisDeadline}
	return []*v1alpha1.RedisCustom{
		{Keys: "svc:{service}", Type: v1alpha1.RedisSortedSet, Encoding: v1alpha1.RedisURL, Expiry: expiry},
		{Keys: "svc:{service}:*", Type: v1alpha1.RedisString, Encoding: v1alpha1.RedisJSON},
		{Keys: "svc:{service}", Type: v1alpha1.RedisHashFields, Encoding: v1alpha1.RedisAddress, Expiry: expiry},
		{Keys: "svc:{service}", Type: v1alpha1.RedisHashValues, Encoding: v1alpha1.RedisJSON},
		{Keys: "svc:{service}:nodes", Type: v1alpha1.RedisSet, Encoding: v1alpha1.RedisAddress},
		{Keys: "svc:{service}", Type: v1alpha1.RedisList, Encoding: v1alpha1.RedisURL},
	}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	run := func(name string, custom *v1alpha1.RedisCustom) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conformance.Run(t, Adapter(), func(t *testing.T) conformance.Server { return startServer(t, custom) })
		})
	}
	run("Dubbo", nil)
	for i, custom := range customLayouts() {
		if i < 2 || suite.Soak() {
			run(string(custom.Type), custom)
		}
	}
}

// started returns a scene whose feed has the service orders with the instances 1 to 3.
func started(t *testing.T, a registry.Adapter, s *server) (scene *conformance.Scene, orders string) {
	t.Helper()
	scene, orders = conformance.NewScene(t, a, s), s.Name("orders")
	s.Register(t, orders, scene.Instances(1, 2, 3)...)
	scene.Start()
	scene.Want(orders, scene.Instances(1, 2, 3)...)
	return scene, orders
}

func TestChangesOfEachTypeOfKeyArriveWithoutAPoll(t *testing.T) {
	t.Parallel()
	for _, custom := range customLayouts() {
		custom.Expiry, custom.PollSeconds = nil, 86400
		s := startServer(t, custom)
		scene, orders := started(t, Adapter(), s)
		s.Deregister(t, orders, scene.Instance(1))
		s.Register(t, orders, scene.Instance(4))
		scene.Want(orders, scene.Instances(2, 3, 4)...)
		scene.Stop()
	}
}

func TestAUserWhoMayNotTrackKeysPolls(t *testing.T) {
	t.Parallel()
	s := startServer(t, customLayouts()[1])
	s.do(t, "acl", "setuser", testUser, "-client")
	scene, orders := started(t, Adapter(), s)
	s.Register(t, orders, scene.Instance(4))
	scene.Want(orders, scene.Instances(1, 2, 3, 4)...)
	scene.WantNoProblem()
}

func TestAKeyOfAnotherTypeIsLeftOutAlone(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.do(t, "set", "/dubbo/a.Text/providers", "x")
	scene, _ := started(t, Adapter(), s)
	if got := scene.Reader.Status(); got.LeftOut != 1 || got.Problem != nil {
		t.Errorf("got %+v, want one entry that is left out", got)
	}
}

func TestProvidersHaveTimeToRegisterAgainAfterFLUSHALL(t *testing.T) {
	t.Parallel()
	for name, custom := range map[string]*v1alpha1.RedisCustom{"Dubbo": nil, "custom": customLayouts()[0]} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t, custom)
			scene, orders := started(t, Adapter(), s)
			for _, instance := range scene.Instances(1, 2, 3) {
				s.crash(orders, instance)
			}
			flushed := time.Now()
			s.do(t, "flushall")
			s.Register(t, orders, scene.Instances(1, 2, 4)...)
			scene.Want(orders, scene.Instances(1, 2, 4)...)
			if got := scene.Feed.Removals(); len(got) != 1 || got[0].At.Sub(flushed) < scene.Pace.Of(Adapter().Grace) {
				t.Errorf("got the removals %v after a flush at %v, want one after the grace", got, flushed)
			}
		})
	}
}

func TestProvidersWithWrongClocksLiveWhileTheyRenew(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	scene, orders := conformance.NewScene(t, Adapter(), s), s.Name("orders")
	slow, fast, killed, longDead := scene.Instance(1), scene.Instance(2), scene.Instance(3), scene.Instance(4)
	s.registerSkewed(t, -5*time.Minute, orders, slow, longDead)
	s.registerSkewed(t, 5*time.Minute, orders, fast, killed)
	s.crash(orders, longDead)
	scene.Start()
	scene.Want(orders, slow, fast, killed)
	s.crash(orders, killed)
	scene.Want(orders, slow, fast)
	if got := scene.Feed.Removals(); len(got) != 1 {
		t.Errorf("got the removals %v, want only the killed provider", got)
	}
}

// firstAnswer is an Observer that ends the watch after the whole answer.
type firstAnswer struct {
	registry.Observer
	client registry.Client
}

func (f firstAnswer) Whole(map[string][]registry.Instance, bool) { f.client.Close() }

// watchWithoutRights returns the error of a watch by a user who may scan an empty Redis, but may read no key.
func watchWithoutRights(t *testing.T, a registry.Adapter) error {
	s := startServer(t, nil)
	s.Revoke(t)
	client, err := a.Open(conformance.NewScene(t, a, s).Connection())
	must(t, err)
	defer client.Close()
	return client.Watch(t.Context(), firstAnswer{client: client})
}

func TestAUserWhoMayNotReadGetsNoEmptyList(t *testing.T) {
	t.Parallel()
	if err := watchWithoutRights(t, Adapter()); !strings.Contains(fmt.Sprint(err), "NOPERM") || errors.Is(err, source.ErrLost) {
		t.Errorf("got %v, want Redis' refusal", err)
	}
}

func TestPlantedRefusalAsAnEmptyListIsFound(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	if err := watchWithoutRights(t, adapter(faults{refusalIsEmpty: true})); strings.Contains(fmt.Sprint(err), "NOPERM") {
		t.Errorf("the bug changes nothing: %v", err)
	}
}

func TestAWriteWithoutTheRightNamesTheCommand(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.do(t, "acl", "setuser", testUser, "-publish")
	scene := conformance.NewScene(t, Adapter(), s)
	client, err := Adapter().Open(scene.Connection())
	must(t, err)
	defer client.Close()
	err = client.(registry.Writer).Put(t.Context(), registry.Entry{Service: s.Name("orders"), Instance: scene.Instance(1)})
	if !strings.Contains(fmt.Sprint(err), "'publish'") || len(s.Instances(t, s.Name("orders"))) > 0 {
		t.Errorf("got %v, want an error that names the command, and no entry", err)
	}
}

func TestOnlyAPrimaryIsRead(t *testing.T) {
	t.Parallel()
	host, port, _ := net.SplitHostPort(loopback.Address(t))
	replica, primary := startServer(t, nil, "--replicaof", host, port), startServer(t, nil)
	scene, orders := conformance.NewScene(t, Adapter(), primary), primary.Name("orders")
	primary.Register(t, orders, scene.Instance(1))
	scene.Spec.Addresses = []string{replica.address, primary.address}
	scene.Start()
	scene.Want(orders, scene.Instance(1))
	primary.kill()
	scene.Eventually(func() error {
		if err := scene.Reader.Status().Problem; !strings.Contains(fmt.Sprint(err), "is a replica") {
			return fmt.Errorf("got the problem %v, want it to name the replica", err)
		}
		return nil
	})
	scene.WantNoRemoval()
}

// A node of a cluster scans only its own keys.
func TestRedisClusterIsRefused(t *testing.T) {
	t.Parallel()
	_, bus, _ := net.SplitHostPort(loopback.Address(t))
	scene := conformance.NewScene(t, Adapter(), startServer(t, nil, "--cluster-enabled", "yes", "--cluster-port", bus))
	client, err := Adapter().Open(scene.Connection())
	must(t, err)
	defer client.Close()
	if err := client.Watch(t.Context(), firstAnswer{client: client}); !errors.Is(err, errMode) {
		t.Errorf("got %v, want %v", err, errMode)
	}
}

// securedServer is a server that the adapter reaches with TLS.
type securedServer struct {
	*server
	secure string
	config *tls.Config
}

func (s securedServer) TLS() *tls.Config { return s.config }

func (s securedServer) Spec() v1alpha1.RegistrySpec {
	spec := s.server.Spec()
	spec.Addresses, spec.TLS = []string{s.secure}, true
	return spec
}

func TestTLSChecksTheServer(t *testing.T) {
	t.Parallel()
	lender := httptest.NewTLSServer(nil) // it has a certificate for 127.0.0.1
	lender.Close()
	key, err := x509.MarshalPKCS8PrivateKey(lender.TLS.Certificates[0].PrivateKey)
	must(t, err)
	file := filepath.Join(t.TempDir(), "server.pem")
	must(t, os.WriteFile(file, append(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: lender.Certificate().Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600))
	s := securedServer{secure: loopback.Address(t), config: &tls.Config{RootCAs: x509.NewCertPool()}}
	_, port, _ := net.SplitHostPort(s.secure)
	s.server = startServer(t, nil, "--tls-port", port, "--tls-cert-file", file, "--tls-key-file", file, "--tls-auth-clients", "no")

	scene, orders := conformance.NewScene(t, Adapter(), s), s.Name("orders")
	s.Register(t, orders, scene.Instance(1))
	client, err := Adapter().Open(scene.Connection())
	must(t, err)
	defer client.Close()
	if _, err := client.Read(t.Context(), orders); !errors.As(err, new(*tls.CertificateVerificationError)) {
		t.Errorf("got %v, want a refusal of the unknown certificate", err)
	}
	s.config.RootCAs.AddCert(lender.Certificate())
	scene.Start()
	scene.Want(orders, scene.Instance(1))
}

// BenchmarkImport compares an import of Dubbo's layout with SCAN and pipelined HGETALL.
func BenchmarkImport(b *testing.B) {
	for _, instances := range []int{5000, 50_000} {
		b.Run(fmt.Sprint("instances=", instances), func(b *testing.B) {
			s := startServer(b, nil)
			s.stopRenewals()
			conformance.MeasureImport(b, Adapter(), s, instances, func() {
				pipe := s.admin.Pipeline()
				for keys := s.admin.Scan(b.Context(), 0, "/dubbo/*/providers", 1000).Iterator(); keys.Next(b.Context()); {
					pipe.HGetAll(b.Context(), keys.Val())
				}
				_, err := pipe.Exec(b.Context())
				must(b, err)
			})
		})
	}
}
