package server

import (
	"context"
	"errors"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/permit"
)

const (
	// leaseChangesPerSecond limits the entries that jobs add to the log through one server. A running job needs one every two seconds.
	leaseChangesPerSecond = 500
	leaseTimeout          = 3 * time.Second
)

// leases serves the leases of jobs to relays, which have checked the workloads' certificates.
type leases struct {
	leasepb.UnimplementedLeasesServer
	core  *Core
	limit *rate.Limiter
	// started is when this server began to serve.
	started time.Time
}

func (s *Core) serveLeases() {
	limit := rate.NewLimiter(leaseChangesPerSecond, leaseChangesPerSecond)
	leasepb.RegisterLeasesServer(s.grpc, &leases{core: s, limit: limit, started: time.Now()})
}

// Call implements the service Leases.
func (l *leases) Call(ctx context.Context, r *leasepb.Request) (*leasepb.Response, error) {
	if err := joblease.Check(r); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if err := l.maySpeakFor(ctx, r.GetCell()); err != nil {
		return nil, err
	}

	log := l.core.replica
	if level := log.Machine.Level(); level < joblease.Level {
		return nil, status.Errorf(codes.FailedPrecondition, "jobs need level %d, and the estate is at %d: finish its upgrade",
			joblease.Level, level)
	}
	if r.GetAction() == leasepb.Action_ACTION_READ {
		lease, active := log.Machine.Lease(r.GetCell(), r.GetJob())
		return &leasepb.Response{Lease: lease, HolderActive: active, NowUnixMs: log.Now().UnixMilli()}, nil
	}
	// A log that was restored from a backup lacks the latest leases, and their holders may still run.
	if r.GetAction() == leasepb.Action_ACTION_TAKE && time.Since(l.started) < permit.WithDrift(joblease.Lasts) {
		return nil, status.Errorf(codes.Unavailable, "server %s has just started, and gives no lease until earlier ones have ended", log.Name)
	}
	if !l.limit.Allow() {
		return nil, status.Errorf(codes.ResourceExhausted, "server %s changes at most %d leases a second", log.Name, leaseChangesPerSecond)
	}

	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	switch err := log.Commit(ctx, &intentpb.Command{Operation: &intentpb.Command_ChangeLease{ChangeLease: r}}); {
	case errors.Is(err, replica.ErrRefused):
		return &leasepb.Response{Refusal: replica.RefusalOf(err)}, nil
	case err != nil:
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return &leasepb.Response{}, nil
}

// maySpeakFor lets a relay speak only for the cells in the center of its own cluster.
func (l *leases) maySpeakFor(ctx context.Context, cell string) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}

	cluster, declared := l.core.cluster(caller.Cluster())
	if !declared || !strings.HasSuffix(cell, "."+cluster.Spec.Center) {
		return status.Errorf(codes.PermissionDenied, "%s may not speak for cell %s: use a relay in that cell's center", caller, cell)
	}
	return nil
}
