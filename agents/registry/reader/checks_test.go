package reader_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/outbound"
)

func TestHealthChecksFindADeadInstanceThatTheRegistryKeeps(t *testing.T) {
	at := netip.MustParseAddrPort(loopback.Address(t))
	listener := loopback.Listen(t, at.String())
	h := &harness{t: t, cfg: config(), feed: &conformance.Recorder{}, stop: func() {}}
	h.sink, h.cfg.Pace, h.cfg.Spec.Import.HealthChecks = h.feed, 100, true
	h.cfg.Allow = outbound.AllowList{netip.PrefixFrom(at.Addr(), 32)}
	h.start()
	defer h.stop()
	refused := instance(1) // on loopback too, but not allowed
	(<-h.client.watches).Whole(services{"orders": {{ID: "a", Host: at.Addr().String(), Port: int(at.Port())}, refused}}, true)
	state := func(i string) modelpb.EndpointState { return h.feed.Endpoints("orders.default")[i].GetState() }
	await := func(want modelpb.EndpointState) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); h.feed.Replaced() == 0 || state(at.String()) != want; time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("got %s, want %s", state(at.String()), want)
			}
		}
	}
	await(modelpb.EndpointState_ENDPOINT_STATE_READY)
	_ = listener.Close()
	await(unhealthy)
	listener = loopback.Listen(t, at.String())
	defer listener.Close()
	await(modelpb.EndpointState_ENDPOINT_STATE_READY)
	if got := h.reader.Status(); got.Unchecked != 1 || !strings.Contains(got.Mismatch, "get no check") || state(conformance.Address(refused)) == unhealthy {
		t.Errorf("got %+v, want the refused address to stay without a check", got)
	}
}
