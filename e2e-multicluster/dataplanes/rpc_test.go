//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/v1alpha1"
)

// These services speak Dubbo and Bolt. Their instances come and go with those of service and shardedService, and have the same names.
const rpcService, shardedRPCService = "orders.shop", "wallets.shop"

var shardedRPC = v1alpha1.ServiceBinding{Name: shardedRPCService, Reads: manyReads}

// namePrefix turns a loopback address into a host name. If a host begins with 127, Dubbo's servers listen at every address, and its callers
// connect to the machine's own address.
const namePrefix = "at-"

// peers is the Java program in testdata/rpc, which has all servers and callers of Dubbo and SOFARPC.
type peers struct {
	e         *estate
	protocols []string
	host      string
	free      []string // addresses for servers
	served    map[*instance]map[string]int

	mu       sync.Mutex
	commands io.Writer
	answers  *bufio.Reader
}

// startPeers starts the program from the folder that tools/rpc.sh prints, and registers the services with a port for each protocol.
func (e *estate) startPeers(folder string, protocols ...string) *peers {
	e.Helper()
	p := &peers{e: e, protocols: protocols, free: freeAddresses(e.T, 50), served: map[*instance]map[string]int{}}
	p.host, _, _ = net.SplitHostPort(p.free[0])
	// The libraries write into the home folder, look up the machine's name, and try its other addresses.
	home := e.TempDir()
	machine, err := os.Hostname()
	e.must(err)
	names := filepath.Join(home, "hosts")
	text := fmt.Appendln(nil, "127.0.0.1 localhost", machine)
	for n := range 256 { // the hosts of freeAddresses
		host := fmt.Sprint(p.host[:strings.LastIndexByte(p.host, '.')+1], n)
		text = fmt.Appendln(text, host, namePrefix+host)
	}
	e.must(os.WriteFile(names, text, 0o600))
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home="+home, "-Djdk.net.hosts.file="+names,
		"-Ddubbo.network.interface.ignored=.*", "-Ddubbo.service.shutdown.wait=10", "-cp", folder+"/*:"+folder, "shop.Peers")
	p.commands, p.answers = e.converse("peers", cmd)
	e.more = p.services
	e.register()
	return p
}

// do runs one command.
func (p *peers) do(verb, protocol, address string, words ...string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := fmt.Fprintln(p.commands, verb, protocol, namePrefix+address, strings.Join(words, " ")); err != nil {
		return "", err
	}
	line, err := p.answers.ReadString('\n')
	if answer, ok := strings.CutPrefix(line, "ok "); ok || err != nil {
		return strings.TrimSpace(answer), err
	}
	return "", errors.New(strings.TrimSpace(line))
}

// services returns the entries for the registry file.
func (p *peers) services() []object {
	var ports, plain, sharded []object
	for i, protocol := range p.protocols {
		ports = append(ports, object{"name": protocol, "port": 20880 + i})
	}
	for _, in := range p.e.instances {
		plain = append(plain, object{"name": in.name, "address": p.host, "ports": p.serve(in)})
	}
	for unit, in := range p.e.units {
		sharded = append(sharded, object{"name": in.name, "unit": unit, "address": p.host, "ports": p.serve(in)})
	}
	return []object{{"name": rpcService, "ports": ports, "instances": plain}, {"name": shardedRPCService, "ports": ports, "instances": sharded}}
}

// serve returns the ports of the servers for an instance. The first call starts them, and they stop with the instance.
func (p *peers) serve(in *instance) map[string]int {
	if p.served[in] != nil {
		return p.served[in]
	}
	p.served[in] = map[string]int{}
	for _, protocol := range p.protocols {
		address := p.free[0]
		p.free = p.free[1:]
		p.served[in][protocol] = int(netip.MustParseAddrPort(address).Port())
		_, err := p.do("serve", protocol, address, in.name)
		p.e.must(err)
		in.stops = append(in.stops, sync.OnceFunc(func() { _, _ = p.do("stop", protocol, address) }))
	}
	return p.served[in]
}

// caller calls rpcService at a port of a proxy.
func (p *peers) caller(proxy, protocol, address string) *caller {
	return &caller{name: proxy + ", " + protocol, call: func(context.Context) (string, error) { return p.do("call", protocol, address, "create") }}
}

// plane writes to shardedRPCService at a port of a proxy. A write counts as refusedCall if its error matches the expression, and its shard can
// still be read.
func (p *peers) plane(proxy, protocol, address, frozen string) dataPlane {
	return dataPlane{proxy + ", " + protocol, func(_ context.Context, _, shard string) (string, error) {
		answer, err := p.do("call", protocol, address, "create", shard)
		if !failsWith(err, frozen) {
			return answer, err
		}
		if _, err := p.do("call", protocol, address, "get", shard); err != nil {
			return "", fmt.Errorf("a read: %w", err)
		}
		return "", status.Error(codes.FailedPrecondition, err.Error())
	}}
}

// refusesBadShards checks that calls to shardedRPCService without a valid shard fail with an error that matches the expression.
func (p *peers) refusesBadShards(protocol, address, want string) {
	p.e.Helper()
	for _, shard := range []string{"", "10", "07", "-1"} {
		for _, method := range []string{"get", "create"} {
			if answer, err := p.do("call", protocol, address, method, shard); !failsWith(err, want) {
				p.e.Errorf("%s: %s with shard %q: got %q (%v), want an error with %q", protocol, method, shard, answer, err, want)
			}
		}
	}
}

func failsWith(err error, expression string) bool {
	return err != nil && regexp.MustCompile(expression).MatchString(err.Error())
}

// portTo returns the value of a flag that leads an address of a proxy to a port of a service.
func portTo(address, service, port string) string {
	return address[strings.LastIndexByte(address, ':')+1:] + "=" + service + ":" + port
}
