package sidecar

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/xds-relay/render"
)

const noWriteGuard = "this sidecar guards no requests: set guard.service and guard.writeLimit in its configuration"

// inbound gives the guarded listeners of Envoy their routes, which separate reads from writes.
type inbound struct {
	// guard is nil if the configuration has no guard for Envoy.
	guard *guard.Guard
	log   *slog.Logger

	mu sync.Mutex
	// ports counts the streams for each port of the application.
	ports map[uint16]int
}

// socketStreams passes xDS on to relays, except for the streams of guarded listeners. The bootstrap marks these.
type socketStreams struct {
	*streams
	inbound *inbound
}

// StreamAggregatedResources implements discovery.AggregatedDiscoveryServiceServer.
func (s socketStreams) StreamAggregatedResources(stream discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	if len(metadata.ValueFromIncomingContext(stream.Context(), "pentad-inbound")) > 0 {
		return s.inbound.serve(stream)
	}
	return s.streams.StreamAggregatedResources(stream)
}

// serve answers the stream of one listener.
func (in *inbound) serve(stream discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	if in.guard == nil {
		return status.Error(codes.FailedPrecondition, noWriteGuard)
	}
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	name := strings.Join(first.GetResourceNames(), ",")
	application, err := netip.ParseAddrPort(strings.TrimPrefix(name, "inbound/"))
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "resource_names: %.100q: must be one name, as in inbound/127.0.0.1:8081", name)
	}
	in.count(application.Port(), 1)
	defer in.count(application.Port(), -1)
	for _, problem := range in.exposures() {
		in.log.Warn(problem)
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	go func() { // Recv fails when this method returns
		defer cancel()
		for request, err := stream.Recv(); err == nil; request, err = stream.Recv() {
			if detail := request.GetErrorDetail(); detail != nil {
				in.log.Error("Envoy rejected the routes for the declared reads, and keeps the previous ones", "error", detail.GetMessage())
			}
		}
	}()
	// After a restart of the sidecar, Envoy keeps its routes until the guard has rules again.
	wait := first.GetVersionInfo() != ""
	for version := 1; ; version++ {
		reads, bound, changed := in.guard.Reads()
		if bound || !wait {
			if err := in.sendRoutes(stream, name, reads, strconv.Itoa(version)); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

func (in *inbound) sendRoutes(stream discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer, name string, reads []string, version string) error {
	routes, err := render.InboundWithKeys(name, reads, in.guard.Keys())
	if err != nil {
		return err
	}
	return stream.Send(&discovery.DiscoveryResponse{TypeUrl: render.TypeRoute, VersionInfo: version, Nonce: version, Resources: []*anypb.Any{routes}})
}

func (in *inbound) count(port uint16, change int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.ports[port] += change; in.ports[port] == 0 {
		delete(in.ports, port)
	}
}

// exposures describes where other machines can reach the application without Envoy. It reads the kernel's table of sockets, and finds
// nothing where there is none.
func (in *inbound) exposures() []string {
	in.mu.Lock()
	ports := maps.Clone(in.ports)
	in.mu.Unlock()
	if len(ports) == 0 {
		return nil
	}
	four, _ := system.ReadProc("net/tcp")
	six, _ := system.ReadProc("net/tcp6")
	return exposed(string(four)+string(six), ports)
}

// listeningSocket finds the address and port in a line of the table. The address consists of 32-bit words in the machine's byte order.
var listeningSocket = regexp.MustCompile(`: ([0-9A-F]{8}|[0-9A-F]{32}):([0-9A-F]{4}) 0+:0000 0A `)

func exposed(table string, ports map[uint16]int) (problems []string) {
	for _, found := range listeningSocket.FindAllStringSubmatch(table, -1) {
		ip, _ := hex.DecodeString(found[1])
		for word := range slices.Chunk(ip, 4) {
			binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
		}
		host, _ := netip.AddrFromSlice(ip)
		if port, _ := strconv.ParseUint(found[2], 16, 16); ports[uint16(port)] > 0 && !host.IsLoopback() {
			problems = append(problems, fmt.Sprintf("the application listens on %s, where writes pass no guard: bind it to a loopback address",
				netip.AddrPortFrom(host, uint16(port))))
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}

func (in *inbound) gauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_sidecar_exposed_ports", Help: "Addresses at which other machines can reach the application without its guard.",
	}, func() float64 { return float64(len(in.exposures())) })
}
