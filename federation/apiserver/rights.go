package apiserver

import (
	"errors"
	"maps"
	"path"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/registry"
)

// This file answers kubectl auth with the functions that check real requests.

// rolesExtra is the extra of kubectl auth whoami that lists the user's roles.
const rolesExtra = "pentad.dev/roles"

// can answers kubectl auth can-i. For a stored object the answer is about that object. Otherwise it says whether the user may do this
// with any object.
func (c access) can(a authorizer.Attributes) error {
	view, kind := c.backend.State().View(), requestedKind(a)
	if err := checkRequest(view.Lookup(), a); err != nil || kind == "" || !slices.Contains(writeVerbs(), a.GetVerb()) {
		return err
	}
	stored, exists := view.Get(kind, a.GetName())
	w := registry.Write{Old: stored.Declared(), Action: a.GetSubresource()}
	if w.Action == "" && a.GetVerb() != "delete" {
		if kind == v1alpha1.KindRelease || kind == v1alpha1.KindRemoval {
			return errors.New("only Pentad writes a " + kind)
		}
		w.New = w.Old
	}
	if !exists {
		return nil
	}
	return checkWrite(view.Lookup(), a.GetUser().GetGroups(), w)
}

// rolesOf returns the roles of some groups, such as estate:viewer and tenant/shop:editor.
func rolesOf(lookup v1alpha1.Lookup, groups []string) (roles []string) {
	for _, role := range []v1alpha1.Role{v1alpha1.RoleAdmin, v1alpha1.RoleEditor, v1alpha1.RoleOperator, v1alpha1.RoleResponder, v1alpha1.RoleViewer} {
		if v1alpha1.HasEstateRole(lookup, groups, role) {
			roles = append(roles, "estate:"+string(role))
		}
		for _, group := range groups {
			for t := range v1alpha1.TenantsWith(lookup, v1alpha1.TenantKey{Type: string(role), Name: group}) {
				roles = append(roles, "tenant/"+t.Name+":"+string(role))
			}
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// rights answers kubectl auth can-i --list. Its rules can't express ownership or exceptions, so it marks such a list as incomplete.
func rights(lookup v1alpha1.Lookup, who user.Info) (s authorizationv1.SubjectRulesReviewStatus) {
	all, groups := []string{"*"}, who.GetGroups()
	add := func(verbs []string, group, resource string) {
		s.ResourceRules = append(s.ResourceRules, authorizationv1.ResourceRule{Verbs: verbs, APIGroups: []string{group}, Resources: []string{resource}})
	}
	if v1alpha1.HasEstateRole(lookup, groups, v1alpha1.RoleAdmin) {
		add(all, "*", "*")
		s.NonResourceRules = []authorizationv1.NonResourceRule{{Verbs: all, NonResourceURLs: all}}
		return s
	}
	s.ResourceRules = []authorizationv1.ResourceRule{{Verbs: []string{"create"}, APIGroups: reviewAPIGroups(), Resources: selfReviews()}}
	s.NonResourceRules = []authorizationv1.NonResourceRule{{Verbs: []string{"get", "head"}, NonResourceURLs: openPaths()}}
	if v1alpha1.HasEstateRole(lookup, groups, v1alpha1.RoleViewer) {
		s.NonResourceRules[0].NonResourceURLs = all
	}
	try := func(role v1alpha1.Role, verbs []string, group, resource, action string) {
		if checkRequest(lookup, authorizer.AttributesRecord{
			User: who, ResourceRequest: true, Verb: verbs[0], APIGroup: group, Resource: resource, Subresource: action,
		}) == nil {
			add(verbs, group, path.Join(resource, action))
			s.Incomplete = s.Incomplete || !v1alpha1.HasEstateRole(lookup, groups, role)
		}
	}
	try(v1alpha1.RoleViewer, []string{"get", "list", "watch"}, v1alpha1.GroupName, "*", "")
	try(v1alpha1.RoleViewer, []string{"get", "list", "watch"}, corev1.GroupName, eventsResource, "")
	for _, kind := range v1alpha1.Kinds() {
		d := v1alpha1.Describe(kind)
		try(roleToWrite(kind, ""), writeVerbs(), v1alpha1.GroupName, d.Called().Plural, "")
		for _, action := range slices.Sorted(maps.Keys(d.Decisions())) {
			try(roleToWrite(kind, action), []string{"create"}, v1alpha1.GroupName, d.Called().Plural, action)
		}
	}
	if s.Incomplete {
		s.EvaluationError = "a team may write only its own objects, and may read more URLs: ask `kubectl auth can-i VERB KIND/NAME`, or `kubectl auth can-i get URL`"
	}
	return s
}
