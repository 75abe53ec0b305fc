package routes

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func row(pattern string, role Role, limit Limit) Route {
	return Route{Pattern: pattern, Role: role, Limit: limit, Audit: Always, Summary: "A route."}
}

func succeed(http.ResponseWriter, *http.Request) {}

func enrolled() error { return nil }

// serve gives all routes one handler, and returns a function that sends "METHOD PATH" and returns the status.
func serve(t *testing.T, table Table, pending func() error, handler http.HandlerFunc) func(line, body string) int {
	t.Helper()
	handlers := Handlers{}
	for _, r := range table {
		handlers[r.Pattern] = handler
	}

	mux, err := table.Handler(handlers, pending)
	if err != nil {
		t.Fatal(err)
	}

	return func(line, body string) int {
		method, target, _ := strings.Cut(line, " ")
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
		return w.Code
	}
}

func TestEveryDeclaredRouteIsServed(t *testing.T) {
	send := serve(t, All(), enrolled, succeed)
	for _, r := range All() {
		if got := send(r.Pattern, ""); got != http.StatusOK {
			t.Errorf("%s: got %d, want 200", r.Pattern, got)
		}
	}
}

func TestAnIncompleteRouteCannotBeServed(t *testing.T) {
	for want, damage := range map[string]func(*Route){
		"declare its role":         func(r *Route) { r.Role = 0 },
		"declare its limit":        func(r *Route) { r.Limit = 0 },
		"declare its audit policy": func(r *Route) { r.Audit = 0 },
		"write its summary":        func(r *Route) { r.Summary = "" },
		"must be a method":         func(r *Route) { r.Pattern = "/v1/a" },
		"need Operator or Admin":   func(r *Route) { r.Pattern = "POST /v1/a" },
		"without wildcards":        func(r *Route) { r.Limit = Stream },
		"another route covers":     func(r *Route) { r.Pattern = "GET /v1/secret/a" },
	} {
		r := row("GET /v1/a/{name}", Reader, Concurrent)
		damage(&r)

		table := Table{row("GET /v1/secret", EstateReader, Concurrent), r}
		_, err := table.Handler(Handlers{"GET /v1/secret": succeed, r.Pattern: succeed}, enrolled)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHandlersMustMatchTheTable(t *testing.T) {
	for want, handlers := range map[string]Handlers{
		`"GET /v1/a" has no handler`:     {},
		`["GET /v1/b"] are not declared`: {"GET /v1/a": succeed, "GET /v1/b": succeed},
	} {
		_, err := Table{row("GET /v1/a", Reader, Concurrent)}.Handler(handlers, enrolled)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnEscapedSlashDoesNotWeakenARole(t *testing.T) {
	send := serve(t, Table{row("GET /v1/secret/{name}", EstateReader, Concurrent)}, enrolled, succeed)
	if got := send("GET /v1/secret/..%2Fopen", ""); got != http.StatusNotFound {
		t.Errorf("got %d, want 404", got)
	}
}

func TestABodyIsLimited(t *testing.T) {
	send := serve(t, All(), enrolled, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
	})

	for size, want := range map[int]int{MaxBody: http.StatusOK, MaxBody + 1: http.StatusBadRequest} {
		if got := send("POST /pentad/tokens", strings.Repeat("a", size)); got != want {
			t.Errorf("%d bytes: got %d, want %d", size, got, want)
		}
	}
}

func TestOnlyRequestsInOneQueueWaitForEachOther(t *testing.T) {
	for requests, want := range map[[2]string]int32{
		{"GET /v1/load", "GET /v1/stores"}:                 1,
		{"GET /v1/services", "GET /v1/services"}:           1,
		{"GET /v1/services", "GET /v1/load"}:               2,
		{"GET /v1/load", "POST /v1/loadtests/a/heartbeat"}: 2,
		{"GET /pentad/status", "GET /pentad/status"}:       2,
	} {
		synctest.Test(t, func(t *testing.T) {
			var running atomic.Int32
			send := serve(t, All(), enrolled, func(http.ResponseWriter, *http.Request) {
				running.Add(1)
				<-t.Context().Done()
			})

			for _, line := range requests {
				go send(line, "")
			}
			synctest.Wait()

			if got := running.Load(); got != want {
				t.Errorf("%q: got %d running, want %d", requests, got, want)
			}
		})
	}
}

func TestAServerWithoutAClusterRefusesOnlyQueuedRoutes(t *testing.T) {
	send := serve(t, All(), func() error { return errors.New("not enrolled") }, succeed)
	for line, want := range map[string]int{"GET /v1/services": 503, "GET /v1/stores": 503, "GET /pentad/status": 200} {
		if got := send(line, ""); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
}

func TestSuccessfulHeartbeatsAreNotAudited(t *testing.T) {
	for target, want := range map[string]Audit{"/v1/loadtests/a/heartbeat": Failures, "/v1/loadtests/a": Always} {
		if got := All().AuditFor("post", target); got != want {
			t.Errorf("%s: got %d, want %d", target, got, want)
		}
	}
}

func TestOnlyABackupHasNoTimeLimit(t *testing.T) {
	if got, want := All().Streams(), []string{"/pentad/backup"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
