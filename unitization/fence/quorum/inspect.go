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
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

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
	if err != nil {
		return fence.Evidence{Checks: []fence.Check{failed(fence.CheckServer, err)}}
	}
	evidence := fence.Evidence{Lineage: strconv.FormatUint(e.clusterID, 16), Instance: strconv.FormatUint(e.memberID, 16)}
	add := func(checks ...fence.Check) { evidence.Checks = append(evidence.Checks, checks...) }
	status, err := pb.NewMaintenanceClient(d.etcd.conn).Status(ctx, &pb.StatusRequest{})
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied): // etcd 3.6.0 and 3.5.28 began to need root for it, and later releases don't
		add(green(fence.CheckServer, "etcd has a quorum, and shows its version only to root"))
	case err != nil:
		return fence.Evidence{Checks: []fence.Check{failed(fence.CheckServer, err)}}
	default:
		role, parts := "a follower", strings.Split(status.Version, ".")
		if status.Leader == e.memberID {
			role = "the leader"
		}
		add(green(fence.CheckServer, "etcd %s has a quorum, and this member is %s", status.Version, role))
		evidence.Version = strings.Join(parts[:min(2, len(parts))], ".")
	}
	add(d.checkAlarms(ctx, status), d.checkPrivileges(ctx))
	if task.Self != "" {
		voters, err := d.voters(ctx)
		if err == nil {
			// --force-new-cluster keeps the cluster's id, so only this list shows that a member was split off.
			evidence.Settings = map[string]string{"voting members": strings.Join(voters, ",")}
		}
		add(d.checkKey(e, task.Order), d.checkMembers(len(voters), len(task.Members), err))
	}
	add(d.checkFence(ctx, e))
	// A simple token has one dot, and a JWT has two.
	if session := d.etcd.session.Load(); d.cfg.Writers != nil && session != nil && strings.Count(*session, ".") == 2 {
		add(outdatesTokens)
	}
	return evidence
}

// outdatesTokens is the check for etcd's --auth-token jwt. A JWT contains the revision of etcd's users and roles, which each move changes.
var outdatesTokens = problem(fence.CheckSessions, fence.Yellow,
	"a switchover changes roles, which outdates the JWTs of all clients of this etcd: their reads and writes fail until they log in again",
	`make sure that all clients log in again after "etcdserver: revision of auth store is old", as etcd's Go client does; or use --auth-token simple`)

const alarmRemedy = "remove the cause, such as a full quota, and run etcdctl alarm disarm"

// failed is the check for a request that has failed.
func failed(name string, err error) fence.Check {
	remedy := "correct the block quorum in the keeper's configuration, or the account in etcd"
	switch {
	case errors.Is(err, errNoQuorum):
		remedy = "start this member, and connect it to a majority of the members"
	case errors.Is(err, errLearner):
		remedy = "run etcdctl member promote, or remove this member from the Store"
	case errors.Is(err, rpctypes.ErrCorrupt):
		remedy = "replace the member that etcdctl alarm list names, and run etcdctl alarm disarm"
	}
	return problem(name, fence.Red, err.Error(), remedy)
}

// unread is the check for a failed request that no step needs.
func (d *Driver) unread(name, what string, err error) fence.Check {
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return problem(name, fence.Yellow, "this release of etcd shows its "+what+" only to root", d.rootRemedy())
	}
	return problem(name, fence.Yellow, fmt.Sprintf("can't read etcd's %s: %v", what, err), "read the log of this member")
}

func (d *Driver) rootRemedy() string {
	return fmt.Sprintf("run etcdctl user grant-role %q root", d.cfg.User)
}

func (d *Driver) checkPrivileges(ctx context.Context) fence.Check {
	const name = fence.CheckPrivileges
	switch _, err := d.etcd.auth().RoleList(ctx, &pb.AuthRoleListRequest{}); {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return problem(name, fence.Yellow, "the driver's user lacks the role root, which newer releases of etcd need to move the leader", d.rootRemedy())
	case err != nil:
		return d.unread(name, "roles", err)
	}
	return green(name, "the driver may change roles and move the leader")
}

// checkAlarms takes the alarms from status. If that is nil, it asks for them, which costs an entry in etcd's log.
func (d *Driver) checkAlarms(ctx context.Context, status *pb.StatusResponse) fence.Check {
	const name = fence.CheckDisk
	alarms := status.GetErrors()
	if status == nil {
		list, err := pb.NewMaintenanceClient(d.etcd.conn).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		if err != nil {
			return d.unread(name, "alarms", err)
		}
		for _, alarm := range list.Alarms {
			alarms = append(alarms, alarm.String())
		}
	}
	switch {
	case len(alarms) > 0:
		return problem(name, fence.Red, "etcd can't write a fence: "+strings.Join(alarms, "; "), alarmRemedy)
	case status == nil:
		return green(name, "etcd has no alarm")
	}
	return green(name, "etcd has no alarm, and its database has %d kB", status.DbSize/1000)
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

// voters returns the sorted ids of the members that are no learners.
func (d *Driver) voters(ctx context.Context) (ids []string, _ error) {
	list, err := pb.NewClusterClient(d.etcd.conn).MemberList(ctx, &pb.MemberListRequest{})
	for _, m := range list.GetMembers() {
		if !m.IsLearner {
			ids = append(ids, strconv.FormatUint(m.ID, 16))
		}
	}
	slices.Sort(ids)
	return ids, err
}

func (d *Driver) checkMembers(voters, declared int, err error) fence.Check {
	if err != nil {
		return d.unread(fence.CheckReplication, "members", err)
	}
	if voters != declared {
		return problem(fence.CheckReplication, fence.Yellow, fmt.Sprintf("etcd has %d voting members, but the Store has %d", voters, declared),
			"make sure that all members of the Store are in one etcd cluster, and that a majority of both is left after the loss of any one region")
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
