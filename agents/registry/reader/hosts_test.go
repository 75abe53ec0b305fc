package reader_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/process/outbound"
)

// zone has the numbers of the instances whose addresses each name has. A nil zone doesn't answer.
type zone map[string][]int

// resolver is DNS in simulated time.
type resolver struct {
	zone    atomic.Pointer[zone]
	lookups atomic.Int32
}

func (h *harness) resolveWith(z zone) *resolver {
	r := &resolver{}
	r.zone.Store(&z)
	h.cfg.Spec.Import.ResolveHostNames, h.cfg.Allow = true, outbound.AllowList{netip.MustParsePrefix("127.1.0.0/23")}
	h.cfg.Lookup = func(_ context.Context, _, name string) (found []netip.Addr, _ error) {
		r.lookups.Add(1)
		z := *r.zone.Load()
		if z[name] == nil {
			return nil, &net.DNSError{IsNotFound: z != nil, IsTimeout: z == nil}
		}
		for _, i := range instances(z[name]...) {
			found = append(found, netip.MustParseAddr(i.Host))
		}
		return found, nil
	}
	return r
}

// change replaces the zone, and waits until each name has been looked up twice.
func (r *resolver) change(z zone) {
	r.zone.Store(&z)
	time.Sleep(2 * time.Minute)
}

func at(host string) registry.Instance { return registry.Instance{ID: host, Host: host, Port: 9000} }

func hostNames(h *harness) {
	h.cfg.Spec.Import.Clusters[0].Networks = []string{"127.1.0.0/24", "127.1.4.0/24"}
	dns := h.resolveWith(zone{"a.test": {1, 2, 300}, "not-allowed.test": {1000}})
	h.begin(services{"orders": {at("a.test"), at("b.test"), at("not-allowed.test"), at("10.1")}})
	h.want("orders", 1, 2)
	for _, want := range []string{`"b.test" has no address: DNS doesn't know it`, "only loopback", `"10.1" must be an IP address or a DNS name`} {
		got := fmt.Sprint(h.reader.Status().Examples)
		h.expect(strings.Contains(got, want), "got %s, want %s", got, want)
	}
	h.out.Put("pay", at("a.test"))
	dns.change(zone{"a.test": {3}, "b.test": {4}})
	h.want("orders", 3, 4)
	h.want("pay", 3)
	h.out.Delete("orders", "a.test")
	dns.change(zone{"a.test": {5}})
	h.want("orders")
	h.want("pay", 5)

	h.client.locked(func() { h.client.truth = services{"pay": {at("a.test")}} })
	h.out.Whole(nil, true)
	time.Sleep(10 * time.Minute)
	h.want("pay", 5) // a second server still has the instance
	h.client.locked(func() { h.client.truth = nil })
	time.Sleep(5 * time.Minute)
	h.want("pay")
	before := dns.lookups.Load()
	time.Sleep(time.Hour)
	h.expect(dns.lookups.Load() == before, "names without an instance are still looked up")
}

func silentDNS(h *harness) {
	dns, all := h.resolveWith(zone{"a.test": {1}}), services{"orders": {at("a.test"), instance(2)}}
	h.begin(all)
	dns.change(nil)
	h.wantProblem(false, `"a.test", so their last addresses stay`)
	dns.change(zone{"a.test": {1}})
	h.wantProblem(false, "")
	dns.change(nil)
	h.begin(all)
	dns.change(zone{"a.test": {1}})
	h.stop()
	h.sink = forgetful{h.feed}
	h.begin(all)
	h.want("orders", 1, 2)
	h.expect(len(h.feed.Removals()) == 0, "got the removals %v", h.feed.Removals())
}
