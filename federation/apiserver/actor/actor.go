// Package actor carries the user behind an API request to the commands that the request causes.
package actor

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

type key struct{}

// origin is filled in while a request is handled. Neither an authenticator nor admission can replace the request's context.
type origin struct {
	user   user.Info
	reason atomic.Value
}

// Track prepares each request for Remember and SetReason. It must run before authentication.
func Track(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), key{}, &origin{})))
	})
}

// Remember keeps the authenticated user, whom impersonation replaces in the request's context.
func Remember(inner authenticator.Request) authenticator.Request {
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		response, ok, err := inner.AuthenticateRequest(r)
		if o, tracked := r.Context().Value(key{}).(*origin); tracked && ok {
			o.user = response.User
		}
		return response, ok, err
	})
}

// SetReason gives the request's later commands a reason. It keeps the first v1alpha1.MaxReason bytes.
func SetReason(ctx context.Context, reason string) {
	if o, ok := ctx.Value(key{}).(*origin); ok {
		o.reason.Store(text(reason[:min(len(reason), v1alpha1.MaxReason)]))
	}
}

// User returns the authenticated user of a request, also under impersonation.
func User(ctx context.Context) (user.Info, bool) {
	if o, ok := ctx.Value(key{}).(*origin); ok && o.user != nil {
		return o.user, true
	}
	return request.UserFrom(ctx)
}

// From returns the actor of a request, or nil if ctx doesn't belong to a user's request.
func From(ctx context.Context) *intentpb.Actor {
	who, ok := User(ctx)
	if !ok {
		return nil
	}
	a := &intentpb.Actor{User: text(who.GetName())}
	for _, group := range who.GetGroups() {
		a.Groups = append(a.Groups, text(group))
	}
	if as, ok := request.UserFrom(ctx); ok && as.GetName() != who.GetName() {
		a.Impersonated = text(as.GetName())
	}
	if o, ok := ctx.Value(key{}).(*origin); ok {
		a.Reason, _ = o.reason.Load().(string)
	}
	return a
}

// text returns a string that protobuf accepts.
func text(s string) string { return strings.ToValidUTF8(s, "?") }
