package apiserver

import (
	"net/http"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/link"
)

// proxied returns the path at the member's API server, if a request is for clusters/NAME/proxy.
func proxied(info *request.RequestInfo) (path string, ok bool) {
	if info == nil || info.Subresource != "proxy" {
		return "", false
	}
	return strings.CutPrefix(info.Path, "/apis/"+v1alpha1.GroupVersion.String()+"/clusters/"+info.Name+"/proxy")
}

// proxyToClusters passes the requests for clusters/NAME/proxy to Config.Proxy. They are authenticated, authorized and audited by now.
func proxyToClusters(proxy func(string, http.ResponseWriter, *http.Request), next http.Handler) http.Handler {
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
		if slices.Contains(user.GetGroups(), AdminGroup) {
			as = link.Admin
		} else if slices.Contains(user.GetGroups(), ViewerGroup) {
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
