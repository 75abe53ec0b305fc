package issuing

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// renewing issues a new certificate to agents and relays that present a valid one.
type renewing struct {
	identitypb.UnimplementedRenewalServer
	*issuer
	audit *identityAudit
}

// Renew implements the service Renewal. It copies the names from the caller's certificate, since the authority has
// already verified them.
func (s *renewing) Renew(ctx context.Context, request *identitypb.RenewRequest) (*identitypb.CertificateResponse, error) {
	if s.Signing == nil {
		return nil, status.Errorf(codes.Unimplemented, "server %s signs no certificates: its configuration has no field signing",
			s.Name)
	}
	shown, err := identity.CallerCertificate(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	id, answer, err := s.renew(ctx, shown, request.GetRequest())
	s.audit.write(identityEvent{Verb: "renew", Caller: id.String(), Identity: id.RoleName(), Err: err})
	return answer, issueStatus(err)
}

func (s *renewing) renew(
	ctx context.Context, shown *x509.Certificate, request []byte,
) (identity.ID, *identitypb.CertificateResponse, error) {
	id, err := identity.FromCertificate(shown)
	if err != nil {
		return id, nil, err
	}
	renewed := certificateFor(shown)
	answer, err := s.issue(ctx, sameNames(id, shown), request, func(signed *intentpb.Certificate) error {
		if bytes.Equal(signed.GetKey(), renewed.GetKey()) {
			return fmt.Errorf("%w: request: it has the key of the current certificate: create a new key", replica.ErrRefused)
		}
		err := s.note(ctx, &intentpb.NoteCertificate{Identity: id.RoleName(), Certificate: signed, Renewed: renewed})
		if err == nil || errors.Is(err, replica.ErrRefused) || s.Machine.Revoked(id.RoleName()) {
			return err
		}
		// Without a quorum, this server's own state decides: certificates must not expire because other servers are down.
		s.Log.Warn("a renewed certificate was not recorded in the log", "identity", id.RoleName(), "serial", signed.GetSerial(),
			"error", err)
		return nil
	})
	return id, answer, err
}

// sameNames asks for a certificate with the names of another one.
func sameNames(id identity.ID, cert *x509.Certificate) ca.Request {
	r := ca.Request{ID: id, Hosts: cert.DNSNames}
	for _, ip := range cert.IPAddresses {
		r.Hosts = append(r.Hosts, ip.String())
	}
	return r
}
