package shed

import (
	"context"
	"net/http"
	"strings"

	"pentad.dev/pentad/unitization/loadtest"
)

// Handler holds each request until the limit has room for it, or refuses it with 429. A request is in flight until next returns. Its
// context has its importance and its mark.
//
// Responses that stream for long, such as server-sent events, must be listed in Config.Exempt.
func (l *Limiter) Handler(next http.Handler) http.Handler {
	return loadtest.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ticket, importance, err := l.AcquireHTTP(r.Context(), r.Method, r.URL.RequestURI(), r.Header)
		switch {
		case err != nil:
			// If the context has ended, the caller may still listen, and an empty response would be a 200.
			code, body := (&Refusal{Importance: importance}).HTTP(w.Header())
			w.WriteHeader(code)
			_, _ = w.Write(body) // if the connection is gone, the error has no receiver
		case ticket == nil:
			next.ServeHTTP(w, r.WithContext(WithImportance(r.Context(), importance)))
		default:
			inner := &admittedContext{Context: r.Context(), importance: importance, ticket: ticket}
			defer func() { ticket.end(!inner.ignored.Load()) }()
			next.ServeHTTP(w, r.WithContext(inner))
		}
	}))
}

// AcquireHTTP is Acquire for an HTTP request, which may be a gRPC call. target is the escaped path with the query. It always returns the
// importance of the request. For an exempt request, both the ticket and the error are nil.
func (l *Limiter) AcquireHTTP(ctx context.Context, method, target string, header http.Header) (*Ticket, Importance, error) {
	importance := l.importance(ctx, header.Values(HeaderImportance))
	if header.Get(loadtest.Header) != "" {
		importance = Stress
	}
	isWebSocket := method == http.MethodGet && strings.EqualFold(header.Get("Upgrade"), "websocket")
	if isWebSocket || l.exempt.ReadRequest(method, target, header.Values) {
		return nil, importance, nil
	}
	name, _, _ := strings.Cut(target, "?")
	if !strings.HasPrefix(header.Get("Content-Type"), "application/grpc") {
		name = requestName(method, name)
	}
	ticket, err := l.Acquire(ctx, name, importance)
	return ticket, importance, err
}

// The name of an HTTP request has at most maxSegments segments of its path. A segment of more than maxSegment bytes is an identifier.
const maxSegments, maxSegment = 6, 32

// requestName returns the name under which a Limiter measures an HTTP request: its method and the first six segments of its path, with *
// for identifiers. For example, GET /v1/orders/7/items becomes GET /v1/orders/*/items.
func requestName(method, path string) string {
	var name strings.Builder
	name.Grow(64)
	name.WriteString(method[:min(len(method), maxSegment)])
	name.WriteByte(' ')
	segments := 0
	for segment := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		if segments++; segments > maxSegments {
			break
		}
		if isIdentifier(segment) {
			segment = "*"
		}
		name.WriteByte('/')
		name.WriteString(segment)
	}
	return name.String()
}

// isIdentifier reports whether a segment is long or has a digit. A version such as v2 is no identifier.
func isIdentifier(segment string) bool {
	isVersion := len(segment) == 2 && segment[0] == 'v'
	return len(segment) > maxSegment || !isVersion && strings.ContainsAny(segment, "0123456789")
}

// RoundTripper sends the importance and the mark in the context with each request. If it has neither, it changes nothing. A nil base means
// http.DefaultTransport.
func RoundTripper(base http.RoundTripper) http.RoundTripper {
	if base == nil {
		base = http.DefaultTransport
	}
	return roundTripper{base}
}

type roundTripper struct{ base http.RoundTripper }

func (t roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	if value, ok := outgoing(r.Context()); ok {
		r = r.Clone(r.Context())
		if r.Header == nil {
			r.Header = http.Header{}
		}
		r.Header.Set(HeaderImportance, value)
		if mark := loadtest.Mark(r.Context()); mark != "" {
			r.Header.Set(loadtest.Header, mark)
		}
	}
	return t.base.RoundTrip(r)
}
