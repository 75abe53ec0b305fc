package signon

import (
	"encoding/json"
	"slices"

	"golang.org/x/oauth2"
)

// entraWantsSecret is Entra ID's error AADSTS7000218: it takes the client for a confidential one.
const entraWantsSecret = 7000218

func (p *Provider) isGoogle() bool { return p.issuer == "https://accounts.google.com" }

// offlineOptions returns the parameters without which a sign-in with a browser gives no refresh token.
func (p *Provider) offlineOptions(d discovery, scopes []string) []oauth2.AuthCodeOption {
	consent := oauth2.SetAuthURLParam("prompt", "consent")

	switch {
	case p.isGoogle():
		// Google has no scope offline_access, and sends a refresh token only after it has shown its consent page.
		return []oauth2.AuthCodeOption{oauth2.AccessTypeOffline, consent}
	case d.EntraCloud != "":
		// Entra ID needs no prompt. With one, it locks out users who may not consent, even after an admin's consent.
		return nil
	case slices.Contains(scopes, "offline_access"):
		return []oauth2.AuthCodeOption{consent} // OpenID Connect Core 1.0, section 11
	}
	return nil
}

// remedy says what to do about a refusal whose cause is known, or returns an empty string.
func (c *Client) remedy(refused *oauth2.RetrieveError) string {
	var entra struct {
		Codes []int `json:"error_codes"`
	}
	_ = json.Unmarshal(refused.Body, &entra) // other providers have no such codes

	switch {
	case slices.Contains(entra.Codes, entraWantsSecret):
		return `for pentad login, turn on "Allow public client flows" in the app registration; ` +
			"for the console, set console.clientSecretFile"
	case c.Secret == "" && c.Provider.isGoogle():
		return "Google requires the client's secret: set --client-secret for pentad login, or console.clientSecretFile"
	}
	return ""
}
