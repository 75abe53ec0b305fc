//go:build linux && e2e

package entries

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/e2e-multicluster/bind"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// patience limits each wait. It is long, because the machine may be busy.
const patience = 3 * time.Minute

var gateways = map[string]string{"hz-a": "127.0.0.11", "hz-b": "127.0.0.12", "sh-b": "127.0.0.13", "sz-a": "127.0.0.14"}

// estate has a server, an agent and a relay in each of five centers. Each of its two stores belongs to a unit with the same name.
type estate struct {
	*testing.T
	site               *dev.Site
	client             *client.Client
	primary, secondary *bind.Server
	// port is the port of all gateways.
	data, binary, port string
	// instances has the addresses of the application, by unit.
	instances map[string][]string
}

func startEstate(t *testing.T, hookURL string) *estate {
	e := &estate{T: t, data: filepath.Join(t.TempDir(), "data"), binary: os.Getenv("PENTAD_BINARY"), instances: map[string][]string{}}
	bank, envoy := &dev.BankConfig{Driver: v1alpha1.DriverPostgres, FiveCenters: true}, dev.FindEnvoy()
	if e.binary == "" || envoy == "" {
		t.Fatal("PENTAD_BINARY and PENTAD_ENVOY must name executables: run make e2e-entries ALL=1")
	}
	suite.Need(t, bank.Validate())
	e.primary = bind.Start(t, bind.Options{})
	e.secondary = bind.Start(t, bind.Options{Primary: e.primary})
	_, e.port, _ = net.SplitHostPort(loopback.Address(t))
	var err error
	e.site, err = dev.Open(dev.Config{
		Estate: dev.BankEstate, Data: e.data, Binary: e.binary, Bank: bank, ShareCores: true, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
	})
	e.must(err)
	t.Cleanup(e.site.Close)
	t.Cleanup(e.site.Down)
	t.Cleanup(e.logIfFailed)
	hooks := e.write("hooks.yaml", fmt.Sprintf("hooks: {move-consumers: {url: %q, allow: [127.0.0.0/8]}}", hookURL))
	var later []dev.Spec
	for _, place := range e.site.Estate().Places() {
		apps, registry := e.layApps(place)
		e.configureAgent(place, registry, hooks)
		if later = append(later, apps...); gateways[place.Center] != "" {
			later = append(later, e.layGateway(place, envoy))
		}
	}
	e.must(e.site.Up(t.Context()))
	e.client, err = e.site.Client(patience)
	e.must(err)
	t.Cleanup(func() { e.client.Close() })
	for _, spec := range later {
		e.must(e.site.Supervisor().Add(spec))
		e.must(e.site.Supervisor().Start(spec.Name))
	}
	for _, store := range e.site.Bank() {
		db := e.open(store.Members[0])
		e.until("store "+store.Name+" takes writes", func() error {
			_, err := db.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY)")
			return err
		})
	}
	return e
}

// layApps returns an instance for each cell of a center, and the registry file. Each instance also serves front, a service without units.
func (e *estate) layApps(place dev.Place) (specs []dev.Spec, registry string) {
	self, err := os.Executable()
	e.must(err)
	var orders, front string
	for _, store := range e.site.Bank() {
		for _, m := range store.Members[:2] {
			if m.Center != place.Center {
				continue
			}
			name, address := "orders-"+store.Name+"-"+m.Center, loopback.Address(e.T)
			specs = append(specs, dev.Spec{
				Name: name, Role: dev.RoleSample, Place: place.Place, Binary: self, Args: []string{appCommand, m.Center, m.DSN},
				Listeners: []dev.Listener{{Name: "http", Address: address}},
			})
			host, port, _ := net.SplitHostPort(address)
			instance := fmt.Sprintf("name: %s, address: %s, ports: {http: %s}", name, host, port)
			orders, front = orders+"{"+instance+", unit: "+store.Name+"},", front+"{"+instance+"},"
			e.instances[store.Name] = append(e.instances[store.Name], address)
		}
	}
	const service = "- {name: %s, ports: [{name: http, port: 80, protocol: HTTP}], check: {type: http, port: http, path: /healthz, interval: 2s}, instances: [%s]}\n"
	return specs, e.write(place.Center+".yaml", fmt.Sprintf("services:\n"+service+service, "orders", orders, "front", front))
}

func (e *estate) configureAgent(place dev.Place, registry, hooks string) {
	file, config := filepath.Join("config", dev.AgentName(place.Center)+".yaml"), &agents.Config{}
	e.must(process.LoadConfig(filepath.Join(e.data, file), config))
	config.EntriesFile, config.HooksFile = e.primary.EntriesFile, hooks
	config.Sources = []agents.Source{{Name: "static", Settings: &vm.Settings{Path: registry}}}
	text, err := yaml.Marshal(config)
	e.must(err)
	e.write(file, string(text))
}

func (e *estate) layGateway(place dev.Place, envoy string) dev.Spec {
	name, domain := "gateway-"+place.Center, e.site.Estate().TrustDomain
	dir := filepath.Join(e.data, name)
	e.must(os.Mkdir(dir, 0o700))
	files := identity.Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", CA: dir + "/ca.crt"}
	authorities, err := ca.OpenAuthorities(filepath.Join(e.data, "certificates", "authorities"), domain, time.Hour)
	e.must(err)
	e.must(authorities.Issue(ca.Request{ID: identity.ID{TrustDomain: domain, Role: identity.RoleWorkload, Name: name}, Validity: 24 * time.Hour}, files))
	text, secrets, err := bootstrap.Gateway(bootstrap.GatewayConfig{
		Config: bootstrap.Config{
			Node: name, Region: place.Region, Center: place.Center, Relays: e.site.Relays(place.Center), SingleRelay: true,
			Certificates: &bootstrap.Certificates{Certificate: files.Cert, Key: files.Key, CA: files.CA},
		},
		Listen: net.JoinHostPort(gateways[place.Center], e.port), Admin: loopback.Address(e.T), Secrets: dir, Plaintext: true,
	})
	e.must(err)
	for file, content := range secrets {
		e.write(filepath.Join(name, file), string(content))
	}
	return dev.Spec{
		Name: name, Role: dev.RoleGateway, Place: place.Place, Binary: envoy,
		Args: []string{"--config-path", e.write(name+".json", string(text)), "--disable-hot-restart", "--concurrency", "1", "--log-level", "warning"},
	}
}

// processesIn returns the names of all processes of a region.
func (e *estate) processesIn(region string) (names []string) {
	for _, name := range e.site.Supervisor().Names() {
		if status, _ := e.site.Supervisor().Status(name); status.Spec.Region == region {
			names = append(names, name)
		}
	}
	return names
}

// apply declares an object, whose spec is YAML.
func apply[O any](e *estate, call func(context.Context, *O, metav1.ApplyOptions) (*O, error), name, spec string) {
	e.Helper()
	object := new(O)
	e.must(yaml.UnmarshalStrict([]byte("metadata: {name: "+name+"}\nspec: "+spec), object))
	e.until(name+" is declared", func() error {
		_, err := call(e.Context(), object, metav1.ApplyOptions{FieldManager: "test"})
		return err
	})
}

// write writes a file in the data directory, and returns its path.
func (e *estate) write(name, text string) string {
	path := filepath.Join(e.data, name)
	e.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (e *estate) open(m dev.BankMember) *sql.DB {
	db, err := sql.Open("pgx", m.DSN)
	e.must(err)
	e.Cleanup(func() { _ = db.Close() })
	return db
}

func (e *estate) pentad(command string) (string, error) {
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, e.binary, append(strings.Fields(command), "--kubeconfig", e.site.Kubeconfig())...).CombinedOutput()
	return "$ pentad " + command + "\n" + string(out), err
}

// run runs a command that must succeed.
func (e *estate) run(command string) {
	e.Helper()
	out, err := e.pentad(command)
	e.Log(out)
	e.must(err)
}

// shows repeats a command until its output matches.
func (e *estate) shows(command, pattern string) {
	e.Helper()
	var out string
	e.until("the output has "+pattern, func() error {
		out, _ = e.pentad(command)
		return expect(regexp.MustCompile(pattern).MatchString(out), out)
	})
	e.Log(out)
}

// until repeats try until it returns nil, and shows its error from time to time.
func (e *estate) until(what string, try func() error) {
	e.Helper()
	told := time.Now()
	await.Poll{Within: patience, Every: time.Second}.MustSucceed(e, what, func() error {
		err := try()
		if err != nil && time.Since(told) > 20*time.Second {
			told = time.Now()
			e.Logf("waiting until %s: %v", what, err)
		}
		return err
	})
}

func expect(ok bool, got any) error {
	if ok {
		return nil
	}
	return fmt.Errorf("got %+v", got)
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *estate) logIfFailed() {
	for _, name := range e.site.Supervisor().Names() {
		if log, _ := os.ReadFile(filepath.Join(e.data, "logs", name+".log")); e.Failed() {
			e.Logf("the end of the log of %s:\n%s", name, log[max(0, len(log)-2000):])
		}
	}
}
