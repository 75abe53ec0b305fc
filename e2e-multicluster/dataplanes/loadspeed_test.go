//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/xds-relay/serve"
)

const (
	planesOfConnection = 10
	// bareVariable has the certificate, key and CA of the bare server.
	bareVariable = "PENTAD_BARE_READER"
)

// BenchmarkLoadReports measures the processor time of a relay process with 10,000 simulated data planes, which have streams of
// xDS too. At the same time, a bare gRPC server gets the same reports, and reads them without decoding them. There are
// fewer Envoys, because one process can't send the large reports of 10,000 while they connect.
func BenchmarkLoadReports(b *testing.B) {
	for _, kind := range []struct {
		name, agent              string
		planes, streams, targets int
	}{{"grpc-1-target", "gRPC Go", 10_000, 1, 1}, {"grpc-3-targets", "gRPC Go", 10_000, 3, 1}, {"1000-envoys", "envoy", 1000, 1, 5}} {
		b.Run(kind.name, func(b *testing.B) {
			measureFor := 30 * time.Second
			if testing.Short() { // only checks that the benchmark works
				kind.planes, measureFor = 100, 5*time.Second
			}
			e := startEstate(b)
			relay := e.site.Supervisor().Names(dev.RoleRelay)[0]
			bare, barePID := e.startBareReader()
			f := &reporters{estate: e, agent: kind.agent, report: sampleReport(kind.agent, kind.targets)}
			f.start(e.site.Relays(center)[0], bare, kind.planes, kind.streams)
			// Each stream learns the interval with its first two reports.
			time.Sleep(10 * time.Second)
			time.Sleep(e.relayMetric(relay, "pentad_lrs_interval_seconds"))
			running, _ := e.site.Supervisor().Status(relay)
			begun, sent, relayCPU, bareCPU := time.Now(), f.sent.Load(), e.processorTime(running.PID), e.processorTime(barePID)
			time.Sleep(measureFor)
			took := time.Since(begun).Seconds()
			relayCPU, bareCPU = e.processorTime(running.PID)-relayCPU, e.processorTime(barePID)-bareCPU
			s, err := e.operator.Service(e.ctx, service, client.Page{})
			if e.must(err); len(s.Load.Calls) == 0 {
				b.Fatalf("the server has no calls: %+v", s.Load)
			}
			b.ReportMetric(relayCPU/took, "relay-cores")
			b.ReportMetric(bareCPU/took, "bare-cores")
			b.ReportMetric(relayCPU/bareCPU, "x-bare")
			b.ReportMetric(float64(f.sent.Load()-sent)/took, "reports/s")
			b.ReportMetric(e.relayMetric(relay, "pentad_lrs_interval_seconds").Seconds(), "interval-s")
			b.ReportMetric(float64(len(f.report.ProtoReflect().GetUnknown())), "B/report")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// sampleReport returns an encoded report. Like a real Envoy's, it has a node with 60 KB of extensions, and 300 clusters without calls.
func sampleReport(agent string, targets int) *emptypb.Empty {
	r := &loadstats.LoadStatsRequest{}
	for i := range targets {
		r.ClusterStats = append(r.ClusterStats, &endpointv3.ClusterStats{
			ClusterName: service + ":" + ports[i%len(ports)], LoadReportInterval: durationpb.New(5 * time.Second),
			UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{{
				Locality: &corev3.Locality{Region: "hangzhou", Zone: center, SubZone: "hz-a-vm"}, TotalIssuedRequests: 500, TotalSuccessfulRequests: 499,
				TotalErrorRequests: 1, LoadMetricStats: []*endpointv3.EndpointLoadMetricStats{
					{MetricName: "named_metrics.ms", NumRequestsFinishedWithMetric: 500, TotalMetricValue: 4000},
				},
			}},
		})
	}
	if agent == "envoy" {
		r.Node = &corev3.Node{UserAgentName: agent}
		for i := range 400 {
			r.Node.Extensions = append(r.Node.Extensions, &corev3.Extension{Name: strings.Repeat("n", 50), TypeUrls: []string{strings.Repeat("t", 92)}})
			if i < 300 {
				r.ClusterStats = append(r.ClusterStats, &endpointv3.ClusterStats{ClusterName: fmt.Sprint("idle:", i), LoadReportInterval: durationpb.New(time.Second)})
			}
		}
	}
	wire, _ := proto.Marshal(r)
	encoded := &emptypb.Empty{}
	encoded.ProtoReflect().SetUnknown(wire)
	return encoded
}

// reporters are simulated data planes.
type reporters struct {
	*estate
	agent  string
	report *emptypb.Empty
	sent   atomic.Int64
}

func (f *reporters) start(relay, bare string, planes, streams int) {
	dial := func(own *identity.Source, address string, role identity.Role) *grpc.ClientConn {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(own.Client(role))),
			grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
		f.must(err)
		f.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	var own *identity.Source
	var connecting errgroup.Group
	connecting.SetLimit(20)
	for first := 0; first < planes; first += planesOfConnection {
		if first%1000 == 0 {
			var err error
			own, err = identity.Load(f.issueWorkload(fmt.Sprint("workload-", first)))
			f.must(err)
		}
		toRelay, toBare := dial(own, relay, identity.RoleRelay), dial(own, bare, identity.RoleWorkload)
		connecting.Go(func() (err error) {
			for i := range planesOfConnection {
				err = errors.Join(err, f.startOne(toRelay, toBare, fmt.Sprint("plane-", first+i), streams))
			}
			return err
		})
	}
	f.must(connecting.Wait())
}

func (f *reporters) startOne(relay, bare *grpc.ClientConn, node string, streams int) error {
	ads, err := discovery.NewAggregatedDiscoveryServiceClient(relay).StreamAggregatedResources(f.ctx)
	if err != nil {
		return err
	}
	for range streams {
		copied, err := loadstats.NewLoadReportingServiceClient(bare).StreamLoadStats(f.ctx)
		if err != nil {
			return err
		}
		f.calling.Go(func() {
			for f.ctx.Err() == nil {
				f.stream(relay, copied, &corev3.Node{Id: node, UserAgentName: f.agent})
			}
		})
	}
	return ads.Send(&discovery.DiscoveryRequest{Node: &corev3.Node{Id: node}, TypeUrl: serve.ClusterType, ResourceNames: []string{service + ":grpc"}})
}

// stream reports until the relay ends the stream. The first report comes at a random time, so that the reports are spread evenly.
func (f *reporters) stream(conn *grpc.ClientConn, copied grpc.ClientStream, node *corev3.Node) {
	ctx, cancel := context.WithCancel(f.ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	stream, err := loadstats.NewLoadReportingServiceClient(conn).StreamLoadStats(ctx)
	if err != nil || stream.Send(&loadstats.LoadStatsRequest{Node: node}) != nil {
		return
	}
	intervals := make(chan time.Duration, 100)
	reading.Go(func() {
		defer cancel()
		for answer, err := stream.Recv(); err == nil; answer, err = stream.Recv() {
			intervals <- answer.GetLoadReportingInterval().AsDuration()
		}
	})
	var every time.Duration
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case every = <-intervals:
			due = time.After(rand.N(every))
		case <-due:
			due = time.After(every)
			if stream.SendMsg(f.report) == nil && copied.SendMsg(f.report) == nil {
				f.sent.Add(1)
			}
		}
	}
}

func (e *estate) relayMetric(relay, name string) time.Duration {
	text, err := (&envoy{admin: e.site.Admin(relay)}).page("/metrics")
	e.must(err)
	d, err := time.ParseDuration(regexp.MustCompile(`\n` + name + ` (.*)`).FindStringSubmatch(text)[1] + "s")
	e.must(err)
	return d
}

// processorTime returns the seconds that a process has used. Linux counts them in hundredths.
func (e *estate) processorTime(pid int) (seconds float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	e.must(err)
	_, after, _ := strings.Cut(string(text), ") ")
	for _, field := range strings.Fields(after)[11:13] {
		ticks, err := strconv.ParseFloat(field, 64)
		e.must(err)
		seconds += ticks / 100
	}
	return seconds
}

func (e *estate) startBareReader() (address string, pid int) {
	files := e.issueWorkload("bare")
	self, err := os.Executable()
	e.must(err)
	cmd := exec.Command(self, "-test.run", "^$", "-test.bench", "^BenchmarkBareReader$")
	cmd.Env = append(os.Environ(), bareVariable+"="+strings.Join([]string{files.Cert, files.Key, files.CA}, ":"))
	_, out := e.converse("bare", cmd)
	for {
		line, err := out.ReadString('\n')
		e.must(err)
		if _, address, ok := strings.Cut(strings.TrimSpace(line), "listening at "); ok {
			return address, cmd.Process.Pid
		}
	}
}

type unread struct{}

func (unread) UnmarshalWire([]byte) {}

// BenchmarkBareReader is the process of the bare server.
func BenchmarkBareReader(b *testing.B) {
	files := strings.Split(os.Getenv(bareVariable), ":")
	if len(files) != 3 {
		b.Skip("only BenchmarkLoadReports runs it")
	}
	own, err := identity.Load(identity.Files{Cert: files[0], Key: files[1], CA: files[2]})
	if err != nil {
		b.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	options := append(serve.ServerOptions(), own.ServerOptions(identity.RoleWorkload)...)
	server := grpc.NewServer(append(options, grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		for {
			if err := stream.RecvMsg(unread{}); err != nil {
				return err
			}
		}
	}))...)
	fmt.Println("listening at", listener.Addr())
	b.Fatal(server.Serve(listener))
}
