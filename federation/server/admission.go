package server

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/application/link/linkpb"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/server/internal/issuing"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// clusterHeader carries the id of the cluster that the calling server belongs to. A copy of an estate, or one restored beside
// the original, has the same certificates. The header keeps its servers from reading and writing the wrong cluster.
const clusterHeader = "pentad-cluster"

// admission decides who may call this server, and records what callers report about themselves.
type admission struct {
	*base
	// connected holds the connected agents and relays.
	connected level.Members
	// following has the other servers that follow this server's feeds.
	following      level.Members
	issuing        *issuing.Service
	foreignServers foreignServers
	clocks         clocks
}

// sendCluster adds clusterHeader and clockHeader to calls to other servers.
func (s *admission) sendCluster(
	ctx context.Context, method string, request, answer any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	if cluster := s.node.Folder().Cluster; cluster != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, clusterHeader, cluster)
	}
	return call(s.sendClock(ctx), method, request, answer, conn, options...)
}

// clusterCredentials adds clusterHeader to the streams of feeds.
type clusterCredentials struct{ node *consensus.Node }

var _ credentials.PerRPCCredentials = clusterCredentials{}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (c clusterCredentials) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	if cluster := c.node.Folder().Cluster; cluster != "" {
		return map[string]string{clusterHeader: cluster}, nil
	}
	return nil, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. The cluster's id is not secret.
func (clusterCredentials) RequireTransportSecurity() bool { return false }

// memberCalls are the unary calls that don't come from servers, with the roles that may make them.
var memberCalls = map[string][]identity.Role{
	identitypb.Renewal_Renew_FullMethodName:         {identity.RoleAgent, identity.RoleRelay},
	identitypb.Confirmation_Confirm_FullMethodName:  {identity.RoleAgent, identity.RoleRelay},
	identitypb.WorkloadRenewal_Renew_FullMethodName: {identity.RoleRelay},
	leasepb.Leases_Call_FullMethodName:              {identity.RoleRelay},
	identitypb.Pods_Sign_FullMethodName:             {identity.RoleAgent},
	linkpb.Link_Content_FullMethodName:              {identity.RoleAgent},
	keeperpb.Tasks_Sign_FullMethodName:              {identity.RoleAgent},
}

// interceptUnary authorizes unary calls. They come from other servers, except those for certificates, signed tasks, releases and leases.
func (s *admission) interceptUnary(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler,
) (any, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if roles := memberCalls[info.FullMethod]; roles != nil {
		if !slices.Contains(roles, caller.Role) {
			return nil, status.Errorf(codes.PermissionDenied, "%s may not call %s: it must have one of the roles %v", caller, info.FullMethod, roles)
		}
		if err := s.enrolment.refusal(); err != nil {
			return nil, err
		}
		if info.FullMethod != identitypb.Confirmation_Confirm_FullMethodName { // its certificate may not be saved yet
			s.issuing.NoteUse(ctx)
		}
		return handler(ctx, request)
	}
	if caller.Role != identity.RoleServer {
		return nil, status.Errorf(codes.PermissionDenied, "%s may not call %s: only servers may", caller, info.FullMethod)
	}
	if err := s.compareClocks(ctx, caller.Name); err != nil {
		return nil, err
	}
	switch info.FullMethod {
	case intentpb.Membership_Enrol_FullMethodName: // open to servers that belong to no cluster, or are not sure which
	case intentpb.Membership_Join_FullMethodName:
		if err := s.enrolment.refusal(); err != nil {
			return nil, err
		}
	default:
		if err := s.admit(ctx, caller); err != nil {
			return nil, err
		}
	}
	return handler(ctx, request)
}

// interceptStream authorizes the streams of feeds and permits.
func (s *admission) interceptStream(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler,
) error {
	caller, err := identity.Caller(stream.Context())
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	if err := s.admit(stream.Context(), caller); err != nil {
		return err
	}
	s.issuing.NoteUse(stream.Context())
	ctx, over, err := s.trackConnection(stream.Context(), caller, info.FullMethod)
	if err != nil {
		return err
	}
	defer over()
	return handler(service, streamWith{stream, ctx})
}

// admit refuses every caller while this server belongs to no cluster, and later all servers of other clusters.
func (s *admission) admit(ctx context.Context, caller identity.ID) error {
	if err := s.enrolment.refusal(); err != nil {
		return err
	}
	if caller.Role != identity.RoleServer {
		return nil
	}
	said := strings.Join(metadata.ValueFromIncomingContext(ctx, clusterHeader), ",")
	own := s.node.Folder().Cluster
	if said == own || said == "" { // the caller belongs to no cluster yet, and so can't confuse two
		return nil
	}
	s.foreignServers.warn(s.log, "refused a server of another cluster", caller.Name, said, own)
	return status.Errorf(codes.PermissionDenied,
		"server %s belongs to cluster %s, and server %s to cluster %s: they are not of one estate "+
			"(is one a copy, or restored from a backup?)",
		caller.Name, said, s.config.Name, own)
}

// foreignServers are servers of other clusters that called this one or were called by it. Each is logged once.
type foreignServers struct {
	mu   sync.Mutex
	seen map[[2]string]bool
}

func (s *foreignServers) warn(log *slog.Logger, what, name, cluster, own string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := [2]string{name, cluster}
	if s.seen[key] {
		return
	}
	if s.seen == nil || len(s.seen) > 100 {
		s.seen = map[[2]string]bool{}
	}
	s.seen[key] = true
	log.Warn(what, "server", name, "cluster", cluster, "own", own)
}
