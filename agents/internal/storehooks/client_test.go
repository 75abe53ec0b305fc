package storehooks

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/storehook"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

const (
	secret    = "0123456789abcdef-secret"
	withToken = "ca: ca.pem, tokenFile: token"
	withCert  = "ca: ca.pem, cert: own.crt, key: own.key"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// member counts its promotions.
type member struct {
	fence.Driver
	promoted atomic.Int32
}

func (*member) Status(context.Context, fence.Request) (fence.State, error) { return fence.State{}, nil }

func (m *member) Promote(context.Context, fence.Request) (fence.State, error) {
	m.promoted.Add(1)
	return fence.State{}, nil
}

func (m *member) only(t *testing.T, callers webhook.Callers) http.Handler {
	handler, err := webhook.NewAuthenticatedHandler(m, callers)
	check(t, err)
	return handler
}

// serve starts a webhook, and changes to a directory with the agent's files. Without a config, it serves plain HTTP.
func serve(t *testing.T, handler http.Handler, config *tls.Config) (url string) {
	t.Chdir(t.TempDir())
	write(t, "token", "\ufeff"+secret+"\r\n")
	write(t, "wrong", secret+"x")

	authority, err := ca.Create("pentad.test", 2*time.Hour)
	check(t, err)
	var files identity.Files
	for _, name := range []string{"own", "other", "webhook"} {
		files = identity.Files{Cert: name + ".crt", Key: name + ".key", CA: "ca.pem"}
		id := identity.ID{TrustDomain: "pentad.test", Role: identity.RoleAgent, Name: name}
		check(t, authority.Issue(ca.Request{ID: id, Hosts: []string{"127.0.0.1"}, Validity: time.Hour}, files))
	}

	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(server.Close)
	if config == nil {
		server.Start()
		return server.URL
	}

	contents, err := files.Read()
	check(t, err)
	pair, pool, err := contents.TLS()
	check(t, err)

	server.TLS = config.Clone()
	server.TLS.Certificates = []tls.Certificate{pair}
	server.TLS.ClientCAs = pool
	server.StartTLS()
	return server.URL
}

func write(t *testing.T, path, text string) { check(t, os.WriteFile(path, []byte(text), 0o600)) }

func configure(t *testing.T, url, fields string) {
	write(t, "stores.yaml", fmt.Sprintf("webhooks: {orders: {url: %q, %s}}", url, fields))
}

func clientOf(t *testing.T, store, url string) *Client {
	c, err := New(Config{
		Store: store, Member: "hz-a", URL: url,
		File: &File{Path: "stores.yaml"}, Network: outbound.System(), Log: slog.New(slog.DiscardHandler),
	})
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

func promote(t *testing.T, c *Client) error {
	_, err := c.Call(t.Context(), fence.Promote, fence.Request{Token: 1})
	return err
}

func TestOnlyTheAgentWithTheRightCredentialsPromotes(t *testing.T) {
	byName := webhook.Callers{Names: []string{"spiffe://pentad.test/agent/own"}}
	byToken := webhook.Callers{Tokens: []string{"the-token-before-this-one", secret + "\n"}}
	byBoth := webhook.Callers{Names: byName.Names, Tokens: byToken.Tokens}
	required := &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}
	older := &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, MaxVersion: tls.VersionTLS12}

	for name, c := range map[string]struct {
		callers webhook.Callers
		tls     *tls.Config
		fields  string
		want    storehook.Outcome
	}{
		"certificate":            {byName, required, withCert, storehook.Served},
		"TLS 1.2":                {byName, older, withCert, storehook.Served},
		"no certificate":         {byName, required, "ca: ca.pem", storehook.Refused},
		"another's certificate":  {byName, required, strings.ReplaceAll(withCert, "own", "other"), storehook.Refused},
		"unverified certificate": {byName, &tls.Config{ClientAuth: tls.RequestClientCert}, withCert, storehook.Refused},
		"token":                  {byToken, &tls.Config{}, withToken, storehook.Served},
		"wrong token":            {byToken, &tls.Config{}, "ca: ca.pem, tokenFile: wrong", storehook.Refused},
		"both":                   {byBoth, required, withCert + ", tokenFile: token", storehook.Served},
		"one of both":            {byBoth, required, withCert, storehook.Refused},
	} {
		t.Run(name, func(t *testing.T) {
			m := &member{}
			url := serve(t, m.only(t, c.callers), c.tls)
			configure(t, url, c.fields)
			client := clientOf(t, "orders", url)

			if err := promote(t, client); (m.promoted.Load() == 1) != (c.want == storehook.Served) {
				t.Errorf("got %d promotions and %v, want %s", m.promoted.Load(), err, c.want)
			}
			if got := client.probe(t.Context()); got.Agent != c.want || got.Anonymous != storehook.Refused {
				t.Errorf("got %+v, want %s, and a refusal without credentials", got, c.want)
			}
		})
	}
}

func TestAProbeFindsAWebhookThatIgnoresCredentials(t *testing.T) {
	url := serve(t, webhook.NewHandler(&member{}), &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven})
	configure(t, url, withCert+", tokenFile: token")

	if got := clientOf(t, "orders", url).probe(t.Context()); got.Anonymous != storehook.Served {
		t.Errorf("got %+v", got)
	}
}

func TestAWebhookWithAnUnknownCAGetsNoRequestAndProvesNothing(t *testing.T) {
	url := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("got a request") }), &tls.Config{})
	configure(t, url, "tokenFile: token")

	if got := clientOf(t, "orders", url).probe(t.Context()); got.Agent != "" || got.Anonymous != "" {
		t.Errorf("got %+v", got)
	}
}

func TestAStoreCannotChooseWhereCredentialsGo(t *testing.T) {
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") == "":
			webhook.NewHandler(&member{}).ServeHTTP(w, r)
		case r.URL.Path == "/orders":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		default:
			t.Errorf("%s got the token", r.URL)
		}
	}), nil)
	configure(t, url+"/orders", "tokenFile: token")

	check(t, promote(t, clientOf(t, "another-store", url+"/orders")))
	if promote(t, clientOf(t, "orders", url+"/orders")) == nil {
		t.Error("a redirect was followed")
	}

	got := clientOf(t, "orders", url+"/orders/x").probe(t.Context())
	if got.Credentials || !strings.Contains(got.Problem, "url differs") {
		t.Errorf("at another URL: got %+v", got)
	}
}

func TestNewCredentialsApplyAtOnceAndBrokenFilesStopNoOrder(t *testing.T) {
	url := serve(t, (&member{}).only(t, webhook.Callers{Tokens: []string{secret}}), nil)
	c := clientOf(t, "orders", url)
	wantRefusal := func() {
		t.Helper()
		if err := promote(t, c); !errors.Is(err, webhook.ErrCallerRefused) {
			t.Errorf("got %v, want a refusal", err)
		}
	}

	configure(t, url, "tokenFile: wrong")
	wantRefusal()
	write(t, "wrong", secret)
	check(t, promote(t, c))

	for _, mistake := range []string{"tokenFile: missing", "tokenFile: ca.pem", secret, "cert: own.crt", withCert} {
		configure(t, url, mistake)
		check(t, promote(t, c))

		got := c.probe(t.Context()).Problem
		if got == "" || strings.Contains(got, secret) || CheckFile("stores.yaml") == nil {
			t.Errorf("%s: got the problem %q, and %v", mistake, got, CheckFile("stores.yaml"))
		}
	}

	check(t, os.Remove("stores.yaml"))
	wantRefusal()
}

func TestAnErrorPageDoesNotRevealTheToken(t *testing.T) {
	for _, page := range []string{`{"error": "bad %s"}`, strings.Repeat("x", 490) + "%s"} {
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, fmt.Sprintf(page, r.Header.Get("Authorization")), http.StatusInternalServerError)
		}), nil)
		configure(t, url, "tokenFile: token")

		if err := promote(t, clientOf(t, "orders", url)); err == nil || strings.Contains(err.Error(), secret[:8]) {
			t.Errorf("got %v", err)
		}
	}
}

// The network of this test is a fake, and opens no socket.
func TestAWebhookAtALinkLocalAddressNeedsTheAllowList(t *testing.T) {
	t.Chdir(t.TempDir())
	const url = "http://webhook.invalid"
	dialed := errors.New("dialed")

	c := clientOf(t, "orders", url)
	*c.cfg.Network = outbound.Network{
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("fe80::7")}, nil
		},
		Connect: func(context.Context, string, string) (net.Conn, error) { return nil, dialed },
	}
	if err := promote(t, c); err == nil || errors.Is(err, dialed) {
		t.Errorf("without allow: got %v", err)
	}

	configure(t, url, `allow: ["fe80::7/128"]`)
	if err := promote(t, c); !errors.Is(err, dialed) {
		t.Errorf("with allow: got %v", err)
	}
}

func TestAHandlerThatWouldAcceptAnybodyIsRefused(t *testing.T) {
	for _, callers := range []webhook.Callers{{}, {Names: []string{""}}, {Tokens: []string{secret, "\n"}}} {
		if _, err := webhook.NewAuthenticatedHandler(&member{}, callers); err == nil {
			t.Errorf("accepted %q", callers)
		}
	}
}
