package dns

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	benchServices, benchEndpoints = 1000, 5
	// benchCallers is the number of callers. Each sends its next query when it has the answer.
	benchCallers = 16
	// benchRound is how long one server is measured before it is the other's turn. So both meet the same load of the machine.
	benchRound = 250 * time.Millisecond
)

func benchAddresses(service int) (all []string) {
	for i := range benchEndpoints {
		all = append(all, fmt.Sprintf("10.%d.%d.%d", service/250, service%250, i+1))
	}
	return all
}

// BenchmarkBesideCoreDNS sends the same queries over UDP to a Server and to CoreDNS, which has the same services from its plugin kubernetes.
// One iteration is one round for each server.
func BenchmarkBesideCoreDNS(b *testing.B) {
	theirs := startCoreDNS(b)
	e := mirrortest.New(b)
	for i := range benchServices {
		e.Put("hz-a", fmt.Sprintf("s%d.shop", i), benchAddresses(i)...)
	}
	ours := serve(b, e, settings, nil)
	for _, kind := range []struct {
		prefix string
		kind   uint16
	}{{"", dns.TypeA}, {"_http._tcp.", dns.TypeSRV}} {
		b.Run(dns.TypeToString[kind.kind], func(b *testing.B) {
			var queries [][]byte
			for i := range benchServices {
				packed, err := question(fmt.Sprintf("%ss%d.shop.svc.clusterset.local.", kind.prefix, i), kind.kind).SetEdns0(maxDatagram, false).Pack()
				check(b, err)
				queries = append(queries, packed)
			}
			var pentad, coreDNS []time.Duration
			for b.Loop() {
				pentad, coreDNS = append(pentad, round(b, ours, queries)...), append(coreDNS, round(b, theirs, queries)...)
			}
			seconds := float64(b.N) * benchRound.Seconds()
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(len(pentad))/seconds, "answers/s")
			b.ReportMetric(float64(len(coreDNS))/seconds, "coredns-answers/s")
			b.ReportMetric(float64(len(pentad))/float64(len(coreDNS)), "answers/coredns")
			b.ReportMetric(p99(pentad), "p99-µs")
			b.ReportMetric(p99(coreDNS), "coredns-p99-µs")
			b.ReportMetric(p99(pentad)/p99(coreDNS), "p99/coredns")
		})
	}
}

func p99(latencies []time.Duration) float64 {
	slices.Sort(latencies)
	return float64(latencies[len(latencies)*99/100].Microseconds())
}

// round returns the latency of each answer in one round. Every answer must have all endpoints.
func round(b *testing.B, address string, queries [][]byte) []time.Duration {
	latencies, end := make([][]time.Duration, benchCallers), time.Now().Add(benchRound)
	var callers sync.WaitGroup
	for caller := range benchCallers {
		conn, err := net.Dial("udp", address)
		check(b, err)
		check(b, conn.SetDeadline(end.Add(time.Minute)))
		callers.Go(func() {
			defer conn.Close()
			answer := make([]byte, maxDatagram)
			for i, sent := caller*61, time.Now(); sent.Before(end); i, sent = i+1, time.Now() {
				_, err := conn.Write(queries[i%len(queries)])
				if err == nil {
					_, err = conn.Read(answer)
				}
				if err != nil || answer[7] != benchEndpoints { // the low byte of the number of answers
					b.Errorf("%s: got the header %x, %v", address, answer[:headerSize], err)
					return
				}
				latencies[caller] = append(latencies[caller], time.Since(sent))
			}
		})
	}
	callers.Wait()
	return slices.Concat(latencies...)
}

// startCoreDNS starts the program at $COREDNS, and returns its address once it has all services.
func startCoreDNS(b *testing.B) string {
	program := os.Getenv("COREDNS")
	suite.Need(b, suite.Command(program, "CoreDNS, and name it in COREDNS; make bench-dns does both"))
	api := httptest.NewServer(http.HandlerFunc(listServices))
	b.Cleanup(api.Close)
	address, corefile := loopback.Address(b), filepath.Join(b.TempDir(), "Corefile")
	host, port, _ := net.SplitHostPort(address)
	check(b, os.WriteFile(corefile, fmt.Appendf(nil, "clusterset.local:%s {\nbind %s\nkubernetes {\nendpoint %s\n}\n}\n", port, host, api.URL), 0o600))
	cmd := exec.CommandContext(b.Context(), program, "-quiet", "-conf", corefile)
	cmd.Stderr = os.Stderr
	check(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() })
	mirrortest.Eventually(b, "CoreDNS", func() bool {
		reply, err := exchange("udp", address, fmt.Sprintf("s%d.shop.svc.clusterset.local.", benchServices-1))
		return err == nil && len(reply.Answer) == benchEndpoints
	})
	return address
}

// listServices gives CoreDNS the services as a Kubernetes API server would, as headless Services. CoreDNS answers from its own memory.
func listServices(w http.ResponseWriter, r *http.Request) {
	type object = map[string]any
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.URL.Query().Has("sendInitialEvents"):
		w.WriteHeader(http.StatusBadRequest) // the client then lists
		return
	case r.URL.Query().Has("watch"):
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		return
	}
	version, kind, items := "v1", "NamespaceList", []object{}
	for i := range benchServices {
		name, ports := fmt.Sprintf("s%d", i), []object{{"name": "http", "port": 8080, "protocol": "TCP"}}
		item := object{"metadata": object{"name": name, "namespace": "shop", "labels": object{"kubernetes.io/service-name": name}}}
		switch path.Base(r.URL.Path) {
		case "services":
			kind, item["spec"] = "ServiceList", object{"type": "ClusterIP", "clusterIP": "None", "clusterIPs": []string{"None"}, "ports": ports}
		case "endpointslices":
			var endpoints []object
			for _, address := range benchAddresses(i) {
				endpoints = append(endpoints, object{"addresses": []string{address}})
			}
			version, kind = "discovery.k8s.io/v1", "EndpointSliceList"
			item["addressType"], item["ports"], item["endpoints"] = "IPv4", ports, endpoints
		default:
			items = []object{{"metadata": object{"name": "shop"}}}
			continue
		}
		items = append(items, item)
	}
	_ = json.NewEncoder(w).Encode(object{"apiVersion": version, "kind": kind, "metadata": object{"resourceVersion": "1"}, "items": items})
}
