package link

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The only users that an agent impersonates for the users of Pentad's API.
const (
	Admin  = "pentad:admin"
	Viewer = "pentad:viewer"
	Team   = "pentad:team"
)

const (
	// UserExtra is the key of the extra that has the real user's name.
	UserExtra = "pentad.dev/user"
	// AsHeader has Admin, Viewer or Team, and UserHeader the real user. The API server sets both, whatever its caller has sent.
	AsHeader, UserHeader = "Pentad-As", "Pentad-User"
	// maxBody limits the body of a request, as kube-apiserver does.
	maxBody = 3 << 20
)

// Impersonating returns the agent's handler. It sends requests to an API server through a transport with the agent's credentials, but
// never with the agent's own rights.
func Impersonating(cluster string, api *url.URL, transport http.RoundTripper) http.Handler {
	proxy := reverseProxy(transport, "the API server of cluster "+cluster, func(r *httputil.ProxyRequest) {
		r.SetURL(api)
		r.Out.Header.Set("Impersonate-User", r.In.Header.Get(AsHeader))
		r.Out.Header.Set("Impersonate-Extra-"+url.PathEscape(UserExtra), r.In.Header.Get(UserHeader))
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch as := r.Header.Get(AsHeader); {
		case as != Admin && as != Viewer && as != Team:
			refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "the agent of cluster %s doesn't act as %q", cluster, as)
		case slices.Contains(strings.Split(r.URL.Path, "/"), ".."): // api may have a path
			refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, `the path %q must not contain ".."`, r.URL.Path)
		default:
			proxy.ServeHTTP(w, r)
		}
	})
}

// reverseProxy returns a proxy that passes only known headers, in both directions. next names the next hop in errors.
func reverseProxy(transport http.RoundTripper, next string, rewrite func(*httputil.ProxyRequest)) http.Handler {
	keep := func(h http.Header, names ...string) {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return !slices.Contains(names, name) })
	}
	return &httputil.ReverseProxy{
		Transport: transport, ErrorLog: discard(),
		Rewrite: func(r *httputil.ProxyRequest) {
			keep(r.Out.Header, "Accept", "Accept-Encoding", "Audit-Id", "Content-Type", "If-None-Match", "User-Agent", AsHeader, UserHeader)
			r.Out.Trailer = nil
			rewrite(r)
		},
		ModifyResponse: func(r *http.Response) error {
			// A client would follow a redirect with its credentials for Pentad, and take 401 for a refusal of them.
			if r.StatusCode/100 == 3 && r.StatusCode != http.StatusNotModified || r.StatusCode == http.StatusUnauthorized {
				return fmt.Errorf("it sent status %d", r.StatusCode)
			}
			keep(r.Header, "Content-Encoding", "Content-Length", "Content-Type", "Etag", "Retry-After", "Vary", "Warning")
			r.Header.Set("Content-Security-Policy", "sandbox; default-src 'none'") // a browser runs no page of a member as one of Pentad
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			refuse(w, http.StatusBadGateway, metav1.StatusReasonUnknown, "the request to %s failed: %v", next, err)
		},
	}
}

// refuse answers with a Status. The text is a warning too, because kubectl drops the body of a failed discovery request.
func refuse(w http.ResponseWriter, code int, reason metav1.StatusReason, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	if code >= http.StatusTooManyRequests {
		w.Header().Set("Warning", fmt.Sprintf("299 - %q", message))
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: message,
	})
}
