//go:build e2e && linux

package eureka

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

// The tests have their own user, so they can revoke the user of the adapter.
const adminUser, agentUser, password = "admin", "agent", "open-sesame"

// server is Netflix' Eureka.
type server struct {
	program, address, users string
	// flags are more arguments of the server.
	flags   []string
	process *exec.Cmd
	// natives has the instances to register again after a restart, by application and ID.
	natives map[string]map[string]registry.Instance
}

func start(t *testing.T, flags ...string) *server {
	build := exec.Command("../../tools/registries/eureka.sh")
	build.Stderr = os.Stderr
	path, err := build.Output()
	suite.Need(t, err)
	s := &server{program: strings.TrimSpace(string(path)), address: loopback.Address(t), users: t.TempDir(), natives: map[string]map[string]registry.Instance{}}
	s.flags = flags
	s.setPassword(t, adminUser, password)
	s.setPassword(t, agentUser, password)
	t.Cleanup(s.kill)
	s.run(t)
	return s
}

func (s *server) run(t testing.TB) {
	_, port, _ := net.SplitHostPort(s.address)
	s.process = exec.Command(s.program, append([]string{"--server.port=" + port, "--users=" + s.users}, s.flags...)...)
	s.process.Dir, s.process.Stdout, s.process.Stderr = s.users, os.Stderr, os.Stderr
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.process.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "Eureka to start", func() bool {
		status, _ := s.do(http.MethodGet, "/apps", nil)
		return status == http.StatusOK
	})
}

func (s *server) kill() {
	if s.process != nil && s.process.Process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
	}
}

var eventually = await.Poll{Within: 5 * time.Minute, Every: 50 * time.Millisecond}.Must

func (s *server) setPassword(t testing.TB, user, password string) {
	if err := os.WriteFile(filepath.Join(s.users, user), []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
}

// do returns the status 0 if the server doesn't answer.
func (s *server) do(method, path string, body any) (status int, answer []byte) {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body)
	}
	request, _ := http.NewRequest(method, "http://"+s.address+"/eureka"+path, bytes.NewReader(text))
	request.Header = http.Header{"Accept": {"application/json"}, "Content-Type": {"application/json"}}
	request.SetBasicAuth(adminUser, password)
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer response.Body.Close()
	answer, _ = io.ReadAll(response.Body)
	return response.StatusCode, answer
}

func (s *server) must(t testing.TB, method, path string, body any) []byte {
	t.Helper()
	status, answer := s.do(method, path, body)
	if status/100 != 2 {
		t.Fatalf("%s %s: status %d: %s", method, path, status, answer)
	}
	return answer
}

func (s *server) Spec() v1alpha1.RegistrySpec {
	return v1alpha1.RegistrySpec{Type: v1alpha1.RegistryEureka, Addresses: []string{s.address}}
}

func (*server) Credentials() registry.Credentials {
	return registry.Credentials{Username: agentUser, Password: password}
}
func (*server) Name(short string) string { return strings.ToUpper(short) }
func (*server) Lacks() conformance.Lacks { return conformance.Lacks{Weights: true} }

type object = map[string]any

// registration is what Spring's client sends.
func registration(service string, i registry.Instance) object {
	metadata := map[string]string{}
	maps.Copy(metadata, i.Metadata)
	if len(i.Origin) > 0 {
		metadata[registry.OriginKey] = i.Origin.String()
	}
	return object{
		"instanceId": service + ":" + conformance.Address(i), "app": service, "hostName": i.Host, "ipAddr": i.Host, "vipAddress": strings.ToLower(service),
		"status": map[bool]string{false: "UP", true: "DOWN"}[i.State == unhealthy], "metadata": metadata,
		"port": object{"$": i.Port, "@enabled": "true"}, "securePort": object{"$": 443, "@enabled": "false"},
		"dataCenterInfo": object{"@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", "name": "MyOwn"},
		"leaseInfo":      object{"durationInSecs": 3600},
	}
}

func (s *server) Register(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	s.register(t, service, instances)
	s.waitForCaches(t, service)
}

func (s *server) register(t testing.TB, service string, instances []registry.Instance) {
	t.Helper()
	if s.natives[service] == nil {
		s.natives[service] = map[string]registry.Instance{}
	}
	for _, i := range instances {
		i.ID = service + ":" + conformance.Address(i)
		override := "/apps/" + service + "/" + i.ID + "/status?value="
		if s.natives[service][i.ID].State == draining {
			s.do(http.MethodDelete, override+"UP", nil)
		}
		s.must(t, http.MethodPost, "/apps/"+service, object{"instance": registration(service, i)})
		if i.State == draining {
			s.must(t, http.MethodPut, override+"OUT_OF_SERVICE", nil)
		}
		s.natives[service][i.ID] = i
	}
}

func (s *server) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		id := service + ":" + conformance.Address(i)
		s.must(t, http.MethodDelete, "/apps/"+service+"/"+id, nil)
		delete(s.natives[service], id)
	}
	s.waitForCaches(t, service)
}

// waitForCaches waits until the list of all instances has exactly the native instances of an application.
func (s *server) waitForCaches(t testing.TB, service string) {
	t.Helper()
	eventually(t, "the caches to show "+service, func() bool {
		found := slices.DeleteFunc(s.Instances(t, service), func(i registry.Instance) bool { return !strings.HasPrefix(i.ID, service+":") })
		return len(found) == len(s.natives[service]) && !slices.ContainsFunc(found, func(i registry.Instance) bool {
			want, known := s.natives[service][i.ID]
			return !known || want.State != i.State
		})
	})
}

// listed returns the instances in an answer, by application. It doesn't use the adapter's decoder.
func (s *server) listed(t testing.TB, path string) map[string][]registry.Instance {
	t.Helper()
	var answer struct {
		Applications struct {
			Application []struct {
				Name     string
				Instance []struct {
					InstanceID, IPAddr, Status string
					Metadata                   map[string]string
					Port                       struct {
						Number int `json:"$"`
					}
				}
			}
		}
	}
	if err := json.Unmarshal(s.must(t, http.MethodGet, path, nil), &answer); err != nil {
		t.Fatal(err)
	}
	all := map[string][]registry.Instance{}
	for _, app := range answer.Applications.Application {
		for _, i := range app.Instance {
			origin := registry.ParseOrigin(i.Metadata[registry.OriginKey])
			delete(i.Metadata, registry.OriginKey)
			delete(i.Metadata, "@class")
			all[app.Name] = append(all[app.Name], registry.Instance{
				ID: i.InstanceID, Host: i.IPAddr, Port: i.Port.Number, State: stateOf(i.Status), Metadata: i.Metadata, Origin: origin,
			})
		}
	}
	return all
}

func (s *server) Instances(t testing.TB, service string) []registry.Instance {
	t.Helper()
	return s.listed(t, "/apps")[strings.ToUpper(service)]
}

// Restart always loses the instances, because Eureka has no disk. Unless empty is true, they register again.
func (s *server) Restart(t testing.TB, empty bool) {
	s.kill()
	s.run(t)
	natives := s.natives
	s.natives = map[string]map[string]registry.Instance{}
	if empty {
		return
	}
	for service, instances := range natives {
		s.register(t, service, slices.Collect(maps.Values(instances)))
	}
	for service := range natives {
		s.waitForCaches(t, service)
	}
}

func (s *server) Revoke(t testing.TB) (restore func()) {
	s.setPassword(t, agentUser, "another")
	return func() { s.setPassword(t, agentUser, password) }
}

// Expire waits until the deltas have forgotten all changes.
func (s *server) Expire(t testing.TB) {
	eventually(t, "an empty delta", func() bool { return len(s.listed(t, "/apps/delta")) == 0 })
}
