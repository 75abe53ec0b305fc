package relay

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/identity"
)

// plainCallLasts is how long a relay reports a call.
const plainCallLasts = 30 * time.Second

// plainCalls remembers calls that reached network gateways without a certificate. Only gateways can tell: a gRPC program without the xDS
// credentials acknowledges its TLS settings, and ignores them.
type plainCalls struct {
	mu sync.Mutex
	// shown stays while its caller goes on, because each new text of a condition is an entry in the Raft log.
	shown, last plainCall
}

type plainCall struct {
	text  string
	until time.Time
}

func (p *plainCalls) note(text string, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = plainCall{text, now.Add(plainCallLasts)}
	if text == p.shown.text {
		p.shown = p.last
	}
}

// recent describes a recent call, or returns an empty string.
func (p *plainCalls) recent(now time.Time) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.After(p.last.until) {
		return ""
	}
	if now.After(p.shown.until) {
		p.shown = p.last
	}
	return p.shown.text
}

// onlyGateways implements lrs.GatewayLog.Authorize.
func (r *Relay) onlyGateways(ctx context.Context) error {
	var want string
	r.pipeline.catalog.Read(func(c *catalog.Catalog) { want = c.GatewayTLS()[r.config.Cluster].Identity })
	if caller, err := identity.Caller(ctx); err != nil || "workload/"+caller.Name != want {
		return status.Errorf(codes.PermissionDenied, "only spec.gatewayTLS.identity of cluster %s may send access logs", r.config.Cluster)
	}
	return nil
}

// notePlainCall implements lrs.GatewayLog.Add. It ignores requests that name no service, as port scanners send them.
func (r *Relay) notePlainCall(from netip.Addr, service string) {
	var known bool
	r.pipeline.catalog.Read(func(c *catalog.Catalog) { _, known = c.Service(service) })
	if known {
		r.plainCalls.note(fmt.Sprintf("%s called %s without a certificate in the last %s: give that caller one, and in gRPC the xDS credentials",
			from, service, plainCallLasts), time.Now())
	}
}
