package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	// heartbeat is the longest time between two renders of a page, and so between two events.
	heartbeat = time.Second
	// writePatience ends the stream of a tab that doesn't read.
	writePatience = 10 * time.Second
)

// renderKey has all that the content of a page depends on, apart from the estate.
type renderKey struct{ url, language, zone string }

// sharedRender is the newest render of a page, for all tabs that show it.
type sharedRender struct {
	tabs int // guarded by Console.mu

	mu    sync.Mutex
	began time.Time
	view  *view
	html  string
}

// streamEvent is what assets/console.js receives.
type streamEvent struct {
	// Age is the age of the page's oldest data, in milliseconds.
	Age int64 `json:"age"`
	// HTML is empty if the page has not changed.
	HTML string `json:"html,omitempty"`
}

// stream sends a page as server-sent events until the tab leaves.
func (c *Console) stream(w http.ResponseWriter, r *http.Request, s screen, p page) {
	chosen := preferencesOf(r)
	shared, leave := c.share(renderKey{r.URL.RequestURI(), chosen.language, chosen.zone.String()})
	defer leave()
	w.Header().Set("Content-Type", "text/event-stream")
	control, encoder := http.NewResponseController(w), json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	var sent *view
	var sentHTML string
	for tick := time.Tick(c.source.pace.tick); ; {
		v, html, err := shared.latest(c.source, func() *view { return c.newView(r, s) }, p)
		if err != nil {
			return
		}
		if v != sent {
			event := streamEvent{Age: v.age().Milliseconds()}
			if html != sentHTML {
				event.HTML = html
			}
			sent, sentHTML = v, html
			// Flush reports the errors of these writes.
			_ = control.SetWriteDeadline(time.Now().Add(writePatience))
			fmt.Fprint(w, "data: ")
			_ = encoder.Encode(event)
			fmt.Fprintln(w)
			if control.Flush() != nil {
				return
			}
		}
		select {
		case <-tick:
		case <-r.Context().Done():
			return
		case <-c.source.ctx.Done():
			return
		}
	}
}

func (c *Console) share(key renderKey) (shared *sharedRender, leave func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if shared = c.renders[key]; shared == nil {
		shared = &sharedRender{}
		c.renders[key] = shared
	}
	shared.tabs++
	return shared, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if shared.tabs--; shared.tabs == 0 {
			delete(c.renders, key)
		}
	}
}

// latest returns the newest render. It renders again if the page's data has changed, or if a heartbeat is due.
func (r *sharedRender) latest(s *source, newView func() *view, p page) (*view, string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if since := time.Since(r.began); since >= heartbeat || since >= s.pace.tick/2 && s.changedSince(r.view.entries, r.began) {
		began, v := time.Now(), newView()
		v.live = true
		html, err := v.render(p)
		if err != nil {
			return nil, "", err
		}
		r.began, r.view, r.html = began, v, html
	}
	return r.view, r.html, nil
}
