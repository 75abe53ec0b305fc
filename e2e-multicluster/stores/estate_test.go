//go:build e2e

package stores

import (
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/link"
)

// patience limits each wait. It is long, because the machine may be busy.
const patience = 3 * time.Minute

// estate has a server, an agent and a relay in each of hz-a, sh-a and sz-a, and one store.
type estate struct {
	*testing.T
	site   *dev.Site
	client *client.Client
	// name is the name of the store, and data the directory of the site.
	name, data, binary string
}

// startEstate starts an estate. If bank is nil, the caller adds the keepers and declares the store.
func startEstate(t *testing.T, store string, bank *dev.BankConfig, options ...func(*dev.Config)) *estate {
	e := &estate{T: t, name: store, data: filepath.Join(t.TempDir(), "data"), binary: os.Getenv("PENTAD_BINARY")}
	if e.binary == "" {
		t.Fatal("PENTAD_BINARY must name the executable of Pentad: run make e2e-stores")
	}
	config := dev.Config{
		Estate: dev.BankEstate, Data: e.data, Binary: e.binary, Bank: bank, ShareCores: true, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
		ElectionTimeout: 3 * time.Second, StopGrace: 20 * time.Second,
	}
	for _, option := range options {
		option(&config)
	}
	var err error
	e.site, err = dev.Open(config)
	e.must(err)
	t.Cleanup(e.site.Close)
	t.Cleanup(e.site.Down)
	t.Cleanup(func() {
		for _, name := range e.site.Supervisor().Names(dev.RoleKeeper, dev.RoleServer) {
			e.logIfFailed(filepath.Join(e.data, "logs", name+".log"))
		}
	})
	e.must(e.site.Up(t.Context()))
	e.client, err = e.site.Client(patience)
	e.must(err)
	t.Cleanup(func() { e.client.Close() })
	return e
}

func (e *estate) logIfFailed(path string) {
	if log, _ := os.ReadFile(path); e.Failed() {
		e.Logf("the end of %s:\n%s", path, log[max(0, len(log)-6000):])
	}
}

// launch starts a process that ends with the test.
func (e *estate) launch(spec dev.Spec) {
	e.must(e.site.Supervisor().Add(spec))
	e.must(e.site.Supervisor().Start(spec.Name))
	e.Cleanup(func() { e.site.Supervisor().Kill(spec.Name) })
}

func (e *estate) keeperOf(center string) string { return "keeper-" + e.name + "-" + center }

// startKeeper starts the keeper of a database that something else runs, and returns the keeper's address.
func (e *estate) startKeeper(place dev.Place, drivers keeper.Drivers) string {
	config := keeper.Config{
		Store: e.name, Center: place.Center, DataDir: e.TempDir() + "/keeper", Listen: keeper.Listen{GRPC: loopback.Address(e.T)}, Drivers: drivers,
		Certificates: e.issue(link.Name(e.name, place.Center)), Agent: keeper.Agent{Cluster: place.Cluster()},
	}
	text, err := yaml.Marshal(config)
	e.must(err)
	e.launch(dev.Spec{
		Name: e.keeperOf(place.Center), Role: dev.RoleKeeper, Args: []string{"keeper", "--config", e.fileWith(string(text))},
		Listeners: []dev.Listener{{Name: "grpc", Address: config.Listen.GRPC}},
	})
	return config.Listen.GRPC
}

// issue returns a new certificate of a workload.
func (e *estate) issue(name string) identity.Files {
	dir, domain := e.TempDir(), e.site.Estate().TrustDomain
	files := identity.Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", CA: dir + "/ca.crt"}
	authorities, err := ca.OpenAuthorities(filepath.Join(e.data, "certificates", "authorities"), domain, time.Hour)
	e.must(err)
	id := identity.ID{TrustDomain: domain, Role: identity.RoleWorkload, Name: name}
	e.must(authorities.Issue(ca.Request{ID: id, Validity: 24 * time.Hour}, files))
	return files
}

// fileWith returns the path of a new file with this text.
func (e *estate) fileWith(text string) string {
	path := filepath.Join(e.TempDir(), "file")
	e.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// declare creates the Store, and waits until no check is red.
func (e *estate) declare(spec v1alpha1.StoreSpec) {
	store := &v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: e.name}, Spec: spec}
	e.succeeds("the Store is declared", func() error {
		_, err := e.client.Stores().Apply(e.Context(), store, metav1.ApplyOptions{FieldManager: "test"})
		return err
	})
	e.awaitHealth()
}

func (e *estate) awaitHealth() {
	e.Helper()
	e.shows("precheck: (Yellow|Green)", "store", "show", e.name)
}

// powerOff stops the keeper of a member, and with it a database that the keeper runs.
func (e *estate) powerOff(center string) { e.site.Supervisor().Stop(e.keeperOf(center)) }

func (e *estate) powerOn(center string) { e.must(e.site.Supervisor().Start(e.keeperOf(center))) }

// succeeds repeats try until it returns nil.
func (e *estate) succeeds(what string, try func() error) {
	e.Helper()
	var err error
	defer func() {
		if err != nil {
			e.Log("the last error:", err)
		}
	}()
	e.until(what, func() bool { err = try(); return err == nil })
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *estate) until(what string, done func() bool) {
	e.Helper()
	poll := await.Poll{Within: patience, Every: 500 * time.Millisecond}
	if !poll.True(done) {
		out, _ := e.run("store", "show", e.name)
		e.Fatalf("waited in vain until %s:\n%s", what, out)
	}
}

func (e *estate) run(args ...string) (string, error) {
	out, err := exec.CommandContext(e.Context(), e.binary, append(args, "--kubeconfig", e.site.Kubeconfig())...).CombinedOutput()
	return string(out), err
}

// shows repeats a command until its output matches, and returns the last group of the match.
func (e *estate) shows(pattern string, args ...string) string {
	e.Helper()
	var out string
	defer func() { e.Logf("$ pentad %s\n%s", strings.Join(args, " "), out) }()
	var match []string
	e.until("the output has "+pattern, func() bool {
		out, _ = e.run(args...)
		match = regexp.MustCompile(pattern).FindStringSubmatch(out)
		return match != nil
	})
	return match[len(match)-1]
}

// plan runs a command that plans a switchover, and returns the arguments of its approval.
func (e *estate) plan(command string) []string {
	e.Helper()
	return strings.Fields(e.shows(`To begin it, run: pentad (.*)`, strings.Fields(command)...))
}

// moves plans a switchover, approves it when its precheck allows that, and returns its name when it is done.
func (e *estate) moves(command string) string {
	e.Helper()
	approval := e.plan(command)
	e.shows(`: (Approved|Frozen|Fencing)\n`, approval...)
	e.shows(`: \w+, Done\n`, "switchover", "explain", approval[2])
	return approval[2]
}
