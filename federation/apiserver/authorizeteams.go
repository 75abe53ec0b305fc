package apiserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"pentad.dev/pentad/crds/v1alpha1"
)

// TeamPrefix is the start of the groups of teams. Members of pentad:owners:orders may read everything, and write the
// ServicePolicy of service orders. Members of pentad:owners:*.shop may write those of every service in namespace shop,
// such as payments.shop, but not a.b.shop.
const TeamPrefix = "pentad:owners:"

// ValidateGroup returns an error for a group without rights.
func ValidateGroup(group string) error {
	if group == AdminGroup || group == ViewerGroup || services(group) != "" {
		return nil
	}
	return fmt.Errorf("%q must be %s (may do everything), %s (may read everything), %sSERVICE (may also write the policy of that "+
		"service), or %s*.NAMESPACE (may also write the policy of each service in the namespace)", group, AdminGroup, ViewerGroup, TeamPrefix, TeamPrefix)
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

// teamVerbs returns what teams may do with the policies of their own services.
func teamVerbs() []string { return []string{"create", "update", "patch", "delete"} }

func policies() string { return v1alpha1.Describe(v1alpha1.KindServicePolicy).Called().Plural }

// writesPolicy reports whether a request writes one ServicePolicy. Only the stored object says which service it belongs
// to, and ownPolicies checks that.
func writesPolicy(a authorizer.Attributes) bool {
	return a.IsResourceRequest() && a.GetAPIGroup() == v1alpha1.GroupName && a.GetResource() == policies() && a.GetSubresource() == "" &&
		slices.Contains(teamVerbs(), a.GetVerb())
}

// ownPolicies refuses the changes of a team to policies of services that it doesn't own. The storage calls it with both
// the old and the new object, so neither a race nor a change of spec.service can avoid the check.
type ownPolicies struct{}

var _ admission.ValidationInterface = ownPolicies{}

// Handles implements admission.Interface.
func (ownPolicies) Handles(admission.Operation) bool { return true }

// Validate implements admission.ValidationInterface.
func (ownPolicies) Validate(_ context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	groups := a.GetUserInfo().GetGroups()
	if slices.Contains(groups, AdminGroup) || a.GetResource().Group != v1alpha1.GroupName {
		return nil
	}
	for _, object := range []runtime.Object{a.GetOldObject(), a.GetObject()} {
		if object == nil {
			continue
		}
		policy, ok := object.(*v1alpha1.ServicePolicy)
		if !ok {
			return admission.NewForbidden(a, errors.New("teams may write only service policies"))
		}
		service := policy.Spec.Service
		if !slices.ContainsFunc(groups, func(group string) bool { return owns(group, service) }) {
			return admission.NewForbidden(a, fmt.Errorf("spec.service: %q does not belong to your team: writing its policy requires group %s%s or %s, but %q has %q",
				service, TeamPrefix, service, AdminGroup, a.GetUserInfo().GetName(), groups))
		}
	}
	if now := gatewayOf(a.GetObject()); now != nil && !equality.Semantic.DeepEqual(now, gatewayOf(a.GetOldObject())) {
		return admission.NewForbidden(a, fmt.Errorf("spec.gateway: opening %q to requests from outside requires group %s: the groups %s* may only keep or remove this field",
			now.Hosts, AdminGroup, TeamPrefix))
	}
	for _, service := range mirrorsOf(a.GetObject()) {
		if !slices.Contains(mirrorsOf(a.GetOldObject()), service) {
			return admission.NewForbidden(a, fmt.Errorf("spec.routes: sending copies of calls to %q requires group %s: the groups %s* may only keep or remove such a mirror",
				service, AdminGroup, TeamPrefix))
		}
	}
	// No importance means the highest one, so removing it needs an admin too, and so does deleting the policy.
	if !equality.Semantic.DeepEqual(importancesOf(a.GetObject()), importancesOf(a.GetOldObject())) {
		return admission.NewForbidden(a, fmt.Errorf("spec.importance: deciding which calls are shed first requires group %s: the groups %s* must keep this field, "+
			"and the match and the importance of routes that have one", AdminGroup, TeamPrefix))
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
