package quorum

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pentad.dev/pentad/unitization/fence"
)

// inspectWithin limits Inspect.
const inspectWithin = 5 * time.Second

func green(name, format string, args ...any) fence.Check {
	return fence.Check{Name: name, Light: fence.Green, Finding: fmt.Sprintf(format, args...)}
}

func problem(name string, light fence.Light, finding, remedy string) fence.Check {
	return fence.Check{Name: name, Light: light, Finding: finding, Remedy: remedy}
}

// Inspect implements fence.Database. It reports no lag: a member that answers a linearizable read has all acknowledged writes.
func (d *Driver) Inspect(ctx context.Context, task fence.Task) fence.Evidence {
	ctx, cancel := context.WithTimeout(ctx, inspectWithin)
	defer cancel()
	e, err := d.read(ctx)
	var status *pb.StatusResponse
	if err == nil {
		status, err = pb.NewMaintenanceClient(d.etcd.conn).Status(ctx, &pb.StatusRequest{})
	}
	if err != nil {
		return fence.Evidence{Checks: []fence.Check{failed(fence.CheckServer, err)}}
	}
	self, role := status.GetHeader().GetMemberId(), "a follower"
	if status.Leader == self {
		role = "the leader"
	}
	checks := []fence.Check{green(fence.CheckServer, "etcd %s has a quorum, and this member is %s", status.Version, role), checkAlarms(status)}
	if task.Self != "" {
		checks = append(checks, d.checkKey(e, task.Order), d.checkMembers(ctx, len(task.Members)))
	}
	parts := strings.Split(status.Version, ".")
	return fence.Evidence{
		Checks: append(checks, d.checkFence(ctx, e)), Version: strings.Join(parts[:min(2, len(parts))], "."),
		Lineage: strconv.FormatUint(status.GetHeader().GetClusterId(), 16), Instance: strconv.FormatUint(self, 16),
	}
}

// failed is the check for a request that has failed.
func failed(name string, err error) fence.Check {
	if errors.Is(err, errNoQuorum) {
		return problem(name, fence.Red, err.Error(), "start this member, and connect it to a majority of the members")
	}
	return problem(name, fence.Red, err.Error(), "correct the block quorum in the keeper's configuration, or the account in etcd")
}

func checkAlarms(status *pb.StatusResponse) fence.Check {
	if len(status.Errors) > 0 {
		return problem(fence.CheckDisk, fence.Red, "etcd can't write a fence: "+strings.Join(status.Errors, "; "),
			"remove the cause, such as a full quota, and run etcdctl alarm disarm")
	}
	return green(fence.CheckDisk, "etcd has no alarm, and its database has %d kB", status.DbSize/1000)
}

func (d *Driver) checkKey(e entry, order fence.Order) fence.Check {
	finding := fmt.Sprintf("the key %q is %s under the token %d", d.key, e.State, e.Token)
	if e.Member != "" {
		finding += ", for " + e.Member
	}
	opens := order.Action == fence.Open || order.Action == fence.Unfence
	switch {
	case e.Token > order.Token:
		return problem(fence.CheckRole, fence.Red, fmt.Sprintf("%s, but the order has the token %d", finding, order.Token),
			"check that the agent reaches the servers; if the Store was declared again, delete the key")
	case opens && (!e.openedUnder(order.Token) || e.Member != order.Member):
		return problem(fence.CheckRole, fence.Red, fmt.Sprintf("%s, but the order opens it for %s", finding, order.Member),
			"check the keeper of "+order.Member+", and that all keepers use one etcd cluster and one key")
	}
	return green(fence.CheckRole, "%s", finding)
}

func (d *Driver) checkMembers(ctx context.Context, declared int) fence.Check {
	list, err := pb.NewClusterClient(d.etcd.conn).MemberList(ctx, &pb.MemberListRequest{})
	if err != nil {
		return failed(fence.CheckReplication, err)
	}
	voters := len(slices.DeleteFunc(list.Members, func(m *pb.Member) bool { return m.IsLearner }))
	if voters != declared {
		return problem(fence.CheckReplication, fence.Yellow, fmt.Sprintf("etcd has %d voting members, but the Store has %d", voters, declared),
			"make sure that a majority of both is left after the loss of any one region")
	}
	return green(fence.CheckReplication, "a majority of the %d members has each acknowledged write", voters)
}

// checkFence finds out which writes a fence would stop.
func (d *Driver) checkFence(ctx context.Context, e entry) fence.Check {
	const name = fence.CheckFence
	w := d.cfg.Writers
	if w == nil && e.Role != "" {
		return problem(name, fence.Red, "another keeper has opened the store with a role for writers, but this keeper has no quorum.writers",
			"set the same quorum.writers at all members")
	}
	if w == nil {
		return problem(name, fence.Yellow, "a fence stops only transactions that compare the key "+strconv.Quote(d.key),
			"compare the key in every transaction, or set quorum.writers")
	}
	session, err := d.etcd.logIn(ctx)
	if err != nil {
		return failed(name, err)
	}
	if *session == "" {
		return problem(name, fence.Red, "etcd has no authentication, so roles stop no writer", "run etcdctl auth enable, or remove quorum.writers")
	}
	writers, err := d.writers(ctx)
	if err != nil {
		return failed(name, err)
	}
	if len(writers) == 0 {
		return problem(name, fence.Red, fmt.Sprintf("no user has the role %q", w.Role), "name the applications' role in quorum.writers.role")
	}
	return d.checkWriters(ctx, e, writers)
}

// checkWriters checks that the writers can write only through the role that a fence deletes, and that they all have it.
func (d *Driver) checkWriters(ctx context.Context, e entry, writers map[string][]string) fence.Check {
	const name = fence.CheckFence
	w, users := d.cfg.Writers, slices.Sorted(maps.Keys(writers))
	checked := map[string]bool{}
	for _, user := range users {
		for _, role := range writers[user] {
			if checked[role] || strings.HasPrefix(role, d.rolePrefix()) {
				continue
			}
			checked[role] = true
			bypasses, err := d.bypasses(ctx, role)
			if err != nil {
				return failed(name, err)
			}
			if bypasses {
				return problem(name, fence.Red, fmt.Sprintf("the role %q lets the user %q write below %q, or the key, after a fence", role, user, w.Prefix),
					"let this role only read there: the keeper grants the permission to write")
			}
		}
	}
	for _, user := range users {
		if e.State == open && e.Role != "" && !slices.Contains(writers[user], e.Role) {
			return problem(name, fence.Yellow, fmt.Sprintf("the user %q can't write, because it got the role %q after the store was opened", user, w.Role),
				fmt.Sprintf("run etcdctl user grant-role %q %q", user, e.Role))
		}
	}
	return green(name, "a fence stops the writes below %q of all users with the role %q: %d", w.Prefix, w.Role, len(users))
}

func (d *Driver) bypasses(ctx context.Context, role string) (bool, error) {
	if role == rootRole {
		return true, nil
	}
	answer, err := d.etcd.auth().RoleGet(ctx, &pb.AuthRoleGetRequest{Role: role})
	return slices.ContainsFunc(answer.GetPerm(), func(p *authpb.Permission) bool { return d.cfg.Writers.bypassedBy(p, d.key) }), err
}
