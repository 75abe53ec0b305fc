package issuing

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// issuer signs the certificates of agents and relays. Each is recorded in the log before it is handed out.
type issuer struct{ *Config }

// issue signs a certificate for the public key of a request. note records the certificate in the log.
func (s *issuer) issue(
	ctx context.Context, r ca.Request, request []byte, note func(*intentpb.Certificate) error,
) (*identitypb.CertificateResponse, error) {
	key, err := identity.ParseRequest(request)
	if err != nil {
		return nil, fmt.Errorf("%w: request: %w", replica.ErrRefused, err)
	}
	authority, err := s.Signing.Authority()
	if err != nil {
		return nil, err
	}
	r.ID.TrustDomain = authority.Domain()
	r.Validity = min(cmp.Or(r.Validity, s.Signing.Validity), time.Until(authority.Expires()))
	if r.Validity <= 0 {
		return nil, fmt.Errorf("signing.cert: %s has expired: replace it", s.Signing.Cert)
	}
	chain, err := authority.Certify(ctx, r, key)
	if err != nil {
		return nil, err
	}
	if err := note(certificateFor(chain[0])); err != nil {
		return nil, err
	}
	authorities, err := s.Certificates.Read()
	return &identitypb.CertificateResponse{Certificate: identity.EncodeCertificates(chain...), Authorities: authorities.CA}, err
}

// note records a certificate in the log.
func (s *issuer) note(ctx context.Context, n *intentpb.NoteCertificate) error {
	return s.Commit(ctx, &intentpb.Command{Operation: &intentpb.Command_NoteCertificate{NoteCertificate: n}})
}

// certificateFor returns the record of a certificate for the log.
func certificateFor(cert *x509.Certificate) *intentpb.Certificate {
	key := identity.KeyOf(cert)
	return &intentpb.Certificate{Key: key[:], Serial: cert.SerialNumber.Text(16), ExpiresAtUnixMs: cert.NotAfter.UnixMilli()}
}

// hashOfKey returns the same hash as certificateFor, for a key that has no certificate yet.
func hashOfKey(key crypto.PublicKey) ([]byte, error) {
	der, err := x509.MarshalPKIXPublicKey(key)
	sum := sha256.Sum256(der)
	return sum[:], err
}
