package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// script drives the state machine without gRPC. Its input are requests, its output responses. Its lines are
//
//	# comment
//	commit [@RELAY] TYPE/name=content -TYPE/name ...   one commit of the feed; -: a deletion
//	begin [@RELAY] TYPE/name=content ...               a new incarnation with this whole set
//	CLIENT TYPE name ... [version=V] [nonce=N]         a request; the client's own version and nonce if not given
//	CLIENT ack TYPE | CLIENT nack TYPE reason          answers the oldest unanswered response
//	CLIENT open [@RELAY] | CLIENT close
//	rejected                                           shows "< rejected SERVICE all|STREAMS NODE TYPE/name REASON ..." for each policy
//	after 10s                                          the clock moves
//	quiet | answer                                     from now on, streams don't check (or check again) what is due
//	< CLIENT TYPE name=content !name !name=content     everything that the step above sent, in order; !: absent
//	< CLIENT ended
//
// Names "server/..." exist on demand, and names "gone/..." have a substitute. Content "x@7" has the since 7, and in a listener or
// route it names cluster x. A response whose version begins with a since is shown as "< CLIENT TYPE @7 ...". The listener "follows/r"
// is derived from the route r.
//
// "bareRDS/r=orders,1,x" is the bare form x of the route r, for version 1 of the policy of orders. The identity of a client is the first
// letter of its name.
type script struct {
	faults  faults
	now     time.Time
	relays  map[string]*scriptRelay
	clients map[string]*scriptClient
	names   []string // of clients, in order of appearance
	quiet   bool
	out     []string
}

type scriptRelay struct {
	log    *feed.Log
	cursor *feed.Cursor
	table  *table
}

// scriptClient is the client's side of a stream. As in real clients, versions outlive streams, but nonces do not.
type scriptClient struct {
	core       *sotw
	relay      *scriptRelay
	versions   map[string]string
	nonces     map[string]string
	names      map[string][]string
	unanswered map[string][]*response
	most       int
}

var shortTypes = map[string]string{
	"LDS": ListenerType, "RDS": RouteType, "CDS": ClusterType, "EDS": EndpointType, "SDS": SecretType,
	"XDS": "example.com/X", "bareRDS": "bare " + RouteType, "bareCDS": "bare " + ClusterType,
	"GRDS": GenericRouteType,
}

func shortType(url string) string {
	for short, u := range shortTypes {
		if u == url {
			return short
		}
	}
	return url
}

func scriptConfig() Config {
	return Config{View: View{
		OnDemand: func(_, name string) ([]byte, bool) { return []byte("made"), strings.HasPrefix(name, "server/") },
		Absent:   func(_, name string) ([]byte, bool) { return []byte("refuse"), strings.HasPrefix(name, "gone/") },
		Follows:  func(name string) (string, bool) { return strings.CutPrefix(name, "follows/") },
		Derive:   scriptDerive,
		Since:    scriptSince,
		Clusters: scriptClusters,
		Bare:     scriptBare,
	}}
}

// scriptDerive takes the first letter of the routes.
func scriptDerive(_ string, routes []byte) ([]byte, bool) {
	return []byte("from-" + string(routes[:min(1, len(routes))])), true
}

func scriptBare(kind string, value []byte) (Bare, bool) {
	url, ok := strings.CutPrefix(kind, "bare ")
	if !ok || value == nil {
		return Bare{Type: url}, ok
	}
	parts := strings.Split(string(value), ",")
	return Bare{Type: url, Service: parts[0], Version: parts[1], Body: []byte(parts[2])}, true
}

// scriptClusters takes the content before its since for the name of a cluster.
func scriptClusters(_ string, body []byte) []string {
	name, _, _ := strings.Cut(string(body), "@")
	return []string{name}
}

func scriptSince(_ string, body []byte) uint64 {
	_, text, _ := strings.Cut(string(body), "@")
	since, _ := strconv.ParseUint(text, 10, 64)
	return since
}

func newScript(f faults) *script {
	return &script{
		faults: f, now: time.Unix(1_000_000, 0), relays: make(map[string]*scriptRelay),
		clients: make(map[string]*scriptClient),
	}
}

func (s *script) relay(name string) *scriptRelay {
	r := s.relays[name]
	if r == nil {
		l := feed.NewLog("resources", feed.Filter{}, feed.Options{})
		cfg := scriptConfig()
		cfg.faults = s.faults
		r = &scriptRelay{log: l, cursor: l.Cursor(feed.Position{}), table: newTable(cfg.View, cfg.faults)}
		s.relays[name] = r
		if _, err := l.Begin(uint64(len(s.relays))<<20, nil); err != nil {
			panic(err)
		}
		s.pump(r)
	}
	return r
}

func (s *script) pump(r *scriptRelay) {
	for b, ok := r.cursor.Next(); ok; b, ok = r.cursor.Next() {
		r.table.apply(b, s.now)
	}
}

func (s *script) open(name, at string) *scriptClient {
	c := s.clients[name]
	if c == nil {
		c = &scriptClient{versions: make(map[string]string)}
		s.clients[name] = c
		s.names = append(s.names, name)
	}
	if c.core != nil {
		c.core.close()
	}
	cfg := scriptConfig()
	cfg.faults = s.faults
	c.relay = s.relay(at)
	c.core = newSotw(cfg.withDefaults(), c.relay.table)
	c.core.inbox.receiver = receiver{number: uint64(slices.Index(s.names, name)), node: name, identity: name[:1]}
	c.core.mosn = name == MOSN
	c.nonces, c.names = make(map[string]string), make(map[string][]string)
	c.unanswered = make(map[string][]*response)
	return c
}

// look lets every stream send what is due.
func (s *script) look() {
	if s.quiet {
		return
	}
	for _, name := range s.names {
		c := s.clients[name]
		if c.core == nil {
			continue
		}
		responses, _, err := c.core.respond(s.now)
		for _, r := range responses {
			s.out = append(s.out, "< "+name+" "+show(r))
			c.unanswered[r.kind.url] = append(c.unanswered[r.kind.url], r)
			c.most = max(c.most, len(c.unanswered[r.kind.url]))
		}
		if err != nil {
			s.end(name, c)
		}
	}
}

func (s *script) end(name string, c *scriptClient) {
	s.out = append(s.out, "< "+name+" ended")
	c.core.close()
	c.core = nil
}

func show(r *response) string {
	words := []string{shortType(r.kind.url)}
	if since, _, _ := strings.Cut(r.version, "."); since != "" && since != "0" {
		words = append(words, "@"+since)
	}
	for _, res := range r.resources {
		word := res.name
		if res.missing {
			word = "!" + word
		}
		if res.body() != nil {
			word += "=" + string(res.body())
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// run runs a whole script, and returns the first difference between the expected and the sent responses.
func (s *script) run(text string) error {
	var last string
	var got, want []string
	compare := func() error {
		if !slices.Equal(got, want) {
			return fmt.Errorf("%q\nsent     %s\nexpected %s", last, strings.Join(got, "; "), strings.Join(want, "; "))
		}
		return nil
	}
	for n, line := range strings.Split(text, "\n") {
		line = strings.Join(strings.Fields(line), " ")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "<"):
			want = append(want, line)
		default:
			if err := compare(); err != nil {
				return err
			}
			var err error
			if got, err = s.step(line); err != nil {
				return fmt.Errorf("line %d: %q: %w", n+1, line, err)
			}
			last, want = line, nil
		}
	}
	return compare()
}

func scripts(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	out := make(map[string]string)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		out[strings.TrimSuffix(filepath.Base(file), ".txt")] = string(text)
	}
	return out
}

func TestScripts(t *testing.T) {
	for name, text := range scripts(t) {
		t.Run(name, func(t *testing.T) {
			if err := newScript(faults{}).run(text); err != nil {
				t.Fatal(err)
			}
		})
	}
}
