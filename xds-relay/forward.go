package relay

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/peering"
)

// forwardTimeout is how long one server may take. A job's lease must outlast two servers that don't answer.
const forwardTimeout = 1500 * time.Millisecond

// forwarder passes the calls of workloads on to the servers, which workloads can't reach.
type forwarder struct {
	servers []feed.Peer
	// conns has a connection to each server. It is opened with the first call.
	conns []*grpc.ClientConn
	// first is the index of the server to try first.
	first atomic.Int32
}

func (r *Relay) openForwarder() error {
	r.forwarder = &forwarder{servers: r.servers(process.Nearest)}
	for _, s := range r.forwarder.servers {
		conn, err := peering.Dial(s.Address, s.TLS, r.cut.Dialer())
		if err != nil {
			return err
		}
		r.forwarder.conns = append(r.forwarder.conns, conn)
	}
	return nil
}

func (f *forwarder) register(s grpc.ServiceRegistrar) {
	leasepb.RegisterLeasesServer(s, leaseForwarder{forwarder: f})
	identitypb.RegisterWorkloadRenewalServer(s, renewalForwarder{forwarder: f})
}

// forward calls one server after the other, until one has answered or refused the request itself.
func (f *forwarder) forward(ctx context.Context, method string, request, answer any) error {
	var failures []string
	first := int(f.first.Load())
	for i := range f.conns {
		at := (first + i) % len(f.conns)
		attempt, cancel := context.WithTimeout(ctx, forwardTimeout)
		err := f.conns[at].Invoke(attempt, method, request, answer)
		cancel()

		if code := status.Code(err); code == codes.OK || code == codes.InvalidArgument || ctx.Err() != nil {
			return err
		}
		f.first.Store(int32((at + 1) % len(f.conns)))
		failures = append(failures, f.servers[at].Name+": "+status.Convert(err).Message())
	}
	return status.Error(codes.Unavailable, "no server has done it: "+strings.Join(failures, "; "))
}

func (f *forwarder) close() {
	for _, conn := range f.conns {
		_ = conn.Close()
	}
}

type leaseForwarder struct {
	leasepb.UnimplementedLeasesServer
	*forwarder
}

// Call lets a workload use only the leases of the cell in its certificate.
func (f leaseForwarder) Call(ctx context.Context, request *leasepb.Request) (*leasepb.Response, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if caller.Role != identity.RoleWorkload || caller.Name != cellPrefix+request.GetCell() {
		return nil, status.Errorf(codes.PermissionDenied, "%s may not run the jobs of cell %.128q: only that cell's workloads may",
			caller, request.GetCell())
	}

	answer := &leasepb.Response{}
	return answer, f.forward(ctx, leasepb.Leases_Call_FullMethodName, request, answer)
}

type renewalForwarder struct {
	identitypb.UnimplementedWorkloadRenewalServer
	*forwarder
}

// Renew forwards a workload's request to a server, which checks its signature.
func (f renewalForwarder) Renew(ctx context.Context, request *identitypb.WorkloadRenewRequest) (*identitypb.CertificateResponse, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if caller.Role != identity.RoleWorkload {
		return nil, status.Errorf(codes.PermissionDenied, "%s may not renew its certificate here: only workloads may", caller)
	}

	answer := &identitypb.CertificateResponse{}
	return answer, f.forward(ctx, identitypb.WorkloadRenewal_Renew_FullMethodName, request, answer)
}
