package link

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// The most calls that may run at once. The pods of one ServiceAccount share an identity. The agent has its own limit, so workloads can't
// crowd it out.
const (
	maxAgentCalls    = 64
	maxWorkloadCalls = 4096
	maxIdentityCalls = 1024
)

// forWorkloads lists the methods of Keeper, and says whether workloads may call them besides the agent.
var forWorkloads = map[string]bool{
	keeperpb.Keeper_Carry_FullMethodName:    false,
	keeperpb.Keeper_Status_FullMethodName:   false,
	keeperpb.Keeper_Findings_FullMethodName: false,
	keeperpb.Keeper_Role_FullMethodName:     true,
}

// callers decides who may call, and counts the running calls.
type callers struct {
	store, agent string

	mu        sync.Mutex
	running   map[identity.ID]int
	workloads int
}

// admit checks the caller of a method. Call done when the call ends.
func (c *callers) admit(ctx context.Context, method string) (done func(), err error) {
	id, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	open, declared := forWorkloads[method]
	limit, workload := maxAgentCalls, 0
	switch {
	case method == keeperpb.Peers_Promise_FullMethodName:
		if _, isPeer := memberOf(id, c.store); !isPeer {
			return nil, status.Errorf(codes.PermissionDenied, "%s is no keeper of store %s", id.RoleName(), c.store)
		}
	case declared && id.Role == identity.RoleAgent && id.Name == c.agent:
	case open && id.Role == identity.RoleWorkload:
		limit, workload = maxIdentityCalls, 1
	default:
		return nil, status.Errorf(codes.PermissionDenied, "%s may not call %s: the keeper's configuration names the agent of cluster %q",
			id.RoleName(), method, c.agent)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running[id] >= limit || c.workloads+workload > maxWorkloadCalls {
		return nil, status.Errorf(codes.ResourceExhausted, "too many calls: %s may have %d at once, and all workloads together %d",
			id.RoleName(), limit, maxWorkloadCalls)
	}
	c.running[id]++
	c.workloads += workload
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.workloads -= workload
		if c.running[id]--; c.running[id] == 0 {
			delete(c.running, id)
		}
	}, nil
}

func (c *callers) unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	done, err := c.admit(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	defer done()
	return handle(ctx, request)
}

func (c *callers) stream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	done, err := c.admit(stream.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	defer done()
	return handle(server, stream)
}
