package signon

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/oauth2"
)

// CallbackPath is the path to which providers send the browser back.
const CallbackPath = "/callback"

// Client is an application that is registered at a provider.
type Client struct {
	Provider *Provider
	// Secret is empty for a public client.
	ID, Secret string
	// Scopes are requested in addition to openid. Default: email, profile, groups and offline_access, if the provider lists them.
	Scopes []string
	// Origin is the redirect URI without CallbackPath.
	Origin string
}

// Site is what a server gives to the console that it serves.
type Site struct {
	// Listener accepts TLS connections from browsers.
	Listener net.Listener
	Client   *Client
	// Others has the URLs of other servers' consoles.
	Others []string
	// Servers returns the addresses of the API, with this server first. TLS verifies them, and has no client certificate.
	Servers func() []string
	TLS     *tls.Config
	Log     *slog.Logger
}

// config returns the library's configuration, and the context that makes it use the provider's CA.
func (c *Client) config(ctx context.Context) (context.Context, *oauth2.Config, error) {
	d, err := c.Provider.discover(ctx)
	if err != nil {
		return nil, nil, err
	}
	return context.WithValue(ctx, oauth2.HTTPClient, c.Provider.http), c.configAt(d), nil
}

func (c *Client) scopes(d discovery) []string {
	scopes := c.Scopes
	if len(scopes) == 0 {
		// Dex sends groups only for the scope groups, and Keycloak refuses a scope that it doesn't know.
		scopes = slices.DeleteFunc([]string{"email", "profile", "groups", "offline_access"}, func(s string) bool { return !slices.Contains(d.Scopes, s) })
	}
	if !slices.Contains(scopes, "openid") {
		scopes = append([]string{"openid"}, scopes...)
	}
	return scopes
}

func (c *Client) configAt(d discovery) *oauth2.Config {
	style := oauth2.AuthStyleInParams // without a style, the library would send a refused code twice
	if c.secretInHeader() {
		style = oauth2.AuthStyleInHeader
	}
	return &oauth2.Config{
		ClientID: c.ID, ClientSecret: c.Secret, Scopes: c.scopes(d), RedirectURL: c.Origin + CallbackPath,
		Endpoint: oauth2.Endpoint{AuthURL: d.Authorization, TokenURL: d.Token, AuthStyle: style},
	}
}

// Attempt is the secret of one sign-in with a browser: its PKCE verifier (RFC 7636). The state and the nonce are derived from it.
type Attempt string

func (a Attempt) derive(use string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(use+string(a))))
}

// Matches reports whether the query of a callback belongs to this attempt.
func (a Attempt) Matches(callback url.Values) bool {
	return a != "" && callback.Get("state") == a.derive("state")
}

// Begin returns a new attempt, and the link at which the user signs in.
func (c *Client) Begin(ctx context.Context) (_ Attempt, link string, _ error) {
	d, err := c.Provider.discover(ctx)
	if err != nil {
		return "", "", err
	}

	a := Attempt(oauth2.GenerateVerifier())
	options := append(c.Provider.offlineOptions(d, c.scopes(d)),
		oauth2.S256ChallengeOption(string(a)), oauth2.SetAuthURLParam("nonce", a.derive("nonce")))
	return a, c.configAt(d).AuthCodeURL(a.derive("state"), options...), nil
}

// Finish exchanges the code in the query of a callback for tokens.
func (c *Client) Finish(ctx context.Context, a Attempt, callback url.Values) (Tokens, error) {
	if !a.Matches(callback) {
		return Tokens{}, errors.New("this sign-in is too old, or began in another browser or tab: sign in again")
	}
	if callback.Has("error") {
		return Tokens{}, refusal(callback.Get("error"), callback.Get("error_description"))
	}
	ctx, config, err := c.config(ctx)
	if err != nil {
		return Tokens{}, err
	}
	answer, err := config.Exchange(ctx, callback.Get("code"), oauth2.VerifierOption(string(a)))
	if err != nil {
		return Tokens{}, c.explain(err, callback.Get("code"))
	}
	return tokensOf(answer, a.derive("nonce"))
}

// Refusal returns an error if the provider says that the client's ID or secret is wrong (RFC 6749, section 5.2). It asks with a refresh
// token that doesn't exist. nil proves nothing, because the provider may be down, or look at the token first.
func (c *Client) Refusal(ctx context.Context) error {
	ctx, config, err := c.config(ctx)
	if err == nil {
		_, err = config.TokenSource(ctx, &oauth2.Token{RefreshToken: "pentad-doctor"}).Token()
	}
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	// Keycloak calls a wrong secret unauthorized_client. With status 400, that code only says that the client may not renew tokens.
	if ok && (refused.ErrorCode == "invalid_client" || refused.ErrorCode == "unauthorized_client" && refused.Response.StatusCode == http.StatusUnauthorized) {
		return c.explain(err, "")
	}
	return nil
}

// explain rewrites the library's errors, which may quote a whole answer and with it the secret that was sent.
func (c *Client) explain(err error, sent string) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return err
	}
	if refused.ErrorCode == "" {
		return fmt.Errorf("the provider answers with status %d", refused.Response.StatusCode)
	}
	description := refused.ErrorDescription
	for _, secret := range []string{sent, c.Secret} {
		if secret != "" {
			description = strings.ReplaceAll(description, secret, "...")
		}
	}

	err = refusal(refused.ErrorCode, description)
	if remedy := c.remedy(refused); remedy != "" {
		return fmt.Errorf("%w: %s", err, remedy)
	}
	return err
}

func refusal(code, description string) error {
	return fmt.Errorf("the provider refuses: %.400q", strings.TrimSuffix(code+": "+description, ": "))
}
