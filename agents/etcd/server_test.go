//go:build e2e

package etcd

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.uber.org/zap"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	testPrefix = "services/"
	testUser   = "pentad"
	patience   = 90 * time.Second
)

// testServer is a real etcd. It registers and lists instances with etcd's own package for gRPC naming.
type testServer struct {
	owner                testing.TB
	dir, address, peer   string
	password, clusterKey string
	// front has the addresses that the adapter gets.
	front []string
	kill  func()
	admin *clientv3.Client
}

// startServer starts etcd. With a password, it has authentication.
func startServer(t testing.TB, password string) *testServer {
	suite.Need(t, suite.Command("etcd", "etcd-server"))
	s := &testServer{owner: t, dir: filepath.Join(t.TempDir(), "data"), address: loopback.Address(t), peer: loopback.Address(t), password: password, clusterKey: "one"}
	s.front = []string{s.address}
	s.start(t)
	s.secure(t)
	return s
}

// runEtcd starts the program etcd, and returns a function that kills it.
func runEtcd(t testing.TB, args ...string) (kill func()) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	cmd := exec.Command("etcd", args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Dir(log.Name()), log, log
	must(t, cmd.Start())
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		if kill(); t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("the end of etcd's log:\n%s", text[max(0, len(text)-1500):])
		}
	})
	return kill
}

func (s *testServer) start(t testing.TB) {
	client, peer := "http://"+s.address, "http://"+s.peer
	s.kill = runEtcd(s.owner, "--name=one", "--data-dir="+s.dir, "--listen-client-urls="+client, "--advertise-client-urls="+client,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=one="+peer, "--initial-cluster-token="+s.clusterKey,
		"--heartbeat-interval=20", "--election-timeout=200", "--bcrypt-cost=4", "--unsafe-no-fsync")
	s.connect(t)
}

// connect creates the client of the test, and waits until etcd answers.
func (s *testServer) connect(t testing.TB) {
	for deadline := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		config := clientv3.Config{Endpoints: []string{s.address}, Username: "root", Password: s.password, DialTimeout: 500 * time.Millisecond, Logger: zap.NewNop()}
		admin, err := clientv3.New(config)
		if err == nil {
			ctx, cancel := context.WithTimeout(t.Context(), config.DialTimeout)
			_, err = admin.Get(ctx, "ready")
			cancel()
			if err == nil {
				s.admin = admin
				s.owner.Cleanup(func() { _ = admin.Close() })
				return
			}
			_ = admin.Close()
		}
		if time.Now().After(deadline) {
			t.Fatalf("etcd doesn't answer: %v", err)
		}
	}
}

// secure turns authentication on. The adapter's user may read and write only the keys with the prefix.
func (s *testServer) secure(t testing.TB) {
	if s.password == "" {
		return
	}
	ctx, done := bounded(t), func(_ any, err error) { t.Helper(); must(t, err) }
	for _, name := range []string{"root", testUser} {
		done(s.admin.RoleAdd(ctx, name))
		done(s.admin.UserAdd(ctx, name, s.password))
		done(s.admin.UserGrantRole(ctx, name, name))
	}
	done(s.admin.RoleGrantPermission(ctx, testUser, testPrefix, clientv3.GetPrefixRangeEnd(testPrefix), clientv3.PermissionType(clientv3.PermReadWrite)))
	done(s.admin.AuthEnable(ctx))
	s.connect(t)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func bounded(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

func (s *testServer) Spec() v1alpha1.RegistrySpec {
	return v1alpha1.RegistrySpec{Type: v1alpha1.RegistryEtcd, Addresses: s.front, Etcd: &v1alpha1.EtcdRegistry{Prefix: testPrefix}}
}

func (s *testServer) Credentials() registry.Credentials {
	if s.password == "" {
		return registry.Credentials{}
	}
	return registry.Credentials{Username: testUser, Password: s.password}
}

func (s *testServer) Lacks() conformance.Lacks {
	return conformance.Lacks{Weights: true, Draining: true, Unhealthy: true, Credentials: s.password == ""}
}

func (s *testServer) Name(short string) string { return short }

func (s *testServer) manager(t testing.TB, service string) endpoints.Manager {
	manager, err := endpoints.NewManager(s.admin, testPrefix+service)
	must(t, err)
	return manager
}

func (s *testServer) update(t testing.TB, service string, instances []registry.Instance, change func(string, registry.Instance) *endpoints.UpdateWithOpts) {
	for batch := range slices.Chunk(instances, 100) { // a transaction may have 128 operations
		var updates []*endpoints.UpdateWithOpts
		for _, i := range batch {
			updates = append(updates, change(testPrefix+service+"/"+conformance.Address(i), i))
		}
		must(t, s.manager(t, service).Update(bounded(t), updates))
	}
}

func (s *testServer) Register(t testing.TB, service string, instances ...registry.Instance) {
	s.update(t, service, instances, func(key string, i registry.Instance) *endpoints.UpdateWithOpts {
		fields := map[string]string{}
		maps.Copy(fields, i.Metadata)
		if len(i.Origin) > 0 {
			fields[registry.OriginKey] = i.Origin.String()
		}
		return endpoints.NewAddUpdateOpts(key, endpoints.Endpoint{Addr: conformance.Address(i), Metadata: fields})
	})
}

func (s *testServer) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	s.update(t, service, instances, func(key string, _ registry.Instance) *endpoints.UpdateWithOpts {
		return endpoints.NewDeleteUpdateOpts(key)
	})
}

func (s *testServer) RegisterUndecodable(t testing.TB, service string) {
	_, err := s.admin.Put(bounded(t), testPrefix+service+"/binary", "\x00\xff")
	must(t, err)
}

func (s *testServer) Instances(t testing.TB, service string) (instances []registry.Instance) {
	all, err := s.manager(t, service).List(bounded(t))
	must(t, err)
	for key, e := range all {
		colon := strings.LastIndex(e.Addr, ":")
		i := registry.Instance{ID: key, Host: strings.Trim(e.Addr[:colon], "[]"), Metadata: map[string]string{}}
		i.Port, _ = strconv.Atoi(e.Addr[colon+1:])
		fields, _ := e.Metadata.(map[string]any)
		for name, value := range fields {
			i.Metadata[name], _ = value.(string)
		}
		i.Origin = registry.ParseOrigin(i.Metadata[registry.OriginKey])
		delete(i.Metadata, registry.OriginKey)
		instances = append(instances, i)
	}
	return instances
}

func (s *testServer) Restart(t testing.TB, empty bool) {
	s.kill()
	if empty {
		must(t, os.RemoveAll(s.dir))
	}
	if s.start(t); empty {
		s.secure(t)
	}
}

func (s *testServer) Revoke(t testing.TB) (restore func()) {
	_, err := s.admin.UserRevokeRole(bounded(t), testUser, testUser)
	must(t, err)
	return func() {
		_, err := s.admin.UserGrantRole(bounded(t), testUser, testUser)
		must(t, err)
	}
}

// Expire compacts the whole history.
func (s *testServer) Expire(t testing.TB) {
	put, err := s.admin.Put(bounded(t), "compacted", "")
	must(t, err)
	_, err = s.admin.Compact(bounded(t), put.Header.Revision, clientv3.WithCompactPhysical())
	must(t, err)
}

// Pace lets the adapter compare the revision every 2 s.
func (s *testServer) Pace() registry.Pace { return 30 }
