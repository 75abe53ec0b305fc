package sim

import (
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
)

const trustDomain = "pentad.sim"

// regions are the regions of the five centers of an estate.
var regions = map[string]string{
	"hz-a": "hangzhou", "hz-b": "hangzhou", "sh-a": "shanghai", "sh-b": "shanghai", "sz-a": "shenzhen",
	spare: "shanghai",
}

var centers = []string{"hz-a", "hz-b", "sh-a", "sh-b", "sz-a"}

// clusters are the centers with a cluster of workloads.
var clusters = []string{"hz-a", "sh-a", "sz-a"}

// electionTimeout is longer than a server's default, because in an idle estate a quarter of all messages are heartbeats.
const electionTimeout = time.Second

// estate is everything that is simulated in one run, within one bubble of synctest.
type estate struct {
	t         *testing.T
	dir       string
	seed      uint64
	began     time.Time
	net       *network
	oracle    *oracle
	hearings  *hearings
	journal   *journal
	log       *slog.Logger
	authority *ca.Authority
	raftCA    *ca.Authority
	places    []string // the centers of the servers
	servers   map[string]*center
	programs  map[string]*program
	stores    *stores
	clients   *clients
	keepers   *keepers // nil unless the estate has keepers
	units     bool     // the estate has units, and everything that they need
	names     []string // of the programs
	plant     plant

	clock sync.Mutex
	off   time.Duration
	ended bool
	still bool // nothing should change any more
}

// newServers returns an estate that has only servers, which don't run yet.
func newServers(t *testing.T, seed uint64, centers []string, p plant) *estate {
	t.Helper()
	e := &estate{
		t: t, dir: folder(t), seed: seed, began: time.Now(), net: newNetwork(seed),
		journal: &journal{began: time.Now()}, servers: map[string]*center{}, programs: map[string]*program{}, plant: p,
		stores: &stores{dirs: map[string]string{}}, places: centers, hearings: newHearings(),
	}
	e.oracle = newOracle(e)
	e.log = slog.New(slog.NewTextHandler(e.journal, &slog.HandlerOptions{Level: slog.LevelInfo, ReplaceAttr: e.journal.attribute}))
	e.authority, e.raftCA = e.newAuthority("ca"), e.newAuthority("raft-ca")
	var peers []server.Peer
	for _, name := range centers {
		e.net.add(name, regions[name])
		peers = append(peers, server.Peer{
			Name: name, Place: process.Place{Region: regions[name], Center: name}, Raft: name + ":1", GRPC: name + ":2",
		})
	}
	e.net.add(spare, regions[spare])
	for i, name := range e.everyone() {
		s := &center{
			rnd:    rand.New(rand.NewPCG(seed, 50+uint64(i))),
			estate: e, name: name, disk: newDisk(), barred: name == spare,
			id: e.issue(e.authority, identity.RoleServer, name), raftID: e.issue(e.raftCA, identity.RoleServer, name),
		}
		if p.disk != nil {
			p.disk(s.disk)
		}
		s.config = server.Config{
			Name: name, Place: process.Place{Region: regions[name], Center: name}, Servers: peers,
			Listen:          server.Listen{Raft: name + ":1", GRPC: name + ":2", API: name + ":3", Admin: name + ":4"},
			ElectionTimeout: &metav1.Duration{Duration: electionTimeout},
		}
		e.servers[name] = s
	}
	return e
}

func newEstate(t *testing.T, seed uint64, units bool, p plant) *estate {
	t.Helper()
	e := newServers(t, seed, centers, p)
	e.units = units

	for _, center := range clusters {
		if p.bare {
			break
		}
		e.newRelay(center)
		e.newWriter(center, []feed.Peer{e.relayPeer(center)})
		if units {
			e.newStore(center)
			e.newGuards(center)
		}
	}

	e.startAll()
	return e
}

func (e *estate) startAll() {
	for _, name := range e.places {
		e.servers[name].start()
	}
	for _, name := range e.names {
		e.programs[name].start()
	}
}

// everyone returns all servers, including the spare one.
func (e *estate) everyone() []string { return append(slices.Clone(e.places), spare) }

// folder returns a directory in memory if the machine has a place for it, because the speed of the real disk is not part of the
// simulation.
func folder(t *testing.T) string {
	t.Helper()
	for _, in := range []string{"/dev/shm", ""} {
		if dir, err := os.MkdirTemp(in, "pentad-sim-"); err == nil {
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			return dir
		}
	}
	t.Fatal("no folder for the run")
	return ""
}

func (e *estate) newAuthority(name string) *ca.Authority {
	e.t.Helper()
	a, err := ca.Open(filepath.Join(e.dir, name), trustDomain, 10*365*24*time.Hour)
	e.check(err)
	return a
}

// issue creates an identity that is valid for longer than any run.
func (e *estate) issue(a *ca.Authority, role identity.Role, name string) *identity.Source {
	e.t.Helper()
	dir, err := os.MkdirTemp(e.dir, "id-")
	e.check(err)
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	id := identity.ID{TrustDomain: trustDomain, Role: role, Name: name}
	e.check(a.Issue(ca.Request{ID: id, Validity: 9 * 365 * 24 * time.Hour}, files))
	source, err := identity.Load(files)
	e.check(err)
	return source
}

func (e *estate) check(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

// now returns the simulated time since the run began.
func (e *estate) now() time.Duration { return time.Since(e.began) }

// jump sets the error of the proposers' clocks.
func (e *estate) jump(off time.Duration) {
	e.clock.Lock()
	defer e.clock.Unlock()
	e.off = off
}

func (e *estate) skew() time.Duration {
	e.clock.Lock()
	defer e.clock.Unlock()
	return e.off
}

// settling reports whether nothing should change any more.
func (e *estate) settling() bool {
	e.clock.Lock()
	defer e.clock.Unlock()
	return e.still
}

func (e *estate) stopped() bool {
	e.clock.Lock()
	defer e.clock.Unlock()
	return e.ended || !e.oracle.quiet()
}

// stop ends everything.
func (e *estate) stop() {
	e.clock.Lock()
	e.ended = true
	e.clock.Unlock()
	var all sync.WaitGroup
	for _, s := range e.servers {
		all.Go(func() { s.kill(false) })
	}
	for _, p := range e.programs {
		all.Go(func() { p.kill(false) })
	}
	all.Wait()
}

// copyFolder copies a directory of plain files in its current state.
func copyFolder(from, to string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(from)
	if os.IsNotExist(err) {
		return nil
	} else if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := copyFile(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if closed := out.Close(); err == nil {
		err = closed
	}
	return err
}

// await waits until ctx ends or a condition is true, which it checks regularly.
func await(ctx context.Context, every time.Duration, ok func() bool) bool {
	for !ok() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(every):
		}
	}
	return true
}
