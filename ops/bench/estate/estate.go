//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/port"
	relay "pentad.dev/pentad/xds-relay"
)

const (
	trustDomain = "bench.pentad"
	validity    = 24 * time.Hour
	// lostRegion has two of the five servers, and the second relay.
	lostRegion = "hangzhou"
)

// places are the centers. Each has a server, and every fifth cluster.
var places = []process.Place{
	{Region: "shenzhen", Center: "sz-a"},
	{Region: lostRegion, Center: "hz-a"}, {Region: lostRegion, Center: "hz-b"},
	{Region: "shanghai", Center: "sh-a"}, {Region: "shanghai", Center: "sh-b"},
}

func clusterName(i int) string    { return fmt.Sprintf("cluster-%d", i) }
func placeOf(i int) process.Place { return places[i%len(places)] }

// estate is everything that runs at one size.
type estate struct {
	options
	data, logs  string // directories
	authorities *ca.Authorities
	ports       port.Pool
	// fail ends the run. Helpers that return no error call it.
	fail    context.CancelCauseFunc
	running sync.WaitGroup

	peers          []server.Peer
	apis           []string
	relayAddresses []string
	// procs has the processes of each role.
	procs      map[string][]*proc
	registries []*registry
	probes     map[string]*probe // by resource name
	// changed counts the changes of endpoints, and received the bytes that readers got.
	changed, received atomic.Int64
	idle              usage // the cores in use without changes
	figures           figures
}

func (e *estate) path(parts ...string) string { return filepath.Join(e.data, filepath.Join(parts...)) }
func (e *estate) logFile(name string) string  { return filepath.Join(e.logs, name+".log") }

func (e *estate) check(err error) {
	if err != nil {
		e.fail(err)
	}
}

// spawn calls run in the background. The benchmark fails if run returns before ctx ends.
func (e *estate) spawn(ctx context.Context, name string, run func(context.Context) error) {
	e.running.Go(func() {
		if err := run(ctx); ctx.Err() == nil {
			e.fail(fmt.Errorf("%s ended: %w", name, err))
		}
	})
}

func (e *estate) address() string {
	number, err := e.ports.Next()
	e.check(err)
	return port.Address(number)
}

func (e *estate) certificateFiles(role identity.Role, name string) identity.Files {
	dir := e.path("pki", string(role), name)
	return identity.Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", CA: dir + "/ca.crt"}
}

func certificateRequest(role identity.Role, name string, groups ...string) ca.Request {
	id := identity.ID{TrustDomain: trustDomain, Role: role, Name: name}
	return ca.Request{ID: id, Hosts: []string{"127.0.0.1"}, Organizations: groups, Validity: validity}
}

func (e *estate) issue(role identity.Role, name string, groups ...string) identity.Files {
	files := e.certificateFiles(role, name)
	e.check(e.authorities.Issue(certificateRequest(role, name, groups...), files))
	return files
}

// launch writes the configuration of a server or a relay, and starts it.
func (e *estate) launch(ctx context.Context, p *proc, config any) {
	e.procs[p.role] = append(e.procs[p.role], p)
	text, err := json.Marshal(config)
	e.check(cmp.Or(err, os.WriteFile(e.path(p.name+".json"), text, 0o600), e.start(ctx, p)))
}

func (e *estate) startServers(ctx context.Context) (err error) {
	if e.authorities, err = ca.OpenAuthorities(e.path("pki"), trustDomain, validity); err != nil {
		return err
	}
	for _, p := range places {
		e.peers = append(e.peers, server.Peer{Name: p.Center, Place: p, Raft: e.address(), GRPC: e.address()})
	}
	for _, p := range e.peers {
		c := server.Config{
			Name: p.Name, Place: p.Place, DataDir: e.path(p.Name), Servers: e.peers, APIClientCA: e.path("pki", p.Name+"-users.crt"),
			Listen:       server.Listen{Raft: p.Raft, GRPC: p.GRPC, API: e.address(), Admin: e.address()},
			Certificates: e.certificateFiles(identity.RoleServer, p.Name), RaftCertificates: e.certificateFiles(identity.RoleServer, p.Name+"-raft"),
		}
		e.check(e.authorities.IssueServer(certificateRequest(identity.RoleServer, p.Name), c.Certificates, c.RaftCertificates, c.APIClientCA))
		e.launch(ctx, &proc{role: "server", name: p.Name, admin: c.Listen.Admin}, c)
		e.apis = append(e.apis, c.Listen.API)
	}
	// A new estate raises its level after some seconds. Agents then publish again, and relays render again.
	return until(ctx, func() error {
		var status server.Status
		body, err := e.procs["server"][0].get(ctx, "/status")
		if err = cmp.Or(err, json.Unmarshal(body, &status)); err == nil && status.Level < status.Knows {
			return fmt.Errorf("the estate has level %d of %d", status.Level, status.Knows)
		}
		return err
	})
}

// declare creates the Centers and the Clusters.
func (e *estate) declare(ctx context.Context) error {
	admin, err := identity.Load(e.issue(identity.RoleOperator, "bench", "pentad:admins"))
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{TLS: admin.Client(identity.RoleServer), Endpoints: e.apis})
	if err != nil {
		return err
	}
	defer api.Close()
	for _, p := range places {
		center := &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: p.Center}, Spec: v1alpha1.CenterSpec{Region: p.Region}}
		e.check(until(ctx, func() error { return exists(api.Centers().Create(ctx, center, metav1.CreateOptions{})) }))
	}
	for i := range e.clusters {
		cluster := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: clusterName(i)}, Spec: v1alpha1.ClusterSpec{Center: placeOf(i).Center}}
		e.check(until(ctx, func() error { return exists(api.Clusters().Create(ctx, cluster, metav1.CreateOptions{})) }))
	}
	return nil
}

// exists accepts AlreadyExists, which a retried create may get.
func exists(_ any, err error) error {
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// startAgents starts one agent after the other in this process, and waits until all servers have their feeds.
func (e *estate) startAgents(ctx context.Context) error {
	out, err := os.Create(e.logFile("agents"))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = out.Close() })
	logger := slog.New(slog.NewTextHandler(out, nil))
	for i := range e.clusters {
		name, generated := clusterName(i), newRegistry(i, e.endpoints/e.clusters)
		c := agents.Config{
			Cluster: name, Place: placeOf(i), DataDir: e.path(name), Listen: agents.Listen{Admin: e.address()},
			Certificates: e.issue(identity.RoleAgent, name), Sources: []agents.Source{{Name: sourceName, Settings: generated}},
		}
		for _, p := range e.peers {
			c.Servers = append(c.Servers, agents.Server{Name: p.Name, Place: p.Place, GRPC: p.GRPC})
		}
		if i < e.relays {
			e.relayAddresses = append(e.relayAddresses, e.address())
			c.Relays = []agents.Relay{{Name: "relay", GRPC: e.relayAddresses[i]}}
		}
		agent, err := agents.New(c, logger)
		if err != nil {
			return err
		}
		e.spawn(ctx, "the agent of "+name, agent.Run)
		e.registries = append(e.registries, generated)
		e.probes[probeResource(i)] = &probe{ports: make([]uint32, e.relays), changed: make(chan struct{})}
		e.procs["agent"] = []*proc{{role: "agent", name: "agents", admin: c.Listen.Admin, pid: os.Getpid()}}
		select {
		case <-generated.started:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return until(ctx, func() error { return e.live(ctx, e.clusters, e.procs["server"]...) })
}

// startRelays starts the relays with empty data directories, and connects a data plane to each.
func (e *estate) startRelays(ctx context.Context) error {
	began := time.Now()
	for i, address := range e.relayAddresses {
		name := fmt.Sprintf("relay-%d", i)
		c := relay.Config{
			Name: "relay", Cluster: clusterName(i), Place: placeOf(i), DataDir: e.path(name),
			Listen: relay.Listen{GRPC: address, Admin: e.address()}, Certificates: e.issue(identity.RoleRelay, clusterName(i)+"/relay"),
		}
		for _, p := range e.peers {
			c.Servers = append(c.Servers, relay.Peer{Name: p.Name, Place: p.Place, GRPC: p.GRPC})
		}
		e.launch(ctx, &proc{role: "relay", name: name, admin: c.Listen.Admin}, c)
	}
	if err := awaitReady(ctx, e.procs["relay"]...); err != nil {
		return err
	}
	e.figures.add("new relays are ready, s", time.Since(began).Seconds())
	workload, err := identity.Load(e.issue(identity.RoleWorkload, "probe"))
	if err != nil {
		return err
	}
	for i := range e.relays {
		e.spawn(ctx, "a data plane", func(ctx context.Context) error {
			return until(ctx, func() error { return e.subscribe(ctx, i, workload.Client(identity.RoleRelay)) })
		})
	}
	return e.probeAll(ctx)
}
