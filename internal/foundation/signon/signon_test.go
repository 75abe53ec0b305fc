package signon

import (
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"

	"pentad.dev/pentad/internal/foundation/signon/signontest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func clientAt(t *testing.T, issuer, ca string) *Client {
	provider, err := NewProvider(issuer, "", []byte(ca))
	check(t, err)
	return &Client{Provider: provider, ID: signontest.ClientID, Origin: "http://127.0.0.1"}
}

// authorize signs in at the provider, and returns the callback instead of following it.
func authorize(t *testing.T, p *signontest.Provider, c *Client) (attempt Attempt, callback url.Values) {
	attempt, link, err := c.Begin(t.Context())
	check(t, err)
	browser := http.Client{Transport: p.Server.Client().Transport, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if callback = r.URL.Query(); r.URL.Path == CallbackPath {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	response, err := browser.Get(link)
	check(t, err)
	check(t, response.Body.Close())
	return attempt, callback
}

func TestMistakesAboutTheProviderAreNamed(t *testing.T) {
	p := signontest.Start(t)
	for want, c := range map[string]*Client{
		"a slash at the end": clientAt(t, strings.TrimSuffix(p.Issuer, "/"), p.CA),
		"--issuer-ca":        clientAt(t, p.Issuer, ""),
		"status 404":         clientAt(t, p.Issuer+"realms/other", p.CA),
	} {
		_, _, err := c.Begin(t.Context())
		wantError(t, err, want)
	}
}

func TestACodeWorksOnlyForTheAttemptThatAskedForIt(t *testing.T) {
	p := signontest.Start(t)
	c := clientAt(t, p.Issuer, p.CA)
	attempt, own := authorize(t, p, c)
	_, foreign := authorize(t, p, c)
	_, err := c.Finish(t.Context(), attempt, foreign)
	wantError(t, err, "another browser")
	_, err = c.Finish(t.Context(), "", url.Values{"state": {Attempt("").derive("state")}})
	wantError(t, err, "another browser")
	foreign["state"] = own["state"]
	_, err = c.Finish(t.Context(), attempt, foreign)
	wantError(t, err, "invalid_grant")
	_, err = tokensOf(new(oauth2.Token).WithExtra(map[string]any{"id_token": p.Token(nil)}), attempt.derive("nonce"))
	wantError(t, err, "another sign-in")
}

func TestWithoutTheProviderATokenLastsUntilItExpires(t *testing.T) {
	p := signontest.Start(t)
	c := clientAt(t, p.Issuer, p.CA)
	attempt, callback := authorize(t, p, c)
	first, err := c.Finish(t.Context(), attempt, callback)
	check(t, err)
	p.Down.Store(true)
	tokens := first
	tokens.RenewAt = time.Time{}
	if check(t, c.Renew(t.Context(), &tokens)); tokens.ID != first.ID || !tokens.Expires.Equal(first.Expires) {
		t.Error("a failed renewal changed the token")
	}
	tokens.Expires = time.Now()
	wantError(t, c.Renew(t.Context(), &tokens), "can't be renewed")
	p.Down.Store(false)
	if check(t, c.Renew(t.Context(), &tokens)); tokens.Refresh == first.Refresh {
		t.Error("the new refresh token was not kept")
	}
}

func TestErrorsDoNotRepeatSecrets(t *testing.T) {
	for _, refused := range []*oauth2.RetrieveError{
		{ErrorCode: "invalid_grant", ErrorDescription: "unknown: s3cret"},
		{Response: &http.Response{StatusCode: http.StatusBadGateway}, Body: []byte("s3cret")},
	} {
		if err := clientAt(t, "https://sso.example", "").explain(refused, "s3cret"); strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v", err)
		}
	}
}

func TestOnlyAKeySetReplacesTheKeys(t *testing.T) {
	p, directory := signontest.Start(t), t.TempDir()
	open := func() *Keys {
		return OpenKeys(clientAt(t, p.Issuer, p.CA).Provider, directory, slog.New(slog.DiscardHandler))
	}
	check(t, os.WriteFile(open().file, []byte("damaged"), 0o600))
	check(t, open().fetch(t.Context()))
	keys := open()
	_, published, err := keys.Verify(t.Context(), p.Token(nil))
	check(t, err)
	for _, page := range []string{"", "<html>Maintenance</html>", `{"error": "busy"}`} {
		wantError(t, keys.use([]byte(page)), "Key Set")
	}
	saved, err := os.ReadFile(keys.file)
	check(t, err)
	check(t, keys.use([]byte(strings.Replace(string(saved), "[", `[{"kty": "new"}, {"kty": "oct", "k": "AAAA"},`, 1))))
	if published.Err() != nil || keys.Len() != 1 {
		t.Errorf("got %d keys and %v, want only the first key", keys.Len(), published.Err())
	}
	if check(t, keys.use([]byte(`{"keys": []}`))); published.Err() == nil {
		t.Error("a withdrawn key is still published")
	}
}

func TestTheAgeOfKeysSurvivesARestart(t *testing.T) {
	p, directory := signontest.Start(t), t.TempDir()
	open := func() *Keys {
		return OpenKeys(clientAt(t, p.Issuer, p.CA).Provider, directory, slog.New(slog.DiscardHandler))
	}
	check(t, open().fetch(t.Context()))
	check(t, os.Chtimes(open().file, time.Time{}, time.Now().Add(-48*time.Hour)))
	keys := open()
	for _, down := range []bool{true, false} {
		p.Down.Store(down)
		err := keys.fetch(t.Context())
		for _, age := range []time.Duration{keys.Age(), open().Age()} {
			if old := age > 24*time.Hour; old != down {
				t.Errorf("after a fetch with the result %v, the age is %s", err, age)
			}
		}
	}
}

func TestOnlyAWrongSecretIsARefusalOfTheClient(t *testing.T) {
	p := signontest.Start(t)
	c := clientAt(t, p.Issuer, p.CA)
	check(t, c.Refusal(t.Context()))
	c.ID, c.Secret = signontest.ConfidentialID, signontest.ConfidentialSecret
	check(t, c.Refusal(t.Context()))
	c.Secret = "expired"
	wantError(t, c.Refusal(t.Context()), "invalid_client")
	p.Down.Store(true)
	check(t, c.Refusal(t.Context()))
}

func TestClaimsSurviveEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		want := Claims{Issuer: strings.Repeat(string(random.Int32N(0xd000)), random.IntN(9)), Expiry: jwt.NumericDate(random.Uint32())}
		payload, _ := json.Marshal(want)
		if got, err := UnverifiedClaims("a." + base64.RawURLEncoding.EncodeToString(payload) + ".b"); err != nil || got != want {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	}
}

func TestAKeyWithTheExponentZeroIsSkipped(t *testing.T) {
	var keys Keys
	err := keys.use([]byte(`{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AA"}, {"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}`))
	if err != nil || keys.Len() != 1 {
		t.Errorf("got %d keys (%v), want the second one", keys.Len(), err)
	}
}

func FuzzTokensAndKeySets(f *testing.F) {
	f.Add("e30.e30.", []byte(`{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}, null]}`))
	f.Add("", []byte(`{"keys": [{"kty": "RSA", "n": "AA", "e": "AQAB"}, {"kty": "EC", "crv": "P-256", "x": "", "y": "AA"}]}`))
	f.Fuzz(func(t *testing.T, token string, set []byte) {
		if claims, err := UnverifiedClaims(token); err != nil && claims != (Claims{}) {
			t.Errorf("a refused token has the claims %v", claims)
		}
		if keys := new(Keys); keys.use(set) != nil && keys.Len() > 0 {
			t.Error("a refused set has left keys")
		}
	})
}
