package doctor

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/control/checkup"
)

func TestResults(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	disk := func(free uint64, inMemory bool, syncs ...time.Duration) func(*report) {
		return func(r *report) { r.disk("a", checkup.Disk{Free: free, InMemory: inMemory, Syncs: syncs}, true) }
	}
	valid := func(from, to time.Duration) func(*report) {
		return func(r *report) {
			r.certificates("a", []checkup.Certificate{{NotBefore: now.Add(from), NotAfter: now.Add(to)}}, now)
		}
	}
	beside := func(pods, allowed, network string) func(*report) {
		own := checkup.Cluster{Name: "a", Pods: checkup.Ranges([]string{"10.1.2.0/24"})}
		other := checkup.Cluster{Name: "b", Network: network, Pods: checkup.Ranges([]string{pods}), Allowed: checkup.Ranges([]string{allowed})}
		return func(r *report) { r.ranges(own, []checkup.Cluster{own, other}) }
	}
	ahead := func(by time.Duration) *offset {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", time.Now().Add(by).UTC().Format(http.TimeFormat))
		}))
		defer s.Close()
		return ask(t.Context(), time.Minute, client.Endpoint{URL: s.URL, HTTP: s.Client()}, http.MethodGet, "/", nil).clock
	}
	clocks := func(a, b *offset) func(*report) {
		return func(r *report) { r.clocks("servers", map[string]*offset{"a": a, "b": b}, failed) }
	}
	for name, c := range map[string]struct {
		judge func(*report)
		want  result
	}{
		"fast disk":             {disk(1<<30, false, time.Millisecond), passed},
		"one slow sync":         {disk(1<<30, false, 1, 1, time.Second), warning},
		"little room":           {disk(1<<20, false, 1), warning},
		"tmpfs":                 {disk(1<<30, true, 1), warning},
		"no sync":               {disk(1<<30, false), unknown},
		"short but fresh":       {valid(-time.Hour, day), passed},
		"expires soon":          {valid(-300*day, 9*day), warning},
		"expired":               {valid(-2*day, -day), failed},
		"not valid yet":         {valid(day, 90*day), failed},
		"other ranges":          {beside("10.2.0.0/16", "", ""), passed},
		"overlap":               {beside("10.1.0.0/16", "", ""), failed},
		"other network":         {beside("10.1.0.0/16", "", "b"), passed},
		"no ranges":             {beside("", "", ""), unknown},
		"only a wide allow":     {beside("", "10.0.0.0/8", ""), unknown},
		"corrected by allow":    {beside("10.1.0.0/16", "10.9.0.0/16", ""), passed},
		"only our clock is off": {clocks(ahead(time.Hour), ahead(time.Hour)), passed},
		"clocks drift":          {clocks(ahead(0), ahead(-50*time.Second)), warning},
		"opposite drifts":       {clocks(ahead(50*time.Second), ahead(-50*time.Second)), failed},
		"no clock":              {clocks(ahead(0), nil), unknown},
		"slow answer":           {clocks(&offset{}, &offset{0, 20 * time.Second}), unknown},
	} {
		var r report
		if c.judge(&r); r.Result != c.want || len(r.Findings) != 1 || (r.Findings[0].Remedy == "") != (c.want == passed) {
			t.Errorf("%s: got %+v, want %s", name, r, c.want)
		}
	}
}

func TestKubernetesVersions(t *testing.T) {
	for version, want := range map[string]result{"v1.29.9": failed, "v1.30.0-eks-036c24b": passed, "v1.34.1+k3s1": passed, "": unknown} {
		var c cluster
		c.version.value.GitVersion = version
		if got := judgeCluster(&c, estate{}, time.Now()).Findings[0]; got.Result != want {
			t.Errorf("%q: got %+v, want %s", version, got, want)
		}
	}
}

func TestAnAgentsMachine(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	file := filepath.Join(dir, "agent.yaml")
	text := strings.NewReplacer("DIR", dir, "TAKEN", taken.Addr().String(), "\n", "\r\n").Replace("\ufeff" + `cluster: a
region: r
center: c
dataDir: DIR/new/data
listen: {admin: "127.0.0.1:0", grpc: "TAKEN", socket: DIR/run/s}
join: {tokenFile: DIR/token}
servers: [{name: s, region: r, center: c, grpc: "TAKEN"}]
relays: [{name: r, grpc: "TAKEN"}]
sources: [{name: static, type: file, path: DIR/registry.yaml}]
`)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m, err := readMachine(file, "")
	if err != nil {
		t.Fatal(err)
	}
	m.measure(t.Context(), func(dir string) (checkup.Disk, error) { return checkup.MeasureDisk(dir), nil })
	var out strings.Builder
	_ = writeReport(&out, judgeMachine(m, "1", time.Now()))
	for _, want := range []string{"failed files", "failed port listen.grpc", "unknown port listen.socket", "ok route the relay grpc (TCP only)"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 && m.disk.Error == "" {
		t.Errorf("the directory now has %v", left)
	}
}
