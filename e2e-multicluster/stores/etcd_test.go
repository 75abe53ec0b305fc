//go:build e2e

package stores

import (
	"context"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence/access"
	"pentad.dev/pentad/unitization/fence/quorum"
	"pentad.dev/pentad/unitization/keeper"
)

const password = "secret"

// startEtcd starts a cluster with a process etcd-NAME for each name, and returns their addresses for clients.
func (e *estate) startEtcd(names ...string) (clients []string) {
	var peers, cluster []string
	for i, name := range names {
		clients, peers = append(clients, loopback.Address(e.T)), append(peers, "http://"+loopback.Address(e.T))
		cluster = append(cluster, name+"="+peers[i])
	}
	for i, name := range names {
		e.launch(dev.Spec{Name: "etcd-" + name, Binary: "etcd", Args: []string{
			"--name", name, "--data-dir", e.TempDir(), "--initial-cluster", strings.Join(cluster, ","), "--bcrypt-cost=4", "--pre-vote",
			"--listen-client-urls", "http://" + clients[i], "--advertise-client-urls", "http://" + clients[i],
			"--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
		}})
	}
	return clients
}

// etcdClient connects to one member. An empty user doesn't log in.
func (e *estate) etcdClient(address, user string) (c *clientv3.Client) {
	e.succeeds("etcd answers", func() (err error) {
		c, err = clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: user, Password: password, DialTimeout: time.Minute, Logger: zap.NewNop()})
		return err
	})
	e.Cleanup(func() { _ = c.Close() })
	return c
}

func TestEtcdMovesAndProvesThatNothingIsLost(t *testing.T) {
	suite.Need(t, suite.Command("etcd", "etcd-server"))
	e := startEstate(t, "orders", nil)
	addresses := e.startEtcd("hz-a", "sh-a", "sz-a")
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	admin, done := e.etcdClient(addresses[0], ""), func(_ any, err error) { t.Helper(); e.must(err) }
	e.succeeds("etcd has a leader", func() error { _, err := admin.Get(ctx, "any"); return err })
	done(admin.RoleAdd(ctx, "root"))
	done(admin.RoleAdd(ctx, "orders"))
	done(admin.RoleGrantPermission(ctx, "orders", "/orders/", "/orders0", clientv3.PermissionType(clientv3.PermRead)))
	for user, role := range map[string]string{"root": "root", "pentad": "root", "orders-app": "orders"} {
		done(admin.UserAdd(ctx, user, password))
		done(admin.UserGrantRole(ctx, user, role))
	}
	done(admin.AuthEnable(ctx))

	spec := v1alpha1.StoreSpec{Primary: "hz-a", Replication: v1alpha1.ReplicationSynchronous}
	for i, place := range e.site.Estate().Places() {
		at := e.startKeeper(place, keeper.Drivers{Quorum: &quorum.Config{
			Endpoint: addresses[i], Login: access.Login{User: "pentad", PasswordFile: e.fileWith(password)}, Writers: &quorum.Writers{Role: "orders", Prefix: "/orders/"},
		}})
		spec.Members = append(spec.Members,
			v1alpha1.StoreMember{Center: place.Center, Cluster: place.Cluster(), Quorum: &v1alpha1.DatabaseDriver{Address: addresses[i], Keeper: at}})
	}
	e.declare(spec)
	app := e.etcdClient(addresses[2], "orders-app")
	write := func(key string) {
		e.succeeds("the application writes", func() error { _, err := app.Put(ctx, "/orders/"+key, ""); return err })
	}
	write("1")
	e.shows("lost: nothing, as hz-a has checked", "switchover", "explain", e.moves("store move orders --to sh-a"))
	write("2")

	// A majority needs no word about the old primary.
	e.site.Supervisor().Kill("etcd-sh-a", e.keeperOf("sh-a"))
	disaster := e.moves("store move orders --to sz-a --mode Disaster")
	write("3")
	e.shows("lost: unknown until sh-a is back", "switchover", "explain", disaster)
	e.must(e.site.Supervisor().Start("etcd-sh-a"))
	e.powerOn("sh-a")
	e.shows("lost: nothing, as sh-a has checked", "switchover", "explain", disaster)
	e.awaitHealth()
	if got, err := e.etcdClient(addresses[1], "orders-app").Get(ctx, "/orders/", clientv3.WithPrefix()); err != nil || got.Count != 3 {
		t.Errorf("got %v and %v at the old primary, want 3 keys", got, err)
	}
}
