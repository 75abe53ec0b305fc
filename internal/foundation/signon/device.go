package signon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"pentad.dev/pentad/process/backoff"
)

const (
	// pollStep is the default pause between polls, and what slow_down adds to it (RFC 8628, sections 3.2 and 3.5).
	pollStep = 5 * time.Second
	// maxInterval limits the pause that a provider may ask for, in seconds.
	maxInterval = 3600
)

// Device shows a code, and waits until the user has entered it on another device (RFC 8628).
func (c *Client) Device(ctx context.Context, show func(link, code string)) (Tokens, error) {
	d, err := c.Provider.discover(ctx)
	if err != nil {
		return Tokens{}, err
	}
	if d.Device == "" {
		return Tokens{}, errors.New("the provider offers no device codes: sign in with a browser")
	}

	begin := url.Values{"scope": {strings.Join(c.scopes(d), " ")}}
	finish := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}}
	if !c.Provider.isGoogle() { // if a client of Keycloak requires PKCE, it does so here too; Google documents none
		verifier := oauth2.GenerateVerifier()
		begin.Set("code_challenge", oauth2.S256ChallengeFromVerifier(verifier))
		begin.Set("code_challenge_method", "S256")
		finish.Set("code_verifier", verifier)
	}

	var device oauth2.DeviceAuthResponse
	if err := c.post(ctx, d.Device, begin, &device); err != nil {
		return Tokens{}, c.explain(err, "")
	}
	show(device.VerificationURI, device.UserCode)

	finish.Set("device_code", device.DeviceCode)
	answer, err := c.poll(ctx, d.Token, finish, device)
	if err != nil {
		return Tokens{}, fmt.Errorf("wait for the code to be entered: %w", c.explain(err, device.DeviceCode))
	}
	return tokensOf(answer, "")
}

// poll asks for the tokens until the provider decides, or the code expires. Unlike the library's loop, it continues
// after a failed request, with twice the pause (RFC 8628, section 3.5).
func (c *Client) poll(ctx context.Context, endpoint string, form url.Values, device oauth2.DeviceAuthResponse) (*oauth2.Token, error) {
	if !device.Expiry.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, device.Expiry)
		defer cancel()
	}

	pause := pollStep
	if device.Interval > 0 {
		pause = time.Duration(min(device.Interval, maxInterval)) * time.Second
	}

	var failure error
	for backoff.Sleep(ctx, pause) && ctx.Err() == nil {
		var answer map[string]any
		err := c.post(ctx, endpoint, form, &answer)
		if err == nil {
			refresh, _ := answer["refresh_token"].(string)
			return (&oauth2.Token{RefreshToken: refresh}).WithExtra(answer), nil
		}

		failure = nil
		switch refused, answered := errors.AsType[*oauth2.RetrieveError](err); {
		case !answered || isOutage(refused):
			failure = err
			pause *= 2
		case refused.ErrorCode == "slow_down":
			pause += pollStep
		case refused.ErrorCode != "authorization_pending":
			return nil, err
		}
	}

	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, ctx.Err()
	case failure != nil:
		return nil, failure
	}
	return nil, errors.New("it was not entered in time: sign in again")
}

// isOutage reports whether an answer is the error page of an overloaded provider or its proxy, and not a decision.
func isOutage(refused *oauth2.RetrieveError) bool {
	status := refused.Response.StatusCode
	return refused.ErrorCode == "" && (status >= http.StatusInternalServerError || status == http.StatusTooManyRequests)
}
