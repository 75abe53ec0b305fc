package issuing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// taskPatience is how long a request for a task waits for this server to catch up, and for a linearizable read.
	taskPatience = 2 * time.Second
	// tasksPerSecond limits the requests of each agent, and tasksAtOnce a burst. A switchover needs about four for each member.
	tasksPerSecond, tasksAtOnce = 500, 5000
)

// taskSigning makes the tasks for keepers from committed intent, and signs them.
type taskSigning struct {
	keeperpb.UnimplementedTasksServer
	*Config
	audit *identityAudit
	older olderKeepers

	mu sync.Mutex
	// limits has a limiter for each cluster, so that one agent can't delay the fences of another.
	limits map[string]*rate.Limiter
}

// Sign implements the service Tasks.
func (s *taskSigning) Sign(ctx context.Context, request *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if !s.allow(caller.Cluster()) {
		return nil, status.Errorf(codes.ResourceExhausted, "server %s signs at most %d tasks each second for one agent: try again",
			s.Name, tasksPerSecond)
	}
	if err := validateSignRequest(request); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	content, err := s.content(ctx, caller.Cluster(), request)
	if status.Code(err) == codes.Unavailable { // nothing was decided, and the agent asks again
		return nil, err
	}
	var signed *keeperpb.SignedTask
	if err == nil {
		if signed, err = link.Sign(s.Identity, content); err != nil {
			err = status.Errorf(codes.Internal, "can't sign the task of store %s: %v", request.GetStore(), err)
		}
	}
	s.record(caller, request, content, err)
	return signed, err
}

func (s *taskSigning) allow(cluster string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limits[cluster] == nil {
		s.limits[cluster] = rate.NewLimiter(tasksPerSecond, tasksAtOnce)
	}
	return s.limits[cluster].Allow()
}

func validateSignRequest(r *keeperpb.SignRequest) error {
	switch {
	case len(validation.IsDNS1123Label(r.GetStore())) > 0:
		return fmt.Errorf("store: %.80q must be the name of a Store", r.GetStore())
	case len(validation.IsDNS1123Label(r.GetMember())) > 0:
		return fmt.Errorf("member: %.80q must be the name of a Center", r.GetMember())
	case len(r.GetNonce()) != link.NonceSize:
		return fmt.Errorf("nonce: has %d bytes, but must have %d", len(r.GetNonce()), link.NonceSize)
	}
	return nil
}

// content returns the member's present task. A task that opens the member needs a linearizable read, which begins after the keeper drew its
// nonce. So a server in a region that was cut off can't reopen an old primary after its restart.
//
// Other tasks only need to be committed. They leave the member closed, and a member that knows a later order refuses them by their token.
// That includes Follow: it removes only the writes that its own committed order has given up.
func (s *taskSigning) content(ctx context.Context, cluster string, request *keeperpb.SignRequest) (link.Content, error) {
	ctx, cancel := context.WithTimeout(ctx, taskPatience)
	defer cancel()
	c, err := s.contentFrom(ctx, request.GetRevision(), cluster, request)
	if action := c.Task.Action(); err != nil || action != fence.Open && action != fence.Unfence || s.OpensWithoutRead.Active() {
		return c, err
	}
	revision, err := s.Backend.ReadRevision(ctx)
	if err != nil {
		return link.Content{}, status.Errorf(codes.Unavailable, "a task that opens a member needs a majority of the servers: %v", err)
	}
	return s.contentFrom(ctx, revision, cluster, request)
}

// contentFrom waits for a revision, and makes the task from that state or a later one.
func (s *taskSigning) contentFrom(ctx context.Context, revision uint64, cluster string, request *keeperpb.SignRequest) (link.Content, error) {
	if err := s.Machine.WaitRevision(ctx, revision); err != nil {
		return link.Content{}, status.Errorf(codes.Unavailable, "this server is behind: it has revision %d, but needs %d",
			s.Machine.Revision(), revision)
	}
	view := s.Machine.View()
	task, err := taskIn(view, cluster, request.GetStore(), request.GetMember())
	if err == nil && request.GetLevel() < v1alpha1.FailoverLevel {
		left := s.older.promisesLeft(request, permit.SystemClock().Now())
		if left > 0 && task.ReliesOnPermit() && view.Level() >= v1alpha1.FailoverLevel {
			return link.Content{}, status.Errorf(codes.Unavailable,
				"the keeper or its agent is of an earlier release, so its fence waits for up to %s", fence.PromiseLasts)
		}
	}
	return link.Content{Task: link.ForLevel(task, request.GetLevel()), Nonce: request.GetNonce(), Revision: view.Revision()}, err
}

// taskIn returns the task of a member, if the agent of the cluster drives it.
func taskIn(view intent.View, cluster, store, member string) (fence.Task, error) {
	declared, ok := view.Lookup().Store(store)
	owned := view.Ownership().Stores[store]
	switch {
	case !ok || !slices.ContainsFunc(declared.Spec.AllMembers(), func(m v1alpha1.StoreMember) bool { return m.Center == member && m.Cluster == cluster }):
		return fence.Task{}, status.Errorf(codes.PermissionDenied, "no Store %s declares a member %s in cluster %s", store, member, cluster)
	case owned == nil || !declared.Spec.HasKeepers():
		return fence.Task{}, status.Errorf(codes.NotFound, "the members of store %s have no keepers", store)
	case owned.Order == nil && owned.Restored:
		return fence.Task{}, status.Errorf(codes.FailedPrecondition, "store %s has no order yet, because the estate was restored from a backup", store)
	}
	task := taskOf(declared, owned, member)
	if task.HoldsPermit && view.Level() >= v1alpha1.FailoverLevel {
		addPeers(&task, &declared.Spec)
	}
	if by := view.Ownership().Switchovers[task.Order.Switchover]; by != nil && by.UID == task.Order.UID {
		task.Planned = by.Mode == switchover.Planned
		task.BreakGlass = task.Action() == fence.CatchUp && by.Facts[store] == switchover.BreakGlass
	}
	if m := declared.Spec.MaintenanceOf(member); m != nil {
		task.Maintenance, task.Urgent = m.Since.Time, view.Ownership().Urgent(store)
	}
	return task, nil
}

// addPeers adds what keepers need to watch each other, and to ask for promises.
func addPeers(task *fence.Task, spec *v1alpha1.StoreSpec) {
	task.FailoverAfter = spec.FailoverAfter()

	for _, declared := range spec.AllMembers() {
		if i := slices.IndexFunc(task.Members, func(m fence.Member) bool { return m.Name == declared.Center }); i >= 0 {
			_, database := declared.Driver()
			task.Members[i].Keeper = database.Keeper
		}
	}
}

// taskActions translates the actions of the ownership state.
var taskActions = map[switchover.Action]fence.Action{
	switchover.Fence: fence.Fence, switchover.CatchUp: fence.CatchUp, switchover.Promote: fence.Promote,
	switchover.Open: fence.Open, switchover.Unfence: fence.Unfence,
}

// taskOf combines a Store's spec with its order. A store without an order has the standing order Open, with the token 0. That order names the
// primary in the ownership state, because an edit of spec.primary moves nothing.
func taskOf(declared *v1alpha1.Store, owned *switchover.Store, member string) fence.Task {
	spec := &declared.InForce().Spec
	task := fence.Task{
		Order: fence.Order{Store: declared.Name, Action: fence.Open, Member: owned.Primary},
		Self:  member, Driver: spec.Driver(), Acknowledgements: spec.AcknowledgementsNeeded(), HoldsPermit: spec.HoldsPermit,
	}
	if owned.WithoutStandby {
		task.Acknowledgements = 0
	}
	if o := owned.Order; o != nil {
		task.Order = fence.Order{
			Store: declared.Name, Action: taskActions[o.Action], Member: o.Member, Token: o.Token, Switchover: o.Switchover, UID: o.UID,
			Step: o.Step, Position: fence.Position{Epoch: o.Position.Epoch, Index: o.Position.Index},
		}
	}
	members := spec.Members
	if spec.IsElastic(member) { // it has not joined, so only its own task lists it, and no primary waits for it
		members = spec.AllMembers()
	}
	for _, m := range members {
		if _, database := m.Driver(); database != nil {
			task.Members = append(task.Members, fence.Member{Name: m.Center, Address: database.Address})
		}
	}
	slices.SortFunc(task.Members, func(a, b fence.Member) int { return cmp.Compare(a.Name, b.Name) })
	return task
}

// record writes a signature or a refusal to the audit log.
func (s *taskSigning) record(caller identity.ID, request *keeperpb.SignRequest, c link.Content, err error) {
	uri := "/pentad/stores/" + request.GetStore() + "/members/" + request.GetMember() + "/task"
	if err != nil {
		refusal := errors.New(status.Convert(err).Message())
		s.Log.Warn("no task was signed", "store", request.GetStore(), "member", request.GetMember(), "by", caller.String(), "error", refusal)
		s.audit.writeLine(newAuditLine("sign", uri, caller.String(), refusal))
		return
	}
	order, line := c.Task.Order, newAuditLine("sign", uri, caller.String(), nil)
	line.Annotations = map[string]string{
		"pentad.dev/action": c.Task.Action().String(), "pentad.dev/target": order.Member, "pentad.dev/switchover": order.Switchover,
		"pentad.dev/order-token": strconv.FormatUint(order.Token, 10), "pentad.dev/revision": strconv.FormatUint(c.Revision, 10),
	}
	s.audit.writeLine(line)
}
