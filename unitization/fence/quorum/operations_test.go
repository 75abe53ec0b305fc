//go:build e2e

package quorum

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence"
)

var openA = fence.Order{Action: fence.Open, Member: "a"}

// want waits until a member has a check with this light, and with the text in its finding or remedy.
func (c *cluster) want(m *member, name string, light fence.Light, text string) {
	c.t.Helper()
	eventually(c.t, func() error {
		checks := m.driver.Inspect(c.t.Context(), c.step(m, openA).Task).Checks
		for _, got := range checks {
			if got.Name == name && got.Light == light && strings.Contains(got.Finding+got.Remedy, text) {
				return nil
			}
		}
		return fmt.Errorf("got %+v, want the check %s to be %s with %q", checks, name, light, text)
	})
}

// Some releases of etcd 3.5 and 3.6 answer Status only for root.
func TestAUserWithoutRootMovesTheStoreAndGetsNoRedCheck(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", nil)
	a, ctx := c.members[0], within(t, patience)
	c.done(c.connect(a, "root").RoleGrantPermission(ctx, "app", testKey, "", clientv3.PermissionType(clientv3.PermReadWrite)))
	cfg := a.driver.cfg
	cfg.User = "app"
	a.driver = c.newDriver(a, cfg)
	c.finish(2, c.fenceAt(2, a), a)
	evidence := a.driver.Inspect(ctx, c.step(a, fence.Order{Action: fence.Open, Member: "a", Token: 4}).Task)
	for _, check := range evidence.Checks {
		if check.Light == fence.Red || evidence.Lineage == "" || evidence.Instance != fmt.Sprintf("%x", a.id) {
			t.Fatalf("got %+v, want no red check, and the member's identity", evidence)
		}
	}
	c.want(a, fence.CheckPrivileges, fence.Yellow, "grant-role")
}

func TestAMoveOutdatesJWTsAndAClientWithAPasswordLogsInAgain(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte(strings.Repeat("s", 32)), 0o600))
	c := startCluster(t, "abc", appWriters, "--auth-token=jwt,sign-method=HS256,ttl=1h,priv-key="+secret)
	a, b, ctx := c.members[0], c.members[1], within(t, patience)
	c.order(openA, c.members...)
	c.want(a, fence.CheckSessions, fence.Yellow, "JWT")

	app := c.connect(a, "app")
	login, err := app.Authenticate(ctx, "app", password)
	must(t, err)
	fixed, err := clientv3.New(clientv3.Config{Endpoints: []string{a.client}, Token: login.Token, Logger: zap.NewNop()})
	must(t, err)
	defer fixed.Close()
	watch := fixed.Watch(ctx, prefix+"probe", clientv3.WithCreatedNotify())
	created := <-watch
	must(t, created.Err())

	position := c.fenceAt(2, c.members...)
	if writes(t, app) {
		t.Error("a writer that was connected before the fence still writes")
	}
	c.finish(2, position, b, a, c.members[2])
	if !writes(t, app) {
		t.Error("a client with a password can't write after the move")
	}
	if _, err := fixed.Get(ctx, prefix); !errors.Is(err, rpctypes.ErrAuthOldRevision) {
		t.Errorf("a read with the old token: got %v, want %v", err, rpctypes.ErrAuthOldRevision)
	}
	if got := <-watch; len(got.Events) == 0 {
		t.Errorf("a watch from before the move: got %+v, want the new write", got)
	}
}

func TestAFullQuotaIsRedAndAFenceNamesIt(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", nil, "--quota-backend-bytes=1000000")
	a := c.members[0]
	c.order(openA, a)
	app := c.connect(a, "app")
	eventually(t, func() error {
		if _, err := app.Put(t.Context(), prefix, strings.Repeat("x", 200_000)); !errors.Is(err, rpctypes.ErrNoSpace) {
			return fmt.Errorf("got %v, want %v", err, rpctypes.ErrNoSpace)
		}
		return nil
	})
	c.want(a, fence.CheckDisk, fence.Red, "NOSPACE")
	if err := call(t.Context(), a.driver, c.step(a, fence.Order{Action: fence.Fence, Token: 2})); err == nil || !strings.Contains(err.Error(), "alarm disarm") {
		t.Errorf("got %v, want an error with the remedy", err)
	}
	c.wantOpen(a)
}

func TestALearnerIsRedAndSaysSo(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "a", nil)
	a := c.members[0]
	b := &member{name: "b", dir: t.TempDir(), client: loopback.Address(t), peer: loopback.Address(t), proxy: loopback.Address(t)}
	c.done(c.connect(a, "root").MemberAddAsLearner(within(t, patience), []string{"http://" + b.proxy}))
	c.members, c.peers = append(c.members, b), c.peers+",b=http://"+b.proxy
	c.forward(b)
	c.start(b, "--initial-cluster-state=existing")
	b.driver = c.newDriver(b, a.driver.cfg)
	c.want(b, fence.CheckServer, fence.Red, "etcdctl member promote")
	c.want(a, fence.CheckReplication, fence.Yellow, "1 voting members")
}

// --force-new-cluster keeps the cluster's id and all data. Only the list of members shows that there are two clusters now.
func TestAMemberThatWasForcedIntoANewClusterIsSeenAndProvesNoLoss(t *testing.T) {
	t.Parallel()
	c, a, b, third := startOpen(t, nil)
	settings := func(m *member) (found map[string]string) {
		eventually(t, func() error {
			if found = m.driver.Inspect(t.Context(), c.step(m, openA).Task).Settings; len(found) == 0 {
				return errors.New(m.name + " reports no settings")
			}
			return nil
		})
		return found
	}
	if first, second := settings(a), settings(b); !maps.Equal(first, second) {
		t.Errorf("members of one cluster report the settings %v and %v", first, second)
	}
	c.isolate(a)
	a.kill()
	c.start(a, "--force-new-cluster")
	if first, second := settings(a), settings(b); maps.Equal(first, second) {
		t.Errorf("members of two clusters report the same settings %v", first)
	}
	if !writes(t, c.connect(a, "app")) {
		t.Fatal("the new cluster takes no write")
	}
	c.finish(2, c.fenceAt(2, b, third), b, third)
	a.losses = nil
	eventually(t, func() error {
		err := call(within(t, time.Minute), a.driver, c.step(a, fence.Order{Action: fence.Open, Member: "b", Token: 4}))
		if len(a.losses) > 0 || err == nil {
			t.Fatalf("a member with a write that the primary lacks follows: got %v, and the losses %+v", err, a.losses)
		}
		if !strings.Contains(err.Error(), "one etcd cluster") {
			return err
		}
		return nil
	})
	if open, _ := c.status(a); open {
		t.Error("the old primary is still open")
	}
}
