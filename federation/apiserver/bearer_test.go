package apiserver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/internal/foundation/signon/signontest"
)

func parseIssuers(t *testing.T, text string) (all []Issuer) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func trust(t *testing.T, p *signontest.Provider, mappings string) TrustedIssuer {
	provider, err := signon.NewProvider(p.Issuer, "", []byte(p.CA))
	if err != nil {
		t.Fatal(err)
	}
	keys, done := signon.OpenKeys(provider, t.TempDir(), slog.New(slog.DiscardHandler)), make(chan struct{})
	go func() { keys.Run(t.Context()); close(done) }()
	t.Cleanup(func() { <-done })
	if err := keys.Refresh(context.Background()); err != nil {
		t.Fatal(err)
	}
	return TrustedIssuer{parseIssuers(t, fmt.Sprintf("- {issuer: {url: %q, audiences: [pentad]}, claimMappings: {%s}}", p.Issuer, mappings))[0], keys}
}

func TestTokensNameTheirUserOrAreRefusedWithAReason(t *testing.T) {
	t.Parallel()
	p, other := signontest.Start(t), signontest.Start(t)
	s := serve(t, newAuthority(t), newEstate(t, 1).members[0], func(c *Config) {
		c.Issuers = []TrustedIssuer{
			trust(t, p, `username: {claim: email}, groups: {claim: groups, prefix: "oidc:"}`),
			trust(t, other, `username: {claim: email, prefix: "ci:"}, groups: {expression: "claims.roles.split(',').map(g, g.trim())"}`),
		}
	})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.users.pem)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	call := func(path, token string) string {
		r, _ := http.NewRequest(http.MethodPost, "https://"+s.address+path, strings.NewReader("{}"))
		r.Header.Set("Authorization", "Bearer "+token)
		response, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return fmt.Sprint(response.StatusCode, " ", string(body))
	}
	with := func(claim string, value any) string { return p.Token(map[string]any{claim: value}) }
	payload, guid := strings.Split(p.Token(nil), ".")[1], []string{"0b5c1d6e-59a1-4c0e-9d57-3f1f6f2f7a10"}
	signedBy := func(algorithm string) string {
		return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"`+algorithm+`"}`)) + "." + payload + "."
	}
	changed := strings.Split(with("email", "bob@bank.example"), ".")
	for name, c := range map[string]struct{ token, code, want string }{
		"valid":              {p.Token(nil), "201", `"username":"alice@bank.example","groups":["oidc:sre","system:authenticated"]`},
		"groups as a string": {with("groups", "SRE, Asia"), "201", `["oidc:SRE, Asia",`},
		"no groups":          {with("groups", nil), "201", `["system:authenticated"]`},
		"reserved groups":    {with("groups", []string{AdminGroup, "system:masters"}), "201", `["oidc:pentad:admins","oidc:system:masters",`},
		"an expression":      {other.Token(map[string]any{"roles": "a,pentad:admins"}), "201", `"ci:alice@bank.example","groups":["oidc:a","oidc:pentad:admins",`},
		"1,000 groups":       {with("groups", slices.Repeat(guid, 1000)), "201", "oidc:" + guid[0]},
		"1,001 groups":       {with("groups", slices.Repeat(guid, 1001)), "401", "1001 groups"},
		"too large":          {with("groups", slices.Repeat(guid, 3000)), "401", "128 KiB"},
		"expired":            {with("exp", time.Now().Unix()-1), "401", "expired"},
		"without an end":     {with("exp", nil), "401", "expired"},
		"not yet valid":      {with("nbf", time.Now().Unix()+1800), "401", "not before"},
		"unsigned":           {signedBy("none"), "401", "unsupported algorithm"},
		"a shared secret":    {signedBy("HS256") + "AAAA", "401", "unsupported algorithm"},
		"changed":            {changed[0] + "." + payload + "." + changed[2], "401", "has signed it"},
		"another's key":      {other.Token(map[string]any{"iss": p.Issuer}), "401", "has signed it"},
		"another audience":   {with("aud", "wiki"), "401", "expected audience"},
		"without the slash":  {with("iss", strings.TrimSuffix(p.Issuer, "/")), "401", "not among this server's issuers. Try another server"},
		"unverified email":   {with("email_verified", false), "401", "email not verified"},
		"no username":        {with("email", ""), "401", "claimMappings.username"},
		"can't be revoked":   {with("email", "a/b"), "401", "no space or slash"},
		"opaque":             {"an-opaque-access-token", "401", "not a JSON Web Token"},
		"a link to groups": {p.Token(map[string]any{
			"groups": nil, "_claim_names": map[string]any{"groups": "a"}, "_claim_sources": map[string]any{"a": map[string]any{"endpoint": p.Issuer}},
		}), "401", "a link instead of groups"},
	} {
		got := call("/apis/authentication.k8s.io/v1/selfsubjectreviews", c.token)
		if !strings.HasPrefix(got, c.code) || !strings.Contains(got, c.want) || strings.Contains(got, c.token) {
			t.Errorf("%s: got %.700s, want %s with %s", name, got, c.code, c.want)
		}
		if got := call("/apis/pentad.dev/v1alpha1/centers", c.token); !strings.HasPrefix(got, strings.Replace(c.code, "201", "403", 1)) {
			t.Errorf("%s: a write without a role got %.300s", name, got)
		}
	}
	if log := s.audit.String(); !strings.Contains(log, "email not verified") || strings.Contains(log, "eyJ") || strings.Contains(log, "an-opaque") {
		t.Errorf("the audit log must have the reasons, and no token: %.3000s", log)
	}
}

func TestWrongIssuersAreRefusedByField(t *testing.T) {
	const valid = "- {issuer: {url: 'https://sso.example', audiences: [pentad]}, claimMappings: {username: {claim: email}}}\n"
	if err := ValidateIssuers(parseIssuers(t, valid)); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		valid + valid: "issuers[1].issuer.url",
		strings.Replace(valid, "https", "http", 1):                                 "issuers[0].issuer.url",
		strings.Replace(valid, "[pentad]", "[]", 1):                                "issuers[0].issuer.audiences",
		strings.Replace(valid, "[pentad]", "[a], certificateAuthority: ca.pem", 1): "issuers[0].issuer.certificateAuthority",
		strings.Replace(valid, "claim: email", "expression: claims.", 1):           "issuers[0].claimMappings.username.expression",
	} {
		if err := ValidateIssuers(parseIssuers(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestOnlyRulesChangeTheDigestOfAnIssuer(t *testing.T) {
	const base = "- {issuer: {audiences: [a, b]}, claimMappings: {username: {claim: email}, groups: {claim: teams}}}"
	rules := func(text string) string { return TrustedIssuer{Issuer: parseIssuers(t, text)[0]}.Rules() }
	for change, same := range map[[2]string]bool{
		{"[a, b]", "[b, a], discoveryURL: near, certificateAuthority: own"}: true,
		{"teams", "teams, prefix: 'oidc:'"}:                                 true,
		{"[a, b]", "[a]"}:                                                   false,
		{"email", "sub"}:                                                    false,
		{"teams", "roles"}:                                                  false,
		{"}}}", "}}, claimValidationRules: [{claim: acr}]}"}:                false,
	} {
		if got := rules(strings.Replace(base, change[0], change[1], 1)) == rules(base); got != same {
			t.Errorf("%q: the digests are equal: %t, want %t", change, got, same)
		}
	}
}
