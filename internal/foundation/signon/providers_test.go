package signon

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// script is a provider in memory. It opens no connection, so it can have the name of a real one.
type script struct {
	// metadata and device are further JSON fields of the discovery document and of the device code.
	issuer, metadata, device string
	// polls are the answers to requests for tokens: "timeout", "tokens", or a status and a body. The last one repeats.
	polls []string

	last     time.Time
	pauses   []int
	requests map[string]*http.Request
}

func (s *script) client(t *testing.T) *Client {
	s.issuer = cmp.Or(s.issuer, "https://sso.example")
	s.requests = map[string]*http.Request{}
	s.last = time.Now()

	c := clientAt(t, s.issuer, "")
	c.Provider.http.Transport = s
	return c
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	_ = r.ParseForm()
	s.requests[r.URL.Path] = r

	answer := fmt.Sprintf(`200 {%s "issuer": %q, "authorization_endpoint": "%[2]s/auth", "token_endpoint": "%[2]s/token",
		"device_authorization_endpoint": "%[2]s/device", "revocation_endpoint": "%[2]s/revoke"}`, s.metadata, s.issuer)
	switch r.URL.Path {
	case "/device":
		answer = `200 {` + s.device + `"device_code": "d-1", "user_code": "U", "verification_url": "link", "expires_in": 500}`
	case "/token":
		answer = s.polls[min(len(s.pauses), len(s.polls)-1)]
		s.pauses = append(s.pauses, int(time.Since(s.last).Seconds()))
		s.last = time.Now()
	}

	switch answer {
	case "timeout":
		return nil, os.ErrDeadlineExceeded
	case "tokens":
		claims := base64.RawURLEncoding.EncodeToString([]byte(`{"exp": 99999999999}`))
		answer = `200 {"access_token": "a", "refresh_token": "r", "id_token": "h.` + claims + `.s"}`
	}

	code, err := strconv.Atoi(answer[:3])
	header := http.Header{"Location": {"/elsewhere"}}
	return &http.Response{StatusCode: code, Header: header, Body: io.NopCloser(strings.NewReader(answer[3:]))}, err
}

func TestEachProviderIsAskedForARefreshTokenInItsOwnWay(t *testing.T) {
	const offline = `"scopes_supported": ["offline_access"],`
	for name, c := range map[string]struct {
		provider           script
		prompt, accessType string
	}{
		"standard":          {script{metadata: offline}, "consent", ""},
		"no offline_access": {script{}, "", ""},
		"Google":            {script{issuer: "https://accounts.google.com"}, "consent", "offline"},
		"Entra ID":          {script{metadata: offline + `"cloud_instance_name": "microsoftonline.com",`}, "", ""},
	} {
		_, link, err := c.provider.client(t).Begin(t.Context())
		check(t, err)
		u, err := url.Parse(link)
		check(t, err)

		if got := u.Query(); got.Get("prompt") != c.prompt || got.Get("access_type") != c.accessType {
			t.Errorf("%s: got %s, want prompt %q and access_type %q", name, link, c.prompt, c.accessType)
		}
	}
}

func TestTheClientsSecretGoesWhereTheProviderExpectsIt(t *testing.T) {
	for issuer, want := range map[string]string{
		"https://sso.example":         "/device:header /token:header /revoke:header",
		"https://accounts.google.com": "/token:form",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := script{issuer: issuer, polls: []string{"tokens"}}
			c := s.client(t)
			c.Secret = "a+b"

			tokens, err := c.Device(t.Context(), func(string, string) {})
			check(t, err)
			check(t, c.Revoke(t.Context(), tokens.Refresh))

			var got []string
			for _, path := range []string{"/device", "/token", "/revoke"} {
				if _, secret, _ := s.requests[path].BasicAuth(); secret == "a%2Bb" {
					got = append(got, path+":header")
				}
				if s.requests[path].Form.Get("client_secret") == c.Secret {
					got = append(got, path+":form")
				}
			}
			if strings.Join(got, " ") != want || tokens.Refresh != "r" {
				t.Errorf("%s: got %v and the refresh token %q, want %s", issuer, got, tokens.Refresh, want)
			}
		})
	}
}

func TestADeviceSlowsDownAfterFailuresAndStopsAtARefusal(t *testing.T) {
	const pending, slowDown = `428 {"error": "authorization_pending"}`, `403 {"error": "slow_down"}`
	for name, c := range map[string]struct {
		provider script
		pauses   []int
		failure  string
	}{
		"a timeout":  {script{polls: []string{slowDown, "timeout", pending, "tokens"}}, []int{5, 10, 20, 20}, ""},
		"error page": {script{polls: []string{"502 <html>", "429", "tokens"}, device: `"interval": 1,`}, []int{1, 2, 4}, ""},
		"status 200": {script{polls: []string{"200" + pending[3:], "tokens"}}, []int{5, 5}, ""},
		"denied":     {script{polls: []string{`400 {"error": "access_denied"}`}}, []int{5}, "access_denied"},
		"expired":    {script{polls: []string{pending}}, nil, "was not entered in time"},
		"down":       {script{polls: []string{"timeout"}}, nil, "i/o timeout"},
		"Entra ID": {
			script{polls: []string{`401 {"error": "invalid_client", "error_codes": [7000218]}`}},
			[]int{5}, "Allow public client flows",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, err := c.provider.client(t).Device(t.Context(), func(string, string) {})
				if c.failure == "" {
					check(t, err)
				} else {
					wantError(t, err, c.failure)
				}

				if c.pauses != nil && !slices.Equal(c.provider.pauses, c.pauses) {
					t.Errorf("got pauses of %v seconds, want %v", c.provider.pauses, c.pauses)
				}
			})
		})
	}
}

func TestNothingGoesToAProviderWithoutTLSOrByARedirect(t *testing.T) {
	s := script{metadata: `"jwks_uri": "http://sso.example/keys",`}
	_, err := s.client(t).Provider.discover(t.Context())
	wantError(t, err, "must be an https URL")

	s = script{polls: []string{"307"}}
	wantError(t, s.client(t).Renew(t.Context(), &Tokens{Refresh: "r"}), "status 307")
}

func FuzzAnswersToADevice(f *testing.F) {
	f.Add(int64(-1), `{"error": "slow_down"}`)
	f.Add(int64(1<<62), `null`)
	f.Fuzz(func(t *testing.T, interval int64, body string) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			s := script{device: fmt.Sprintf(`"interval": %d,`, interval), polls: []string{"200" + body}}
			_, _ = s.client(t).Device(ctx, func(string, string) {})
			if slices.Contains(s.pauses, 0) {
				t.Errorf("polled without a pause: %v", s.pauses)
			}
		})
	})
}
