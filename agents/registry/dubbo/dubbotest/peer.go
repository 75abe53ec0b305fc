//go:build e2e

package dubbotest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
)

// What a Peer serves.
const (
	// Registered is the name that its provider registers, and Called is the name that its consumer looks up.
	Registered, Called = "eu/shop.Peer$Greeter:1.0", "eu/shop.Peer$Greeter:2.0"
	// Payments and Vault are the names that the command bank registers. Vault has the port after that of Provider.
	Payments, Vault = "eu/shop.Peer$Payments:1.0", "shop.Peer$Vault"
	host, port      = "192.0.2.10", 20880
)

// Provider returns the address of a Peer's provider.
func Provider() registry.Instance { return registry.Instance{Host: host, Port: port} }

// Missing returns an error unless the real Dubbo can run.
func Missing() error {
	if os.Getenv("PENTAD_DUBBO") == "" {
		return errors.New("PENTAD_DUBBO is not set: set it to what tools/registries/dubbo.sh prints")
	}
	if output, err := exec.Command("unshare", "--net", "--map-root-user", "ip", "link").CombinedOutput(); err != nil {
		return fmt.Errorf("network namespaces need unshare and ip: %w: %s", err, output)
	}
	return nil
}

// Isolated reports whether the test runs in its own network namespace. If not, it runs the test again in one, and the caller returns. Dubbo
// refuses to register a loopback address, and would listen on all interfaces of the machine.
func Isolated(t *testing.T) bool {
	const inside = "PENTAD_DUBBO_ISOLATED"
	if os.Getenv(inside) != "" {
		return true
	}
	cmd := exec.Command("unshare", "--net", "--map-root-user", "sh", "-c", `ip link set lo up && ip address add `+host+`/32 dev lo && exec "$@"`, "sh",
		os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.timeout", "10m")
	cmd.Env = append(os.Environ(), inside+"=1")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
	return false
}

// Peer is a running testdata/Peer.java.
type Peer struct {
	t       *testing.T
	input   io.Writer
	answers *bufio.Scanner
}

// Start starts a Peer that uses the registry at a URL of Dubbo. It ends with the test.
func Start(t *testing.T, url string) *Peer {
	folder, home := os.Getenv("PENTAD_DUBBO"), t.TempDir()
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Duser.home="+home, "-Ddubbo.service.shutdown.wait=1000",
		"-cp", folder+string(filepath.ListSeparator)+filepath.Join(folder, "*"), "shop.Peer", url, host, fmt.Sprint(port))
	var log strings.Builder
	cmd.Dir, cmd.Stderr = home, &log
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("the end of Dubbo's log:\n%s", log.String()[max(0, log.Len()-4000):])
		}
	})
	return &Peer{t: t, input: input, answers: bufio.NewScanner(output)}
}

// Want repeats a command until its answer contains a text.
func (p *Peer) Want(command, text string) {
	p.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		got := p.ask(command)
		if strings.Contains(got, text) {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("%s: got %q, want %q", command, got, text)
		}
	}
}

// Do runs a command once.
func (p *Peer) Do(command string) {
	p.t.Helper()
	if got := p.ask(command); got != "ok" {
		p.t.Fatalf("%s: %s", command, got)
	}
}

func (p *Peer) ask(command string) string {
	p.t.Helper()
	if _, err := fmt.Fprintln(p.input, command); err != nil || !p.answers.Scan() {
		p.t.Fatalf("%s: the peer has ended: %v", command, errors.Join(err, p.answers.Err()))
	}
	return p.answers.Text()
}

// CheckInterfaces checks a layout by interface after the command provide: the reader finds the provider, and the consumer follows what a
// sink writes.
func (p *Peer) CheckInterfaces(scene *conformance.Scene) {
	p.t.Helper()
	scene.Start()
	scene.Want(Registered, Provider())
	got := scene.Feed.Endpoints(scene.Service(Registered))[conformance.Address(Provider())]
	if status := scene.Reader.Status(); got.GetWeight() != 7 || status.LeftOut > 0 || len(scene.Feed.Services()) != 1 {
		p.t.Errorf("got the endpoint %v, the services %v and the status %+v, want one endpoint with the weight 7", got, scene.Feed.Services(), status)
	}

	const nobody, greeting = "No provider available", "hello from 2.0"
	p.Want("call", nobody)
	sink, instance := scene.NewSink("out"), Provider()
	instance.Metadata = map[string]string{"version": "v3", "app.kubernetes.io/name": "shop"}
	sink.Export(Called, instance)
	sink.Start()
	p.Want("call", greeting)
	instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	sink.Export(Called, instance)
	p.Want("call", nobody)
	sink.Export(Called, Provider())
	p.Want("call", greeting)
	sink.Export(Called)
	p.Want("call", nobody)
}

// CheckBridge checks, after the command bank, that a consumer calls an exported provider as it would call the original. The scene from reads
// the Peer's registry, and url names the registry of the scene to.
func (p *Peer) CheckBridge(from, to *conformance.Scene, url string) {
	p.t.Helper()
	from.Spec.Import.Labels = []string{"token"}
	from.Start()
	from.Eventually(func() error {
		if got := from.Feed.Services(); len(got) != 2 {
			return fmt.Errorf("got the services %v, want two", got)
		}
		return nil
	})
	records, _ := from.Feed.Last(p.t.Context())
	for _, r := range records {
		if strings.Contains(string(r.Value), "s3cret") {
			p.t.Errorf("the record %s has the token", r.Key)
		}
	}
	sink := to.NewSink("out")
	sink.Catalog.Apply("a1-vm/in", feed.Batch{Records: records})
	sink.Start()
	p.Want("pay "+url, "paid in run 1.")
	p.Want("pay "+url, "paid in run 2.")
	if got := sink.WantState(modelpb.RegistryState_REGISTRY_STATE_FAILED); got.Entries != 1 || !strings.Contains(got.Report().GetError(), `"token"`) {
		p.t.Errorf("got the status %+v, want one entry, and a refusal that names the token", got)
	}
}
