//go:build e2e

package quorum

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
)

var appWriters = &Writers{Role: "app", Prefix: prefix}

// startOpen starts three members. The first is the leader and the primary.
func startOpen(t *testing.T, writers *Writers) (c *cluster, first, second, third *member) {
	c = startCluster(t, "abc", writers)
	c.order(fence.Order{Action: fence.Open, Member: "a"}, c.members...)
	c.lead(c.members[0])
	return c, c.members[0], c.members[1], c.members[2]
}

// load is an application that writes new keys without a pause. It doesn't compare the key.
type load struct {
	mu sync.Mutex
	// revisions, times and keys belong to the acknowledged writes, in order.
	revisions []int64
	times     []time.Time
	keys      []string
	stop      func()
}

func startLoad(t *testing.T, client *clientv3.Client) *load {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	l := &load{stop: func() { cancel(); group.Wait() }}
	t.Cleanup(l.stop)
	group.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			key := fmt.Sprint(prefix, n)
			attempt, cancel := context.WithTimeout(ctx, time.Second)
			answer, err := client.Put(attempt, key, "")
			cancel()
			if err == nil {
				l.mu.Lock()
				l.revisions, l.times, l.keys = append(l.revisions, answer.Header.Revision), append(l.times, time.Now()), append(l.keys, key)
				l.mu.Unlock()
			}
			time.Sleep(2 * time.Millisecond)
		}
	})
	l.await(t, 0)
	return l
}

// await waits until some writes after a revision are acknowledged.
func (l *load) await(t *testing.T, after int64) {
	eventually(t, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if n := len(l.revisions); n < 10 || l.revisions[n-10] <= after {
			return fmt.Errorf("the application can't write after the revision %d", after)
		}
		return nil
	})
}

// check ends the load after it has written to the open store. It checks that all acknowledged writes exist, and that etcd has accepted none
// while the store was closed.
func (l *load) check(t *testing.T, reader *clientv3.Client, fenced fence.Position) {
	key, err := reader.Get(within(t, patience), testKey)
	must(t, err)
	l.await(t, key.Kvs[0].ModRevision)
	l.stop()
	all, err := reader.Get(within(t, patience), prefix, clientv3.WithPrefix())
	must(t, err)
	stored := map[string]bool{}
	for _, kv := range all.Kvs {
		stored[string(kv.Key)] = true
		if kv.ModRevision < int64(fenced.Index) || kv.ModRevision > key.Kvs[0].ModRevision {
			continue
		}
		then, err := reader.Get(within(t, patience), testKey, clientv3.WithRev(kv.ModRevision))
		must(t, err)
		if r, _ := decodeRecord(then.Kvs[0].Value); r.State != opening {
			t.Errorf("%s was written while the store was %s", kv.Key, r.State)
		}
	}
	var pause time.Duration
	for i, key := range l.keys {
		if !stored[key] {
			t.Errorf("%s was acknowledged, and is lost", key)
		}
		pause = max(pause, l.times[i].Sub(l.times[max(i-1, 0)]))
	}
	t.Logf("%d writes were acknowledged; the longest pause was %s", len(l.keys), pause.Round(time.Millisecond))
}

// writes reports whether etcd accepts a write, or denies the permission.
func writes(t *testing.T, client *clientv3.Client) (accepted bool) {
	t.Helper()
	eventually(t, func() error {
		_, err := client.Put(within(t, 2*time.Second), prefix+"probe", "")
		if accepted = err == nil; errors.Is(err, rpctypes.ErrPermissionDenied) {
			return nil
		}
		return err
	})
	return accepted
}

func TestAPlannedMoveStopsTheWritersAndLosesNothing(t *testing.T) {
	t.Parallel()
	c, a, b, third := startOpen(t, appWriters)
	c.wantOpen(a, b, third)
	app := c.connect(a, "app")
	load := startLoad(t, app)
	position := c.fenceAt(2, c.members...)
	if writes(t, app) {
		t.Error("a writer that was connected before the fence still writes")
	}
	c.order(fence.Order{Action: fence.CatchUp, Member: "b", Token: 2, Position: position}, c.members...)
	root := c.connect(a, "root")
	eventually(t, func() error { // on a busy machine, one attempt to move the leader may fail
		c.order(fence.Order{Action: fence.Promote, Member: "b", Token: 3}, c.members...)
		if status, err := root.Status(within(t, patience), a.client); err != nil || status.Leader != b.id {
			return errors.Join(errors.New("the new primary is not the leader"), err)
		}
		return nil
	})
	c.order(fence.Order{Action: fence.Open, Member: "b", Token: 4}, c.members...)
	load.check(t, app, position)
	c.wantOpen(b, a, third)
	if len(a.losses) == 0 || a.losses[len(a.losses)-1] != (fence.Loss{}) {
		t.Errorf("the old primary reports the losses %+v, want an empty one", a.losses)
	}

	// An abort follows, and the keeper repeats its order.
	c.fenceAt(5, c.members...)
	for range 2 {
		c.order(fence.Order{Action: fence.Unfence, Member: "b", Token: 6}, c.members...)
	}
	if c.wantOpen(b, a, third); !writes(t, app) {
		t.Error("the writers can't write after Unfence")
	}
	roles, err := c.connect(b, "root").RoleList(within(t, patience))
	if must(t, err); len(roles.Roles) != 3 {
		t.Errorf("got the roles %q, want app, root and one for the token 6", roles.Roles)
	}
}

func TestAMajorityMovesTheStoreAfterTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	c, a, b, third := startOpen(t, appWriters)
	app := c.connect(third, "app")
	load := startLoad(t, app)
	a.kill()
	if err := call(t.Context(), a.driver, c.step(a, fence.Order{Action: fence.Fence, Token: 2})); !errors.Is(err, errNoQuorum) {
		t.Errorf("Fence at the dead member: got %v, want %v", err, errNoQuorum)
	}
	position := c.fenceAt(2, b, third)
	c.finish(2, position, b, third)
	load.check(t, app, position)

	c.start(a)
	c.wantOpen(b, a, third)
	if err := call(t.Context(), a.driver, c.step(a, fence.Order{Action: fence.Open, Member: "a"})); !errors.Is(err, fence.ErrLowerToken) {
		t.Errorf("a stale Open at the old primary: got %v, want %v", err, fence.ErrLowerToken)
	}
}

func TestAMemberThatIsCutOffReportsAnErrorAndNoFence(t *testing.T) {
	t.Parallel()
	c, a, b, third := startOpen(t, appWriters)
	c.isolate(a)
	c.finish(2, c.fenceAt(2, b, third), b, third)
	c.wantOpen(b, third)
	_, _, err := a.driver.Status(t.Context())
	if !errors.Is(err, errNoQuorum) {
		t.Errorf("Status: got %v, want %v", err, errNoQuorum)
	}
	for _, order := range []fence.Order{{Action: fence.Fence, Token: 5}, {Action: fence.Open, Member: "a"}, {Action: fence.Open, Member: "b", Token: 4}} {
		if err := call(t.Context(), a.driver, c.step(a, order)); !errors.Is(err, errNoQuorum) {
			t.Errorf("%s: got %v, want %v", order.At("a"), err, errNoQuorum)
		}
	}
	if got := c.inspect(a, fence.Order{}, fence.CheckServer); got.Light != fence.Red {
		t.Errorf("got %+v, want a red check", got)
	}
	c.isolate(nil)
	c.wantOpen(b, a)
}

func TestPlantedLocalReadShowsTwoOpenMembers(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	c, a, b, third := startOpen(t, nil)
	a.driver.broken.readsLocally = true
	c.wantOpen(a) // this logs in, which needs a quorum
	c.isolate(a)
	c.finish(2, c.fenceAt(2, b, third), b, third)
	c.wantOpen(b, third)
	if open, _, err := a.driver.Status(t.Context()); !open {
		t.Errorf("the bug was not found: the old primary reports no open store: %v", err)
	}
}

// lateOpen holds an Open with the token 3 before one of its parts, until a fence with the token 5 is complete. It reports whether the store
// then lets writers write, or says that it is open.
func lateOpen(t *testing.T, writers *Writers, before string, broken breakage) bool {
	c := startCluster(t, "a", writers)
	a := c.members[0]
	a.driver.broken = broken
	c.fenceAt(3, a)
	overtake := sync.OnceFunc(func() { c.fenceAt(5, a) })
	step := c.step(a, fence.Order{Action: fence.Open, Member: "a", Token: 3})
	step.Doing = func(part, _ string) {
		if part == before {
			overtake()
		}
	}
	err := a.driver.Open(within(t, patience), step)
	t.Logf("the late Open returns: %v", err)
	open, _ := c.status(a)
	return err == nil || open || writers != nil && writes(t, c.connect(a, "app"))
}

func TestALateOpenCannotUndoAFence(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"open", "grant"} {
		if lateOpen(t, appWriters, before, breakage{}) {
			t.Errorf("an Open that was held before %q has opened the store after a later fence", before)
		}
	}
}

func TestPlantedLateOpenUndoesAFence(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	for _, p := range []struct {
		writers *Writers
		before  string
		broken  breakage
	}{
		{nil, "open", breakage{ignoresToken: true}}, {nil, "open", breakage{writesBlindly: true}}, {appWriters, "grant", breakage{keepsRole: true}},
	} {
		if !lateOpen(t, p.writers, p.before, p.broken) {
			t.Errorf("the bug %+v was not found", p.broken)
		}
	}
}

func TestALateFenceLeavesTheRoleOfALaterOpen(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", appWriters)
	a := c.members[0]
	c.order(fence.Order{Action: fence.Open, Member: "a"}, a)
	step := c.step(a, fence.Order{Action: fence.Fence, Token: 2})
	step.Doing = func(part, _ string) {
		if part == "revoke" {
			c.order(fence.Order{Action: fence.Unfence, Member: "a", Token: 3}, a)
		}
	}
	if err := a.driver.Fence(within(t, patience), step); !errors.Is(err, fence.ErrLowerToken) {
		t.Errorf("got %v, want %v", err, fence.ErrLowerToken)
	}
	if c.wantOpen(a); !writes(t, c.connect(a, "app")) {
		t.Error("the late fence has stopped the writers")
	}
}

func TestWithoutWritersAFenceStopsOnlyTransactionsThatCompareTheKey(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", nil)
	a, standing := c.members[0], fence.Order{Action: fence.Open, Member: "a"}
	c.order(standing, a)
	app := c.connect(a, "app")
	key, err := app.Get(within(t, patience), testKey)
	must(t, err)
	if got, want := string(key.Kvs[0].Value), `{"token":"0","state":"open","member":"a","epoch":"0"}`; got != want {
		t.Errorf("the key is %s, want %s", got, want)
	}
	commits := func() bool {
		unchanged := clientv3.Compare(clientv3.ModRevision(testKey), "=", key.Kvs[0].ModRevision)
		answer, err := app.Txn(within(t, patience)).If(unchanged).Then(clientv3.OpPut(prefix+"1", "")).Commit()
		must(t, err)
		return answer.Succeeded
	}
	if c.order(standing, a); !commits() {
		t.Error("a repeated Open has changed the key")
	}
	other := c.newDriver(&member{name: "b", client: a.client}, a.driver.cfg)
	if err := other.Open(t.Context(), c.step(a, standing)); err == nil || !strings.Contains(err.Error(), "is open for a") {
		t.Errorf("a second member opens under the same token: got %v, want a refusal", err)
	}
	if c.fenceAt(2, a); commits() {
		t.Error("a transaction that compares the key commits after the fence")
	}
	if got := c.inspect(a, fence.Order{Action: fence.Fence, Token: 2}, fence.CheckFence); got.Light != fence.Yellow || !writes(t, app) {
		t.Errorf("got %+v, want a yellow check and a plain write that passes", got)
	}
}

// inspect returns one check of a member.
func (c *cluster) inspect(m *member, order fence.Order, name string) fence.Check {
	c.t.Helper()
	evidence := m.driver.Inspect(c.t.Context(), c.step(m, order).Task)
	for _, check := range evidence.Checks {
		if check.Name == name {
			return check
		}
	}
	c.t.Fatalf("there is no check %s in %+v", name, evidence)
	return fence.Check{}
}

func TestInspectNamesEachProblem(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", appWriters)
	a, standing := c.members[0], fence.Order{Action: fence.Open, Member: "a"}
	admin, ctx := c.connect(a, "root"), within(t, patience)
	want := func(m *member, name string, light fence.Light, finding string) {
		t.Helper()
		if got := c.inspect(m, standing, name); got.Light != light || !strings.Contains(got.Finding, finding) || got.Remedy == "" {
			t.Errorf("got %+v, want %s with %q and a remedy", got, light, finding)
		}
	}
	want(a, fence.CheckRole, fence.Red, "but the order opens it for a")
	c.order(standing, a)
	evidence := a.driver.Inspect(ctx, c.step(a, standing).Task)
	for _, check := range evidence.Checks {
		if check.Light != fence.Green || evidence.Version == "" || evidence.Instance != fmt.Sprintf("%x", a.id) {
			t.Fatalf("a healthy member reports %+v", evidence)
		}
	}

	c.done(admin.UserAdd(ctx, "new", password))
	c.done(admin.UserGrantRole(ctx, "new", "app"))
	want(a, fence.CheckFence, fence.Yellow, `the user "new" can't write`)
	c.done(admin.RoleGrantPermission(ctx, "app", prefix+"x", "", clientv3.PermissionType(clientv3.PermWrite)))
	want(a, fence.CheckFence, fence.Red, `the role "app" lets the user "app" write`)

	with := func(edit func(*Config)) *member {
		cfg := a.driver.cfg
		edit(&cfg)
		return &member{name: "a", driver: c.newDriver(a, cfg)}
	}
	want(with(func(cfg *Config) { cfg.Writers = nil }), fence.CheckFence, fence.Red, "has no quorum.writers")
	want(with(func(cfg *Config) { cfg.Writers = &Writers{Role: "other", Prefix: prefix} }), fence.CheckFence, fence.Red, "no user has the role")
	want(with(func(cfg *Config) { cfg.User = "app" }), fence.CheckFence, fence.Red, "needs the role root")
	want(with(func(cfg *Config) { cfg.User = "nobody" }), fence.CheckServer, fence.Red, "check quorum.user")

	c.done(admin.AuthDisable(ctx))
	want(a, fence.CheckFence, fence.Red, "no authentication")
	c.done(c.connect(a, "").Put(ctx, testKey, "something else"))
	want(a, fence.CheckServer, fence.Red, "no keeper wrote")
}
