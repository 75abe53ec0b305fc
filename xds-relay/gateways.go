package relay

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// maxNamed limits the unfit gateways, and the callers without a certificate, in a report.
const maxNamed = 3

// A relay sees a gateway's certificate only in a handshake. So it disconnects the gateway recheckBefore the expiry, to learn of a renewal.
// The gateway counts as present for returnsWithin. No later recheck is safe: with an expired certificate, the gateway could not return, and
// would not learn that TLS is switched off.
const recheckBefore, returnsWithin = 30 * time.Second, 10 * time.Second

func isNetworkGateway(c serve.Caller) bool {
	return strings.HasPrefix(c.View, render.ClassNetworkGateway.String())
}

func needsRecheck(c serve.Caller, now time.Time) bool {
	from := c.Expires.Add(-recheckBefore)
	return isNetworkGateway(c) && c.Since.Before(from) && now.After(from) && c.Expires.Sub(now) > returnsWithin
}

func isUsersGateway(c serve.Caller) bool {
	class, _, _ := strings.Cut(c.View, " ")
	return class == render.ClassGateway.String()
}

// certified reports whether a data plane has a certificate, according to its bootstrap or its sidecar.
func certified(n serve.Node) bool {
	_, _, _, files := render.CertificateFiles(n.Metadata)
	switch n.Agent {
	case render.ClassEnvoy.String(), render.ClassGateway.String(), render.ClassNetworkGateway.String():
		return files || slices.Contains(n.Features, render.FeatureCertificate)
	}
	return !slices.Contains(n.Features, render.FeatureNoCertificate) // without a sidecar, gRPC has shown its certificate to the relay
}

// gatewayWatch finds out when data planes have got a change of spec.gatewayTLS.
type gatewayWatch struct {
	// awaited has the settings at the previous look, which passed all changes to the streams at flushed.
	awaited, delivered map[string]load.GatewayTLS
	flushed            time.Time
	// returning has the gateways that recheck has disconnected, and when.
	returning map[serve.Caller]time.Time
}

// recheck disconnects the gateways whose certificates are about to expire. It returns the callers, with the gateways that may be reconnecting.
func (w *gatewayWatch) recheck(callers []serve.Caller, now time.Time) []serve.Caller {
	if w.returning == nil {
		w.returning = map[serve.Caller]time.Time{}
	}
	maps.DeleteFunc(w.returning, func(_ serve.Caller, since time.Time) bool { return now.Sub(since) > returnsWithin })
	for _, c := range callers {
		if needsRecheck(c, now) {
			c.Disconnect()
			c.Behind = true // it acknowledges nothing meanwhile
			w.returning[c] = now
		}
	}
	return slices.AppendSeq(callers, maps.Keys(w.returning))
}

func (w *gatewayWatch) look(r *Relay) load.GatewayReport {
	settings := map[string]load.GatewayTLS{}
	var revoked []string
	var hasGateways bool
	r.pipeline.catalog.Read(func(c *catalog.Catalog) {
		for cluster, tls := range c.GatewayTLS() {
			settings[cluster] = load.GatewayTLS{Mode: string(tls.Mode), Identity: tls.Identity}
		}
		revoked, hasGateways = c.Revoked(), c.HasGateways(r.config.Cluster)
	})

	callers := r.xds.Callers(w.flushed)
	noUsersGateway := !slices.ContainsFunc(callers, isUsersGateway)
	if len(settings) == 0 && !hasGateways {
		*w = gatewayWatch{}
		return load.GatewayReport{NoUsersGateway: noUsersGateway}
	}
	own, now := settings[r.config.Cluster].Identity, time.Now()
	report, current := judgeCallers(w.recheck(callers, now), "spiffe://"+r.identity.ID().TrustDomain+"/"+own, now)
	report.Counted, report.PlainCall, report.NoUsersGateway = true, r.plainCalls.recent(now), noUsersGateway
	if slices.Contains(revoked, own) {
		report.Unfit = []string{own + " is revoked: give the gateways another identity"}
	}
	if current && maps.Equal(settings, w.awaited) {
		w.delivered = settings
	}
	w.awaited, w.flushed, report.Delivered = settings, r.xds.Flush(), w.delivered
	return report
}

// judgeCallers sorts data planes into a report. Network gateways must have the SPIFFE ID identity. current says that all of them, and nearly
// all other data planes, have acknowledged their resources.
func judgeCallers(callers []serve.Caller, identity string, now time.Time) (report load.GatewayReport, current bool) {
	behind, gatewayBehind := 0, false
	for _, c := range callers {
		class, _, _ := strings.Cut(c.View, " ")
		name, gateway := fmt.Sprintf("%.128q", c.Node), isNetworkGateway(c)
		if c.Behind {
			behind, gatewayBehind = behind+1, gatewayBehind || gateway
		}
		switch {
		case !gateway:
			if !c.Certified && class != render.ClassMOSN.String() { // MOSN uses no gateways
				report.Uncertified = append(report.Uncertified, name)
			}
		case !c.Certified:
			report.Unfit = append(report.Unfit, "gateway "+name+" has no known certificate: print its bootstrap again with --cert, or upgrade its sidecar")
		case c.Identity != identity:
			report.Unfit = append(report.Unfit, fmt.Sprintf("gateway %s is %.600s: give it the certificate of spec.gatewayTLS.identity", name, c.Identity))
		case !c.Expires.IsZero() && now.After(c.Expires):
			report.Unfit = append(report.Unfit, fmt.Sprintf("gateway %s connected with a certificate that expired at %s: "+
				"renew it, and restart the gateway, or its sidecar if it has one", name, c.Expires.UTC().Format(time.RFC3339)))
		case c.Refuses:
			report.Unfit = append(report.Unfit, "gateway "+name+" rejects its configuration: see `pentad relay clients`")
		default:
			report.Gateways = append(report.Gateways, name)
		}
	}
	first := func(all []string, most int) []string {
		all = slices.Compact(slices.Sorted(slices.Values(all)))
		return all[:min(len(all), most)]
	}
	report.Gateways = first(report.Gateways, v1alpha1.MaxGateways)
	report.Unfit, report.Uncertified = first(report.Unfit, maxNamed), first(report.Uncertified, maxNamed)
	return report, !gatewayBehind && 100*behind <= behindPercent*len(callers)
}
