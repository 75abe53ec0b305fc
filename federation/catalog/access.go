package catalog

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
)

// Access returns the access rules of each service that has some, in no order. It includes services that no cluster exports, because their
// instances start first. The rules are immutable, and the pointer stays the same until their policy changes.
func (c *Catalog) Access() iter.Seq2[string, *v1alpha1.Access] {
	return func(yield func(string, *v1alpha1.Access) bool) {
		for service := range c.intent.policyOf {
			if access := c.intent.policy(service).Access; access != nil && !yield(service, access) {
				return
			}
		}
	}
}

// Calls returns spec.calls of each policy that has it, by service. It includes services that no cluster exports. The lists are immutable.
func (c *Catalog) Calls() map[string][]string {
	all := map[string][]string{}
	for service := range c.intent.policyOf {
		if calls := c.intent.policy(service).Calls; len(calls) > 0 {
			all[service] = calls
		}
	}
	return all
}

// Revoked returns the revoked workloads, such as workload/checkout, sorted.
func (c *Catalog) Revoked() []string { return slices.Sorted(maps.Keys(c.intent.revoked)) }

// AccessVersion returns a number that grows whenever the result of Access, Calls, Revoked or GatewayTLS may have changed.
func (c *Catalog) AccessVersion() uint64 {
	return c.intent.policyChanges + c.intent.revocations + c.intent.clusterChanges
}

// declareIdentity notes whether a workload is revoked.
func (c *Catalog) declareIdentity(name string, value []byte) error {
	if !strings.HasPrefix(name, "workload/") {
		return nil
	}
	if value != nil {
		record, err := model.DecodeIdentity(name, value)
		if err != nil {
			return err
		}
		if record.GetRevoked() == 0 {
			value = nil
		}
	}
	changed, err := declare(c.intent.revoked, name, value, model.DecodeIdentity)
	if changed {
		c.intent.revocations++
	}
	return err
}
