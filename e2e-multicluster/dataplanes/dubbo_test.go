//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"testing"
)

// envoyRefusal is what a Dubbo caller gets for a call that Envoy refuses: an error without a message.
const envoyRefusal = "RemotingException:$"

func TestDubboCallsThroughEnvoyFollowEndpointsAndShards(t *testing.T) {
	folder := executable(t, "PENTAD_RPC")
	e := startEstate(t)
	e.declareUnits(shardedRPC)
	p := e.startPeers(folder, "dubbo")
	for protocol := range protocols {
		e.beginCalling(e.dubboProxy(protocol, p))
	}
	e.replace()
	e.settle("an instance was replaced", 0)

	// A switchover takes half a minute in a new estate, so only the test of MOSN has one. These freezes come from golden files.
	for _, name := range []string{"envoy-dubbo", "envoy-scattered"} {
		relay := serveGoldenAt(t, name+".yaml", func(string) string { return fmt.Sprint(p.host, ":", p.serve(e.units["rz01"])["dubbo"]) })
		free := freeAddresses(t, 3)
		config := e.printBootstrap("envoy", name, "--relay", relay, "--single-relay", "--listen", free[0], "--admin", free[1],
			"--dubbo", portTo(free[2], "orders", "rpc"))
		e.proxies = append(e.proxies, startEnvoy(t, name, free[0], free[1], "delta", config))
		e.planes = []dataPlane{p.plane(name, "dubbo", free[2], envoyRefusal)}
		e.expect("orders", "25", "rz01")
		e.expect("orders", "24", refusedCall)
	}

	for _, proxy := range e.proxies {
		if rejected := proxy.rejected(); len(rejected) > 0 {
			t.Errorf("%s rejected %v", proxy.name, rejected)
		}
	}
}

// dubboProxy starts an Envoy for a form of xDS, checks its routes to shardedRPCService, and returns a caller for rpcService.
func (e *estate) dubboProxy(protocol string, p *peers) *caller {
	e.Helper()
	name, free := "Envoy with "+protocol, freeAddresses(e.T, 4)
	config := e.printBootstrap("envoy", name, append(e.directly(e.site.Relays(center)...), "--secrets", e.TempDir(),
		"--listen", free[0], "--admin", free[1],
		"--dubbo", portTo(free[2], rpcService, "dubbo"), "--dubbo", portTo(free[3], shardedRPCService, "dubbo"))...)
	e.proxies = append(e.proxies, startEnvoy(e.T, name, free[0], free[1], protocol, config))
	e.planes = append(e.planes, p.plane(name, "dubbo", free[3], envoyRefusal))
	e.expect(shardedRPCService, "4", "rz01")
	e.expect(shardedRPCService, "5", "rz02")
	p.refusesBadShards("dubbo", free[3], envoyRefusal)
	return p.caller(name, "dubbo", free[2])
}
