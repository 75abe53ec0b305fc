package registry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
)

// environmentRefusals refuses a change after which this object or another one would span two environments. object is valid, or nil for a
// deletion. old is nil for a creation.
func environmentRefusals(view intent.View, object, old v1alpha1.Object) field.ErrorList {
	changed := cmp.Or(object, old)
	if _, ok := changed.(*v1alpha1.Tenant); ok {
		return tenantRefusals(view, object, old)
	}
	if object == nil || !hasTenants(view) {
		return nil
	}
	sameSpec := old != nil && v1alpha1.SpecEqual(object, old)
	if !sameSpec {
		if problem := spanning(view.Lookup(), object); problem != "" {
			return field.ErrorList{field.Forbidden(specPath, problem)}
		}
	}
	switch o := object.(type) {
	case *v1alpha1.Cluster:
		was, _ := old.(*v1alpha1.Cluster)
		if o.Spec.Type == v1alpha1.ClusterKubernetes && (was == nil || was.Spec.Type != o.Spec.Type || !maps.Equal(o.Labels, was.Labels)) {
			return placementRefusals(view, object, func(v1alpha1.ClusterSelector) bool { return true })
		}
	case *v1alpha1.Unitization:
		if !sameSpec {
			return placementRefusals(view, object, func(s v1alpha1.ClusterSelector) bool { return s.HasUnits() && cmp.Or(s.Unitization, o.Name) == o.Name })
		}
	}
	return nil
}

func hasTenants(view intent.View) bool {
	for range v1alpha1.List[*v1alpha1.Tenant](view.Lookup()) {
		return true
	}
	return false
}

// spanning says how an object spans two environments. It returns an empty string if the object doesn't, or may.
func spanning(lookup v1alpha1.Lookup, object v1alpha1.Object) string {
	if cluster, ok := object.(*v1alpha1.Cluster); ok {
		return publishesElsewhere(lookup, cluster)
	}
	scope := v1alpha1.ScopeOf(object, lookup)
	if scope.MaySpan || len(scope.Keys) < 2 {
		return ""
	}
	first := scope.Keys[0].Environment(lookup)
	for _, key := range scope.Keys[1:] {
		if other := key.Environment(lookup); other != first {
			return fmt.Sprintf("%s is in environment %s, but %s is in %s: an object must stay in one environment, so leave one of them out, "+
				"or list both in Tenants of one environment", scope.Keys[0], first, key, other)
		}
	}
	return ""
}

// publishesElsewhere says how a cluster outside production could attract the calls of another environment.
func publishesElsewhere(lookup v1alpha1.Lookup, cluster *v1alpha1.Cluster) string {
	own := v1alpha1.TenantKey{Type: v1alpha1.KeyCluster, Name: cluster.Name}.Environment(lookup)
	if own == v1alpha1.Production {
		return ""
	}
	rule := "the cluster is in environment " + own + ", so its spec.allow.namespaces must list only namespaces of that environment"
	if cluster.Spec.Allow == nil {
		return rule + ": add spec.allow"
	}
	for _, name := range cluster.Spec.Allow.Namespaces {
		if (v1alpha1.TenantKey{Type: v1alpha1.KeyNamespace, Name: name}).Environment(lookup) != own {
			return fmt.Sprintf("%s: remove %q", rule, name)
		}
	}
	return ""
}

// tenantRefusals reads other objects only if a name changes its environment.
func tenantRefusals(view intent.View, object, old v1alpha1.Object) (errs field.ErrorList) {
	before, after := view.Lookup(), view.LookupAfter(object, old)
	moves := func(o v1alpha1.Object) bool {
		return o != nil && slices.ContainsFunc(o.(*v1alpha1.Tenant).Listed(), func(k v1alpha1.TenantKey) bool {
			return k.Environment(before) != k.Environment(after)
		})
	}
	if !moves(object) && !moves(old) {
		return nil
	}
	for _, kind := range v1alpha1.Kinds() {
		// The first two can't span, and the others follow an Application.
		if slices.Contains([]string{v1alpha1.KindTenant, v1alpha1.KindServicePolicy, v1alpha1.KindRelease, v1alpha1.KindRemoval}, kind) {
			continue
		}
		view.Range(kind, "", func(stored *intent.Object) bool {
			other := stored.Declared()
			if problem := spanning(after, other); problem != "" && !ended(other) && spanning(before, other) == "" {
				errs = append(errs, wouldBreak(other, problem))
			}
			return len(errs) < maxErrors
		})
	}
	return errs
}

func ended(object v1alpha1.Object) bool {
	switch o := object.(type) {
	case *v1alpha1.Switchover:
		return o.Spec.DryRun || o.Status.Phase != v1alpha1.PhasePlanned && !o.Status.Phase.Running()
	case *v1alpha1.TrafficShift:
		return o.Status.Phase.Ended()
	}
	return false
}

// placementRefusals refuses a Cluster or a Unitization through which an Application would leave its environment, or its Tenant's clusters.
func placementRefusals(view intent.View, object v1alpha1.Object, concerned func(v1alpha1.ClusterSelector) bool) (errs field.ErrorList) {
	before, after := view.Lookup(), view.LookupAfter(object, nil)
	for app := range v1alpha1.List[*v1alpha1.Application](before) {
		if p := app.Spec.Placement; p == nil || !concerned(*p) || slices.Equal(p.Select(before), p.Select(after)) {
			continue
		}
		owners, scope := v1alpha1.ScopeOf(app, before).Owners(before), v1alpha1.ScopeOf(app, after)
		if problem := spanning(after, app); problem != "" && spanning(before, app) == "" {
			errs = append(errs, wouldBreak(app, problem))
		} else if len(owners) > 0 && len(scope.Owners(after)) == 0 {
			errs = append(errs, wouldBreak(app, fmt.Sprintf("its placement selects %s, which Tenant %q doesn't list: list it there, or narrow the placement",
				scope.Outside(owners[0])[0], owners[0].Name)))
		}
	}
	return errs
}

func wouldBreak(other v1alpha1.Object, problem string) *field.Error {
	return field.Forbidden(specPath, fmt.Sprintf("this change would make %s %q invalid: %s", v1alpha1.KindOf(other), other.GetName(), problem))
}
