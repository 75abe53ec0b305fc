//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const testPassword = "the-right-password"

func TestConformance(t *testing.T) {
	t.Parallel()
	conformance.Run(t, Adapter(), func(t *testing.T) conformance.Server { return startServer(t, testPassword) })
}

func TestPlantedBugsOfASourceAreFound(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	conformance.RunPlantedSource(t, Adapter(), startServer(t, testPassword))
}

func TestPlantedBugsOfASinkAreFound(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	conformance.RunPlantedSink(t, Adapter(), startServer(t, testPassword))
}

// hooks is an Observer that calls a function for the whole answer, and for each new instance.
type hooks struct {
	registry.Observer
	whole, put func()
}

func (h hooks) Whole(map[string][]registry.Instance, bool) { h.whole() }
func (h hooks) Put(string, registry.Instance)              { h.put() }

// watchOnce calls Watch, and returns its error.
func watchOnce(t *testing.T, scene *conformance.Scene, out hooks) error {
	client, err := open(scene.Connection())
	must(t, err)
	defer client.Close()
	return client.Watch(bounded(t), out)
}

func TestACompactionOfNeededRevisionsEndsTheWatch(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	err := watchOnce(t, scene, hooks{whole: func() {
		server.Register(t, "orders", scene.Instance(1))
		server.Expire(t)
	}})
	if !errors.Is(err, errCompacted) {
		t.Errorf("got %v, want %v", err, errCompacted)
	}
}

// backUp copies the data of a server, and returns a function that restarts the server with the copy.
func (s *testServer) backUp(t *testing.T) (restore func()) {
	s.kill()
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(s.dir)))
	s.start(t)
	return func() {
		s.kill()
		s.dir = backup
		s.start(t)
	}
}

func TestAfterARestoreTheFeedHasTheContentOfTheBackup(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	server.Register(t, "orders", scene.Instances(1, 2)...)
	restore := server.backUp(t)
	scene.Start()
	server.Deregister(t, "orders", scene.Instance(1))
	server.Register(t, "orders", scene.Instance(3))
	scene.Want("orders", scene.Instances(2, 3)...)
	restore()
	scene.Want("orders", scene.Instances(1, 2)...)
}

// etcd's own proxy keeps a watch open while etcd is replaced. Only the regular comparison notices that.
func TestAWatchThatOutlivesItsServerIsEnded(t *testing.T) {
	for want, replacement := range map[error]func(*testing.T, *testServer) func(){
		errRewound: func(t *testing.T, s *testServer) func() { return s.backUp(t) },
		errOtherCluster: func(t *testing.T, s *testServer) func() {
			return func() { s.clusterKey = "two"; s.Restart(t, true) }
		},
	} {
		t.Run(want.Error(), func(t *testing.T) {
			t.Parallel()
			server := startServer(t, "")
			replace := replacement(t, server)
			server.front = []string{loopback.Address(t)}
			runEtcd(t, "grpc-proxy", "start", "--endpoints="+server.address, "--listen-addr="+server.front[0], "--advertise-client-url="+server.front[0])
			scene := conformance.NewScene(t, Adapter(), server)
			scene.Eventually(func() error {
				out := hooks{whole: func() { server.Register(t, "orders", scene.Instance(1)) }, put: replace}
				if err := watchOnce(t, scene, out); !errors.Is(err, want) { // at first, the proxy may not listen yet
					return fmt.Errorf("got %w, want %w", err, want)
				}
				return nil
			})
		})
	}
}

func TestTheNextServerIsUsedIfOneIsDown(t *testing.T) {
	t.Parallel()
	server := startServer(t, testPassword)
	server.front = []string{loopback.Address(t), server.address, loopback.Address(t)}
	scene := conformance.NewScene(t, Adapter(), server)
	server.Register(t, "orders", scene.Instance(1))
	scene.Start()
	scene.Want("orders", scene.Instance(1))
	server.Deregister(t, "orders", scene.Instance(1))
	scene.Want("orders")
}

func TestAListHasAllPagesAndLeavesOutAValueOfOneMegabyte(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	var good []registry.Instance
	for n := range pageSize + 10 {
		good = append(good, scene.Instance(n+2))
	}
	server.Register(t, "orders", good...)
	large := scene.Instance(1)
	large.Metadata = map[string]string{"blob": strings.Repeat("x", 1<<20)}
	server.Register(t, "orders", large)
	scene.Start()
	scene.Want("orders", good...)
	if got := scene.Reader.Status(); got.LeftOut != 1 {
		t.Errorf("got the status %+v, want one entry left out", got)
	}
}

func TestAnAgentWithoutCredentialsIsToldToSetThem(t *testing.T) {
	t.Parallel()
	connection := conformance.NewScene(t, Adapter(), startServer(t, testPassword)).Connection()
	connection.Credentials = registry.Credentials{}
	client, err := open(connection)
	must(t, err)
	defer client.Close()
	if _, err := client.Read(context.Background(), "orders"); err == nil || !strings.Contains(err.Error(), "spec.credentials") {
		t.Errorf("got %v, want an error that names spec.credentials", err)
	}
}

// No watch runs beside the comparison here, as if a proxy had dropped it.
func TestAWatchThatMissesAChangeIsEnded(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	scene.Pace = 1000
	opened, err := open(scene.Connection())
	must(t, err)
	defer opened.Close()
	c := opened.(*client)
	for i, change := range []func(testing.TB, string, ...registry.Instance){server.Register, server.Register, server.Deregister} {
		all, err := c.list(bounded(t), c.servers[0], c.layout.prefix)
		must(t, err)
		var seen atomic.Pointer[position]
		seen.Store(&all.position)
		change(t, "orders", scene.Instance(1))
		if err := c.compare(bounded(t), c.servers[0], all.cluster, &seen); !errors.Is(err, errSilent) {
			t.Errorf("change %d: got %v, want %v", i, err, errSilent)
		}
	}
}

func (hooks) Delete(string, string) {}

func TestAWatchThatHasAllChangesGoesOn(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	server.Register(t, "orders", scene.Instances(1, 2, 3)...)
	c, err := open(scene.Connection())
	must(t, err)
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := c.Watch(ctx, hooks{put: func() {}, whole: func() {
		server.Register(t, "orders", scene.Instances(3, 4, 5)...)
		server.Deregister(t, "orders", scene.Instance(1))
		time.AfterFunc(3*scene.Pace.Of(compareEvery), cancel)
	}}); ctx.Err() == nil {
		t.Errorf("the watch has ended with %v", err)
	}
}

func TestAWrongPrefixIsShownWithTheKeysThatExist(t *testing.T) {
	t.Parallel()
	server := startServer(t, "")
	scene := conformance.NewScene(t, Adapter(), server)
	server.Register(t, "orders", scene.Instance(1))
	right := scene.Spec.Etcd.KeyPrefix()
	scene.Spec.Etcd.Prefix = "/typo/"
	scene.Start()
	scene.WantMismatch(`"/typo/SERVICE/ID", and etcd has "` + right)
}
