package apiserver

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// TeamPrefix is the start of the groups of teams. Members of pentad:owners:orders may read everything, and write the
// ServicePolicy of service orders. Members of pentad:owners:*.shop may write those of every service in namespace shop,
// such as payments.shop, but not a.b.shop.
const TeamPrefix = "pentad:owners:"

// ValidateGroup returns an error for a group that has no rights, and is not named like a member of a Tenant. It is probably a typing error.
func ValidateGroup(group string) error {
	if prefix, name, _ := strings.Cut(group, ":"); (prefix == "team" || prefix == "oidc") && name != "" {
		return v1alpha1.ValidateGroupName(field.NewPath("group"), group).ToAggregate()
	}
	if group == AdminGroup || group == ViewerGroup || services(group) != "" {
		return nil
	}
	return fmt.Errorf("%q must be %s (may do everything), %s (may read everything), %sSERVICE (may also write the policy of that "+
		"service), %s*.NAMESPACE (may also write the policy of each service in the namespace), "+
		"or team:NAME or oidc:NAME (has the roles that Tenants and the Estate give it)", group, AdminGroup, ViewerGroup, TeamPrefix, TeamPrefix)
}

// services returns what a team owns: the name of a service, or "*." and a namespace. It is empty for every other group.
func services(group string) string {
	owned, team := strings.CutPrefix(group, TeamPrefix)
	if !team || len(validation.IsDNS1123Subdomain(strings.TrimPrefix(owned, "*."))) > 0 {
		return ""
	}
	return owned
}

func isTeam(group string) bool { return services(group) != "" }

// owns reports whether a group may write the policy of a service.
func owns(group, service string) bool {
	owned := services(group)
	if namespace, all := strings.CutPrefix(owned, "*."); all {
		_, in, _ := strings.Cut(service, ".")
		return in == namespace
	}
	return owned != "" && owned == service
}

// checkTeam returns an error unless one of the groups may write the policy of a service.
func checkTeam(groups []string, service string) error {
	if slices.ContainsFunc(groups, func(group string) bool { return owns(group, service) }) {
		return nil
	}
	return fmt.Errorf("spec.service: %q does not belong to your team: writing its policy requires the role editor for it, or group %s%s or %s",
		service, TeamPrefix, service, AdminGroup)
}

// checkPolicyLimits refuses the changes of a policy that concern other teams, and so need an admin. Either object may be nil.
func checkPolicyLimits(object, old runtime.Object) error {
	if now := gatewayOf(object); now != nil && !equality.Semantic.DeepEqual(now, gatewayOf(old)) {
		return fmt.Errorf("spec.gateway: opening %q to requests from outside requires group %s: editors and the groups %s* may only keep or remove this field",
			now.Hosts, AdminGroup, TeamPrefix)
	}
	for _, service := range mirrorsOf(object) {
		if !slices.Contains(mirrorsOf(old), service) {
			return fmt.Errorf("spec.routes: sending copies of calls to %q requires group %s: editors and the groups %s* may only keep or remove such a mirror",
				service, AdminGroup, TeamPrefix)
		}
	}
	// No importance means the highest one, so removing it needs an admin too, and so does deleting the policy.
	if !equality.Semantic.DeepEqual(importancesOf(object), importancesOf(old)) {
		return fmt.Errorf("spec.importance: deciding which calls are shed first requires group %s: editors and the groups %s* must keep this field, "+
			"and the match and the importance of routes that have one", AdminGroup, TeamPrefix)
	}
	return nil
}

// importancesOf returns the parts of a policy that give calls an importance. The last one is the service's own. The object may be nil.
func importancesOf(object runtime.Object) (all []v1alpha1.Route) {
	policy, ok := object.(*v1alpha1.ServicePolicy)
	if !ok {
		return nil
	}
	for _, r := range append(slices.Clone(policy.Spec.Routes), v1alpha1.Route{Importance: policy.Spec.Importance}) {
		if r.Importance != 0 {
			all = append(all, v1alpha1.Route{Match: r.Match, Importance: r.Importance})
		}
	}
	return all
}

// mirrorsOf returns the other services that get copies of calls by a policy. The object may be nil.
func mirrorsOf(object runtime.Object) (services []string) {
	if policy, ok := object.(*v1alpha1.ServicePolicy); ok {
		for _, r := range policy.Spec.Routes {
			if r.Mirror != nil && r.Mirror.Service != "" {
				services = append(services, r.Mirror.Service)
			}
		}
	}
	return services
}

// gatewayOf returns spec.gateway of a policy. The object may be nil.
func gatewayOf(object runtime.Object) *v1alpha1.GatewayRoutes {
	if policy, ok := object.(*v1alpha1.ServicePolicy); ok {
		return policy.Spec.Gateway
	}
	return nil
}
