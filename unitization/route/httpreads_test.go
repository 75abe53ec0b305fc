package route

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestOnlyPlainDeclaredRequestsAreReads(t *testing.T) {
	m, err := CompileMethods([]string{"GET /orders/*", "POST /search", "GET /files/**", "WEBSOCKET /feed", "/shop.Pay/Get"})
	if err != nil {
		t.Fatal(err)
	}
	for want, requests := range map[bool][]string{
		true: {
			"GET /orders/7", "HEAD /orders/a%20b?next=%2F", "POST /search", "GET /files/", "GET /files/a/b", "GET /feed upgrade WebSocket",
			"GET /orders/7 upgrade h2c", "POST /shop.Pay/Get content-type application/grpc", "GET /orders/7?payment_method=card",
		},
		false: {
			"POST /orders/7", "GET /orders", "GET /orders/", "GET /orders/7/", "GET /orders/7/cancel", "GET /search", "GET /files", "GET /feed",
			"GET /orders/7%2fcancel", "GET /orders/7%252Fcancel", `GET /orders/7\cancel`, "GET /files/../cancel", "GET /files/%2E%2E/cancel",
			"GET /files/..;/cancel", "GET /orders/%00", "GET /orders/\xff", "POST /search?_method=PUT", "POST /search?a&_%6dethod=PUT",
			"POST /search x-http-method-override PUT", "GET /orders/7 upgrade websocket", "GET /orders/7 upgrade other", "POST /shop.Pay/Get",
		},
	} {
		for _, request := range requests {
			parts, headers := strings.Fields(request), http.Header{}
			if len(parts) > 2 {
				headers.Set(parts[2], parts[3])
			}
			if got := m.ReadRequest(parts[0], parts[1], headers.Values); got != want {
				t.Errorf("%q: is a read: %t", request, got)
			}
		}
	}
}

// checkHTTPRead checks that the API and guards accept the same entries, and that an entry matches its own example.
func checkHTTPRead(t *testing.T, entry string) {
	read, ok := ParseHTTPRead(entry)
	if ok != v1alpha1.IsHTTPRead(entry) {
		t.Fatalf("%q: valid for guards: %t, unlike for the API", entry, ok)
	}
	if example := strings.ReplaceAll(read.Path, "*", "x"); ok && (!read.matches(example) || read.matches(example+"/y/") != strings.HasSuffix(entry, "**")) {
		t.Fatalf("%q: wrong match for %s, or below it", entry, example)
	}
}

func TestRandomHTTPReads(t *testing.T) {
	random, parts := rand.New(rand.NewPCG(1, 2)), []string{"/", "/a", "/*", "*", ".", "b", " ", "%", "{", strings.Repeat("c", 125)}
	for range 20_000 {
		entry := []string{"GET ", "WEBSOCKET ", "PUT "}[random.IntN(3)]
		for range random.IntN(6) {
			entry += parts[random.IntN(len(parts))]
		}
		checkHTTPRead(t, entry)
	}
}

func FuzzHTTPRead(f *testing.F) {
	f.Add("GET /api/*/orders/**")
	f.Fuzz(checkHTTPRead)
}
