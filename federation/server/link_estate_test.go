package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/federation/application/link/linkpb"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/peering"
)

// firstServer returns the first server as a peer of a caller.
func (e *estate) firstServer(role identity.Role, name string) []feed.Peer {
	return []feed.Peer{{
		Name: "s1", Address: e.configs[0].Listen.GRPC, TLS: e.source(role, name).Client(identity.RoleServer), Says: level.Statement{Level: level.Known},
	}}
}

func inBackground(t *testing.T, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { run(ctx); close(done) }()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

func TestOrdersReleasesAndReportsReachOnlyThoseWhoNeedThem(t *testing.T) {
	t.Parallel()
	s := &shop{estate: newEstate(t, 1), regions: map[string]string{"s1": "east"}}
	server, own := s.servers[0], cluster("s1")
	eventually(t, "the level", patient, func() bool { return server.machine.Level() == level.Known })
	c := s.client()
	create(t, c.Centers(), center("s1", "east"))
	create(t, c.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(own), Spec: v1alpha1.ClusterSpec{Center: "s1", Type: v1alpha1.ClusterKubernetes}})
	site := s.newShopSite("s1")
	site.startRelay()
	site.startAgent()
	create(t, c.Applications().Resource, &v1alpha1.Application{ObjectMeta: named("shop"), Spec: v1alpha1.ApplicationSpec{
		Placement: &v1alpha1.ClusterSelector{},
		Resources: []runtime.RawExtension{{Raw: []byte(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"b"}}`)}},
	}})
	var report application.Report
	eventually(t, "the refusal of an agent that doesn't deploy", patient, func() bool {
		report, _ = application.ReportOf(server.feeds, own, "shop")
		return report.Next != nil && report.Next.Health == application.Refused
	})

	both := feed.NewFilter([]string{application.KindAssignment, application.KindReport}, nil)
	for _, reader := range []struct {
		role    identity.Role
		name    string
		filter  feed.Filter
		want    []string
		fetches bool
	}{
		{identity.RoleAgent, own, both, []string{own + "/shop"}, true},
		{identity.RoleAgent, own, feed.Filter{}, nil, true},
		{identity.RoleAgent, own[:len(own)-1], both, nil, false},
		{identity.RoleRelay, own + "/two", both, nil, false},
		{identity.RoleRelay, own + "/two", feed.Filter{}, nil, false},
		{identity.RoleServer, "s2", feed.Filter{}, []string{own + "/shop", "shop"}, false},
	} {
		peers := s.firstServer(reader.role, reader.name)
		set, err := feed.OpenSet("", feed.Options{})
		check(t, err)
		follower, err := feed.NewFollower(feed.FollowerConfig{Set: set, Peers: peers, Want: func(feed.ID) (feed.Filter, bool) { return reader.filter, true }})
		check(t, err)
		inBackground(t, func(ctx context.Context) { _ = follower.Run(ctx) })
		var got []string
		for _, id := range []feed.ID{feed.IntentID, model.ReportsFeed(own)} {
			eventually(t, "a copy", patient, func() bool { l, ok := set.Get(id); return ok && !l.Position().IsZero() })
			for r := range set.Log(id).All() {
				if both.Matches(r.Kind, r.Key) {
					got = append(got, r.Key)
				}
			}
		}
		if !slices.Equal(got, reader.want) {
			t.Errorf("%+v: got %q", reader, got)
		}
		servers, err := link.NewClient(peers, nil)
		check(t, err)
		defer servers.Close()
		content, err := servers.Fetch(t.Context(), "shop", report.Next.Digest)
		if _, wrong := manifest.Decode(content, report.Next.Digest); (wrong == nil) != reader.fetches {
			t.Errorf("%+v: fetch: %v, %v", reader, err, wrong)
		}
		if _, err := servers.Fetch(t.Context(), "shop", "other"); err == nil {
			t.Errorf("%+v got a release for another digest", reader)
		}
	}

	site.stopRelay()
	stored, err := feed.OpenSet(filepath.Join(site.relay.DataDir, "feeds"), feed.Options{})
	check(t, err)
	if stored.Log(feed.IntentID).Len() == 0 {
		t.Error("the relay has stored no intent")
	}
	for _, id := range stored.IDs() {
		for r := range stored.Log(id).All() {
			if both.Matches(r.Kind, r.Key) {
				t.Errorf("the relay has stored %s %s", r.Kind, r.Key)
			}
		}
	}
}

// echoingMember stands for an API server, and shows what arrives there.
func echoingMember(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/moved":
		http.Redirect(w, r, "/api", http.StatusFound)
	case "/watch":
		fmt.Fprintln(w, "first")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	case "/large":
		fmt.Fprint(w, strings.Repeat("x", 8<<20), "end")
	default:
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(w, r.URL, r.Header["Impersonate-User"], r.Header.Values("Impersonate-Extra-pentad.dev%2Fuser"),
			r.Header["Impersonate-Group"], r.Header["Authorization"], r.Header["X-Remote-User"], string(body))
	}
}

func TestUsersReachAClusterThroughEveryServerUnderFixedNames(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 3)
	eventually(t, "the level", patient, func() bool { return e.servers[0].machine.Level() == level.Known })
	c := e.operator(0)
	create(t, c.Centers(), center("s1", "r1"))
	create(t, c.Clusters(), &v1alpha1.Cluster{ObjectMeta: named("a"), Spec: v1alpha1.ClusterSpec{Center: "s1", Type: v1alpha1.ClusterKubernetes}})
	member := httptest.NewServer(http.HandlerFunc(echoingMember))
	t.Cleanup(member.Close)
	peers := e.firstServer(identity.RoleAgent, "a")
	servers, err := link.NewClient(peers, nil)
	check(t, err)
	t.Cleanup(servers.Close)
	handler := link.Impersonating("a", &url.URL{Scheme: "http", Host: member.Listener.Addr().String()}, member.Client().Transport)
	stopAgent := inBackground(t, func(ctx context.Context) { servers.Serve(ctx, handler) })

	users := map[string]*http.Transport{}
	for name, group := range map[string]string{"ada": "pentad:admins", "vic": "pentad:viewers", "tea": "pentad:owners:orders", "nob": "none"} {
		users[name] = &http.Transport{TLSClientConfig: e.source(identity.RoleOperator, name, group).Client(identity.RoleServer)}
		t.Cleanup(users[name].CloseIdleConnections)
	}
	open := func(server int, user, line string, header ...string) *http.Response {
		words := strings.Split(line+" ", " ")
		r, err := http.NewRequestWithContext(t.Context(), words[0],
			"https://"+e.configs[server].Listen.API+"/apis/pentad.dev/v1alpha1/clusters/"+words[1], strings.NewReader(words[2]))
		check(t, err)
		for pair := range slices.Chunk(header, 2) {
			r.Header.Set(pair[0], pair[1])
		}
		response, err := users[user].RoundTrip(r)
		check(t, err)
		return response
	}
	answers := func(server int, user, line string, code int, want string, header ...string) error {
		response := open(server, user, line, header...)
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != code || !strings.Contains(string(body), want) {
			return fmt.Errorf("server %d, %s, %.50s: got %d %.400q, %v, want %d %q", server, user, line, response.StatusCode, body, err, code, want)
		}
		return nil
	}
	for i := range 2 { // the agent knows only the first one
		comes(t, "the tunnel", func() error { return answers(i, "vic", "GET a/proxy/api?b=c%3Dd", 200, "/api?b=c%3Dd [pentad:viewer]") })
		for _, err := range []error{
			answers(i, "vic", "GET a/proxy/api", 200, "[pentad:viewer] [vic] [] [] []", "Authorization", "Bearer x", "X-Remote-User", "x",
				link.AsHeader, link.Admin, link.UserHeader, "ada", "Connection", link.UserHeader),
			answers(i, "ada", "GET a/proxy/api", 200, "[pentad:viewer] [bob] [] [] []", "Impersonate-User", "bob", "Impersonate-Group", "pentad:viewers"),
			answers(i, "vic", "GET a/proxy/api", 403, "impersonate", "Impersonate-User", "ada"),
			answers(i, "ada", "POST a/proxy/api private", 200, "[pentad:admin] [ada] [] [] [] private"),
			answers(i, "tea", "GET a/proxy/api", 200, "[pentad:team]"),
			answers(i, "vic", "DELETE a/proxy/api", 403, "pentad:admins"),
			answers(i, "nob", "GET a/proxy/api", 403, "pentad:viewers"),
			answers(i, "vic", "GET b/proxy/api", 404, "knows no Kubernetes cluster"),
			answers(i, "vic", "GET a/proxy/moved", 502, "status 302"),
			answers(i, "vic", "GET a/proxy/%2e%2e/api", 400, "must not contain"),
			answers(i, "ada", "GET a/proxy/exec", 400, "port-forward", "Connection", "Upgrade", "Upgrade", "websocket"),
			answers(i, "vic", "GET a/proxy/large", 200, "xend"),
		} {
			if err != nil {
				t.Error(err)
			}
		}
	}

	unnamed := httptest.NewRecorder()
	if handler.ServeHTTP(unnamed, httptest.NewRequest(http.MethodGet, "/api", nil)); unnamed.Code != http.StatusForbidden {
		t.Errorf("got %d for a request that would have the agent's own rights", unnamed.Code)
	}
	conn, err := peering.Dial(peers[0].Address, peers[0].TLS, nil)
	check(t, err)
	defer conn.Close()
	forward, err := linkpb.NewLinkClient(conn).Forward(t.Context())
	check(t, err)
	if _, err := forward.Recv(); status.Code(err) != codes.PermissionDenied {
		t.Errorf("got %v for an agent that asks for a tunnel", err)
	}

	var watches []io.ReadCloser
	for len(watches) < 100 {
		body := open(len(watches)%2, "vic", "GET a/proxy/watch").Body
		defer body.Close()
		if line, err := bufio.NewReader(body).ReadString('\n'); line != "first\n" {
			t.Fatalf("watch %d: got %q, %v", len(watches), line, err)
		}
		watches = append(watches, body)
	}
	check(t, answers(0, "vic", "GET a/proxy/api", 429, "limit"))
	check(t, watches[1].Close())
	comes(t, "room after a watch has ended", func() error { return answers(0, "vic", "GET a/proxy/api", 200, "") })
	audit, err := os.ReadFile(filepath.Join(e.configs[1].DataDir, auditFile))
	if text := string(audit); err != nil || !strings.Contains(text, "clusters/a/proxy/watch") || strings.Contains(text, "private") || strings.Contains(text, "Panic") {
		t.Errorf("got %v, want an audit log with the requests, and without bodies or panics", err)
	}

	stopAgent()
	for i := range 2 {
		if _, err := io.ReadAll(watches[2+i]); err == nil {
			t.Error("a watch that lost its agent ends as if it were complete")
		}
		comes(t, "the reason", func() error { return answers(i, "vic", "GET a/proxy/api", 502, "cluster a can't be reached") })
	}
}
