package apiserver

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/link"
)

const proxySubresource = "proxy"

// proxied returns the path at the member's API server, if a request is for clusters/NAME/proxy.
func proxied(info *request.RequestInfo) (path string, ok bool) {
	if info == nil || info.Subresource != proxySubresource {
		return "", false
	}
	return strings.CutPrefix(info.Path, "/apis/"+v1alpha1.GroupVersion.String()+"/clusters/"+info.Name+"/proxy")
}

// proxyToClusters passes the requests for clusters/NAME/proxy to Config.Proxy. They are authenticated, authorized and audited by now.
func (c access) proxyToClusters(proxy func(string, http.ResponseWriter, *http.Request), next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		info, _ := request.RequestInfoFrom(ctx)
		user, known := request.UserFrom(ctx)
		path, ok := proxied(info)
		if !ok || !known || proxy == nil {
			next.ServeHTTP(w, r)
			return
		}
		as := link.Team
		if lookup := c.lookup(); v1alpha1.HasEstateRole(lookup, user.GetGroups(), v1alpha1.RoleAdmin) {
			as = link.Admin
		} else if v1alpha1.HasEstateRole(lookup, user.GetGroups(), v1alpha1.RoleViewer) {
			as = link.Viewer
		}
		r = r.Clone(ctx)
		r.URL.Path, r.URL.RawPath = path, ""
		r.Header.Del("Connection") // it could name the headers below, which a proxy would then drop
		r.Header.Set(link.AsHeader, as)
		r.Header.Set(link.UserHeader, user.GetName())
		r.Header.Set("Audit-ID", audit.GetAuditIDTruncated(ctx))
		defer func() {
			// ReverseProxy aborts an unfinished response. If the user has ended a watch, the audit log must not call that a panic.
			if p := recover(); p != nil && (p != http.ErrAbortHandler || ctx.Err() == nil) {
				panic(p)
			}
		}()
		proxy(info.Name, w, r)
	})
}

// checkProxied limits the members of Tenants to their own clusters, and there to discovery and their own namespaces. The cluster's RBAC can't
// do that, because it sees one user for all teams.
func checkProxied(lookup v1alpha1.Lookup, a authorizer.Attributes) error {
	path, _ := proxied(&request.RequestInfo{Path: a.GetPath(), Name: a.GetName(), Subresource: proxySubresource})
	parser := request.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}
	asked, err := parser.NewRequestInfo(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}})
	if err != nil || slices.Contains(strings.Split(path, "/"), "..") {
		return fmt.Errorf("%.200q is not a path of the Kubernetes API", path)
	}
	discovery := path == "" || !asked.IsResourceRequest && openToAll(authorizer.AttributesRecord{Verb: "get", Path: path})
	for _, group := range a.GetUser().GetGroups() {
		for t := range v1alpha1.TenantsWith(lookup, v1alpha1.TenantKey{Type: string(v1alpha1.RoleViewer), Name: group}) {
			inCluster := slices.Contains(t.Spec.Clusters, a.GetName()) || a.GetName() == "" && len(t.Spec.Clusters) > 0
			if inCluster && (discovery || slices.Contains(t.Spec.Namespaces, asked.Namespace)) {
				return nil
			}
		}
	}
	return fmt.Errorf("none of your Tenants lists both cluster %q and namespace %q: choose your own with --context and --namespace", a.GetName(), asked.Namespace)
}
