//go:build e2e && linux

package nacos

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

// The tests have their own user, so they can revoke the user of the adapter.
const adminUser, agentUser, password = "admin", "agent", "open-sesame"

const testNamespace, testGroup = "shop", "SALES"

// server is one node of r-nacos. The nodes of a cluster have the same ports on different loopback addresses.
type server struct {
	program, folder, host           string
	httpPort, grpcPort, consolePort int
	env                             []string
	process                         *exec.Cmd
	token                           string
	// natives has the instances to register again after a restart, by service and address.
	natives map[string]map[string]registry.Instance
}

// newServer returns a node that is not started yet. Its instances need no heartbeats, unless env says otherwise.
func newServer(t *testing.T, env ...string) *server {
	build := exec.Command("../../tools/registries/nacos.sh")
	build.Stderr = os.Stderr
	path, err := build.Output()
	suite.Need(t, err)
	port := func() int { return int(netip.MustParseAddrPort(loopback.Address(t)).Port()) }
	s := &server{
		program: strings.TrimSpace(string(path)), folder: t.TempDir(), host: "127.0.0.1", httpPort: port(), grpcPort: port(), consolePort: port(),
		env: env, natives: map[string]map[string]registry.Instance{},
	}
	t.Cleanup(s.kill)
	return s
}

func start(t *testing.T, env ...string) *server {
	s := newServer(t, env...)
	s.boot(t)
	return s
}

// boot starts a new node, and adds the user of the adapter.
func (s *server) boot(t *testing.T) {
	s.run(t)
	s.console(t, "/user/add", url.Values{"username": {agentUser}, "nickname": {agentUser}, "password": {password}, "roles": {"1"}})
	eventually(t, "the new user", func() bool { return s.logIn(agentUser) != "" })
}

func (s *server) at(port int) string { return net.JoinHostPort(s.host, strconv.Itoa(port)) }

// run starts the node, and waits until it answers. On a busy machine r-nacos 0.8.8 sometimes panics while it starts, and then hangs. So a
// node that doesn't answer is started again.
func (s *server) run(t testing.TB) {
	var started time.Time
	eventually(t, "r-nacos to start", func() bool {
		if time.Since(started) > 30*time.Second {
			s.kill()
			s.launch(t)
			started = time.Now()
		}
		s.token = s.logIn(adminUser)
		return s.token != ""
	})
}

func (s *server) launch(t testing.TB) {
	s.process = exec.Command(s.program)
	s.process.Env = append([]string{
		"RUST_LOG=off", "RUST_MIN_STACK=16777216", "RNACOS_HTTP_WORKERS=1", "RNACOS_ENABLE_METRICS=false", "RNACOS_DATA_DIR=" + s.folder,
		"RNACOS_SDK_HOST=" + s.host, "RNACOS_RAFT_NODE_ADDR=" + s.at(s.grpcPort),
		fmt.Sprint("RNACOS_HTTP_PORT=", s.httpPort), fmt.Sprint("RNACOS_GRPC_PORT=", s.grpcPort), fmt.Sprint("RNACOS_HTTP_CONSOLE_PORT=", s.consolePort),
		"RNACOS_ENABLE_OPEN_API_AUTH=true", "RNACOS_INIT_ADMIN_PASSWORD=" + password, "RNACOS_CONSOLE_ENABLE_CAPTCHA=false",
		"RNACOS_API_LOGIN_TIMEOUT=10", // A token stays valid after its password has changed.
		"RNACOS_API_LOGIN_ONE_MINUTE_LIMIT=10000", "RNACOS_CONSOLE_LOGIN_ONE_HOUR_LIMIT=10000",
		"RNACOS_NAMING_HEALTH_TIMEOUT_SECOND=3600", "RNACOS_NAMING_PERPETUAL_INSTANCE_PROBE_INTERVAL_SECOND=0",
	}, s.env...)
	s.process.Dir, s.process.Stderr = s.folder, os.Stderr
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.process.Start(); err != nil {
		t.Fatal(err)
	}
}

func (s *server) kill() {
	if s.process != nil && s.process.Process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
	}
}

// request sends a form. The status is 0 if the server doesn't answer.
func request(method, address, path string, header http.Header, form url.Values) (status int, answer []byte, cookies []*http.Cookie) {
	var body io.Reader
	if method == http.MethodGet {
		path += "?" + form.Encode()
	} else {
		body = strings.NewReader(form.Encode())
	}
	r, _ := http.NewRequest(method, "http://"+address+path, body)
	maps.Copy(r.Header, header)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		return 0, []byte(err.Error()), nil
	}
	defer response.Body.Close()
	answer, _ = io.ReadAll(response.Body)
	return response.StatusCode, answer, response.Cookies()
}

func (s *server) logIn(user string) (token string) {
	_, body, _ := request(http.MethodPost, s.at(s.httpPort), "/nacos/v1/auth/login", nil, url.Values{"username": {user}, "password": {password}})
	var answer struct{ AccessToken string }
	_ = json.Unmarshal(body, &answer)
	return answer.AccessToken
}

// console changes users, as the pages of r-nacos do.
func (s *server) console(t testing.TB, path string, form url.Values) {
	t.Helper()
	const api = "/rnacos/api/console"
	header := http.Header{}
	login := url.Values{"username": {adminUser}, "password": {base64.StdEncoding.EncodeToString([]byte(password))}}
	_, _, cookies := request(http.MethodPost, s.at(s.consolePort), api+"/login/login", nil, login)
	for _, cookie := range cookies {
		header.Add("Cookie", cookie.Name+"="+cookie.Value)
	}
	if status, body, _ := request(http.MethodPost, s.at(s.consolePort), api+path, header, form); !strings.Contains(string(body), `"success":true`) {
		t.Fatalf("%s: status %d: %s", path, status, body)
	}
}

// naming sends a request about a service to the HTTP API.
func (s *server) naming(t testing.TB, method, path, service string, form url.Values) []byte {
	t.Helper()
	maps.Copy(form, url.Values{"namespaceId": {testNamespace}, "groupName": {testGroup}, "serviceName": {service}})
	for try := 0; ; try++ {
		status, body, _ := request(method, s.at(s.httpPort), "/nacos/v1/ns"+path, http.Header{"accessToken": {s.token}}, form)
		switch {
		case status == http.StatusOK:
			return body
		case status != http.StatusForbidden || try == 3:
			t.Fatalf("%s %s: status %d: %s", method, path, status, body)
		}
		s.token = s.logIn(adminUser)
	}
}

func (s *server) Spec() v1alpha1.RegistrySpec {
	return v1alpha1.RegistrySpec{
		Type: v1alpha1.RegistryNacos, Addresses: []string{s.at(s.httpPort)},
		Nacos: &v1alpha1.NacosRegistry{Namespace: testNamespace, Group: testGroup, GRPCPortOffset: int32(s.grpcPort - s.httpPort)},
	}
}

func (*server) Credentials() registry.Credentials {
	return registry.Credentials{Username: agentUser, Password: password}
}
func (*server) Name(short string) string { return short }

// Lacks says that r-nacos lists no unhealthy instances over gRPC, and that Nacos identifies an instance by its address.
func (*server) Lacks() conformance.Lacks { return conformance.Lacks{Unhealthy: true, Twins: true} }

func (s *server) Register(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	if s.natives[service] == nil {
		s.natives[service] = map[string]registry.Instance{}
	}
	for _, i := range instances {
		// As in Spring Cloud, the metadata is never empty. r-nacos keeps an instance's old metadata if a registration has none.
		metadata := map[string]string{"preserved.register.source": "SPRING_CLOUD"}
		maps.Copy(metadata, i.Metadata)
		if len(i.Origin) > 0 {
			metadata[registry.OriginKey] = i.Origin.String()
		}
		text, _ := json.Marshal(metadata)
		weight := float64(cmp.Or(i.Weight, 100))/100 + 0.0001 // r-nacos ignores a change to exactly 1
		if i.State != ready {
			weight = 0
		}
		s.naming(t, http.MethodPost, "/instance", service, url.Values{
			"ip": {i.Host}, "port": {strconv.Itoa(i.Port)}, "weight": {fmt.Sprint(weight)}, "metadata": {string(text)},
		})
		s.natives[service][conformance.Address(i)] = i
	}
}

func (s *server) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		s.naming(t, http.MethodDelete, "/instance", service, url.Values{"ip": {i.Host}, "port": {strconv.Itoa(i.Port)}})
		delete(s.natives[service], conformance.Address(i))
	}
}

// Instances uses the HTTP API, and not the adapter's decoder.
func (s *server) Instances(t testing.TB, service string) (instances []registry.Instance) {
	t.Helper()
	var answer struct {
		Hosts []struct {
			IP       string
			Port     int
			Weight   float64
			Metadata map[string]string
		}
	}
	if err := json.Unmarshal(s.naming(t, http.MethodGet, "/instance/list", service, url.Values{}), &answer); err != nil {
		t.Fatal(err)
	}
	for _, h := range answer.Hosts {
		i := registry.Instance{Host: h.IP, Port: h.Port, Weight: uint32(math.Round(100 * h.Weight)), Origin: registry.ParseOrigin(h.Metadata[registry.OriginKey])}
		maps.DeleteFunc(h.Metadata, func(key, _ string) bool { return key == registry.OriginKey || strings.HasPrefix(key, "preserved.") })
		if i.ID, i.Metadata = conformance.Address(i), h.Metadata; h.Weight == 0 {
			i.State = draining
		}
		instances = append(instances, i)
	}
	return instances
}

// Restart always loses the ephemeral instances. Unless empty is true, they register again.
func (s *server) Restart(t testing.TB, empty bool) {
	s.kill()
	s.run(t)
	natives := s.natives
	s.natives = map[string]map[string]registry.Instance{}
	for service, instances := range natives {
		if !empty {
			s.Register(t, service, slices.Collect(maps.Values(instances))...)
		}
	}
}

func (s *server) Revoke(t testing.TB) (restore func()) {
	s.console(t, "/user/update", url.Values{"username": {agentUser}, "password": {"another"}})
	return func() { s.console(t, "/user/update", url.Values{"username": {agentUser}, "password": {password}}) }
}
