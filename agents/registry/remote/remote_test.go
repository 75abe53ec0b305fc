package remote

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
)

// tried returns the servers that Try calls if those in down don't answer.
func tried(t *testing.T, s *Servers, down ...string) (order []string) {
	_ = s.Try(t.Context(), func(address string) error {
		order = append(order, address)
		if slices.Contains(down, address) {
			return Lost(address, io.EOF)
		}
		return nil
	})
	return order
}

func TestAServerThatFailedIsTriedLast(t *testing.T) {
	s := NewServers([]string{"a", "b", "c"})
	if got, want := tried(t, s, "a"), []string{"a", "b"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := tried(t, s, "a", "b", "c"), []string{"b", "c", "a"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheWatchedServerIsAskedOnlyIfNoOtherAnswers(t *testing.T) {
	s := NewServers([]string{"a", "b"})
	_ = s.Watch(t.Context(), func(string, func()) error {
		if got, want := tried(t, s, "b"), []string{"b", "a"}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

func TestAWatchThatHasStartedReturnsBeforeItMovesOn(t *testing.T) {
	s := NewServers([]string{"a", "b", "c"})
	for _, want := range [][]string{{"a", "b"}, {"c"}} {
		var got []string
		err := s.Watch(t.Context(), func(address string, started func()) error {
			if got = append(got, address); address != "a" {
				started()
			}
			return Lost(address, io.EOF)
		})
		if !errors.Is(err, source.ErrLost) || !slices.Equal(got, want) {
			t.Errorf("got %v and %v, want %v and a lost server", got, err, want)
		}
	}
}

func TestAnswersThatCannotBeUsedAreErrors(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/", http.StatusFound)
		case "/proxy":
			w.WriteHeader(http.StatusBadGateway)
		case "/large":
			_, _ = w.Write(make([]byte, 1001))
		}
	}))
	defer server.Close()
	client := NewHTTP(registry.Connection{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}})
	defer client.Close()
	for path, want := range map[string]string{"/redirect": "redirects", "/proxy": source.ErrLost.Error(), "/large": "limit of 1000 bytes"} {
		_, _, err := client.Do(t.Context(), Request{Method: http.MethodGet, Address: server.Listener.Addr().String(), Path: path, Limit: 1000})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}
