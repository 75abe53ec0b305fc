package console

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/a-h/templ"
	"golang.org/x/text/message"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
)

// view is one render of one page. It is not safe for concurrent use.
type view struct {
	// Now is the time of the render.
	Now time.Time

	preferences
	console *Console
	request *http.Request
	screen  screen
	printer *message.Printer
	contact contact
	// deadline ends the wait for values that were never read.
	deadline time.Time
	// live says that the page updates itself.
	live   bool
	status int
	title  string

	// entries are the reads that the page has used. asOf is the time of the oldest value, and failed says why one is not renewed.
	entries []*entry
	asOf    time.Time
	failed  error
	// lastEvent is the last change of the objects that the page has used.
	lastEvent time.Time
}

func (c *Console) newView(r *http.Request, s screen) *view {
	v := &view{Now: c.now(), console: c, request: r, screen: s, preferences: preferencesOf(r), status: http.StatusOK}
	v.printer, v.title = c.languages.printer(v.language), v.Word(s.title)
	v.contact = c.source.contact()
	v.asOf = v.contact.at
	if !v.contact.lost {
		v.deadline = time.Now().Add(c.source.pace.page)
	}
	return v
}

// Param returns a wildcard of the page's pattern.
func (v *view) Param(name string) string { return v.request.PathValue(name) }

// Query returns a parameter of the URL.
func (v *view) Query(name string) string { return v.request.URL.Query().Get(name) }

// Posted returns a field of the form that the user has sent.
func (v *view) Posted(name string) string { return v.request.PostForm.Get(name) }

// Link returns the URL of a path of the console, which it escapes. pairs are names and values of parameters; empty ones are left out.
func (v *view) Link(path string, pairs ...string) string { return v.link(path, url.Values{}, pairs) }

// With returns the URL of this page with some parameters changed.
func (v *view) With(pairs ...string) string {
	return v.link(v.request.URL.Path, v.request.URL.Query(), pairs)
}

func (v *view) link(path string, query url.Values, pairs []string) string {
	for i := 0; i+1 < len(pairs); i += 2 {
		if query.Del(pairs[i]); pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return (&url.URL{Path: v.console.base + path, RawQuery: query.Encode()}).String()
}

// Client returns the client for the server that the banner names. It is for actions; pages use read and objects.
func (v *view) Client() *client.Client { return v.console.source.api.Only(v.contact.chosen) }

// Old reports whether anything that the page has read so far is old.
func (v *view) Old() bool { return v.age() > v.console.source.pace.old }

// age is 0 if no server has ever answered, because the page then has no data.
func (v *view) age() time.Duration {
	if v.asOf.IsZero() {
		return 0
	}
	return time.Since(v.asOf)
}

// render returns the part of the document that updates replace. It renders the content first, because the banner depends on its reads.
func (v *view) render(p page) (string, error) {
	content, err := p(v)
	if apierrors.IsNotFound(err) && (v.contact.lost || v.contact.leaderless() || v.Old()) {
		err = refuse(http.StatusServiceUnavailable, v.T("It may exist, because the console's data is not current: %s", err.Error()))
	}
	if err != nil {
		content, v.status = failedPage(v, err), statusOf(err)
	}
	main, err := toHTML(content)
	if err != nil {
		return "", err
	}
	return toHTML(livePart(v, templ.Raw(main)))
}

func (v *view) respond(w http.ResponseWriter, p page) {
	html, err := v.render(p)
	if err == nil {
		html, err = toHTML(document(v, templ.Raw(html)))
	}
	if err != nil {
		http.Error(w, "render the page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(v.status)
	_, _ = io.WriteString(w, html) // the browser has left
}

func (v *view) show(w http.ResponseWriter, content templ.Component) {
	v.respond(w, func(*view) (templ.Component, error) { return content, nil })
}

func (v *view) fail(w http.ResponseWriter, err error) {
	v.respond(w, func(*view) (templ.Component, error) { return nil, err })
}

func statusOf(err error) int {
	var answer apierrors.APIStatus
	if errors.As(err, &answer) && answer.Status().Code >= http.StatusBadRequest {
		return int(answer.Status().Code)
	}
	return http.StatusServiceUnavailable
}
