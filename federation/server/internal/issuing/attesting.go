package issuing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/serviceaccount"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Attest implements the service Attestation.
func (s *joining) Attest(ctx context.Context, request *identitypb.AttestRequest) (*identitypb.CertificateResponse, error) {
	if err := s.admitJoin(); err != nil {
		return nil, err
	}
	name, from := request.GetIdentity(), callerHost(ctx)
	member, err := serviceaccount.MemberOf(name)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answer, err := s.attest(ctx, member, request)
	s.audit.write(identityEvent{Verb: "join", Caller: "ServiceAccount token", From: from, Identity: name, Err: err})
	switch {
	case err == nil:
		s.holders.confirm(name, 0, from, s.Now())
		s.holders.report(name, "", s.Now())
	case errors.Is(err, replica.ErrRefused) && s.declared(member.Cluster) != nil:
		s.holders.report(name, fmt.Sprintf("a process at %s can't join as %s: %s", from, name, replica.RefusalOf(err)), s.Now())
	}
	return answer, issueStatus(err)
}

func (s *joining) attest(ctx context.Context, member serviceaccount.Member, request *identitypb.AttestRequest) (*identitypb.CertificateResponse, error) {
	if err := s.CatchUp(ctx); err != nil { // a key may just have been removed from the Cluster
		return nil, err
	}
	issued, err := s.verifyToken(member, request.GetServiceAccountToken())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	if err := s.vacant(ctx, request.GetIdentity()); err != nil {
		return nil, err
	}
	role, name, _ := strings.Cut(request.GetIdentity(), "/")
	r := ca.Request{ID: identity.ID{Role: identity.Role(role), Name: name}, Hosts: member.Hosts()}
	if r.ID.Role == identity.RoleRelay {
		r.Hosts = append(r.Hosts, ca.RelayHost(member.Cluster, s.Identity.ID().TrustDomain))
	}
	return s.issue(ctx, r, request.GetRequest(), func(signed *intentpb.Certificate) error {
		return s.note(ctx, &intentpb.NoteCertificate{Identity: request.GetIdentity(), Certificate: signed, AttestedAtUnixMs: issued.UnixMilli()})
	})
}

// verifyToken checks a member's ServiceAccount token with the keys in its Cluster, and returns when it was issued.
func (s *joining) verifyToken(member serviceaccount.Member, token string) (time.Time, error) {
	trusted := cmp.Or(s.declared(member.Cluster), &v1alpha1.Cluster{}).Spec.ServiceAccounts
	if trusted == nil {
		return time.Time{}, fmt.Errorf("no Cluster %s with spec.serviceAccounts is declared: declare it with its issuer and keys", member.Cluster)
	}
	return member.Verify(token, trusted, join.Audience(s.Identity.ID().TrustDomain, member.Cluster), s.Now())
}

// vacant returns an error while another process may hold an identity. Otherwise a cluster and its clone would replace each other's
// certificates without end.
func (s *joining) vacant(ctx context.Context, name string) error {
	if !s.Machine.Certified(name, s.Now()) {
		return nil
	}
	holder := cmp.Or(s.holders.of(name, s.Now()), s.AskHolder(ctx, name))
	if holder != "" {
		return fmt.Errorf("%w: the identity is in use at %s, and is free %s after that process has stopped: "+
			"if this lasts, one of the two runs in a copy of the cluster: stop it", replica.ErrRefused, holder, heldFor)
	}
	if s.Now().Sub(s.started) < heldFor {
		return fmt.Errorf("server %s has just started, and doesn't know yet whether another process is %s", s.Name, name)
	}
	return nil
}

// Confirm implements the service Confirmation. A caller with a revoked or replaced certificate is refused before it gets here.
func (s *joining) Confirm(ctx context.Context, request *identitypb.ConfirmRequest) (*identitypb.ConfirmResponse, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	name, token := caller.RoleName(), request.GetServiceAccountToken()
	if member, err := serviceaccount.MemberOf(name); err == nil && token != "" {
		if _, err := s.verifyToken(member, token); err != nil {
			s.holders.report(name, fmt.Sprintf("%s works, but can't replace its certificate if it loses it: %v", name, err), s.Now())
		}
	}
	s.holders.confirm(name, request.GetProcess(), callerHost(ctx), s.Now())
	return &identitypb.ConfirmResponse{}, nil
}

// callerHost returns the caller's address without its port.
func callerHost(ctx context.Context) string {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if host, _, err := net.SplitHostPort(p.Addr.String()); err == nil {
			return host
		}
	}
	return "an unknown address"
}
