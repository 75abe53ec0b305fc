package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/registry"
)

// authorizeWrite implements registry.Config.Authorize.
func (c access) authorizeWrite(ctx context.Context, w registry.Write) error {
	who, ok := request.UserFrom(ctx)
	if !ok {
		return errors.New("the request has no user")
	}
	if err := checkWrite(c.lookup(), who.GetGroups(), w); err != nil {
		return explainRefusal(err, who.GetName())
	}
	return nil
}

// checkWrite requires the role for both the old and the new object, so nobody can move an object into their own tenant, or out of it.
func checkWrite(lookup v1alpha1.Lookup, groups []string, w registry.Write) error {
	role := roleToWrite(v1alpha1.KindOf(cmp.Or(w.Old, w.New)), w.Action)
	// A responder of any Tenant may break the glass. The state machine limits the effect to that Tenant.
	if role == v1alpha1.RoleResponder || v1alpha1.HasEstateRole(lookup, groups, v1alpha1.RoleAdmin) {
		return nil
	}
	for _, object := range []v1alpha1.Object{w.Old, withStoredStatus(w)} {
		if err := checkOwner(lookup, groups, role, object); err != nil {
			return err
		}
	}
	for _, other := range displaced(lookup, w) {
		if err := checkOwner(lookup, groups, role, other); err != nil {
			return fmt.Errorf("it would take over from %s %q: %w", v1alpha1.KindOf(other), other.GetName(), err)
		}
	}
	return checkPolicyLimits(w.New, w.Old)
}

// withStoredStatus returns the new object without the status in the request. Scopes include plans, which a caller must not choose.
func withStoredStatus(w registry.Write) v1alpha1.Object {
	if w.New == nil {
		return nil
	}
	object := w.New.DeepCopyObject().(v1alpha1.Object)
	v1alpha1.CopyStatus(object, cmp.Or(w.Old, v1alpha1.New(v1alpha1.KindOf(object))))
	return object
}

// displaced returns the other objects that a write would end. An approved Recovery may supersede the running one, and a new Application
// inherits what a deleted one of its name has left in the clusters.
func displaced(lookup v1alpha1.Lookup, w registry.Write) (others []v1alpha1.Object) {
	if _, ok := w.Old.(*v1alpha1.Recovery); ok && w.Action == v1alpha1.RecoveryApprove {
		for other := range v1alpha1.List[*v1alpha1.Recovery](lookup) {
			if other.Status.Phase.Running() {
				others = append(others, other)
			}
		}
	}
	if app, ok := w.New.(*v1alpha1.Application); ok && w.Old == nil {
		for removal := range v1alpha1.List[*v1alpha1.Removal](lookup) {
			if removal.Spec.Application == app.Name {
				others = append(others, removal)
			}
		}
	}
	return others
}

// checkOwner returns an error unless one of the groups has a role for an object, which may be nil.
func checkOwner(lookup v1alpha1.Lookup, groups []string, role v1alpha1.Role, object v1alpha1.Object) error {
	if object == nil || v1alpha1.HasRoleFor(lookup, groups, role, object) {
		return nil
	}
	if policy, ok := object.(*v1alpha1.ServicePolicy); ok && slices.ContainsFunc(groups, isTeam) {
		return checkTeam(groups, policy.Spec.Service)
	}
	scope := v1alpha1.ScopeOf(object, lookup)
	if owners := scope.Owners(lookup); len(owners) > 0 {
		return fmt.Errorf("%s belongs to Tenant %q: this requires the role %s there, or in the Estate", scope.Keys[0], owners[0].Name, role)
	}
	return fmt.Errorf("%s: this requires the role %s in the Estate", whyUnowned(lookup, scope), role)
}

// whyUnowned explains a scope without owners.
func whyUnowned(lookup v1alpha1.Lookup, scope v1alpha1.Scope) string {
	switch {
	case scope.Shared != "":
		return "it controls " + scope.Shared
	case len(scope.Keys) == 0 || scope.Keys[0].Type == v1alpha1.KeyCluster:
		return "it names no namespace, service or store, nor a declared object that has one"
	}
	if t := v1alpha1.FirstTenant(lookup, scope.Keys[0]); t != nil {
		return fmt.Sprintf("Tenant %q lists its %s, but not its %s", t.Name, scope.Keys[0], scope.Outside(t)[0])
	}
	return fmt.Sprintf("no Tenant lists its %s", scope.Keys[0])
}
