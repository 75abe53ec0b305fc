//go:build linux && e2e && mosn

package dataplanes

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

func TestMOSNCallsGoOnWhileThePartsAroundItChangeAndDie(t *testing.T) {
	folder := executable(t, "PENTAD_RPC")
	e := startEstate(t)
	defer e.logTable()
	processes := e.site.Supervisor()
	e.declareUnits(shardedRPC)
	p := e.startPeers(folder, "dubbo", "bolt")
	e.dubboProxy("delta", p) // for the switchovers
	socket, restart := e.sidecar()
	e.mosn("MOSN beside a sidecar", p, "--sidecar", socket)
	e.settle("everything started", 0)

	for range 3 {
		e.replace()
	}
	e.moveShard(1)
	e.settle("instances were replaced, and a shard moved", 0)

	for _, relay := range processes.Names(dev.RoleRelay) {
		processes.Kill(relay)
		e.replace()
		e.startAgain(relay)
	}
	e.settle("each relay was killed once", 0)

	// This one starts only now: it picks relays at random, so it may try a dead one for any length of time.
	e.mosn("MOSN with a certificate", p, e.directly(e.site.Relays(center)...)...)
	e.moveShard(2)
	processes.Kill(processes.Names(dev.RoleServer)...)
	for _, relay := range processes.Names(dev.RoleRelay) {
		processes.Stop(relay)
		e.must(processes.Start(relay))
	}
	e.replace()
	e.settle("relays were restarted without a server", 0)

	dead := e.add()
	p.serve(dead)
	dead.stop()
	e.replace()
	e.settle("an instance refused connections", 0)

	processes.Kill(processes.Names(dev.RoleRelay)...)
	restart()
	e.mosn("MOSN without a relay", p, "--sidecar", socket)
	e.settle("MOSN and the sidecar started without a relay", 0)
}

// mosn starts a MOSN with the configuration that the command line prints for the flags, and callers for every protocol.
func (e *estate) mosn(name string, p *peers, flags ...string) {
	e.Helper()
	free := freeAddresses(e.T, 11)
	host, _, _ := net.SplitHostPort(free[0])
	flags = append(flags, "--host", host, "--admin", free[0])
	open := func(flag, service, port string) string {
		free = free[1:]
		flags = append(flags, flag, portTo(free[0], service, port))
		return free[0]
	}
	http1, http2, rpc, tcp := open("--http", service, "http1"), open("--http", service, "http2"), open("--http", service, "grpc"), open("--tcp", service, "tcp")
	dubbo, bolt := open("--plain-dubbo", rpcService, "dubbo"), open("--bolt", rpcService, "bolt")
	shardedGRPC, shardedBolt := open("--http", shardedService, "grpc"), open("--bolt", shardedRPCService, "bolt")
	shardedDubbo := []string{open("--dubbo", shardedRPCService, "dubbo"), open("--dubbo", shardedRPCService, "dubbo")}
	startMOSN(e.T, e.printBootstrap("mosn", name, flags...))

	for i, address := range []string{http1, http2, rpc, tcp} { // in the order of callers
		e.beginCalling(callers(e.T, name, address, address)[i])
	}
	e.beginCalling(p.caller(name, "dubbo", dubbo))
	e.beginCalling(p.caller(name, "bolt", bolt))
	e.must(passesGRPC(e.ctx, rpc))

	check := grpcCall(e.T, shardedGRPC)
	e.planes = append(e.planes, dataPlane{name + ", gRPC", func(ctx context.Context, service, shard string) (string, error) {
		answer, err := check(ctx, service, shard)
		if status.Code(err) == codes.Unknown { // MOSN can't send a status of gRPC
			err = status.Error(codes.FailedPrecondition, err.Error())
		}
		return answer, err
	}}, p.plane(name, "bolt", shardedBolt, "exception: UNKNOWN"), p.plane(name, "dubbo", shardedDubbo[0], "409 status"), p.plane(name, "dubbo", shardedDubbo[1], "409 status"))
	e.expect(shardedService, "9", "rz02")
	p.refusesBadShards("dubbo", shardedDubbo[0], "400 status")
	p.refusesBadShards("bolt", shardedBolt, "exception: UNKNOWN")
}

// Watch sends one message, and keeps the stream open.
func (health) Watch(_ *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	err := stream.Send(&healthpb.HealthCheckResponse{})
	<-stream.Context().Done()
	return err
}

// passesGRPC checks that the error of a server arrives, and a message of a stream that doesn't end.
func passesGRPC(ctx context.Context, address string) error {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client := healthpb.NewHealthClient(conn)
	if _, err := client.List(ctx, &healthpb.HealthListRequest{}); status.Code(err) != codes.Unimplemented {
		return fmt.Errorf("a method that the server lacks: got %v, want Unimplemented", err)
	}
	stream, err := client.Watch(ctx, &healthpb.HealthCheckRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

func TestMOSNUsesTheNearestTierByWeightAndLimitsCalls(t *testing.T) {
	address := goldenMOSN(t, "mosn-tiers.yaml", "grpc")
	until(t, "a call that hangs is ended", func() error { return request{path: "/hang", status: 504}.check(address) })
	call, got := httpCall(t, address, "orders", false), map[string]int{}
	for range 500 {
		answer, err := call(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got[answer]++
	}
	if light, heavy := got["127.2.0.1 HTTP/1.1"], got["127.2.0.2 HTTP/1.1"]; light+heavy != 500 || light < 50 || light > 175 {
		t.Errorf("got %v, want about 100 calls at 127.2.0.1 and 400 at 127.2.0.2", got)
	}
}

func TestMOSNFollowsACutover(t *testing.T) {
	address := goldenMOSN(t, "cutover-mosn.yaml", "grpc")
	until(t, "MOSN has the service", func() error { return request{path: "/", status: 200}.check(address) })
	call, got := httpCall(t, address, "orders", false), map[string]int{}
	for range 1000 {
		answer, err := call(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got[answer]++
	}
	outside := 1000 - got["127.1.0.1 HTTP/1.1"]
	if t.Log(got); outside < 10 || outside > 50 {
		t.Errorf("got %d calls outside the registry, want about 23", outside)
	}
}

func TestMOSNRoutesHTTPRequestsByShard(t *testing.T) {
	addresses := []string{goldenMOSN(t, "mosn-units.yaml", "rpc"), goldenMOSN(t, "mosn-scattered.yaml", "rpc")}
	shard := func(value string) map[string]string { return map[string]string{"x-pentad-shard": value} }
	for _, call := range []request{
		{path: "/create", headers: shard("25"), status: 200},
		{path: "/create", headers: shard("24"), status: 409},
		{path: "/shop.Catalog/List", headers: shard("24"), status: 200}, // a read
		{path: "/orders/7?full", headers: shard("24"), status: 200},
		{path: "/orders/7/cancel", headers: shard("24"), status: 409},
		{path: "/create", headers: shard("100"), status: 400},
		{path: "/create", status: 400},
		{path: "/create", headers: map[string]string{"x-pentad-cell": "rz01.hz-a"}, status: 200},
	} {
		for _, address := range addresses {
			until(t, fmt.Sprintf("request %v", call), func() error { return call.check(address) })
		}
	}
}

// goldenMOSN starts a MOSN that gets a golden file of package render, and returns its address for a port of the service orders.
func goldenMOSN(t *testing.T, file, port string) string {
	t.Helper()
	free := freeAddresses(t, 2)
	host, _, _ := net.SplitHostPort(free[0])
	config, err := bootstrap.MOSN(bootstrap.MOSNConfig{
		Config: bootstrap.Config{Node: "test", Region: "hangzhou", Center: center, Relays: []string{serveGolden(t, file)}, SingleRelay: true},
		Host:   host, Admin: free[0], HTTP: []string{portTo(free[1], "orders", port)},
	})
	if err != nil {
		t.Fatal(err)
	}
	startMOSN(t, config)
	return free[1]
}

// startMOSN runs MOSN until the test ends.
func startMOSN(t testing.TB, config []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mosn.json")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	cmd := exec.Command(executable(t, "PENTAD_MOSN"), "start", "-c", file, "-f", "XdsMtlsEnable=true")
	cmd.Stdout, cmd.Stderr = &log, &log
	ended, err := launch(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		if t.Failed() {
			t.Logf("the log of MOSN ends with:\n%s", log.String()[max(0, log.Len()-4000):])
		}
	})
}
