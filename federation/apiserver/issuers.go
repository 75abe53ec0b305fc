package apiserver

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	library "k8s.io/apiserver/pkg/apis/apiserver"
	libraryv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	"k8s.io/apiserver/pkg/apis/apiserver/validation"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/cel"
	"k8s.io/apiserver/plugin/pkg/authenticator/token/oidc"
	"k8s.io/utils/ptr"

	"pentad.dev/pentad/internal/foundation/signon"
)

const maxIssuers = 16

// Issuer configures which tokens the API accepts, and how their claims map to users. It is an item of jwt in Kubernetes' AuthenticationConfiguration.
type Issuer = libraryv1.JWTAuthenticator

// TrustedIssuer is an Issuer with its keys. The caller keeps them current.
type TrustedIssuer struct {
	Issuer Issuer
	Keys   *signon.Keys
}

// Rules returns a digest of the settings that validate tokens and map claims. It leaves out the connection settings.
func (t TrustedIssuer) Rules() string {
	rules := forLibrary(t.Issuer)
	rules.Issuer = library.Issuer{Audiences: slices.Sorted(slices.Values(rules.Issuer.Audiences))}
	data, _ := json.Marshal(rules) // it has only strings
	return fmt.Sprintf("%.8x", sha256.Sum256(data))
}

// ValidateIssuers reports every invalid field of a server's list of issuers.
func ValidateIssuers(issuers []Issuer) error {
	if len(issuers) > maxIssuers {
		return fmt.Errorf("issuers: has %d items, but at most %d are allowed", len(issuers), maxIssuers)
	}
	var errs []error
	seen := map[string]bool{}
	for i, issuer := range issuers {
		_, invalid := validation.CompileAndValidateJWTAuthenticator(cel.NewDefaultCompiler(), forLibrary(issuer), nil)
		for _, err := range invalid {
			errs = append(errs, fmt.Errorf("issuers[%d].%w", i, err))
		}
		if seen[issuer.Issuer.URL] {
			errs = append(errs, fmt.Errorf("issuers[%d].issuer.url: %q is listed twice: give one item several audiences", i, issuer.Issuer.URL))
		}
		seen[issuer.Issuer.URL] = true
		if selector := issuer.Issuer.EgressSelectorType; selector != "" {
			errs = append(errs, fmt.Errorf("issuers[%d].issuer.egressSelectorType: %q is not supported: remove it; servers use $HTTPS_PROXY", i, selector))
		}
	}
	return errors.Join(errs...)
}

// forLibrary converts an Issuer, and makes its prefixes optional.
func forLibrary(issuer Issuer) (out library.JWTAuthenticator) {
	_ = libraryv1.Convert_v1_JWTAuthenticator_To_apiserver_JWTAuthenticator(&issuer, &out, nil) // it only copies fields
	if name := &out.ClaimMappings.Username; name.Claim != "" && name.Prefix == nil {
		name.Prefix = new("")
	}
	if groups := &out.ClaimMappings.Groups; groups.Claim != "" {
		groups.Prefix = new(strings.TrimPrefix(ptr.Deref(groups.Prefix, ""), tokenGroupPrefix)) // userOfToken adds it in any case
	}
	return out
}

// issuers has an authenticator for each issuer's URL.
type issuers map[string]authenticator.Token

func newIssuers(trusted []TrustedIssuer) (issuers, error) {
	all := issuers{}
	for _, t := range trusted {
		config := forLibrary(t.Issuer)
		config.Issuer.DiscoveryURL = "" // the library refuses it beside a KeySet
		// With these options the library starts no goroutine, so the context need not end.
		one, err := oidc.New(context.Background(), oidc.Options{
			JWTAuthenticator: config, KeySet: keySet{t.Keys}, SupportedSigningAlgs: oidc.AllValidSigningAlgorithms(),
			Client: &http.Client{Transport: noDistributedClaims{}},
		})
		if err != nil {
			return nil, fmt.Errorf("issuer %s: %w", config.Issuer.URL, err)
		}
		all[config.Issuer.URL] = one
	}
	return all, nil
}

// keySet lets the library verify signatures, and notes the key in the request's bearer.
type keySet struct{ keys *signon.Keys }

// VerifySignature implements the library's KeySet.
func (k keySet) VerifySignature(ctx context.Context, token string) (payload []byte, err error) {
	b := bearerOf(ctx)
	payload, b.key, err = k.keys.Verify(ctx, token)
	b.unverifiable = errors.Is(err, signon.ErrKeysUnknown)
	return payload, err
}

// noDistributedClaims keeps the library from fetching groups from a URL in a token. Each request would depend on the provider.
type noDistributedClaims struct{}

// RoundTrip implements http.RoundTripper.
func (noDistributedClaims) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("the token has a link instead of groups: let the provider send only the groups that are assigned to Pentad")
}
