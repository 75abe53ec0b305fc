//go:build e2e

package redis

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/process/loopback"
)

// startSentinel starts a real Sentinel that monitors a server as registry. settings are further lines of its configuration.
func startSentinel(t *testing.T, primary *server, settings ...string) *server {
	s := &server{address: loopback.Address(t), folder: t.TempDir()}
	host, port, _ := net.SplitHostPort(s.address)
	file := filepath.Join(s.folder, "sentinel.conf")
	must(t, os.WriteFile(file, []byte(strings.Join(append([]string{
		"bind " + host, "port " + port, "dir " + s.folder, "sentinel announce-ip " + host,
		"sentinel monitor registry " + strings.Replace(primary.address, ":", " ", 1) + " 2", "sentinel failover-timeout registry 5000",
	}, settings...), "\n")), 0o600))
	s.process, s.admin = exec.Command(executable(), file, "--sentinel"), goredis.NewClient(&goredis.Options{Addr: s.address, Protocol: 2})
	must(t, s.process.Start())
	t.Cleanup(func() { s.admin.Close(); s.kill() })
	return s
}

// wantText waits until the result of get contains a text.
func wantText(t *testing.T, scene *conformance.Scene, want string, get func() any) {
	t.Helper()
	scene.Eventually(func() error {
		if got := fmt.Sprint(get()); !strings.Contains(got, want) {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return nil
	})
}

func wantProblem(t *testing.T, scene *conformance.Scene, want string) {
	t.Helper()
	wantText(t, scene, want, func() any { return scene.Reader.Status().Problem })
}

func TestImportAndExportFollowAFailoverBySentinel(t *testing.T) {
	t.Parallel()
	primary := startServer(t, nil, "--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(primary.address)
	replica := startServer(t, nil)
	replica.do(t, "config", "set", "replica-announce-ip", strings.Split(replica.address, ":")[0])
	replica.do(t, "replicaof", host, port)
	scene, orders, pay := conformance.NewScene(t, Adapter(), replica), primary.Name("orders"), primary.Name("pay")
	wantText(t, scene, "master_link_status:up", func() any { return replica.admin.Info(t.Context(), "replication") })
	scene.Spec.Addresses, scene.Spec.Redis.SentinelPrimary = nil, "registry"
	sentinels := []*server{startSentinel(t, primary), startSentinel(t, primary), startSentinel(t, primary)}
	for _, s := range sentinels {
		scene.Spec.Addresses = append(scene.Spec.Addresses, s.address)
		wantText(t, scene, "slaves=1,sentinels=3", func() any { return s.admin.Info(t.Context(), "sentinel") })
	}
	primary.Register(t, orders, scene.Instance(1))
	scene.Start()
	scene.Want(orders, scene.Instance(1))
	sink := scene.NewSink("sink")
	sink.Export(pay, scene.Instance(3))
	sink.Start()
	sink.Want(pay, scene.Instance(3))

	primary.kill()
	for _, s := range sentinels {
		s.do(t, "sentinel", "set", "registry", "down-after-milliseconds", 2000)
	}
	wantText(t, scene, "role:master", func() any { return replica.admin.Info(t.Context(), "replication") })
	replica.Register(t, orders, scene.Instances(1, 2)...)
	scene.Want(orders, scene.Instances(1, 2)...)
	sink.Export(pay, scene.Instances(3, 4)...)
	sink.Want(pay, scene.Instances(3, 4)...)
	scene.WantNoProblem()
	scene.WantNoRemoval()

	sentinels[0].kill()
	sentinels[1].kill()
	wantProblem(t, scene, "may miss a failover: 1 of 3 Sentinels")
	scene.WantRefused()
}

// Two servers with a Sentinel each are the sides of a partition. The old primary keeps its role and its connections.
func TestTheSentinelWithTheHighestEpochIsBelieved(t *testing.T) {
	t.Parallel()
	former, elected := startServer(t, nil), startServer(t, nil)
	scene, orders := conformance.NewScene(t, Adapter(), elected), former.Name("orders")
	// This Sentinel refuses the agent until it has the agent's user.
	newer := startSentinel(t, elected, "sentinel config-epoch registry 1", "user default on nopass +ping +acl")
	scene.Spec.Addresses, scene.Spec.Redis.SentinelPrimary = []string{startSentinel(t, former).address, newer.address}, "registry"
	former.Register(t, orders, scene.Instance(1))
	elected.Register(t, orders, scene.Instances(1, 2)...)
	scene.Start()
	scene.Want(orders, scene.Instance(1))
	client, err := Adapter().Open(scene.Connection())
	must(t, err)
	defer client.Close()
	read := func() any { instances, _ := client.Read(t.Context(), orders); return len(instances) }
	wantText(t, scene, "1", read)
	wantText(t, scene, "PONG", func() any { return newer.admin.Ping(t.Context()) })
	newer.do(t, "acl", "setuser", testUser, "on", ">"+testPassword, "+sentinel|masters", "+sentinel|get-master-addr-by-name")
	scene.Want(orders, scene.Instances(1, 2)...)
	wantText(t, scene, "2", read)
}

func TestAPrimaryThatBecomesAReplicaIsReported(t *testing.T) {
	t.Parallel()
	for _, arguments := range [][]string{nil, {"+role", "--rename-command", "hello", ""}} { // the second is like Redis 5
		s := startServer(t, nil, arguments...)
		scene := conformance.NewScene(t, Adapter(), s)
		scene.Start()
		scene.WantNoProblem()
		host, port, _ := net.SplitHostPort(loopback.Address(t))
		s.do(t, "replicaof", host, port)
		wantProblem(t, scene, "is a replica")
		scene.Stop()
	}
}

func TestTyposAreShownWithWhatExists(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil, "+select", "+info")
	sentinel := startSentinel(t, s).address
	scene := conformance.NewScene(t, Adapter(), s)
	s.Register(t, s.Name("orders"), scene.Instance(1))
	s.do(t, "acl", "setuser", testUser, "allkeys", "allchannels")
	redis, address := scene.Spec.Redis, &scene.Spec.Addresses[0]
	for _, c := range []struct {
		edit func()
		want string
	}{
		{func() { redis.Dubbo.Root = "/dubo" }, `no key "/dubo/{service}/providers" has a live instance, and database 0 has "/dubbo/`},
		{func() { redis.Database = 1 }, `database 1 has none; there are keys in "db0"`},
		{func() { redis.SentinelPrimary = "regsitry" }, "is no Sentinel"},
		{func() { *address = sentinel }, `doesn't monitor "regsitry", but "registry"`},
	} {
		c.edit()
		scene.Start()
		wantText(t, scene, c.want, func() any { return scene.Reader.Status() })
		scene.Stop()
	}
}
