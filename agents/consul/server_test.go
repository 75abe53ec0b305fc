//go:build e2e

package consul

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	adminToken     = "aaaaaaaa-0000-0000-0000-000000000001"
	pentadToken    = "aaaaaaaa-0000-0000-0000-000000000002"
	pentadAccessor = "aaaaaaaa-0000-0000-0000-000000000003"
	// pentadRules is the policy in docs/guides/connect/registries/consul.md.
	pentadRules = `node_prefix "" { policy = "read" } node_prefix "pentad-" { policy = "write" } service_prefix "" { policy = "write" }`
	patience    = 2 * time.Minute
)

type object = map[string]any

// testServer is one real Consul server with a disk, whose ACLs deny by default.
type testServer struct {
	owner           testing.TB
	program, dir    string
	address, secure string
	// arguments are added at the next launch.
	arguments []string
	// useTLS makes Spec name the port for HTTPS.
	useTLS bool
	roots  *x509.CertPool
	admin  *http.Client
	kill   func()
}

// startServer starts Consul. The given settings override the default ones.
func startServer(t testing.TB, settings object) *testServer {
	return startVersion(t, "current", settings)
}

// old is the argument of consul.sh for Consul 1.7, which doesn't mark the answers that ACLs have filtered.
const old = "old"

func startVersion(t testing.TB, version string, settings object) *testServer {
	script := exec.Command("../../tools/registries/consul.sh", version)
	script.Stderr = os.Stderr
	program, err := script.Output()
	suite.Need(t, err)
	s := &testServer{
		owner: t, program: strings.TrimSpace(string(program)), dir: t.TempDir(), address: loopback.Address(t), secure: loopback.Address(t),
		admin: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}, Timeout: patience},
	}
	port := func(address string) uint16 { return netip.MustParseAddrPort(address).Port() }
	config := object{
		"server": true, "bootstrap": true, "datacenter": "east", "node_name": "server", "node_id": "aaaaaaaa-0000-0000-0000-000000000004",
		"data_dir": filepath.Join(s.dir, "data"), "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1",
		"ports": object{
			"http": port(s.address), "https": port(s.secure), "server": port(loopback.Address(t)), "serf_lan": port(loopback.Address(t)),
			"serf_wan": -1, "dns": -1, "grpc": -1, "grpc_tls": -1,
		},
		"disable_update_check": true, "connect": object{"enabled": false}, "performance": object{"raft_multiplier": 1}, "log_level": "warn",
		"acl": object{"enabled": true, "default_policy": "deny", "tokens": object{"initial_management": adminToken, "agent": adminToken}},
		"tls": object{"https": s.certificate(t)},
	}
	if version == old {
		delete(config, "tls")
		delete(config["ports"].(object), "grpc_tls")
		maps.Copy(config, s.certificate(t))
		config["acl"].(object)["tokens"] = object{"master": adminToken, "agent": adminToken}
	}
	maps.Copy(config, settings)
	text, err := json.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.dir, "config.json"), text, 0o600))
	t.Cleanup(func() {
		if s.kill(); t.Failed() {
			text, _ := os.ReadFile(filepath.Join(s.dir, "log"))
			t.Logf("the end of Consul's log:\n%s", text[max(0, len(text)-1500):])
		}
	})
	s.start(t)
	s.createToken(t)
	return s
}

// certificate writes the certificate of net/http/httptest, which is for 127.0.0.1, and returns Consul's settings for it.
func (s *testServer) certificate(t testing.TB) object {
	donor := httptest.NewTLSServer(nil)
	defer donor.Close()
	s.roots = x509.NewCertPool()
	s.roots.AddCert(donor.Certificate())
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	must(t, err)
	settings := object{}
	for name, block := range map[string]*pem.Block{"cert_file": {Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}, "key_file": {Type: "PRIVATE KEY", Bytes: key}} {
		settings[name] = filepath.Join(s.dir, name)
		must(t, os.WriteFile(filepath.Join(s.dir, name), pem.EncodeToMemory(block), 0o600))
	}
	return settings
}

// launch starts the process, and doesn't wait for it.
func (s *testServer) launch(t testing.TB) {
	s.kill = func() {}
	log, err := os.Create(filepath.Join(s.dir, "log"))
	must(t, err)
	defer log.Close()
	cmd := exec.Command(s.program, "agent", "-config-file", filepath.Join(s.dir, "config.json"))
	cmd.Args = append(cmd.Args, s.arguments...)
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	s.kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		s.admin.CloseIdleConnections()
	}
}

func (s *testServer) start(t testing.TB) {
	s.launch(t)
	for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		_, err := s.try("GET", "/v1/acl/token/self?consistent", nil)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("Consul doesn't answer: %v", err)
		}
	}
}

func (s *testServer) createToken(t testing.TB) {
	s.call(t, "PUT", "/v1/acl/policy", object{"Name": "pentad", "Rules": pentadRules})
	s.call(t, "PUT", "/v1/acl/token", object{"AccessorID": pentadAccessor, "SecretID": pentadToken, "Policies": []object{{"Name": "pentad"}}})
}

// try sends a request as the admin. The body is sent as JSON, unless it is a []byte.
func (s *testServer) try(method, path string, body any) (answer []byte, err error) {
	text, raw := body.([]byte)
	if !raw && body != nil {
		if text, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequest(method, "http://"+s.address+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	request.Header.Set("X-Consul-Token", adminToken)
	response, err := s.admin.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return answer, err
}

func (s *testServer) call(t testing.TB, method, path string, body any) []byte {
	t.Helper()
	answer, err := s.try(method, path, body)
	must(t, err)
	return answer
}

func (s *testServer) Spec() v1alpha1.RegistrySpec {
	spec := v1alpha1.RegistrySpec{Type: v1alpha1.RegistryConsul, Addresses: []string{s.address}, Consul: &v1alpha1.ConsulRegistry{Datacenter: "east"}}
	if s.useTLS {
		spec.Addresses, spec.TLS = []string{s.secure}, true
	}
	return spec
}

func (s *testServer) TLS() *tls.Config { return &tls.Config{RootCAs: s.roots} }
func (s *testServer) Credentials() registry.Credentials {
	return registry.Credentials{Token: pentadToken}
}
func (s *testServer) Lacks() conformance.Lacks { return conformance.Lacks{LargeMetadata: true} }
func (s *testServer) Name(short string) string { return short }
func (s *testServer) Pace() registry.Pace      { return 20 }

// instanceOn returns the registration of an instance on a node that is named after its host. Its checks have no definition, so Consul runs none.
func instanceOn(service string, i registry.Instance) object {
	id, meta := fmt.Sprintf("%s-%d", service, i.Port), map[string]string{}
	maps.Copy(meta, i.Metadata)
	if len(i.Origin) > 0 {
		meta[registry.OriginKey] = i.Origin.String()
	}
	status := func(failsIn modelpb.EndpointState) string {
		return map[bool]string{true: "critical", false: "passing"}[i.State == failsIn]
	}
	return object{
		"Node": "vm-" + i.Host, "Address": i.Host,
		"Service": object{"ID": id, "Service": service, "Port": i.Port, "Meta": meta, "Weights": object{"Passing": max(i.Weight, 1), "Warning": 1}},
		"Checks": []object{
			{"CheckID": "service:" + id, "Name": "health", "ServiceID": id, "Status": status(modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY)},
			{"CheckID": "_service_maintenance:" + id, "Name": "maintenance", "ServiceID": id, "Status": status(modelpb.EndpointState_ENDPOINT_STATE_DRAINING)},
		},
	}
}

func (s *testServer) Register(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		s.call(t, "PUT", "/v1/catalog/register", instanceOn(service, i))
	}
}

// registerMany registers the services s0 to s<n-1>, each with this instance.
func (s *testServer) registerMany(t testing.TB, n int, i registry.Instance) {
	var group errgroup.Group
	group.SetLimit(16)
	for k := range n {
		group.Go(func() error {
			_, err := s.try("PUT", "/v1/catalog/register", instanceOn(fmt.Sprint("s", k), i))
			return err
		})
	}
	must(t, group.Wait())
	s.admin.CloseIdleConnections()
}

func (s *testServer) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		s.call(t, "PUT", "/v1/catalog/deregister", object{"Node": "vm-" + i.Host, "ServiceID": fmt.Sprintf("%s-%d", service, i.Port)})
	}
}

// Instances lets Consul say which instances pass their checks. All others count as unhealthy.
func (s *testServer) Instances(t testing.TB, service string) (instances []registry.Instance) {
	t.Helper()
	var all, healthy []struct {
		Node    struct{ Node, Address string }
		Service struct {
			ID, Address string
			Port        int
			Meta        map[string]string
			Weights     struct{ Passing uint32 }
		}
	}
	must(t, json.Unmarshal(s.call(t, "GET", "/v1/health/service/"+service+"?consistent", nil), &all))
	must(t, json.Unmarshal(s.call(t, "GET", "/v1/health/service/"+service+"?consistent&passing", nil), &healthy))
	for _, e := range all {
		i := registry.Instance{
			ID: e.Service.ID, Host: e.Service.Address, Port: e.Service.Port, Weight: e.Service.Weights.Passing, Metadata: e.Service.Meta,
			Origin: registry.ParseOrigin(e.Service.Meta[registry.OriginKey]), State: modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY,
		}
		if delete(i.Metadata, registry.OriginKey); i.Host == "" {
			i.Host = e.Node.Address
		}
		for _, h := range healthy {
			if h.Node == e.Node && h.Service.ID == e.Service.ID {
				i.State = modelpb.EndpointState_ENDPOINT_STATE_READY
			}
		}
		instances = append(instances, i)
	}
	return instances
}

func (s *testServer) Restart(t testing.TB, empty bool) {
	if s.kill(); empty {
		must(t, os.RemoveAll(filepath.Join(s.dir, "data")))
	}
	if s.start(t); empty {
		s.createToken(t)
	}
}

// Revoke takes the policy from the token. Consul then still answers with the status 200.
func (s *testServer) Revoke(t testing.TB) (restore func()) {
	s.setPolicies(t)
	return func() { s.setPolicies(t, object{"Name": "pentad"}) }
}

func (s *testServer) setPolicies(t testing.TB, policies ...object) {
	s.call(t, "PUT", "/v1/acl/token/"+pentadAccessor, object{"Policies": policies})
}
