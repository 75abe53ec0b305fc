package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process/backoff"
)

var errNoRole = errors.New("has no role: ask an admin to add one of your groups to a Tenant or to the Estate")

// sessions has the browsers that are signed in at one server.
type sessions struct {
	site signon.Site
	// most and perUser limit the number of sessions.
	most, perUser int
	// A session ends after life, or after idle without a request. Its user is checked every check.
	life, idle, check time.Duration
	running           sync.WaitGroup

	mu     sync.Mutex
	all    []*session // oldest first
	closed bool
}

type session struct {
	id, user string
	token    atomic.Value // a string
	api      *client.Client
	console  *Console
	end      context.CancelCauseFunc
	// requests counts the running requests, and used is when the last one ended, in Unix nanoseconds.
	requests, used atomic.Int64
}

func newSessions(site signon.Site) *sessions {
	return &sessions{site: site, most: 200, perUser: 5, life: 12 * time.Hour, idle: 30 * time.Minute, check: 5 * time.Second}
}

// open starts a session if the API accepts the tokens, and returns its secret id.
func (s *sessions) open(ctx context.Context, tokens signon.Tokens) (id string, err error) {
	one := &session{id: rand.Text()}
	one.token.Store(tokens.ID)
	one.used.Store(time.Now().UnixNano())
	one.api, err = client.New(client.Config{
		Endpoints: s.site.Servers(), TLS: s.site.TLS, UserAgent: "pentad-console", Token: func() string { return one.token.Load().(string) },
	})
	if err != nil {
		return "", err
	}
	if one.console, err = New(one.api, ""); err != nil {
		return "", err
	}
	one.console.signedIn = true
	if one.user, err = one.identify(ctx); err == nil {
		err = s.start(one, tokens)
	}
	if err != nil {
		one.close()
		return "", err
	}
	return one.id, nil
}

// identify asks this server's API who the user is. That needs no quorum.
func (one *session) identify(ctx context.Context) (user string, _ error) {
	rights, err := one.api.Only(0).Rights(ctx)
	if err != nil {
		return "", err
	}
	if !rights.Allow("list", "centers") {
		return "", fmt.Errorf("%s %w", rights.User, errNoRole)
	}
	return rights.User, nil
}

func (one *session) close() {
	one.console.Close()
	one.api.Close()
}

// start never ends another user's session to make room.
func (s *sessions) start(one *session, tokens signon.Tokens) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if own := slices.DeleteFunc(slices.Clone(s.all), func(other *session) bool { return other.user != one.user }); len(own) >= s.perUser {
		s.remove(own[0].id, errors.New("the user has too many sessions"))
	}
	if s.closed || len(s.all) >= s.most {
		return fmt.Errorf("this server is stopping, or has its limit of %d sessions: use another server, or pentad console", s.most)
	}
	ctx, end := context.WithCancelCause(context.Background())
	one.end, s.all = end, append(s.all, one)
	s.running.Go(func() {
		s.site.Log.Info("a console session has begun", "user", one.user)
		why := s.keep(ctx, one, tokens)
		s.end(one.id, why)
		one.close()
		s.site.Log.Info("a console session has ended", "user", one.user, "reason", why)
	})
	return nil
}

// keep renews a session's token until the session must end, and returns the reason.
func (s *sessions) keep(ctx context.Context, one *session, tokens signon.Tokens) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.life, fmt.Errorf("it has lasted %s", s.life))
	defer cancel()
	for backoff.Sleep(ctx, s.check) {
		if one.requests.Load() == 0 && time.Since(time.Unix(0, one.used.Load())) > s.idle {
			return fmt.Errorf("it was idle for %s", s.idle)
		}
		if err := s.site.Client.Renew(ctx, &tokens); err != nil {
			return err
		}
		one.token.Store(tokens.ID)
		// The API refuses a revoked user at once, but the Console would still show what it has read.
		if _, err := one.identify(ctx); apierrors.IsUnauthorized(err) || errors.Is(err, errNoRole) {
			return err
		}
	}
	return context.Cause(ctx)
}

// serve passes a request to a session's Console. It returns false if there is no such session.
func (s *sessions) serve(id string, w http.ResponseWriter, r *http.Request) bool {
	s.mu.Lock()
	one := s.find(id)
	s.mu.Unlock()
	if one == nil {
		return false
	}
	one.requests.Add(1)
	defer one.requests.Add(-1)
	one.console.ServeHTTP(w, r)
	one.used.Store(time.Now().UnixNano())
	return true
}

// find requires s.mu.
func (s *sessions) find(id string) *session {
	for _, one := range s.all {
		if sameSecret(one.id, id) {
			return one
		}
	}
	return nil
}

// remove requires s.mu.
func (s *sessions) remove(id string, why error) {
	if one := s.find(id); one != nil {
		one.end(why)
		s.all = slices.DeleteFunc(s.all, func(other *session) bool { return other == one })
	}
}

func (s *sessions) end(id string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(id, why)
}

// close ends all sessions, and waits for them.
func (s *sessions) close() {
	s.mu.Lock()
	s.closed = true
	for _, one := range s.all {
		one.end(errors.New("the server is stopping"))
	}
	s.mu.Unlock()
	s.running.Wait()
}
