package issuing

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Limits of the only port that accepts callers without a certificate.
const (
	MaxJoinRequest = 16 << 10
	// joinsPerSecond limits the sustained rate of requests, and joinsAtOnce a burst.
	joinsPerSecond, joinsAtOnce = 20, 100
	maxJoinConnections          = 64
	// joinHandshake limits the time of a TLS handshake, and joinConnection that of a connection.
	joinHandshake, joinConnection = 5 * time.Second, 30 * time.Second
)

// joining issues the first certificate of agents and relays.
type joining struct {
	identitypb.UnimplementedJoiningServer
	identitypb.UnimplementedAttestationServer
	identitypb.UnimplementedConfirmationServer
	*issuer
	audit   *identityAudit
	limit   *rate.Limiter
	holders *holders
	started time.Time
}

func (s *joining) serve(ctx context.Context, listener net.Listener) error {
	server := grpc.NewServer(
		grpc.Creds(credentials.NewTLS(s.Identity.Open())),
		grpc.MaxRecvMsgSize(MaxJoinRequest), grpc.MaxHeaderListSize(MaxJoinRequest), grpc.MaxConcurrentStreams(4),
		grpc.ConnectionTimeout(joinHandshake),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: joinConnection, MaxConnectionAgeGrace: requestTimeout}),
	)
	identitypb.RegisterJoiningServer(server, s)
	identitypb.RegisterAttestationServer(server, s)
	stop := context.AfterFunc(ctx, server.Stop)
	defer stop()
	if err := server.Serve(netutil.LimitListener(listener, maxJoinConnections)); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// admitJoin returns a gRPC status if the server can't take a request now.
func (s *joining) admitJoin() error {
	if !s.limit.Allow() {
		return status.Errorf(codes.ResourceExhausted, "more than %d agents and relays join here each second: try again", joinsPerSecond)
	}
	return s.Enrolled()
}

// Redeem implements the service Joining.
func (s *joining) Redeem(ctx context.Context, request *identitypb.RedeemRequest) (*identitypb.CertificateResponse, error) {
	if err := s.admitJoin(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	hash := intent.HashToken(request.GetToken())
	invitation, answer, err := s.redeem(ctx, hash, request.GetRequest())
	from := ""
	if p, ok := grpcpeer.FromContext(ctx); ok {
		from = p.Addr.String()
	}
	s.audit.write(identityEvent{
		Verb: "join", Caller: "token " + intent.TokenName(hash), From: from, Identity: invitation.GetIdentity(), Err: err,
	})
	if invitation != nil && errors.Is(err, replica.ErrRefused) {
		s.Identity.Register().NoteRefused(invitation.GetIdentity(),
			fmt.Errorf("%s can't join: %s", invitation.GetIdentity(), replica.RefusalOf(err)))
	}
	return answer, issueStatus(err)
}

func (s *joining) redeem(ctx context.Context, hash, request []byte) (*intentpb.Invitation, *identitypb.CertificateResponse, error) {
	key, err := identity.ParseRequest(request)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: request: %w", replica.ErrRefused, err)
	}
	keyHash, err := hashOfKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: request: %w", replica.ErrRefused, err)
	}
	invitation := s.Machine.Invitation(hash)
	if invitation == nil { // this replica may be behind
		if err := s.CatchUp(ctx); err != nil {
			return nil, nil, err
		}
		invitation = s.Machine.Invitation(hash)
	}
	if err := intent.Redeemable(invitation, hash, keyHash, s.Now()); err != nil {
		return invitation, nil, fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	role, name, _ := strings.Cut(invitation.GetIdentity(), "/")
	r := ca.Request{ID: identity.ID{Role: identity.Role(role), Name: name}, Hosts: invitation.GetHosts()}
	answer, err := s.issue(ctx, r, request, func(signed *intentpb.Certificate) error {
		return s.note(ctx, &intentpb.NoteCertificate{Identity: invitation.GetIdentity(), Certificate: signed, Token: hash})
	})
	return invitation, answer, err
}

// issueStatus distinguishes a refusal from an error after which a retry, or another server, may succeed.
func issueStatus(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, replica.ErrRefused):
		return status.Error(codes.InvalidArgument, replica.RefusalOf(err))
	}
	return status.Error(codes.Unavailable, err.Error())
}
