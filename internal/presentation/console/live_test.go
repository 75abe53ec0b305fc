package console

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// openTab opens the stream of a page. The result waits for an event that meets a condition.
func (f *fixture) openTab(path string) func(func(streamEvent) bool) {
	server := httptest.NewServer(f.console)
	f.t.Cleanup(server.Close)
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	f.t.Cleanup(cancel)
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+path, nil)
	request.Header.Set("Accept", "text/event-stream")
	response, err := server.Client().Do(request)
	if err != nil {
		f.t.Fatal(err)
	}
	lines := bufio.NewReader(response.Body)
	return func(want func(streamEvent) bool) {
		f.t.Helper()
		for {
			line, err := lines.ReadString('\n')
			if err != nil {
				f.t.Fatalf("the event did not come: %v", err)
			}
			var event streamEvent
			if data, ok := strings.CutPrefix(line, "data: "); ok && json.Unmarshal([]byte(data), &event) == nil && want(event) {
				return
			}
		}
	}
}

func showing(text string) func(streamEvent) bool {
	return func(e streamEvent) bool { return strings.Contains(textOf(e.HTML), text) }
}

func TestTabsShareReadsAndRendersAndFollowWatchEvents(t *testing.T) {
	f := newFixture(t)
	f.console.source.pace.poll = time.Hour
	f.putStores(healthyStore("a"))
	var tabs []func(func(streamEvent) bool)
	for range 20 {
		tabs = append(tabs, f.openTab("/stores"))
	}
	f.putStores(failingStore("a"))
	for _, await := range tabs {
		await(showing("No writes in 1 of 1"))
	}
	tabs[0](func(e streamEvent) bool { return e.HTML == "" })
	f.locked(func() {
		if f.calls["/v1/stores"] > 6 || f.calls[apiPath+"stores"] > 2 {
			t.Errorf("20 tabs made these calls: %v", f.calls)
		}
	})
	f.console.mu.Lock()
	defer f.console.mu.Unlock()
	if got := len(f.console.renders); got != 1 {
		t.Errorf("got %d renders, want 1", got)
	}
}

func TestPagesReadWhileServersDie(t *testing.T) {
	f := newFixture(t)
	f.console.source.pace.old = time.Second
	f.putStores(healthyStore("users-1"))
	f.see("/stores", "Quorum Server hz-a Revision 4711")
	f.kill("hz-a", "hz-b")
	f.see("/stores", "servers are missing Server sh-a")
	f.kill("hz-a", "hz-b", "sh-a")
	f.putStores(healthyStore("users-2"))
	f.see("/stores", "No quorum", "users-2", "unknown whether the stores take writes")
	f.save("no-quorum", "/stores")

	f.kill(fixtureServers...)
	f.see("/stores", "No server answers", "users-2", `<body class="old"`)
	f.save("all-dead", "/stores")
	f.openTab("/stores")(func(e streamEvent) bool { return e.Age > 1500 })
	f.see("/stores/users-2", "Not available")
	f.kill()
	f.see("/stores", "Quorum Server hz-a", `<body class=""`)
}

func TestAServerThatHangsIsLeftWithItsWatches(t *testing.T) {
	f := newFixture(t)
	f.console.source.pace.status = time.Second
	f.putStores(healthyStore("a"))
	f.see("/stores/a", "Server hz-a", "Members")
	f.locked(func() { f.hung = []string{"hz-a"} })
	f.putStores(healthyStore("b"))
	f.see("/stores/b", "Server hz-b", "Members")
}

func TestOneReadThatHangsOrFailsMakesThePageOld(t *testing.T) {
	for name, answer := range map[string]any{
		"hangs": func(r *http.Request) any { <-r.Context().Done(); return nil },
		"fails": apierrors.NewInternalError(errNoAnswer),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.console.source.pace.old = 500 * time.Millisecond
			f.putStores(healthyStore("users-1"))
			f.see("/stores", "users-1")
			f.answer("/v1/stores", answer)
			f.see("/stores", "users-1", "Quorum Server", `<body class="old"`)
		})
	}
}

func TestAConsoleStartsWithoutAnyServer(t *testing.T) {
	f := newFixture(t)
	f.kill(fixtureServers...)
	f.putStores(healthyStore("users-1"))
	await := f.openTab("/stores")
	await(showing("No server answers"))
	f.kill()
	await(showing("users-1"))
}

func TestOnlyQuickReadsAreRepeatedSooner(t *testing.T) {
	const ms = time.Millisecond
	for took, want := range map[time.Duration]time.Duration{ms: 500 * ms, 10 * ms: 1000 * ms, 300 * ms: 2000 * ms} {
		if got := (pace{poll: 2 * time.Second}).after(took); got != want {
			t.Errorf("after a read of %s: got %s, want %s", took, got, want)
		}
	}
}
