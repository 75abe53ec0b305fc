package console

import (
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

var (
	update   = flag.Bool("update", false, "write the golden files")
	pagesDir = flag.String("pages", "", "save whole pages in this directory")

	fixtureNow     = time.Date(2026, 11, 11, 3, 0, 0, 0, time.UTC)
	fixtureServers = []string{"hz-a", "hz-b", "sh-a", "sh-b", "sz-a"}
	fixtureRegions = map[string]string{"hz": "hangzhou", "sh": "shanghai", "sz": "shenzhen"}
	// hostile must stay text wherever it appears.
	hostile = `<script>alert("x")</script>'"` + "\r\n\ndata: %s" + strings.Repeat("w", 10<<10)
	apiPath = "/apis/" + v1alpha1.GroupVersion.String() + "/"
)

// fixture is a console with a real client, and five servers that give prepared answers. The first living server leads while three live.
type fixture struct {
	t       testing.TB
	api     *client.Client
	console *Console

	mu      sync.Mutex
	answers map[string]any
	// events has every version of every object. changed is closed when it grows.
	events     []v1alpha1.Object
	changed    chan struct{}
	dead, hung []string
	viewer     bool
	// status changes the status of each server.
	status func(*overview.Status)
	// calls counts requests by path, and writes has "METHOD path body" of each change.
	calls  map[string]int
	writes []string
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, answers: map[string]any{}, changed: make(chan struct{}), calls: map[string]int{}, status: func(*overview.Status) {}}
	config := client.Config{Timeout: time.Minute}
	for _, name := range fixtureServers {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { f.serve(name, w, r) }))
		server.EnableHTTP2, server.Config.ErrorLog = true, log.New(io.Discard, "", 0)
		server.StartTLS()
		t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
		config.Endpoints, config.TLS = append(config.Endpoints, server.URL), server.Client().Transport.(*http.Transport).TLSClientConfig
	}
	var err error
	if f.api, err = client.New(config); err != nil {
		t.Fatal(err)
	}
	if f.console, err = New(f.api, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.console.Close)
	f.console.now = func() time.Time { return fixtureNow }
	f.console.source.pace = pace{poll: 100 * time.Millisecond, tick: 10 * time.Millisecond, status: time.Minute, page: time.Minute, old: time.Hour}
	return f
}

// locked runs a function that reads or changes the fixture's fields.
func (f *fixture) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// answer sets the answer for a path, or for "METHOD path": a value for JSON, an *apierrors.StatusError, or a func(*http.Request) any.
func (f *fixture) answer(path string, value any) { f.locked(func() { f.answers[path] = value }) }

// kill makes these servers the dead ones.
func (f *fixture) kill(names ...string) { f.locked(func() { f.dead = names }) }

// put creates or replaces objects.
func (f *fixture) put(objects ...v1alpha1.Object) {
	f.locked(func() {
		for _, o := range objects {
			o = o.DeepCopyObject().(v1alpha1.Object)
			o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(reflect.TypeOf(o).Elem().Name()))
			f.events = append(f.events, o)
		}
		close(f.changed)
		f.changed = make(chan struct{})
	})
}

func (f *fixture) written() (writes []string) {
	f.locked(func() { writes = slices.Clone(f.writes) })
	return writes
}

func (f *fixture) serve(server string, w http.ResponseWriter, r *http.Request) {
	var dead, hung bool
	f.locked(func() { dead, hung = slices.Contains(f.dead, server), slices.Contains(f.hung, server) })
	w.Header().Set("Content-Type", "application/json")
	switch {
	case dead:
		panic(http.ErrAbortHandler)
	case hung:
		<-r.Context().Done()
	case r.URL.Query().Has("watch"):
		f.serveWatch(server, w, r)
	default:
		body, _ := io.ReadAll(r.Body)
		var answer any
		f.locked(func() { answer = f.answerTo(server, r, string(body)) })
		if compute, ok := answer.(func(*http.Request) any); ok {
			answer = compute(r)
		}
		if err, ok := answer.(*apierrors.StatusError); ok {
			status := err.Status()
			status.Kind, status.APIVersion = "Status", "v1"
			w.WriteHeader(int(status.Code))
			answer = status
		}
		_ = json.NewEncoder(w).Encode(answer)
	}
}

func (f *fixture) answerTo(server string, r *http.Request, body string) any {
	path := r.URL.Path
	f.calls[path]++
	if review, ok := f.answers[path].(func(body string) any); ok {
		return review(body)
	}
	if strings.Contains(path, "/selfsubject") {
		return json.RawMessage(fmt.Sprintf(`{"status": {"userInfo": {"username": "mei"}, "resourceRules": [{"verbs": [%q], "apiGroups": ["*"], "resources": ["*"]}]}}`,
			map[bool]string{true: "get", false: "*"}[f.viewer]))
	}
	if r.Method != http.MethodGet {
		f.writes = append(f.writes, r.Method+" "+path+" "+body)
	}
	for _, key := range []string{r.Method + " " + path, path} {
		if answer, ok := f.answers[key]; ok {
			return answer
		}
	}
	if path == "/pentad/status" {
		return f.statusOf(server)
	}
	parts := strings.Split(strings.TrimPrefix(path, apiPath), "/")
	items, seen := []v1alpha1.Object{}, map[string]bool{}
	for _, o := range slices.Backward(f.events) {
		if pluralOf(o) == parts[0] && !seen[o.GetName()] && (len(parts) == 1 || parts[1] == o.GetName()) {
			items, seen[o.GetName()] = append(items, o), true
		}
	}
	switch {
	case len(parts) == 1 && r.Method == http.MethodPost:
		return json.RawMessage(body)
	case len(parts) == 1:
		return map[string]any{"metadata": map[string]string{"resourceVersion": strconv.Itoa(len(f.events))}, "items": items}
	case len(items) == 1:
		return items[0]
	}
	return apierrors.NewNotFound(v1alpha1.GroupVersion.WithResource("answers").GroupResource(), path)
}

func pluralOf(o v1alpha1.Object) string {
	return v1alpha1.Describe(o.GetObjectKind().GroupVersionKind().Kind).Called().Plural
}

func (f *fixture) serveWatch(server string, w http.ResponseWriter, r *http.Request) {
	sent, _ := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	for {
		var events []v1alpha1.Object
		var changed chan struct{}
		f.locked(func() {
			if changed = f.changed; !f.away(server) {
				events, sent = f.events[sent:], len(f.events)
			}
		})
		for _, o := range events {
			if r.URL.Path == apiPath+pluralOf(o) {
				_ = json.NewEncoder(w).Encode(map[string]any{"type": "MODIFIED", "object": o})
			}
		}
		w.(http.Flusher).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}

func (f *fixture) away(server string) bool {
	return slices.Contains(f.dead, server) || slices.Contains(f.hung, server)
}

func (f *fixture) statusOf(server string) *overview.Status {
	s := &overview.Status{Name: server, Cluster: "c1", Revision: 4711}
	s.Region, s.Center, s.Raft.State = fixtureRegions[server[:2]], server, "follower"
	if living := slices.DeleteFunc(slices.Clone(fixtureServers), f.away); len(living) >= 3 {
		s.Raft.Leader = living[0]
	}
	s.Raft.Voters = slices.Grow(s.Raft.Voters, len(fixtureServers))[:len(fixtureServers)]
	for i, name := range fixtureServers {
		s.Raft.Voters[i].ID = name
		if s.Raft.Leader == server {
			s.Raft.State, s.Members = "leader", append(s.Members, answers.Member{Name: name})
			if f.away(name) {
				s.Members[i].Heard = 42 * time.Second
			}
		}
	}
	f.status(s)
	return s
}

// request calls the console. headers are names and values.
func (f *fixture) request(method, path string, form url.Values, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	f.console.ServeHTTP(w, r)
	return w
}

// get returns a page. It fails the test if the page has what no page may have.
func (f *fixture) get(path string, headers ...string) string {
	f.t.Helper()
	page := f.request(http.MethodGet, path, nil, headers...).Body.String()
	for _, forbidden := range []string{"<script>", "<style", ` style="`, "%!", "TemplFailed", "--templ-css"} {
		if strings.Contains(page, forbidden) {
			f.t.Fatalf("%s has %q:\n%s", path, forbidden, page)
		}
	}
	return page
}

// post sends a form. fields are names and values.
func (f *fixture) post(path string, fields ...string) *httptest.ResponseRecorder {
	form := url.Values{}
	for pair := range slices.Chunk(fields, 2) {
		form.Add(pair[0], pair[1])
	}
	return f.request(http.MethodPost, path, form)
}

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// textOf returns the words of a page, with one space between them.
func textOf(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(htmlTag.ReplaceAllString(page, " "))), " ")
}

// see waits until a page has all these parts in its text or its HTML, and returns the HTML.
func (f *fixture) see(path string, want ...string) string {
	f.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		page := f.get(path)
		text := textOf(page)
		i := slices.IndexFunc(want, func(part string) bool { return !strings.Contains(text, part) && !strings.Contains(page, part) })
		if i < 0 {
			return page
		}
		if time.Now().After(deadline) {
			f.t.Fatalf("%s lacks %q:\n%s", path, want[i], text)
		}
	}
}

// golden compares the main part of a page with testdata/NAME.html.
func (f *fixture) golden(name, path string) {
	f.t.Helper()
	f.save(name, path)
	got := regexp.MustCompile(`(?s)<main.*</main>`).FindString(f.get(path))
	got = regexp.MustCompile(` ?<(div|section|tr|form|li|g|svg)\b`).ReplaceAllString(got, "\n<$1") + "\n"
	file := filepath.Join("testdata", name+".html")
	if *update {
		f.writeFile(file, got)
	}
	if want, err := os.ReadFile(file); err != nil || got != string(want) {
		f.t.Errorf("%s differs from %s (%v); if that is intended, run the test with -update. Got:\n%s", path, file, err, got)
	}
}

// save renders a page in both languages. With -pages, it writes NAME.html, and NAME.zh.html with the dark theme.
func (f *fixture) save(name, path string) {
	f.t.Helper()
	for file, content := range map[string]string{
		name + ".html": f.get(path), name + ".zh.html": f.get(path, "Cookie", preferencesCookie+"=language=zh-Hans&theme=dark&zone=Asia/Shanghai"),
		"console.css": f.get("/assets/console.css"), "logo.svg": f.get("/assets/logo.svg"),
	} {
		if *pagesDir != "" {
			f.writeFile(filepath.Join(*pagesDir, file), strings.ReplaceAll(content, `"/assets/`, `"`))
		}
	}
}

func (f *fixture) writeFile(name, content string) {
	if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
		f.t.Fatal(err)
	}
}
