// Package console shows an estate in a browser, and takes decisions. See DESIGN.md.
package console

import (
	"bytes"
	"context"
	"embed"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/presentation/timeline"
)

//go:embed assets locales
var files embed.FS

const (
	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; " +
		"base-uri 'none'; frame-ancestors 'none'"
	// maxForm and maxURL limit a request, in bytes.
	maxForm, maxURL = 64 << 10, 16 << 10
)

// Console is the http.Handler for one user. It calls the API with that user's credentials. The caller must authenticate each request.
type Console struct {
	base      string
	screens   []screen
	actions   map[string]action
	languages languages
	source    *source
	mux       *http.ServeMux
	// now is the time that pages show. The age of data doesn't depend on it.
	now func() time.Time
	// invite returns the path of a new one-time link. It may be nil.
	invite func() string
	// signedIn says that a server serves this Console, for one session.
	signedIn bool

	mu      sync.Mutex
	renders map[renderKey]*sharedRender
}

// screen is an entry of the navigation. The keys of its maps are patterns of http.ServeMux, without a method.
type screen struct {
	path, title string
	pages       map[string]page
	actions     map[string]action
	// downloads write a file instead of a page.
	downloads map[string]func(http.ResponseWriter, *view) error
}

// page returns the content of a page. It is called again whenever something that it has read changes.
type page func(v *view) (templ.Component, error)

// New returns a Console that serves the paths below base, which is empty or like "/console". It calls the servers only while pages
// are in use. The caller must call Close.
func New(api *client.Client, base string) (*Console, error) {
	languages, err := loadLanguages()
	if err != nil {
		return nil, err
	}
	c := &Console{
		base: base, languages: languages, source: newSource(api), mux: http.NewServeMux(), now: time.Now,
		actions: map[string]action{}, renders: map[renderKey]*sharedRender{},
	}
	for _, s := range screens() {
		c.add(s)
	}
	c.mux.HandleFunc("GET /", c.serveUnknown)
	c.mux.HandleFunc("GET /assets/{file}", serveAsset)
	c.mux.HandleFunc("POST /preferences", c.savePreferences)
	c.mux.HandleFunc("POST /link", c.serveInvitation)
	return c, nil
}

func (c *Console) add(s screen) {
	c.screens = append(c.screens, s)
	for pattern, p := range s.pages {
		c.mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Accept") == "text/event-stream" {
				c.stream(w, r, s, p)
				return
			}
			v := c.newView(r, s)
			v.live = true
			v.respond(w, p)
		})
	}
	for pattern, download := range s.downloads {
		c.mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) {
			v := c.newView(r, s)
			if err := download(w, v); err != nil {
				v.fail(w, err)
			}
		})
	}
	for pattern, a := range s.actions {
		c.actions["GET "+pattern] = a
		c.mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) { a.ask(w, c.newView(r, s)) })
		c.mux.HandleFunc("POST "+pattern, func(w http.ResponseWriter, r *http.Request) { a.perform(w, c.newView(r, s)) })
	}
}

// Close ends all streams, and waits until all reads have stopped.
func (c *Console) Close() { c.source.close() }

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w.Header())
	if len(r.URL.RequestURI()) > maxURL {
		http.Error(w, "The address is longer than 16 KiB: shorten the search.", http.StatusRequestURITooLong)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := r.ParseForm(); err != nil {
		http.Error(w, "The form is malformed, or larger than 64 KiB: "+err.Error(), http.StatusBadRequest)
		return
	}
	http.NewCrossOriginProtection().Handler(http.StripPrefix(c.base, c.mux)).ServeHTTP(w, r)
}

func secure(h http.Header) {
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// serveAsset serves an embedded file. The style sheet console.css is followed by the sheets of all screens.
func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := "assets/" + r.PathValue("file")
	content, err := files.ReadFile(name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	if name == "assets/console.css" {
		content = append(content, timeline.CSS...)
		sheets, _ := fs.Glob(files, "assets/*.css") // the pattern is valid
		for _, sheet := range sheets {
			if more, _ := files.ReadFile(sheet); sheet != name {
				content = append(content, more...)
			}
		}
	}
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
}

func (c *Console) serveUnknown(w http.ResponseWriter, r *http.Request) {
	v := c.newView(r, screen{})
	v.status = http.StatusNotFound
	v.show(w, heading(v, v.T("This page does not exist")))
}

func (c *Console) serveInvitation(w http.ResponseWriter, r *http.Request) {
	if c.invite == nil {
		c.serveUnknown(w, r)
		return
	}
	v := c.newView(r, screen{})
	v.show(w, invitation(v, "http://"+r.Host+c.invite()))
}

func toHTML(component templ.Component) (string, error) {
	var b strings.Builder
	err := component.Render(context.Background(), &b)
	return b.String(), err
}
