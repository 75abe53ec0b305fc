//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// compareRun compares a write through pentad run with one through a plain route of Envoy. It then reports the memory of pentad run and of
// its init process, without the pages of the executable, which all processes of Pentad on a machine share.
func compareRun(b *testing.B, application string) {
	free := freeAddresses(b, 4)
	run := startRun(startEstate(b), free[0], application)

	relay := serveResources(b, render.ClassEnvoy, eightUnits(b, render.ClassEnvoy, netip.MustParseAddrPort(application)))
	own := bootstrap.Config{Node: "test", Region: "hangzhou", Center: center, Relays: []string{relay}, SingleRelay: true}
	config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{Config: own, Listen: free[1], Admin: free[2]})
	if err != nil {
		b.Fatal(err)
	}
	startEnvoy(b, "Envoy", free[1], free[2], "delta", withPlainRoute(b, config, free[3], "orders:http/rz7."+center))

	write := request{host: "orders", path: "/orders/7/cancel", status: http.StatusOK}
	// Envoy discovers the cluster of the plain route at the first call to the service.
	discover := request{host: "orders", status: http.StatusOK, headers: map[string]string{render.HeaderShard: "79"}}
	until(b, "Envoy knows the service", func() error { return discover.check(free[1]) })
	compareLatency(b, write, free[0], free[3])

	b.ReportMetric(anonymousMB(b, fmt.Sprint(run.Pid)), "run-MB")
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", run.Pid)) // the pattern is valid
	for _, list := range lists {
		if children, _ := os.ReadFile(list); len(children) > 0 {
			b.ReportMetric(anonymousMB(b, strings.TrimSpace(string(children))), "init-MB")
		}
	}
}

// startRun starts pentad run in the active cell of a unit with one shard. Its program is idle, and the target answers for it.
func startRun(e *estate, listen, target string) *os.Process {
	users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards:   1,
		Guard:    true,
		Hold:     &v1alpha1.HoldTerms{},
		Units:    []v1alpha1.Unit{{Name: "rz01", Cells: []v1alpha1.Cell{{Center: center}}, Shards: []v1alpha1.ShardRange{{}}}},
		Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
	}}
	until(e.T, "the estate has the level for hold", func() error {
		_, err := e.operator.Unitizations().Create(e.ctx, users, metav1.CreateOptions{})
		return err
	})

	dir := e.TempDir()
	config, err := yaml.Marshal(object{
		"relays":       e.site.Relays(center),
		"dataDir":      dir + "/data",
		"certificates": e.issueWorkload("cell/rz01." + center),
		"guard":        object{"service": "orders"},
		"run":          object{"when": "active", "listen": listen, "target": target, "instance": "orders-1"},
	})
	e.must(err)
	e.must(os.WriteFile(dir+"/run.yaml", config, 0o600))

	cmd := exec.Command(e.binary, "run", "--config", dir+"/run.yaml", "--", "sleep", "3600")
	cmd.Stderr = e.logFile("run")
	ended, err := launch(cmd)
	e.must(err)
	e.Cleanup(func() { (&child{cmd.Process, ended}).end(syscall.SIGKILL) })
	return cmd.Process
}

// anonymousMB returns the resident memory of a process that no file backs.
func anonymousMB(b *testing.B, pid string) float64 {
	status, err := os.ReadFile("/proc/" + pid + "/status")
	_, line, _ := strings.Cut(string(status), "RssAnon:")

	var kB float64
	if _, scanErr := fmt.Sscan(line, &kB); err != nil || scanErr != nil {
		b.Fatal(err, scanErr)
	}
	return kB * 1024 / 1e6
}
