//go:build e2e

package versions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/e2e-multicluster/released"
	"pentad.dev/pentad/internal/foundation/await"
)

const (
	// patience bounds each wait: the machine may be busy.
	patience = 2 * time.Minute
	lookEach = 50 * time.Millisecond
	// promotable is how many entries a server may lack when the next one is replaced.
	promotable = 100
)

// estate is a running estate whose processes are each of one of two builds.
type estate struct {
	*testing.T
	site            *dev.Site
	data            string
	released, today *build
	// releasedLevel is the highest level that the released build knows.
	releasedLevel uint32
	// runs is the build of each process.
	runs    map[string]*build
	calls   *calls
	machine machine
	// mayEnd are processes that may end by themselves, ended says that another one did.
	mayEnd sync.Map
	ended  atomic.Bool
}

// start begins an estate of the released build, but for workloads: those of the first center are of the released build, the
// others of today's.
func start(t *testing.T) *estate {
	e := &estate{T: t, data: t.TempDir(), released: releasedBuild(t), today: todaysBuild(t), runs: map[string]*build{}}
	e.releasedLevel = released.Level(t)
	var err error
	e.site, err = dev.Open(dev.Config{
		Estate: "estate.yaml", Data: e.data, Binary: e.released.binary, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
		StopGrace: patience, Notify: e.notice, Records: true,
	})
	e.must(err)
	t.Cleanup(func() {
		e.site.Close()
		if t.Failed() {
			e.keep("logs", "records")
		}
	})
	for _, name := range e.site.Supervisor().Names() {
		e.runs[name] = e.released
	}
	for _, center := range e.centers()[1:] {
		e.use(e.today, dev.SampleName(center), dev.LoadName(center))
	}
	e.machine.watch(e)
	e.must(e.site.Up(t.Context()))
	e.calls = follow(e)
	if e.releasedLevel >= 4 { // earlier builds start at their level
		e.levelReaches(e.releasedLevel)
	}
	return e
}

// notice fails the test when a process ends that nobody stopped. A server whose disk hung is started again, as those who run
// servers do.
func (e *estate) notice(event dev.Event) {
	if _, may := e.mayEnd.Load(event.Process); event.State != dev.StateExited || may {
		return
	}
	if event.Role == dev.RoleServer && event.Detail == diskHung {
		e.Logf("the disk of %s hung: it is started again", event.Process)
		go func() { _ = e.site.Supervisor().Start(event.Process) }() // an error shows where the server is missed
		return
	}
	e.Errorf("%s ended by itself: %s", event.Process, event.Detail)
	e.ended.Store(true)
}

// diskHung is how a server ends whose disk failed or hung; see docs/troubleshooting.md#a-process-has-ended.
const diskHung = "exit status 3"

// keep copies folders to where they outlive the test.
func (e *estate) keep(folders ...string) {
	kept, err := os.MkdirTemp("", "pentad-versions-")
	for _, folder := range folders {
		err = errors.Join(err, os.CopyFS(filepath.Join(kept, folder), os.DirFS(filepath.Join(e.data, folder))))
	}
	e.Logf("the processes' %s are in %s (%v)", strings.Join(folders, " and "), kept, err)
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

// until tries until it succeeds.
func (e *estate) until(what string, try func(context.Context) error) {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()

	err := await.Until(ctx, lookEach, func(ctx context.Context) error {
		err := try(ctx)
		if err != nil && e.ended.Load() {
			e.Fatalf("%s: %v", what, err)
		}
		return err
	})
	if err != nil {
		e.Fatalf("%s: not within %s: %v", what, patience, err)
	}
}

// use has processes run a build from their next start on.
func (e *estate) use(b *build, names ...string) {
	e.Helper()
	for _, name := range names {
		e.must(e.site.Supervisor().Use(name, b.binary))
		e.runs[name] = b
	}
}

// replace stops processes, all at once, and starts them as another build with the same data and addresses.
func (e *estate) replace(b *build, names ...string) {
	e.Helper()
	e.site.Supervisor().Stop(names...)
	e.use(b, names...)
	for _, name := range names {
		e.must(e.site.Supervisor().Start(name))
	}
	e.must(e.site.WaitReady(e.Context(), patience, names...))
}

// replaceServers replaces servers one after the other, the leader last, as docs/guides/run/upgrade.md says.
func (e *estate) replaceServers(b *build, centers ...string) {
	e.Helper()
	leader := e.leader()
	slices.SortStableFunc(centers, func(a, b string) int {
		switch leader {
		case a:
			return 1
		case b:
			return -1
		}
		return 0
	})
	for _, center := range centers {
		e.replace(b, dev.ServerName(center))
		e.caughtUp()
	}
}

// restartServers restarts each server as the build that it is.
func (e *estate) restartServers() {
	e.Helper()
	for _, center := range e.centers() {
		e.replaceServers(e.serverOf(center), center)
	}
}

// replaceRelays replaces the first relay of each center, then the second.
func (e *estate) replaceRelays(b *build) {
	e.Helper()
	for n := 1; n <= e.site.Estate().Relays; n++ {
		var names []string
		for _, center := range e.centers() {
			names = append(names, dev.RelayName(center, n))
		}
		e.replace(b, names...)
	}
}

func (e *estate) replaceAgents(b *build) {
	e.Helper()
	for _, center := range e.centers() {
		e.replace(b, dev.AgentName(center))
	}
}

func (e *estate) centers() []string {
	var centers []string
	for _, place := range e.site.Estate().Places() {
		centers = append(centers, place.Center)
	}
	return centers
}

// client calls the API of one server, or of any if none is named.
func (e *estate) client(centers ...string) *client.Client {
	e.Helper()
	var addresses []string
	for _, center := range centers {
		addresses = append(addresses, e.site.API()[slices.Index(e.centers(), center)])
	}
	c, err := e.site.Client(0, addresses...)
	e.must(err)
	e.Cleanup(c.Close)
	return c
}

// caughtUp waits until the leader hears all servers, and none lacks much.
func (e *estate) caughtUp() {
	e.Helper()
	c := e.client()
	e.until("servers catch up", func(ctx context.Context) error {
		members, err := c.Members(ctx)
		if err != nil {
			return err
		}
		for _, m := range members.Members {
			if m.Role != "voter" || m.Heard < 0 || m.Heard > 2*time.Second || m.Behind > promotable {
				return fmt.Errorf("%+v", m)
			}
		}
		return nil
	})
}

// leader is the center of the server that leads.
func (e *estate) leader() (leader string) {
	e.Helper()
	c := e.client()
	e.until("find the leader", func(ctx context.Context) error {
		members, err := c.Members(ctx)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(members.Members, func(m client.Member) bool { return m.Leader })
		if at < 0 {
			return fmt.Errorf("no server leads: %+v", members.Members)
		}
		leader = members.Members[at].Center
		return nil
	})
	return leader
}

// lead hands the leadership to the server of a center.
func (e *estate) lead(center string) {
	e.Helper()
	c := e.client()
	e.until("hand the leadership to "+center, func(ctx context.Context) error { return c.TransferLeadership(ctx, center) })
}

// folder is the data folder of a center's server, config its configuration file.
func (e *estate) folder(center string) string {
	return filepath.Join(e.data, "state", dev.ServerName(center))
}

func (e *estate) config(center string) string {
	return filepath.Join(e.data, "config", dev.ServerName(center)+".yaml")
}

// serverOf is the build of a center's server.
func (e *estate) serverOf(center string) *build { return e.runs[dev.ServerName(center)] }

// serversOf are the centers whose servers are of a build.
func (e *estate) serversOf(b *build) []string {
	return slices.DeleteFunc(e.centers(), func(center string) bool { return e.serverOf(center) != b })
}
