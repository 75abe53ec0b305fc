// Package signontest runs ZITADEL's OpenID provider library on loopback, for tests. Its one user signs in without a password.
package signontest

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// The provider has one public client, and one user in one group.
const ClientID, User, Group = "pentad", "alice@bank.example", "sre"

// ConfidentialID names a second client, which must send ConfidentialSecret.
const ConfidentialID, ConfidentialSecret = "console", "right"

// Provider has a private CA, and an issuer with a slash at the end. Each refresh token works once.
type Provider struct {
	Server     *httptest.Server
	Issuer, CA string
	// Down makes the provider break all connections.
	Down      atomic.Bool
	Refreshes atomic.Int64

	t   testing.TB
	key atomic.Pointer[signingKey]
}

// Start starts a provider whose client may redirect to these URIs, and to http://127.0.0.1:PORT/callback.
func Start(t testing.TB, redirects ...string) *Provider {
	t.Helper()
	p := &Provider{t: t, Server: httptest.NewUnstartedServer(nil)}
	p.Issuer = "https://" + p.Server.Listener.Addr().String() + "/"
	p.Rotate()
	clients := map[string]*storage.Client{ClientID: storage.NativeClient(ClientID, append(redirects, "http://127.0.0.1/callback")...)}
	clients[ConfidentialID] = storage.WebClient(ConfidentialID, ConfidentialSecret, redirects...)
	s := store{storage.NewStorageWithClients(storage.NewUserStore(p.Issuer), clients), p}
	provider, err := op.NewProvider(&op.Config{
		CodeMethodS256: true, GrantTypeRefreshToken: true,
		DeviceAuthorization: op.DeviceAuthorizationConfig{Lifetime: time.Hour, PollInterval: time.Second, UserFormPath: "/device", UserCode: op.UserCodeBase20},
	}, s, op.StaticIssuer(p.Issuer), op.WithLogger(slog.New(slog.DiscardHandler)))
	p.check(err)
	var turn sync.Mutex // the example's storage shares its records without a lock
	p.Server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		turn.Lock()
		defer turn.Unlock()
		switch {
		case p.Down.Load():
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/login/username":
			p.check(s.CheckUsernamePassword("test-user2", "verysecure", r.FormValue("authRequestID")))
			http.Redirect(w, r, "/authorize/callback?id="+r.FormValue("authRequestID"), http.StatusFound)
		case r.URL.Path == "/device":
			p.check(s.CompleteDeviceAuthorization(r.Context(), r.FormValue("user_code"), "id2"))
		default:
			if r.FormValue("grant_type") == "refresh_token" {
				p.Refreshes.Add(1)
			}
			provider.ServeHTTP(w, r)
		}
	})
	p.Server.StartTLS()
	t.Cleanup(p.Server.Close)
	p.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Server.Certificate().Raw}))
	return p
}

func (p *Provider) check(err error) {
	if err != nil {
		p.t.Errorf("the provider: %v", err)
	}
}

// Rotate replaces the key, and withdraws the old one at once.
func (p *Provider) Rotate() {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	p.check(err)
	p.key.Store(&signingKey{rand.Text(), private})
}

// Token signs the user's claims with some changes. A nil value removes a claim.
func (p *Provider) Token(changes map[string]any) string {
	claims := map[string]any{"iss": p.Issuer, "aud": ClientID, "exp": time.Now().Add(time.Hour).Unix(), "email": User, "groups": []string{Group}}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	signer, err := op.SignerFromKey(p.key.Load())
	p.check(err)
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	p.check(err)
	return token
}

// store adds rotating keys, groups and device codes for a public client to the library's example of op.Storage.
type store struct {
	*storage.Storage
	provider *Provider
}

func (s store) SigningKey(context.Context) (op.SigningKey, error) { return s.provider.key.Load(), nil }

func (s store) KeySet(context.Context) ([]op.Key, error) {
	return []op.Key{publicKey{s.provider.key.Load()}}, nil
}

func (s store) SetUserinfoFromRequest(_ context.Context, info *oidc.UserInfo, r op.IDTokenRequest, _ []string) error {
	info.Subject, info.Email, info.EmailVerified = r.GetSubject(), User, true
	info.AppendClaims("groups", []string{Group})
	return nil
}

func (s store) GetClientByClientID(ctx context.Context, id string) (op.Client, error) {
	c, err := s.Storage.GetClientByClientID(ctx, id)
	return deviceClient{c}, err
}

// CreateAccessAndRefreshTokens gives a device's refresh token its client, which the example leaves out.
func (s store) CreateAccessAndRefreshTokens(ctx context.Context, r op.TokenRequest, current string) (string, string, time.Time, error) {
	if device, ok := r.(*op.DeviceAuthorizationState); ok {
		r = &storage.AuthRequest{ApplicationID: device.ClientID, UserID: device.Subject, Scopes: device.Scopes}
	}
	return s.Storage.CreateAccessAndRefreshTokens(ctx, r, current)
}

type deviceClient struct{ op.Client }

func (c deviceClient) GrantTypes() []oidc.GrantType {
	return append(c.Client.GrantTypes(), oidc.GrantTypeDeviceCode)
}

type signingKey struct {
	id      string
	private *rsa.PrivateKey
}

func (k *signingKey) ID() string                                  { return k.id }
func (k *signingKey) Key() any                                    { return k.private }
func (k *signingKey) SignatureAlgorithm() jose.SignatureAlgorithm { return jose.RS256 }

type publicKey struct{ *signingKey }

func (k publicKey) Key() any                           { return k.private.Public() }
func (k publicKey) Use() string                        { return "sig" }
func (k publicKey) Algorithm() jose.SignatureAlgorithm { return jose.RS256 }
