package render

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
)

// accessState is what a Renderer has written of the access rules. They come from the intent alone, so they don't depend on exports.
type accessState struct {
	// version is 1 more than the catalog's AccessVersion.
	version  uint64
	revoked  []string
	services map[string]renderedAccess
	// tls belongs to the cluster of the data planes. admission is only for its network gateways.
	tls       catalog.GatewayTLS
	admission []Resource
	// calls has the records of KindCalls, which change with the same policies.
	calls []Resource
}

type renderedAccess struct {
	from      *v1alpha1.Access
	resources []Resource
}

// renderAccess returns the changes of the access rules, and the state after them. Rules that can't be rendered are deleted, so that
// instances refuse all calls: the previous rules might allow a workload that was revoked since.
func (r *Renderer) renderAccess(c *catalog.Catalog) ([]feed.Change, accessState) {
	before := r.access
	if before.version == c.AccessVersion()+1 {
		return nil, before
	}
	now := accessState{version: c.AccessVersion() + 1, revoked: c.Revoked(), services: make(map[string]renderedAccess, len(before.services))}
	// Instances trust only the gateways of their own cluster. A relay of another center knows this cluster only if there is no second one.
	view := r.view
	now.tls = c.GatewayTLS()[cmp.Or(view.Cluster, c.OnlyCluster(view.Center))]
	if !slices.Contains(now.revoked, now.tls.Identity) {
		view.gateway = now.tls.Identity
	}
	sameTrust := slices.Equal(before.revoked, now.revoked) && before.tls == now.tls
	var changed []string
	for service, access := range c.Access() {
		one := before.services[service]
		if one.from != access || !sameTrust {
			resources, err := view.accessRules(service, access, now.revoked)
			if !r.check(accessPrefix+service, resources, err) {
				resources = nil
			}
			one, changed = renderedAccess{access, resources}, append(changed, service)
		}
		now.services[service] = one
	}
	for service := range before.services {
		if _, ok := now.services[service]; !ok {
			delete(r.failed, accessPrefix+service)
			changed = append(changed, service)
		}
	}
	slices.Sort(changed)
	var u update
	if view.Class == ClassEnvoy {
		now.calls = renderCalls(c)
		u.compare(before.calls, now.calls)
	}
	if view.Class == ClassNetworkGateway {
		now.admission = before.admission
		if resources, err := view.admission(now.tls, now.revoked); r.check(admissionName(view.Cluster), resources, err) {
			now.admission = resources
		}
		u.compare(before.admission, now.admission)
	}
	for _, service := range changed {
		u.compare(before.services[service].resources, now.services[service].resources)
	}
	return u.changes, now
}
