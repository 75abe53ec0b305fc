package issuing

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// workloadsPerSecond limits how many certificates of workloads a server renews, and workloadsAtOnce a burst.
const workloadsPerSecond, workloadsAtOnce = 50, 500

// workloadRenewing renews the certificates of workloads on VMs. They are not recorded in the log, because all instances of a cell share
// one name, and none replaces another.
type workloadRenewing struct {
	identitypb.UnimplementedWorkloadRenewalServer
	*issuer
	audit *identityAudit
	limit *rate.Limiter
}

// Renew implements the service WorkloadRenewal. It trusts nothing that the relay says.
func (s *workloadRenewing) Renew(ctx context.Context, r *identitypb.WorkloadRenewRequest) (*identitypb.CertificateResponse, error) {
	if s.Signing == nil {
		return nil, status.Errorf(codes.Unimplemented, "server %s signs no certificates: its configuration has no field signing", s.Name)
	}
	if !s.Signing.Workloads {
		return nil, status.Errorf(codes.Unimplemented, "server %s renews no workloads: set signing.workloads in its configuration", s.Name)
	}
	relay, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if !s.limit.Allow() {
		return nil, status.Errorf(codes.ResourceExhausted, "server %s renews at most %d workloads a second: try again",
			s.Name, workloadsPerSecond)
	}

	id, answer, err := s.renew(ctx, r)
	s.audit.write(identityEvent{Verb: "renew", Caller: relay.String(), Identity: id.RoleName(), Err: err})
	return answer, issueStatus(err)
}

func (s *workloadRenewing) renew(
	ctx context.Context, r *identitypb.WorkloadRenewRequest,
) (identity.ID, *identitypb.CertificateResponse, error) {
	authority, err := s.Signing.Authority()
	if err != nil {
		return identity.ID{}, nil, err
	}

	var id identity.ID
	chain, err := shownChain(r)
	if err == nil {
		id, err = identity.FromCertificate(chain[0])
	}
	if err == nil {
		err = errors.Join(authority.Verify(chain, s.Now()), s.renewable(id, chain[0]))
	}
	if err != nil {
		return id, nil, fmt.Errorf("%w: certificate: %w", replica.ErrRefused, err)
	}

	// A renewal never gives a longer life than the first signer has chosen.
	next := sameNames(id, chain[0])
	next.Validity = s.Signing.Validity
	if !endsWithSigner(chain) {
		next.Validity = min(next.Validity, identity.Life(chain[0]))
	}

	answer, err := s.issue(ctx, next, r.GetRequest(), func(*intentpb.Certificate) error { return nil })
	return id, answer, err
}

// endsWithSigner reports whether the end of its signer has shortened a certificate's life. Nobody has chosen such a life, so it must not
// limit the certificates of the next signer.
func endsWithSigner(chain []*x509.Certificate) bool {
	return len(chain) > 1 && chain[1].NotAfter.Sub(chain[0].NotAfter).Abs() <= 2*time.Second
}

// shownChain returns the certificate in a request, if its key has signed the request.
func shownChain(r *identitypb.WorkloadRenewRequest) ([]*x509.Certificate, error) {
	if size := proto.Size(r); size > MaxJoinRequest {
		return nil, fmt.Errorf("the request has %d bytes: it must have at most %d", size, MaxJoinRequest)
	}

	chain, err := identity.ParseCertificates(r.GetCertificate())
	if err != nil {
		return nil, err
	}
	return chain, identity.VerifyRenewal(chain[0], r.GetRequest(), r.GetSignature())
}

func (s *workloadRenewing) renewable(id identity.ID, cert *x509.Certificate) error {
	switch {
	case id.Role != identity.RoleWorkload || id.TrustDomain != s.Identity.ID().TrustDomain:
		return fmt.Errorf("it is for %s, which is no workload of this estate", id)
	case len(cert.Subject.OrganizationalUnit) > 0: // the new one would escape a revocation of the pod's cluster
		return errors.New("it belongs to a pod, which gets its certificates from its agent")
	case s.Machine.Revoked(id.RoleName()):
		return fmt.Errorf("%s is revoked", id.RoleName())
	}
	return s.Identity.Register().Refusal(cert)
}
