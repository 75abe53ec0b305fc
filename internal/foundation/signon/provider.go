// Package signon talks to OpenID Connect providers, for servers, the console and pentad login. See DESIGN.md.
package signon

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	// patience limits one request to a provider.
	patience = 10 * time.Second
	// maxDocument limits a discovery document and a key set, in bytes.
	maxDocument = 1 << 20
)

// Provider is one issuer of tokens. It is safe for concurrent use.
type Provider struct {
	issuer, discoveryURL string
	http                 *http.Client
}

// NewProvider doesn't connect yet. Without discoveryURL it uses the standard location, and without ca, which is PEM, the system's CAs.
func NewProvider(issuer, discoveryURL string, ca []byte) (*Provider, error) {
	if !isHTTPS(issuer) {
		return nil, fmt.Errorf("the issuer %q must be an https URL", issuer)
	}
	config := &tls.Config{}
	if len(ca) > 0 {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(ca) {
			return nil, errors.New("the issuer's CA must be a certificate in PEM form")
		}
	}
	return &Provider{
		issuer: issuer, discoveryURL: cmp.Or(discoveryURL, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration"),
		http: &http.Client{
			Timeout:   patience,
			Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true},
			// A redirect could take a refresh token to another host, or fetch keys without TLS.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

func isHTTPS(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "https" && u.Host != "" && u.User == nil
}

// discovery is the provider's metadata (OpenID Connect Discovery 1.0, section 3).
type discovery struct {
	Issuer        string   `json:"issuer"`
	Keys          string   `json:"jwks_uri"`
	Authorization string   `json:"authorization_endpoint"`
	Token         string   `json:"token_endpoint"`
	Device        string   `json:"device_authorization_endpoint"`
	Revocation    string   `json:"revocation_endpoint"`
	Scopes        []string `json:"scopes_supported"`
	// EntraCloud is a field that only Entra ID has.
	EntraCloud string `json:"cloud_instance_name"`
}

func (p *Provider) discover(ctx context.Context) (d discovery, _ error) {
	data, err := p.get(ctx, p.discoveryURL)
	if err != nil {
		return d, err
	}
	if err := json.Unmarshal(data, &d); err != nil {
		return d, fmt.Errorf("%s is not a discovery document: %w", p.discoveryURL, err)
	}
	if d.Issuer != p.issuer {
		return d, fmt.Errorf("the issuer is configured as %q, but calls itself %.200q: they must be equal, including a slash at the end", p.issuer, d.Issuer)
	}
	for _, address := range []string{d.Keys, d.Authorization, d.Token, d.Device} {
		if address != "" && !isHTTPS(address) {
			return d, fmt.Errorf("%s names %.200q, which must be an https URL: correct the provider's public address", p.discoveryURL, address)
		}
	}
	return d, nil
}

func (p *Provider) get(ctx context.Context, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}

	response, err := p.http.Do(request)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return nil, fmt.Errorf("%w: give the provider's CA to servers as issuer.certificateAuthority, and to pentad login as --issuer-ca", err)
	} else if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers with status %d", request.URL, response.StatusCode)
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxDocument+1))
	if len(data) > maxDocument {
		return nil, fmt.Errorf("%s answers with more than 1 MiB", request.URL)
	}
	return data, err
}
