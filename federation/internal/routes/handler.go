package routes

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/internal/foundation/printable"
)

// Handlers has the handler of each route, by its pattern.
type Handlers map[string]http.HandlerFunc

// Handler serves the table behind the API server's authorizer. It fails if a row is incomplete or has no handler, or if a
// handler has no row.
//
// While pending returns an error, the routes with a queue answer 503, so that clients use another server.
func (t Table) Handler(handlers Handlers, pending func() error) (http.Handler, error) {
	mux := http.NewServeMux()
	shared := make(chan struct{}, 1)
	unused := maps.Clone(handlers)

	for _, r := range t {
		if err := t.validate(r); err != nil {
			return nil, fmt.Errorf("route %q: %w", r.Pattern, err)
		}

		m := middleware{table: t, role: r.Role, pending: pending, next: unused[r.Pattern]}
		if m.next == nil {
			return nil, fmt.Errorf("route %q has no handler, or is declared twice", r.Pattern)
		}
		delete(unused, r.Pattern)

		switch r.Limit {
		case SharedQueue:
			m.queue = shared
		case OwnQueue:
			m.queue = make(chan struct{}, 1)
		}

		mux.Handle(r.Pattern, http.MaxBytesHandler(m, MaxBody))
		if r.HideMethods {
			mux.Handle(r.Path(), http.NotFoundHandler())
		}
	}

	if len(unused) > 0 {
		return nil, fmt.Errorf("the routes %q are not declared: add them to the table in federation/internal/routes",
			slices.Sorted(maps.Keys(unused)))
	}
	return mux, nil
}

// middleware runs before the handler of every route.
type middleware struct {
	table Table
	role  Role
	// queue is nil if requests don't wait for each other.
	queue   chan struct{}
	pending func() error
	next    http.HandlerFunc
}

func (m middleware) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The authorizer saw the decoded path, but the mux matches the escaped one. With an escaped slash, the authorizer may
	// have checked the weaker role of another route.
	if m.table.RoleFor(strings.ToLower(r.Method), r.URL.Path) < m.role {
		http.NotFound(w, r)
		return
	}

	if m.queue != nil {
		if err := m.pending(); err != nil {
			Refuse(w, http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, err.Error())
			return
		}

		select {
		case m.queue <- struct{}{}:
			defer func() { <-m.queue }()
		case <-r.Context().Done():
			return
		}
	}

	m.next(w, r)
}

// Answer writes a response as JSON.
func Answer(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // an error means that the client has gone
}

// Refuse answers with a Status, as the API does for objects.
func Refuse(w http.ResponseWriter, code int, reason metav1.StatusReason, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)

	_ = json.NewEncoder(w).Encode(metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
		Status:   metav1.StatusFailure,
		Code:     int32(code),
		Reason:   reason,
		Message:  printable.Line(message),
	})
}
