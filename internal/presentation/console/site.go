package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"pentad.dev/pentad/internal/foundation/signon"
)

const (
	// Browsers accept cookies with the prefix __Host- only from this very host, over TLS.
	siteCookie, attemptCookie = "__Host-pentad-session", "__Host-pentad-sign-in"
	attemptLife               = 10 * time.Minute
	// maxNext limits the address to which a user returns after signing in, so that it fits into a cookie.
	maxNext = 1000
	// maxSigningIn limits the concurrent calls to the provider that anonymous requests cause.
	maxSigningIn = 32
)

// site serves a Console to each browser that has signed in.
type site struct {
	signon.Site
	languages languages
	sessions  *sessions
	signingIn chan struct{}
}

// Serve serves the console of a server until ctx ends.
func Serve(ctx context.Context, config signon.Site) error {
	languages, err := loadLanguages()
	if err != nil {
		return err
	}
	s := &site{Site: config, languages: languages, sessions: newSessions(config), signingIn: make(chan struct{}, maxSigningIn)}
	defer s.sessions.close()
	mux := http.NewServeMux()
	mux.HandleFunc("/", s.serveSession)
	mux.HandleFunc("GET /assets/{file}", serveAsset)
	mux.HandleFunc("GET /sign-in", s.step(s.begin))
	mux.HandleFunc("GET "+signon.CallbackPath, s.step(s.finish))
	mux.HandleFunc("POST /sign-out", s.signOut)
	protected := http.NewCrossOriginProtection().Handler(mux)
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			secure(w.Header())
			protected.ServeHTTP(w, r)
		}),
		ReadTimeout: 30 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug), // each probe of a load balancer is a failed handshake
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(s.Listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the console: %w", err)
	}
	return nil
}

func (s *site) serveSession(w http.ResponseWriter, r *http.Request) {
	if !s.sessions.serve(cookieOf(r, siteCookie), w, r) {
		s.showSignIn(w, r, r.URL.RequestURI(), nil)
	}
}

// step serves a step of signing in. If it fails, the sign-in page says why.
func (s *site) step(do func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := errors.New("too many sign-ins are waiting for the identity provider: try again")
		select {
		case s.signingIn <- struct{}{}:
			defer func() { <-s.signingIn }()
			err = do(w, r)
		default:
		}
		if err != nil {
			s.showSignIn(w, r, "/", err)
		}
	}
}

// begin keeps the attempt in the browser, so that anonymous requests take no memory.
func (s *site) begin(w http.ResponseWriter, r *http.Request) error {
	attempt, link, err := s.Client.Begin(r.Context())
	if err != nil {
		return err
	}
	saved := url.Values{"attempt": {string(attempt)}}
	if next := r.URL.Query().Get("next"); len(next) <= maxNext {
		saved.Set("next", next)
	}
	setCookie(w, attemptCookie, saved.Encode(), int(attemptLife.Seconds()))
	http.Redirect(w, r, link, http.StatusSeeOther)
	return nil
}

func (s *site) finish(w http.ResponseWriter, r *http.Request) error {
	saved, _ := url.ParseQuery(cookieOf(r, attemptCookie)) // Finish refuses an empty attempt
	tokens, err := s.Client.Finish(r.Context(), signon.Attempt(saved.Get("attempt")), r.URL.Query())
	if err != nil {
		return err
	}
	s.sessions.end(cookieOf(r, siteCookie), errors.New("the browser signed in again"))
	id, err := s.sessions.open(r.Context(), tokens)
	if err != nil {
		return err
	}
	setCookie(w, attemptCookie, "", -1)
	setCookie(w, siteCookie, id, 0)
	http.Redirect(w, r, s.Client.Origin+"/"+strings.TrimLeft(saved.Get("next"), `/\`), http.StatusSeeOther)
	return nil
}

func (s *site) signOut(w http.ResponseWriter, r *http.Request) {
	s.sessions.end(cookieOf(r, siteCookie), errors.New("the user signed out"))
	setCookie(w, siteCookie, "", -1)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// showSignIn doesn't redirect to the provider, which may be down.
func (s *site) showSignIn(w http.ResponseWriter, r *http.Request, next string, failure error) {
	v := &view{request: r, preferences: preferencesOf(r)}
	v.printer = s.languages.printer(v.language)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(http.StatusForbidden)
	_ = signInPage(v, s.Client.Origin+"/sign-in?next="+url.QueryEscape(next), s.Others, failure).Render(r.Context(), w)
}

func cookieOf(r *http.Request, name string) string {
	if cookie, err := r.Cookie(name); err == nil {
		return cookie.Value
	}
	return ""
}

func setCookie(w http.ResponseWriter, name, value string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: name, Value: value, MaxAge: maxAge, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}
