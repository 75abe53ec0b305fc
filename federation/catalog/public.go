package catalog

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Public is a service that requests from outside may reach. Its parts are immutable and shared.
type Public struct {
	Service string
	// Policy has a Gateway.
	Policy *v1alpha1.ServicePolicySpec
	// Unitization is the name of the Unitization that binds the service, and Spec is its spec. Both are empty for a plain service.
	Unitization string
	Spec        *v1alpha1.UnitizationSpec
	// CredentialSHA256 is set while a load test runs that has the service in its chain.
	CredentialSHA256 string
}

// Public returns the services whose policies have routes for gateways, by name. It includes those that no cluster exports, because their
// requests must not reach another service with a shorter path.
func (c *Catalog) Public() (all []Public) {
	for service := range c.intent.policyOf {
		p := Public{Service: service, Policy: c.intent.policy(service)}
		if p.Policy.Gateway == nil {
			continue
		}
		if bound := c.intent.boundBy[service]; len(bound) > 0 {
			p.Unitization, p.Spec = bound[0].name, bound[0].spec
		}
		p.CredentialSHA256 = c.intent.tests.credential(service)
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b Public) int { return cmp.Compare(a.Service, b.Service) })
	return all
}

// PublicVersion returns a number that grows whenever a policy, a Unitization or the load test changes.
func (c *Catalog) PublicVersion() uint64 { return c.intent.rules + c.intent.policyChanges }
