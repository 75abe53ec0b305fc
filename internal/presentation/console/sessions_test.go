package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/signon"
)

func fixtureSessions(t *testing.T) *sessions {
	server := newFixture(t).api.Endpoints()[0]
	s := newSessions(signon.Site{
		Servers: func() []string { return []string{server.URL} }, TLS: server.HTTP.Transport.(*http.Transport).TLSClientConfig,
		Client: &signon.Client{}, Log: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(s.close)
	return s
}

func openSession(t *testing.T, s *sessions, valid time.Duration) (id string) {
	t.Helper()
	id, err := s.open(t.Context(), signon.Tokens{ID: "a", Expires: time.Now().Add(valid)})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func (s *sessions) serves(id string) bool {
	return s.serve(id, httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/assets/logo.svg", nil))
}

func TestTheNumberOfSessionsIsBounded(t *testing.T) {
	s := fixtureSessions(t)
	s.perUser, s.most = 2, 2
	first, second, third := openSession(t, s, time.Hour), openSession(t, s, time.Hour), openSession(t, s, time.Hour)
	if err := s.start(&session{user: "another"}, signon.Tokens{}); err == nil || !strings.Contains(err.Error(), "pentad console") {
		t.Errorf("a full server gave %v", err)
	}
	if s.serves("") || s.serves(first) || !s.serves(second) || !s.serves(third) {
		t.Error("want only the user's two newest sessions")
	}
}

func TestSessionsEndByThemselves(t *testing.T) {
	for name, c := range map[string]struct{ life, idle, token time.Duration }{
		"old": {0, time.Hour, time.Hour}, "idle": {time.Hour, 0, time.Hour}, "expired": {time.Hour, time.Hour, 0},
	} {
		s := fixtureSessions(t)
		s.life, s.idle, s.check = c.life, c.idle, time.Millisecond
		id := openSession(t, s, c.token)
		if s.running.Wait(); s.serves(id) {
			t.Errorf("an %s session is still served", name)
		}
	}
}
