package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/mirror/mirrortest"
	"pentad.dev/pentad/federation/catalog"
)

func addresses(s *catalog.Service) (all []string) {
	if s == nil {
		return nil
	}
	for _, c := range s.Clusters {
		for e := range c.Endpoints("http") {
			all = append(all, e.Address.String())
		}
	}
	return all
}

// await waits until the mirror has a service with these addresses.
func await(t *testing.T, m *mirror.Mirror, name string, want ...string) {
	t.Helper()
	mirrortest.Eventually(t, fmt.Sprint(name, " at ", want), func() bool {
		s, _ := m.Service(name)
		return slices.Equal(addresses(s), want)
	})
}

func awaitState(t *testing.T, m *mirror.Mirror, want mirror.State) {
	t.Helper()
	mirrortest.Eventually(t, string(want), func() bool { return m.State() == want })
}

func TestASlowWatchGetsEachChangedServiceOnceAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	e := mirrortest.New(t)
	e.Put("sh-a", "orders", "10.0.0.1")
	e.Put("sh-a", "carts", "10.0.0.2")
	e.Put("sh-a", "users", "10.0.0.3")
	m, _ := e.Mirror(mirror.Config{})
	slow := m.Watch()
	defer slow.Close()
	awaitState(t, m, mirror.Fresh)
	if u, ok := slow.Next(); !ok || !u.Whole || len(u.Services) != 3 || u.State != mirror.Fresh {
		t.Fatalf("the first update is %+v, %v; want all three services", u, ok)
	}

	quick := m.Watch()
	defer quick.Close()
	e.Delete("sh-a", "carts")
	for _, address := range []string{"10.0.1.1", "10.0.1.2"} {
		e.Put("sh-a", "orders", address)
		for got := []string(nil); !slices.Equal(got, []string{address}); {
			<-quick.C()
			u, _ := quick.Next()
			got = addresses(u.Services["orders"])
		}
	}
	u, _ := slow.Next()
	if carts, named := u.Services["carts"]; u.Whole || len(u.Services) != 2 || !named || carts != nil || !slices.Equal(addresses(u.Services["orders"]), []string{"10.0.1.2"}) {
		t.Errorf("the second update is %+v; want the last form of orders, and carts as gone", u)
	}
}

func TestAfterARestartWithoutServersTheCopyIsLastKnownGood(t *testing.T) {
	t.Parallel()
	e, cfg := mirrortest.New(t), mirror.Config{Dir: t.TempDir()}
	e.Put("sh-a", "orders", "10.0.0.1")
	m, stop := e.Mirror(cfg)
	m.Watch()
	awaitState(t, m, mirror.Fresh)
	if !m.Complete("sh-a") {
		t.Error("a cluster that is heard is not complete")
	}
	e.Stop()
	awaitState(t, m, mirror.LastKnownGood)
	stop()

	e.Put("sh-a", "orders", "10.0.0.2")
	m, _ = e.Mirror(cfg)
	m.Watch()
	await(t, m, "orders", "10.0.0.1")
	if m.State() != mirror.LastKnownGood || m.Complete("sh-a") {
		t.Errorf("without a server the state is %s, and Complete is %v", m.State(), m.Complete("sh-a"))
	}
	e.Start()
	awaitState(t, m, mirror.Fresh)
	if s, _ := m.Service("orders"); !slices.Equal(addresses(s), []string{"10.0.0.2"}) {
		t.Errorf("the copy is fresh, but has the old addresses %v", addresses(s))
	}
}

func TestTheCopyOfAnOwnFeedCountsUntilItsSourceAnswers(t *testing.T) {
	t.Parallel()
	e, own := mirrortest.New(t), mirrortest.NewSet(t)
	e.Put("hz-a", "orders", "10.0.0.1")
	log := own.Log("hz-a/static")
	m, _ := e.Mirror(mirror.Config{Own: own})
	m.Watch()
	await(t, m, "orders", "10.0.0.1")
	e.Stop()
	mirrortest.Write(t, log, mirrortest.Service(t, "carts", "10.0.0.2")...)
	await(t, m, "carts", "10.0.0.2")
	await(t, m, "orders")
}

func TestAMirrorWorksOnlyWhileItIsWatched(t *testing.T) {
	t.Parallel()
	e, dir := mirrortest.New(t), filepath.Join(t.TempDir(), "catalog")
	e.Put("sh-a", "orders", "10.0.0.1")
	var dials atomic.Int32
	m, _ := e.Mirror(mirror.Config{Dir: dir, Linger: time.Second, Dial: func(ctx context.Context, address string) (net.Conn, error) {
		dials.Add(1)
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	}})
	time.Sleep(100 * time.Millisecond)
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) || dials.Load() > 0 || m.Status() != nil {
		t.Errorf("an idle mirror has made %d connections; its folder: %v; its status: %+v", dials.Load(), err, m.Status())
	}
	for range 2 {
		w := m.Watch()
		await(t, m, "orders", "10.0.0.1")
		w.Close()
		mirrortest.Eventually(t, "an idle mirror", func() bool { return m.Status() == nil })
	}
}

func TestAMirrorWorksWithoutItsFolder(t *testing.T) {
	t.Parallel()
	e, file := mirrortest.New(t), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	e.Put("sh-a", "orders", "10.0.0.1")
	m, _ := e.Mirror(mirror.Config{Dir: file})
	m.Watch()
	await(t, m, "orders", "10.0.0.1")
}
