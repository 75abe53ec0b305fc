// Package loadtest tells an application whether a request belongs to a load test, so that it can use the shadow of its store.
//
// The mark travels in the context. The clients of the packages guard and shed send it with each call. Only a guard verifies it.
package loadtest

import (
	"context"
	"net/http"
	"strings"

	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/internal/foundation/mark"
)

// Header is the HTTP header or gRPC metadata that carries the mark. An empty value is no mark.
const Header = mark.Header

type markKey struct{}

// WithMark returns a context with this mark in place of any other.
func WithMark(ctx context.Context, value string) context.Context {
	return context.WithValue(ctx, markKey{}, value)
}

// Mark returns the mark of the request that ctx belongs to, or an empty string for a real request. A producer puts it into its messages.
// It is the test's credential, so don't log it.
func Mark(ctx context.Context) string {
	if value, ok := ctx.Value(markKey{}).(string); ok {
		return value
	}
	return strings.Join(metadata.ValueFromIncomingContext(ctx, Header), ",")
}

// Marked reports whether ctx belongs to a load test.
func Marked(ctx context.Context) bool { return Mark(ctx) != "" }

// Choose returns shadow if ctx belongs to a load test, and otherwise production.
func Choose[T any](ctx context.Context, production, shadow T) T {
	if Marked(ctx) {
		return shadow
	}
	return production
}

// Handler puts the mark of each request into its context. The handlers of a guard and of a limiter include it, and gRPC servers need nothing.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if values := r.Header.Values(Header); len(values) > 0 {
			r = r.WithContext(WithMark(r.Context(), strings.Join(values, ",")))
		}
		next.ServeHTTP(w, r)
	})
}
