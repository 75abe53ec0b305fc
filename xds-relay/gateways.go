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
}

func (w *gatewayWatch) look(r *Relay) load.GatewayReport {
	settings := map[string]load.GatewayTLS{}
	var revoked []string
	r.pipeline.catalog.Read(func(c *catalog.Catalog) {
		for cluster, tls := range c.GatewayTLS() {
			settings[cluster] = load.GatewayTLS{Mode: string(tls.Mode), Identity: tls.Identity}
		}
		revoked = c.Revoked()
	})
	if len(settings) == 0 {
		*w = gatewayWatch{}
		return load.GatewayReport{}
	}
	own := settings[r.config.Cluster].Identity
	report, current := judgeCallers(r.xds.Callers(w.flushed), "spiffe://"+r.identity.ID().TrustDomain+"/"+own)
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
func judgeCallers(callers []serve.Caller, identity string) (report load.GatewayReport, current bool) {
	behind, gatewayBehind := 0, false
	for _, c := range callers {
		class, _, _ := strings.Cut(c.View, " ")
		name, gateway := fmt.Sprintf("%.128q", c.Node), class == render.ClassNetworkGateway.String()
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
