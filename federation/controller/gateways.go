package controller

import (
	"sync"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/survey"
)

// gatewayObservations returns the condition GatewaysSecured. A cluster that never had spec.gatewayTLS doesn't get it.
func gatewayObservations(lookup v1alpha1.Lookup, read func() survey.Gateways) (all []observation) {
	reports := sync.OnceValue(read)
	for c := range lookup.Clusters() {
		reason, troubles := v1alpha1.ReasonTLSOptional, []string{"the cluster has no spec.gatewayTLS, so its gateways use no TLS"}
		if c.Spec.GatewayTLS != nil {
			reason, troubles = reports().Troubles(lookup, c)
		}
		o := troubled(c, c.Status.Conditions, troubles, v1alpha1.ConditionGatewaysSecured, reason, v1alpha1.ReasonTLSRequired,
			"mode Require is in force: the gateways at the cluster's relays refuse calls without a certificate")
		o.Implied, o.Urgent = c.Spec.GatewayTLS == nil, true // an outdated True must not last
		all = append(all, o)
	}
	return all
}
