//go:build linux && e2e

package clusters

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/e2e-multicluster/estate"
)

// meters reads what an estate's processes have used from their metrics. On a busy machine, that varies less than times do.
type meters struct {
	of *deploying
	// admin has the addresses of the admin endpoints, for "server" and "agent".
	admin map[string][]string
}

// apiUsage has the CPU seconds of the members' API servers, and their requests for the kinds of benchObjects and for pods, without subresources.
// The agents' own ConfigMaps count, and their Leases don't.
type apiUsage struct{ cpu, writes, dryRuns, reads float64 }

func newMeters(d *deploying) *meters {
	m := &meters{of: d, admin: map[string][]string{}}
	for _, s := range d.Servers() {
		m.admin["server"] = append(m.admin["server"], net.JoinHostPort(s.Host.Address.String(), estate.AdminPort))
	}
	for _, c := range d.clusters {
		agents, err := c.CoreV1().Pods(manifest.Namespace).List(d.within(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + manifest.Agent})
		d.must(err)
		for _, pod := range agents.Items {
			m.admin["agent"] = append(m.admin["agent"], net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(manifest.AgentAdminPort)))
		}
	}
	return m
}

func (m *meters) get(address, path string) []byte {
	body, err := readAdmin(m.of.within(), address, path)
	if err != nil {
		m.of.Errorf("read %s of %s: %v", path, address, err)
	}
	return body
}

func readAdmin(ctx context.Context, address, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %s", response.Status)
	}
	return io.ReadAll(response.Body)
}

// sumSeries adds up the series of a metric whose labels match a regular expression.
func sumSeries(metrics []byte, name, labels string) (sum float64) {
	for _, match := range regexp.MustCompile(`\n`+name+labels+` (\S+)`).FindAllSubmatch(metrics, -1) {
		value, _ := strconv.ParseFloat(string(match[len(match)-1]), 64)
		sum += value
	}
	return sum
}

func (m *meters) cpu(role string) (seconds float64) {
	for _, address := range m.admin[role] {
		seconds += sumSeries(m.get(address, "/metrics"), "process_cpu_seconds_total", "")
	}
	return seconds
}

func (m *meters) apiServers() (u apiUsage) {
	for _, c := range m.of.clusters {
		metrics, err := c.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(m.of.within())
		m.of.must(err)
		requests := func(dryRun, verbs string) float64 {
			const resources = "serviceaccounts|configmaps|services|networkpolicies|deployments|pods"
			return sumSeries(metrics, "apiserver_request_total", `\{.*dry_run="`+dryRun+`".*,resource="(`+resources+`)".*subresource="",verb="(`+verbs+`)".*\}`)
		}
		u.cpu += sumSeries(metrics, "process_cpu_seconds_total", "")
		u.writes += requests("", "APPLY|PATCH|POST|PUT|DELETE")
		u.dryRuns += requests("All", `\w+`)
		u.reads += requests("", "GET|LIST")
	}
	return u
}

// settle waits for the writes that agents make in the background.
func (m *meters) settle() {
	for ctx, before := m.of.within(), -1.0; ctx.Err() == nil; time.Sleep(3 * time.Second) {
		now := m.apiServers().writes
		if now == before {
			return
		}
		before = now
	}
}

// measure runs a phase, and logs what it has used.
func (m *meters) measure(phase string, run func()) apiUsage {
	defer m.profile(phase)()
	before, servers, agents, began := m.apiServers(), m.cpu("server"), m.cpu("agent"), time.Now()
	run()
	took, servers, agents, after := time.Since(began), m.cpu("server")-servers, m.cpu("agent")-agents, m.apiServers()
	u := apiUsage{after.cpu - before.cpu, after.writes - before.writes, after.dryRuns - before.dryRuns, after.reads - before.reads}
	m.of.Logf("%-13s %5.1f s; CPU seconds: servers %.2f, agents %.2f, API servers %.2f; %.0f writes, %.0f dry runs, %.0f reads",
		phase, took.Seconds(), servers, agents, u.cpu, u.writes, u.dryRuns, u.reads)
	return u
}

// heap logs the largest live heap of an agent, and returns that of a server, in bytes.
func (m *meters) heap() float64 {
	largest := map[string]float64{}
	for role, addresses := range m.admin {
		for i, address := range addresses {
			m.get(address, "/debug/pprof/heap?gc=1") // pools survive one collection
			m.save(fmt.Sprintf("heap-%s-%d", role, i), m.get(address, "/debug/pprof/heap?gc=1"))
			largest[role] = max(largest[role], sumSeries(m.get(address, "/metrics"), "go_memstats_heap_alloc_bytes", ""))
		}
	}
	m.of.Logf("an agent's live heap is %.1f MB", largest["agent"]/1e6)
	return largest["server"]
}

// profile saves CPU profiles in pieces, which go tool pprof can add up.
func (m *meters) profile(phase string) (stop func()) {
	ctx, cancel := context.WithCancel(m.of.Context())
	var group sync.WaitGroup
	for role, addresses := range m.admin {
		for i, address := range addresses {
			group.Go(func() {
				for piece := 0; *benchProfiles != "" && ctx.Err() == nil && !m.of.Failed(); piece++ {
					m.save(fmt.Sprintf("%s-%s-%d-%d", phase, role, i, piece), m.get(address, "/debug/pprof/profile?seconds=4"))
				}
			})
		}
	}
	return func() { cancel(); group.Wait() }
}

func (m *meters) save(name string, profile []byte) {
	if *benchProfiles == "" {
		return
	}
	_, size, _ := strings.Cut(m.of.Name(), "/")
	if err := os.WriteFile(filepath.Join(*benchProfiles, size+"-"+name+".pprof"), profile, 0o644); err != nil {
		m.of.Error(err)
	}
}
