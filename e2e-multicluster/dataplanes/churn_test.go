//go:build linux && e2e

package dataplanes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"

	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/dev"
)

// All data planes call at once: an Envoy for each form of xDS, over every protocol, and the gRPC library of each language. All the time,
// each Envoy rejects one of its listeners.
func TestCallsOfEveryDataPlaneGoOnWhileThePartsAroundItChangeAndDie(t *testing.T) {
	packages := executable(t, "PENTAD_GRPC")
	e := startEstate(t)
	defer e.logTable()
	processes := e.site.Supervisor()
	e.declareUnits()
	for protocol := range protocols {
		e.proxy(protocol)
	}
	e.startProgram("Go", e.command("Go", packages), e.directly(e.site.Relays(center)...)...)
	python := e.command("Python", packages)
	e.startProgram("Python without a sidecar", python, e.directly(e.hostOfRelays(python))...)
	socket, restartSidecar := e.sidecar()
	besideSidecar := []struct{ language, address string }{{"Java", e.loopback}, {"Node", socket}, {"Python", socket}, {"Python of Debian", socket}}
	for _, p := range besideSidecar {
		e.program(p.language, packages, p.address)
	}
	e.settle("everything started", 0)

	for range 3 {
		e.replace()
	}
	e.settle("instances were replaced", 0)

	// A service appears after its first call, and disappears.
	const late = "returns.shop"
	for _, want := range []codes.Code{codes.Unavailable, codes.OK, codes.Unavailable} {
		e.services = []string{service}
		get := request{host: late, status: 503, answer: "no cluster exports"}
		if want == codes.OK {
			e.services, get = append(e.services, late), request{host: late, status: 200, answer: "checkout-"}
		}
		e.register()
		for _, proxy := range e.proxies {
			until(t, fmt.Sprintf("%s: request %v", proxy.name, get), func() error { return get.check(proxy.egress) })
		}
		e.expect(late, "0", want.String())
	}
	e.settle("another service came and went", 0)

	for shard, want := range map[string]string{"0": "rz01", "4": "rz01", "5": "rz02", "9": "rz02", "10": refusedCall, "none": refusedCall} {
		e.expect(shardedService, shard, want)
	}
	e.moveShard(4)
	e.settle("a shard was frozen and moved", 0)

	// Only the other relay knows the new instance. The Envoys connect to it with their new certificate.
	e.renewCertificate()
	for _, relay := range processes.Names(dev.RoleRelay) {
		processes.Kill(relay)
		e.replace()
		e.startAgain(relay)
	}
	e.settle("each relay was killed once", 0)

	until(t, "the relay that was killed last has the present owners", func() error {
		if first, last := e.renderedBy(1), e.renderedBy(2); first != last {
			return fmt.Errorf("it has revision %d, and the other %d", last, first)
		}
		return nil
	})
	processes.Kill(processes.Names(dev.RoleServer)...)
	for _, relay := range processes.Names(dev.RoleRelay) {
		processes.Stop(relay) // a killed one would begin with endpoints that are up to five seconds old
		e.must(processes.Start(relay))
	}
	e.replace()
	e.settle("relays were restarted without a server", 0)

	processes.Kill(processes.Names(dev.RoleRelay)...)
	restartSidecar()
	for _, p := range besideSidecar {
		e.startProgram(p.language+", started late", e.command(p.language, packages), "--sidecar", p.address)
	}
	e.expect(shardedService, "4", "rz02")
	e.settle("programs and the sidecar started without a relay", 0)

	// The calls that the instance was answering are lost. No other call is.
	e.instances[0].stop()
	e.settle("an instance died", 1)

	for _, proxy := range e.proxies {
		rejected := proxy.rejected()
		if len(rejected) != 1 || rejected["listener_manager.lds.update_rejected"] == 0 {
			t.Errorf("%s rejected %v, want only a listener", proxy.name, rejected)
		}
	}
	var logs []byte
	for _, relay := range processes.Names(dev.RoleRelay) {
		log, err := os.ReadFile(e.path("logs", relay+".log"))
		e.must(err)
		logs = append(logs, log...)
	}
	if !bytes.Contains(logs, []byte("Address already in use")) {
		t.Error("no relay's log says why an Envoy rejected its listener")
	}
}

// renderedBy returns the revision of the intent that a relay serves.
func (e *estate) renderedBy(relay int) uint64 {
	e.Helper()
	response, err := http.Get("http://" + e.site.Admin(dev.RelayName(center, relay)) + "/status")
	e.must(err)
	defer response.Body.Close()
	var status struct{ Rendered uint64 }
	e.must(json.NewDecoder(response.Body).Decode(&status))
	return status.Rendered
}
