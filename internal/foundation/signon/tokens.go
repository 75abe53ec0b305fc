package signon

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"
)

const (
	// WayIn tells users what to do without the provider.
	WayIn = "if the identity provider is down, use the kubeconfig with your personal certificate"
	// maxToken limits a token, in bytes.
	maxToken = 128 << 10
	// retryAfter is the pause after a failed renewal, while the old token is still valid.
	retryAfter = 30 * time.Second
)

// Claims are the claims of a token that Pentad reads itself.
type Claims struct {
	Issuer string          `json:"iss"`
	Expiry jwt.NumericDate `json:"exp"`
	Nonce  string          `json:"nonce"`
}

// UnverifiedClaims decodes a token. Its errors never quote the token.
func UnverifiedClaims(token string) (c Claims, _ error) {
	if len(token) > maxToken {
		return c, errors.New("it is larger than 128 KiB: let the provider send fewer groups")
	}
	if parts := strings.SplitN(token, ".", 4); len(parts) == 3 {
		if payload, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && json.Unmarshal(payload, &c) == nil {
			return c, nil
		}
	}
	return Claims{}, errors.New("it is not a JSON Web Token")
}

// Tokens are the secrets of a signed-in user.
type Tokens struct {
	ID string `json:"idToken"`
	// Refresh is empty if the provider gave none.
	Refresh string    `json:"refreshToken,omitempty"`
	Expires time.Time `json:"expires"`
	RenewAt time.Time `json:"renewAt"`
}

// tokensOf reads an answer of the token endpoint. It leaves the signature and the audience to the API, which checks them on each request.
func tokensOf(answer *oauth2.Token, nonce string) (Tokens, error) {
	id, _ := answer.Extra("id_token").(string)
	claims, err := UnverifiedClaims(id)
	now, expires := time.Now(), claims.Expiry.Time()
	switch {
	case id == "":
		return Tokens{}, errors.New("the provider sent no ID token: allow the scope openid for this client")
	case err != nil:
		return Tokens{}, fmt.Errorf("read the provider's ID token: %w", err)
	case nonce != "" && claims.Nonce != nonce:
		return Tokens{}, errors.New("the provider's ID token belongs to another sign-in: try again")
	case !expires.After(now):
		return Tokens{}, fmt.Errorf("the new ID token expired at %s: check this machine's clock", expires.UTC().Format(time.RFC3339))
	}
	return Tokens{ID: id, Refresh: answer.RefreshToken, Expires: expires, RenewAt: now.Add(expires.Sub(now) / 2)}, nil
}

// Renew updates t if half of its life has passed. It fails only if t has expired and can't be renewed. It may change t even then.
// Providers may accept a refresh token only once, so callers that share t must take turns.
func (c *Client) Renew(ctx context.Context, t *Tokens) error {
	if now := time.Now(); now.Before(t.RenewAt) && now.Before(t.Expires) {
		return nil
	}
	err := c.refresh(ctx, t)
	if err == nil {
		return nil
	}
	if time.Now().Before(t.Expires) {
		t.RenewAt = time.Now().Add(retryAfter)
		return nil
	}
	return fmt.Errorf("the token expired at %s, and can't be renewed: %w", t.Expires.UTC().Format(time.RFC3339), err)
}

func (c *Client) refresh(ctx context.Context, t *Tokens) error {
	if t.Refresh == "" {
		return errors.New("the provider gave no refresh token (allow the scope offline_access for this client)")
	}
	ctx, config, err := c.config(ctx)
	if err != nil {
		return err
	}
	answer, err := config.TokenSource(ctx, &oauth2.Token{RefreshToken: t.Refresh}).Token()
	if err != nil {
		return c.explain(err, t.Refresh)
	}
	t.Refresh = answer.RefreshToken // the library keeps the old one if the answer has none
	renewed, err := tokensOf(answer, "")
	if err == nil {
		*t = renewed
	}
	return err
}

// Revoke makes the provider refuse a refresh token (RFC 7009).
func (c *Client) Revoke(ctx context.Context, refresh string) error {
	d, err := c.Provider.discover(ctx)
	if err != nil {
		return err
	}
	if !isHTTPS(d.Revocation) {
		return errors.New("the provider has no https endpoint for revoking tokens")
	}

	form := url.Values{"token": {refresh}, "token_type_hint": {"refresh_token"}}
	return c.explain(c.post(ctx, d.Revocation, form, nil), refresh)
}
