package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/internal/foundation/signon/signontest"
)

// signOnEstate trusts a provider whose user is an admin. Its requests go to one server, which at first is a follower if there is any.
type signOnEstate struct {
	*estate
	provider *signontest.Provider
	at       int
	http     *http.Client
}

func newSignOnEstate(t *testing.T, n int) *signOnEstate {
	e := &signOnEstate{estate: layEstate(t, n), provider: signontest.Start(t)}
	for i := range n {
		check(t, yaml.UnmarshalStrict(fmt.Appendf(nil, `
- issuer: {url: %q, certificateAuthority: %q, audiences: [pentad]}
  claimMappings: {username: {claim: email}, groups: {claim: groups}}`, e.provider.Issuer, e.provider.CA), &e.configs[i].Issuers))
		e.start(i)
	}
	e.at = (e.leader() + 1) % n
	eventually(t, "the level", patient, func() bool { return e.servers[e.at].machine.Level() == level.Known })
	members := []v1alpha1.Member{{Group: "oidc:" + signontest.Group, Roles: []v1alpha1.Role{v1alpha1.RoleAdmin}}}
	create(t, e.operator(e.at).Estates(), &v1alpha1.Estate{ObjectMeta: named("estate"), Spec: v1alpha1.EstateSpec{Members: &members}})
	config := e.source(identity.RoleOperator, "unused").Client(identity.RoleServer)
	config.GetClientCertificate = nil
	e.http = &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	e.answers(t, e.provider.Token(nil), "GET centers", "200 OK")
	return e
}

// send sends a line with a method, a path below the API group, and an optional body.
func (e *signOnEstate) send(token, line string) (*http.Response, error) {
	words := strings.SplitN(line+" ", " ", 3)
	r, err := http.NewRequest(words[0], "https://"+e.configs[e.at].Listen.API+"/apis/pentad.dev/v1alpha1/"+words[1], strings.NewReader(words[2]))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/apply-patch+yaml")
	return e.http.Do(r)
}

// answers waits for an answer whose status or body contains want.
func (e *signOnEstate) answers(t *testing.T, token, line, want string) {
	t.Helper()
	comes(t, line, func() error {
		response, err := e.send(token, line)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if body, _ := io.ReadAll(response.Body); !strings.Contains(response.Status+string(body), want) {
			return fmt.Errorf("got %s %.500s, want %q", response.Status, body, want)
		}
		return nil
	})
}

// watch opens a stream with a token that is valid for a time. The result waits until the server ends the stream.
func (e *signOnEstate) watch(t *testing.T, path string, valid time.Duration) (ends func()) {
	t.Helper()
	ended, end := context.WithCancel(t.Context())
	t.Cleanup(end)
	comes(t, path, func() error {
		response, err := e.send(e.provider.Token(map[string]any{"exp": time.Now().Add(valid).Unix()}), "GET "+path)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = response.Body.Close() })
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("got %s", response.Status)
		}
		go func() { _, _ = io.Copy(io.Discard, response.Body); end() }()
		return nil
	})
	return func() { eventually(t, "the end of "+path, patient, func() bool { return ended.Err() != nil }) }
}

func TestTokensWorkThroughAFollowerUntilTheirUserIsRevoked(t *testing.T) {
	t.Parallel()
	e := newSignOnEstate(t, 3)
	groups := []string{signontest.Group}
	for i := range 999 {
		groups = append(groups, fmt.Sprintf("/Bank/Asia Pacific/Team %012d", i))
	}
	token, admin := e.provider.Token(map[string]any{"groups": groups}), e.operator(e.at)
	e.answers(t, token, "PATCH centers/s1?fieldManager=a {apiVersion: pentad.dev/v1alpha1, kind: Center, metadata: {name: s1}, spec: {region: r1}}", `"region":"r1"`)
	create(t, admin.Clusters(), &v1alpha1.Cluster{ObjectMeta: named("a"), Spec: v1alpha1.ClusterSpec{Center: "s1", Type: v1alpha1.ClusterKubernetes}})
	member := httptest.NewServer(http.HandlerFunc(echoingMember))
	t.Cleanup(member.Close)
	servers, err := link.NewClient(e.firstServer(identity.RoleAgent, "a"), nil)
	check(t, err)
	t.Cleanup(servers.Close)
	handler := link.Impersonating("a", &url.URL{Scheme: "http", Host: member.Listener.Addr().String()}, member.Client().Transport)
	inBackground(t, func(ctx context.Context) { servers.Serve(ctx, handler) })
	e.answers(t, token, "GET clusters/a/proxy/api", "[pentad:admin] [alice@bank.example] [] [] []") // the member never sees the token

	watchEnds, proxyEnds := e.watch(t, "centers?watch=1", time.Hour), e.watch(t, "clusters/a/proxy/watch", time.Hour)
	comes(t, "the revocation", func() error {
		_, err := admin.RevokeIdentity(t.Context(), "operator", signontest.User, "left")
		return err
	})
	watchEnds()
	proxyEnds()
	for e.at = range e.servers {
		e.answers(t, e.provider.Token(nil), "GET centers", "user alice@bank.example: revoked")
	}
	bob := e.provider.Token(map[string]any{"email": "bob@bank.example"})
	e.answers(t, bob, "GET centers", "200 OK")
	check(t, os.WriteFile(strings.TrimSuffix(e.configs[e.at].Certificates.CA, "crt")+"deny", []byte("operator/Bob@bank.example"), 0o600))
	e.answers(t, bob, "GET centers", "file of denied identities")
}

func TestEveryUsernameCanBeRevokedAndRestored(t *testing.T) {
	t.Parallel()
	e := newSignOnEstate(t, 1)
	admin := e.operator(0)
	for typed, name := range map[string]string{
		"o'brien@bank.example": "o'brien@bank.example", "auth0|1": "auth0|1", "li#EXT#@bank.example": "li#EXT#@bank.example",
		`BANK\李`: `BANK\李`, "a%41?,;": "a%41?,;", "Erin@bank.example": "erin@Bank.example",
	} {
		token := e.provider.Token(map[string]any{"email": name})
		_, err := admin.RevokeIdentity(t.Context(), "operator", typed, "left")
		check(t, err)
		e.answers(t, token, "GET centers", "revoked")
		_, err = admin.RestoreIdentity(t.Context(), "operator", typed)
		check(t, err)
		e.answers(t, token, "GET centers", "200 OK")
	}
}

func TestAWatchEndsWithItsToken(t *testing.T) {
	t.Parallel()
	newSignOnEstate(t, 1).watch(t, "centers?watch=1", 3*time.Second)()
}

func TestARestartWithoutTheProviderKeepsCurrentKeysButNoRotatedOne(t *testing.T) {
	t.Parallel()
	e := newSignOnEstate(t, 1)
	old, watchEnds := e.provider.Token(nil), e.watch(t, "centers?watch=1", time.Hour)
	e.provider.Rotate()
	current := e.provider.Token(nil)
	e.answers(t, current, "GET centers", "200 OK")
	e.answers(t, old, "GET centers", "none of the issuer's current keys")
	watchEnds()

	e.provider.Down.Store(true)
	e.stop(0)
	e.start(0)
	e.answers(t, current, "GET centers", "200 OK")
	e.answers(t, old, "GET centers", "no known key has signed it")
	e.answers(t, old, "GET centers", "Try another server")
}

func TestAWrongConsoleIsRefusedByField(t *testing.T) {
	config := Config{Console: &Console{URL: "https://a.example/console", Others: []string{"b.example"}}}
	for _, want := range []string{"listen.console", "console.url", "console.cert", "console.others[0]", "issuers: must be set"} {
		if err := config.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
