//go:build linux && e2e

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/suite"
)

// patience limits every wait. It is long, because the machine may be busy.
const patience = 2 * time.Minute

// oneCenter is the smallest estate with a unit.
const oneCenter = `
trustDomain: pentad.test
regions: [{name: hangzhou, centers: [{name: hz-a}]}]
relays: 1
services: [{name: assets, instances: 1}, {name: orders, instances: 1}]
unitizations:
- {name: users, shards: 10, header: x-user-id, services: [orders], units: [{name: rz01, shards: [{from: 0, to: 9}], cells: [hz-a], store: orders}]}
stores: [{name: orders, primary: hz-a, members: [hz-a]}]
`

// threeRegions is the smallest estate that survives the loss of a region.
const threeRegions = `
trustDomain: pentad.test
regions: [{name: hangzhou, centers: [{name: hz-a}]}, {name: shanghai, centers: [{name: sh-a}]}, {name: shenzhen, centers: [{name: sz-a}]}]
relays: 1
rate: 10
services: [{name: assets, instances: 1}, {name: orders, instances: 1}]
unitizations:
- name: users
  shards: 10
  header: x-user-id
  services: [orders]
  units: [{name: rz01, shards: [{from: 0, to: 9}], cells: [hz-a], standby: [sh-a], store: orders}]
stores: [{name: orders, primary: hz-a, members: [hz-a, sh-a, sz-a]}]
`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// until repeats try until it succeeds.
func until(t testing.TB, try func() error) {
	t.Helper()
	must(t, await.Poll{Within: patience, Every: 50 * time.Millisecond}.Try(try))
}

// fileOf returns the file that an environment variable names.
func fileOf(t testing.TB, variable string) string {
	if os.Getenv(variable) == "" {
		suite.Need(t, fmt.Errorf("%s is not set: run make e2e-console", variable))
	}
	return os.Getenv(variable)
}

// serve runs a command of pentad until the test ends, and returns the link that it prints.
func serve(t testing.TB, args ...string) (link string, process *os.Process) {
	out, err := os.CreateTemp(t.TempDir(), "")
	must(t, err)
	defer out.Close()
	cmd := exec.CommandContext(t.Context(), fileOf(t, "PENTAD_BINARY"), args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, patience
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the error is the end of the context
	until(t, func() error {
		printed, err := os.ReadFile(out.Name())
		if link = string(regexp.MustCompile(`http://\S+token=\w+`).Find(printed)); link == "" {
			return fmt.Errorf("pentad %s printed no link (%v):\n%s", args[0], err, printed)
		}
		return nil
	})
	return link, cmd.Process
}

// estate is a running `pentad dev`.
type estate struct {
	testing.TB
	data, link string
	api        *client.Client
}

func startEstate(t testing.TB, description string) *estate {
	suite.Need(t, suite.Command("chromium", "the Debian package chromium"))
	directory, err := os.MkdirTemp("", "") // the path of t.TempDir is too long for sockets
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(directory)) })
	e, file := &estate{TB: t, data: filepath.Join(directory, "data")}, filepath.Join(directory, "estate.yaml")
	must(t, os.WriteFile(file, []byte(description), 0o600))
	e.link, _ = serve(t, "dev", "--envoy", "none", "--estate", file, "--data", e.data)
	e.api, err = client.FromKubeconfig(e.path("kubeconfig"))
	must(t, err)
	t.Cleanup(e.api.Close)
	return e
}

func (e *estate) path(name string) string { return filepath.Join(e.data, name) }

// pentad runs a command in the directory that has the estate's data, as a user of `make dev` does. It returns the output.
func (e *estate) pentad(args string) string {
	e.Helper()
	cmd := exec.CommandContext(e.Context(), fileOf(e, "PENTAD_BINARY"), strings.Fields(args)...)
	cmd.Dir, cmd.Env = filepath.Dir(e.data), append(os.Environ(), "KUBECONFIG="+e.path("kubeconfig"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		e.Fatalf("pentad %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// addOperator issues a certificate, and returns the path of its kubeconfig.
func (e *estate) addOperator(name, group string) string {
	servers := fmt.Sprintf("servers: [{name: hz-a, api: %q}]", e.listeners()["api"])
	must(e, os.WriteFile(e.path("certificates/servers.yaml"), []byte(servers), 0o600))
	e.pentad("certs issue operator " + name + " --group " + group + " --valid 1d --dir data/certificates --out-dir data/" + name)
	return e.path(name + "/kubeconfig")
}

// apply declares an object. It repeats the call, unless the API refuses the object.
func (e *estate) apply(o v1alpha1.Object, name, spec string) {
	e.Helper()
	must(e, yaml.UnmarshalStrict([]byte("spec: "+spec), o))
	o.SetName(name)
	until(e, func() error {
		_, err := e.api.OfKind(reflect.TypeOf(o).Elem().Name()).Apply(e.Context(), o, metav1.ApplyOptions{FieldManager: "test", Force: true})
		if apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
			e.Fatal(err)
		}
		return err
	})
}

// release declares an Application for all Kubernetes clusters.
func (e *estate) release(name, version, rollout string) {
	e.apply(&v1alpha1.Application{}, name, fmt.Sprintf(`{placement: {}, rollout: {%s}, resources: [
  {apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: shop}, data: {version: %q}}]}`, rollout, name, version))
}

// listeners returns the addresses of the server hz-a.
func (e *estate) listeners() map[string]string {
	text, err := os.ReadFile(e.path("config/server-hz-a.yaml"))
	must(e, err)
	var config struct{ Listen map[string]string }
	must(e, yaml.Unmarshal(text, &config))
	return config.Listen
}

// writeRegistry replaces the registry file of hz-a.
func (e *estate) writeRegistry(text string) {
	must(e, os.WriteFile(e.path("next.yaml"), []byte(text), 0o600))
	must(e, os.Rename(e.path("next.yaml"), e.path("registry/hz-a.yaml")))
}
