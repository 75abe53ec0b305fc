package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/signon"
)

const (
	// tokenGroupPrefix begins every group from a token, so that no provider can make a member of AdminGroup.
	tokenGroupPrefix = "oidc:"
	maxTokenGroups   = 1000
)

// bearer is the result of verifying a request's token.
type bearer struct {
	// user is nil if the token is refused, and refusal then says why.
	user    user.Info
	refusal string
	// unverifiable says that this server lacks the issuer or its keys, so a new token would not help.
	unverifiable bool
	// key ends when the issuer withdraws the key that signed the token.
	key context.Context
}

type bearerKey struct{}

// bearerOf returns nil for a request that doesn't rely on a token.
func bearerOf(ctx context.Context) *bearer {
	b, _ := ctx.Value(bearerKey{}).(*bearer)
	return b
}

// TokenUser returns the username in a request's token, ignoring impersonation. It is empty for a request with a certificate.
func TokenUser(r *http.Request) string {
	if b := bearerOf(r.Context()); b != nil && b.user != nil {
		return b.user.GetName()
	}
	return ""
}

// verifyTokens verifies the token of a request without a certificate. It ends the request when the token expires or its key is withdrawn.
// It runs before the library's chain, whose authenticators can neither end a request nor explain a refusal.
func verifyTokens(trusted issuers, codecs runtime.NegotiatedSerializer, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		if !strings.EqualFold(scheme, "Bearer") || r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
			next.ServeHTTP(w, r)
			return
		}
		b := &bearer{}
		ctx := context.WithValue(r.Context(), bearerKey{}, b)
		who, expires, err := trusted.verify(ctx, strings.TrimSpace(token))
		if err != nil {
			b.refusal = fmt.Sprintf("%.600s", strings.ReplaceAll(err.Error(), "oidc: ", ""))
			next.ServeHTTP(discardingWriter(w.Header()), r.WithContext(ctx)) // audits and counts the refusal
			remedy := "For a new one, run pentad login"
			if b.unverifiable {
				remedy = "Try another server, which pentad context names"
			}
			message := fmt.Sprintf("the token is refused: %s. %s; %s", b.refusal, remedy, signon.WayIn)
			responsewriters.ErrorNegotiated(apierrors.NewUnauthorized(message), codecs, v1alpha1.GroupVersion, w, r)
			return
		}
		b.user = who
		ctx, cancel := context.WithDeadline(ctx, expires)
		defer cancel()
		defer context.AfterFunc(b.key, cancel)()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

func (all issuers) verify(ctx context.Context, token string) (_ user.Info, expires time.Time, _ error) {
	claims, err := signon.UnverifiedClaims(token)
	if err != nil {
		return nil, expires, err
	}
	issuer := all[claims.Issuer]
	if issuer == nil {
		bearerOf(ctx).unverifiable = true
		return nil, expires, fmt.Errorf("%.200q is not among this server's issuers", claims.Issuer)
	}
	response, ok, err := issuer.AuthenticateToken(ctx, token)
	if !ok {
		return nil, expires, cmp.Or(err, errors.New("it is malformed"))
	}
	who, err := userOfToken(response.User)
	return who, claims.Expiry.Time(), err
}

func userOfToken(mapped user.Info) (user.Info, error) {
	if err := identity.ValidateUsername(mapped.GetName()); err != nil {
		return nil, fmt.Errorf("%w: change claimMappings.username", err)
	}
	if n := len(mapped.GetGroups()); n > maxTokenGroups {
		return nil, fmt.Errorf("it has %d groups, but at most %d are allowed: filter them at the provider, or in claimMappings.groups", n, maxTokenGroups)
	}
	who := &user.DefaultInfo{Name: mapped.GetName(), UID: mapped.GetUID()}
	for _, group := range mapped.GetGroups() {
		who.Groups = append(who.Groups, tokenGroupPrefix+group)
	}
	return who, nil
}

// orToken gives the library the result of verifyTokens, if there is one.
func orToken(certificates authenticator.Request) authenticator.RequestFunc {
	return func(r *http.Request) (*authenticator.Response, bool, error) {
		b := bearerOf(r.Context())
		switch {
		case b == nil:
			return certificates.AuthenticateRequest(r)
		case b.user == nil:
			audit.AddAuditAnnotation(r.Context(), "pentad.dev/refusal", b.refusal)
			return nil, false, nil
		}
		return &authenticator.Response{User: b.user}, true, nil
	}
}

// discardingWriter is an http.ResponseWriter that keeps only the header.
type discardingWriter http.Header

func (w discardingWriter) Header() http.Header       { return http.Header(w) }
func (discardingWriter) Write(p []byte) (int, error) { return len(p), nil }
func (discardingWriter) WriteHeader(int)             {}
