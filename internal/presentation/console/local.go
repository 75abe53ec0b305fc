package console

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/client"
)

const (
	sessionCookie = "pentad-session"
	// maxLinks limits the unused links. A further one replaces the oldest.
	maxLinks = 16
)

// Local serves a Console on a loopback address, to browsers that have opened a one-time link.
type Local struct {
	console  *Console
	listener net.Listener
	session  string

	mu     sync.Mutex
	tokens []string
}

// Listen opens a loopback address, such as 127.0.0.1:0. The caller must call Run.
func Listen(api *client.Client, address string) (*Local, error) {
	if host, _, err := net.SplitHostPort(address); err != nil || !isLoopback(host) {
		return nil, fmt.Errorf("address %q: must be a loopback address with a port, such as 127.0.0.1:7405; from another machine, use ssh -L", address)
	}
	// Browsers send a cookie to all ports of a host. The secret path keeps it from the servers of other local users.
	c, err := New(api, "/"+strings.ToLower(rand.Text()))
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: choose another port, or 0 for a free one", err)
	}
	l := &Local{console: c, listener: listener, session: rand.Text()}
	c.invite = l.invite
	return l, nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// Link returns a new link that lets one browser in.
func (l *Local) Link() string { return "http://" + l.listener.Addr().String() + l.invite() }

func (l *Local) invite() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	token := rand.Text()
	l.tokens = append(l.tokens[max(0, len(l.tokens)+1-maxLinks):], token)
	return "/?token=" + token
}

func (l *Local) redeem(token string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.tokens)
	l.tokens = slices.DeleteFunc(l.tokens, func(t string) bool { return sameSecret(t, token) })
	return len(l.tokens) < before
}

func sameSecret(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// Run serves until ctx ends.
func (l *Local) Run(ctx context.Context) error {
	defer l.console.Close()
	server := &http.Server{Handler: http.HandlerFunc(l.serve), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(l.listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the console: %w", err)
	}
	return nil
}

func (l *Local) serve(w http.ResponseWriter, r *http.Request) {
	secure(w.Header())
	home := l.console.base + "/"
	// A browser may fetch a link while the user still types it. That must not use the link up.
	opened := r.Method == http.MethodGet && r.URL.Path == "/" && r.Header.Get("Sec-Purpose") == ""
	switch {
	case !isLoopback((&url.URL{Host: r.Host}).Hostname()): // DNS rebinding; any port is allowed, for ssh -L
		http.Error(w, "The console answers only at a loopback address, such as 127.0.0.1.", http.StatusForbidden)
	case opened && l.redeem(r.URL.Query().Get("token")):
		http.SetCookie(w, &http.Cookie{Name: sessionCookie, Value: l.session, Path: home, HttpOnly: true, SameSite: http.SameSiteLaxMode})
		http.Redirect(w, r, home, http.StatusSeeOther)
	case slices.ContainsFunc(r.CookiesNamed(sessionCookie), func(c *http.Cookie) bool { return sameSecret(c.Value, l.session) }):
		l.console.ServeHTTP(w, r)
	default:
		v := &view{printer: l.console.languages.printer(preferencesOf(r).language)}
		http.Error(w, v.T("A link to the console works only once. For a new one, run `pentad console`, or open Settings in a browser that shows the console."),
			http.StatusForbidden)
	}
}
