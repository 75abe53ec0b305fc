package survey

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
)

// Gateways has what relays report about TLS between networks, by the relays' cluster.
type Gateways map[string][]load.GatewayReport

// NewGateways groups the reports of relays.
func NewGateways(reports []load.GatewayReport) Gateways {
	g := Gateways{}
	for _, r := range reports {
		cluster, _, _ := strings.Cut(r.Relay, "/")
		g[cluster] = append(g[cluster], r)
	}
	return g
}

// Troubles returns why not every call through the gateways of a cluster is known to work with mutual TLS. The cluster must have
// spec.gatewayTLS.
func (g Gateways) Troubles(lookup v1alpha1.Lookup, c *v1alpha1.Cluster) (reason string, troubles []string) {
	want := load.GatewayTLS{Mode: string(c.Spec.GatewayTLS.Mode), Identity: c.Spec.GatewayTLS.Identity}
	var unfit, unknown, gateways []string
	for other := range lookup.Clusters() {
		own := other.Name == c.Name
		if !own && other.Spec.Network == c.Spec.Network {
			continue
		}
		if len(g[other.Name]) == 0 {
			unknown = append(unknown, "no relay of cluster "+other.Name+" reports, so its relays may be old, stopped or cut off: see `pentad status`")
		}
		for _, r := range g[other.Name] {
			switch {
			case r.Delivered[c.Name] != want:
				unknown = append(unknown, fmt.Sprintf("relay %s has not confirmed mode %s: see `pentad status` and `pentad relay clients`", r.Relay, want.Mode))
			case own:
				gateways, unfit = append(gateways, r.Gateways...), append(unfit, r.Unfit...)
				if r.PlainCall != "" && c.Spec.GatewayTLS.Mode != v1alpha1.GatewayTLSAccept {
					unfit = append(unfit, r.PlainCall)
				}
			case len(r.Uncertified) > 0:
				unfit = append(unfit, fmt.Sprintf("callers at relay %s have no known certificate, such as %s: "+
					"print their bootstraps again with --cert, or upgrade their sidecars", r.Relay, strings.Join(r.Uncertified, ", ")))
			}
		}
	}
	slices.Sort(gateways)
	if got, need := len(slices.Compact(gateways)), leastGateways(c); got < need {
		unknown = append(unknown, fmt.Sprintf("%d of %d gateways have confirmed mode %s: check that each runs with its own --node and reaches a relay",
			got, need, want.Mode))
	}
	switch {
	case len(unfit) > 0:
		return v1alpha1.ReasonTLSUnsupported, append(unfit, unknown...)
	case len(unknown) > 0:
		return v1alpha1.ReasonTLSUnconfirmed, unknown
	case c.Spec.GatewayTLS.Mode != v1alpha1.GatewayTLSRequire:
		return v1alpha1.ReasonTLSOptional, []string{fmt.Sprintf("mode %s is in force: the gateways still take calls without a certificate", want.Mode)}
	}
	return "", nil
}

// Faults returns, by cluster, why calls from other networks may fail at its gateways.
func (g Gateways) Faults(lookup v1alpha1.Lookup) map[string]string {
	faults, networks := map[string]string{}, map[string]bool{}
	for c := range lookup.Clusters() {
		networks[c.Spec.Network] = true
		reports := g[c.Name]
		if len(c.Spec.Gateways) == 0 || len(reports) == 0 {
			continue
		}
		var unfit []string
		absent := true
		for _, r := range reports {
			unfit = append(unfit, r.Unfit...)
			absent = absent && r.Counted && len(r.Gateways)+len(r.Unfit) == 0
		}
		if tls := c.Spec.GatewayTLS; len(unfit) > 0 && tls != nil && tls.Mode != v1alpha1.GatewayTLSAccept {
			faults[c.Name] = slices.Min(unfit)
		} else if absent {
			faults[c.Name] = "no gateway is connected to the relays that report"
		}
	}
	if len(networks) < 2 {
		return nil
	}
	return faults
}

// leastGateways returns how many gateways a cluster must have. Each may have an address of both IP families.
func leastGateways(c *v1alpha1.Cluster) int {
	ipv6 := 0
	for _, g := range c.Spec.Gateways {
		if strings.Contains(g.Address, ":") {
			ipv6++
		}
	}
	return max(1, ipv6, len(c.Spec.Gateways)-ipv6)
}
