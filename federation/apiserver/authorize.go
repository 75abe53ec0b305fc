package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/routes"
)

// These groups always have rights, as teams do (TeamPrefix). Other groups get roles from the Estate and from Tenants.
const (
	// AdminGroup may do everything, and may impersonate other users. The audit log then contains both names.
	AdminGroup = v1alpha1.AdminGroup
	// ViewerGroup may read everything.
	ViewerGroup = v1alpha1.ViewerGroup
)

// recheckEvery is how often a long request, such as a watch, is authorized again.
const recheckEvery = 2 * time.Second

// access decides what users may do. It reads only this server's replica, so it also works without a quorum.
//
// A write is checked twice. authorize sees only the URL, and asks whether the user has the role anywhere. authorizeWrite sees the objects,
// and asks whether the user has it for them.
type access struct{ backend Backend }

func (c access) lookup() v1alpha1.Lookup { return c.backend.State().View().Lookup() }

// authorize is an authorizer.AuthorizerFunc. Any authenticated user may read their own name, groups and rights, and the description of the API.
func (c access) authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	if err := checkRequest(c.lookup(), a); err != nil {
		return authorizer.DecisionDeny, explainRefusal(err, a.GetUser().GetName()).Error(), nil
	}
	return authorizer.DecisionAllow, "", nil
}

func explainRefusal(err error, user string) error {
	return fmt.Errorf("%w. `kubectl auth whoami` shows the groups and roles of %q", err, user)
}

func checkRequest(lookup v1alpha1.Lookup, a authorizer.Attributes) error {
	groups := a.GetUser().GetGroups()
	switch {
	case v1alpha1.HasEstateRole(lookup, groups, v1alpha1.RoleAdmin), openToAll(a):
		return nil
	case reads(a):
		return checkRead(lookup, a)
	}
	role := roleFor(a)
	switch {
	case role == v1alpha1.RoleAdmin:
		return fmt.Errorf("this requires the role admin in the Estate, or group %s: neither Tenants nor the groups %s* allow it", AdminGroup, TeamPrefix)
	case v1alpha1.HasRoleAnywhere(lookup, groups, role), requestedKind(a) == v1alpha1.KindServicePolicy && slices.ContainsFunc(groups, isTeam):
		return nil
	}
	return fmt.Errorf("this requires the role %s in a Tenant or in the Estate, or group %s", role, AdminGroup)
}

func checkRead(lookup v1alpha1.Lookup, a authorizer.Attributes) error {
	groups := a.GetUser().GetGroups()
	if v1alpha1.HasEstateRole(lookup, groups, v1alpha1.RoleViewer) {
		return nil
	}
	role := routes.All().RoleFor("get", a.GetPath())
	switch team := slices.ContainsFunc(groups, isTeam); {
	case role == routes.EstateReader, role == routes.OwnerOrEstateReader && !team:
		return errors.New("this requires a role in the Estate, or group " + ViewerGroup + " or " + AdminGroup)
	case team:
		return nil
	case !v1alpha1.HasRoleAnywhere(lookup, groups, v1alpha1.RoleViewer):
		return errors.New("reading requires a role in a Tenant or in the Estate, or group " + ViewerGroup + " or " + AdminGroup)
	case a.GetSubresource() == proxySubresource:
		return checkProxied(lookup, a)
	}
	return nil
}

// writeVerbs returns the verbs that write one object. Only admins may delete a collection.
func writeVerbs() []string { return []string{"create", "update", "patch", "delete"} }

// requestedKind returns the kind that a request is about, or an empty string.
func requestedKind(a authorizer.Attributes) string {
	if !a.IsResourceRequest() || a.GetAPIGroup() != v1alpha1.GroupName {
		return ""
	}
	return kindOf(a.GetResource())
}

// roleFor returns the role for a request that isn't a read.
func roleFor(a authorizer.Attributes) v1alpha1.Role {
	if routes.All().RoleFor(a.GetVerb(), a.GetPath()) == routes.Operator {
		return v1alpha1.RoleOperator
	}
	kind, action := requestedKind(a), a.GetSubresource()
	if kind == "" || !slices.Contains(writeVerbs(), a.GetVerb()) ||
		action != "" && (a.GetVerb() != "create" || v1alpha1.Describe(kind).Decisions()[action] == nil) {
		return v1alpha1.RoleAdmin
	}
	return roleToWrite(kind, action)
}

// roleToWrite returns the role that posts an action of a kind. Without an action, it returns the role that writes the objects.
func roleToWrite(kind, action string) v1alpha1.Role {
	switch {
	case action == v1alpha1.EstateBreakGlass:
		return v1alpha1.RoleResponder
	case action != "", kind == v1alpha1.KindSwitchover, kind == v1alpha1.KindTrafficShift, kind == v1alpha1.KindRecovery, kind == v1alpha1.KindLoadTest:
		return v1alpha1.RoleOperator
	case kind == v1alpha1.KindServicePolicy, kind == v1alpha1.KindApplication, kind == v1alpha1.KindUnitization:
		return v1alpha1.RoleEditor
	}
	return v1alpha1.RoleAdmin
}

// endWithRole ends a long request after its user has lost the role for it.
func (c access) endWithRole(long request.LongRunningRequestCheck, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if info, ok := request.RequestInfoFrom(r.Context()); ok && long(r, info) {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			r = r.WithContext(ctx)
			go func() {
				defer cancel()
				c.whileAllowed(ctx)
			}()
		}
		next.ServeHTTP(w, r)
	})
}

// whileAllowed returns when the request in ctx has ended, or would be refused.
func (c access) whileAllowed(ctx context.Context) {
	for a, err := filters.GetAuthorizerAttributes(ctx); err == nil; err = checkRequest(c.lookup(), a) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(recheckEvery):
		}
	}
}

func reads(a authorizer.Attributes) bool {
	if a.IsResourceRequest() {
		return a.IsReadOnly() && (a.GetAPIGroup() == v1alpha1.GroupName ||
			a.GetAPIGroup() == corev1.GroupName && a.GetResource() == eventsResource)
	}
	return a.GetVerb() == "get" || a.GetVerb() == "head"
}

func openToAll(a authorizer.Attributes) bool {
	if a.IsResourceRequest() {
		return a.GetVerb() == "create" && slices.Contains(selfReviews(), a.GetResource()) &&
			slices.Contains(reviewAPIGroups(), a.GetAPIGroup())
	}
	if a.GetVerb() != "get" && a.GetVerb() != "head" {
		return false
	}
	for _, path := range openPaths() {
		prefix, isPrefix := strings.CutSuffix(path, "*")
		if a.GetPath() == path || isPrefix && strings.HasPrefix(a.GetPath(), prefix) {
			return true
		}
	}
	return false
}

func openPaths() []string {
	return []string{"/api", "/api/*", "/apis", "/apis/*", "/openapi/*", "/version", "/healthz", "/livez", "/readyz"}
}
