//go:build linux && e2e

package failover

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/link"
	relay "pentad.dev/pentad/xds-relay"
)

const store, trustDomain = "pair", "pentad.test"

const (
	raftPort = 7001 + iota
	serverPort
	apiPort
	serverAdminPort
	relayPort
	relayAdminPort
	agentPort
	agentAdminPort
	keeperPort
)

// timeouts are Pentad's settings. Nil means the default.
type timeouts struct{ after, permit, election, roundTrip *metav1.Duration }

func duration(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }

// pentadShortest suits a round trip of 30 ms. pentad doctor rounds that up to 50 ms, and asks for three round trips in an election
// timeout. The servers then accept no permit below 2 s.
var pentadShortest = timeouts{
	after:     duration(3 * time.Second),
	permit:    duration(2 * time.Second),
	election:  duration(150 * time.Millisecond),
	roundTrip: duration(50 * time.Millisecond),
}

// pentad has a server in each site, and an agent, a relay and a keeper for each member.
type pentad struct {
	*lab
	timeouts
	authorities *ca.Authorities
	api         *client.Client
	starts      []func()
	// switchover is the name of the last one that the benchmark has approved.
	switchover string
}

func place(site string) process.Place { return process.Place{Region: site, Center: site} }

func (p *pentad) setup() []step {
	var err error
	p.authorities, err = ca.OpenAuthorities(p.path("authorities"), trustDomain, 24*time.Hour)
	p.must(err)

	// The database's user may be unable to reach the executable.
	p.must(exec.Command("install", os.Getenv(binaryVariable), p.path("pentad")).Run())

	p.must(exec.Command("cp", "-a", p.dataDir("a"), p.dataDir("b")).Run())
	p.appendTo("a", "postgresql.auto.conf", `synchronous_standby_names = 'ANY 1 ("b_0")'`)
	p.appendTo("b", "postgresql.auto.conf", "primary_conninfo = 'host="+p.ip(database("a"))+" port=5432 user=pentad application_name=b_0'")
	p.appendTo("b", "standby.signal", "")

	p.addServers()
	for _, site := range members {
		p.addMember(site)
	}
	p.logIn()

	p.handOver()
	for _, start := range p.starts {
		start()
	}
	return []step{p.declare, p.arm, func() error { return p.api.TransferLeadership(p.Context(), "a") }, p.examine}
}

// examine saves the findings of pentad doctor, if the logs are kept.
func (p *pentad) examine() error {
	if os.Getenv(logsVariable) == "" {
		return nil
	}

	findings, _ := p.cli("doctor") // a finding is no failure of the benchmark
	return os.WriteFile(filepath.Join(p.logs, "doctor.txt"), []byte(findings), 0o644)
}

// add writes the configuration of a process, which setup starts later.
func (p *pentad) add(machine, role string, config any, command ...string) {
	args := []string{p.path("pentad"), role, "--config", p.configure(machine, role, config)}
	p.starts = append(p.starts, func() { p.start(machine, role, append(args, command...)...) })
}

// request returns a request for a certificate, and the files for it.
func (p *pentad) request(machine string, role identity.Role, name string) (ca.Request, identity.Files) {
	id := identity.ID{TrustDomain: trustDomain, Role: role, Name: name}
	return ca.Request{ID: id, Hosts: []string{p.ip(machine)}, Validity: time.Hour}, p.files(machine, string(role))
}

func (p *pentad) files(machine, name string) identity.Files {
	dir := p.path(machine, "certificates", name)
	return identity.Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", CA: dir + "/ca.crt"}
}

func (p *pentad) issue(machine string, role identity.Role, name string) identity.Files {
	request, files := p.request(machine, role, name)
	p.must(p.authorities.Issue(request, files))
	return files
}

func (p *pentad) addServers() {
	var peers []server.Peer
	for _, site := range sites {
		m := control(site)
		peers = append(peers, server.Peer{Name: site, Place: place(site), Raft: p.address(m, raftPort), GRPC: p.address(m, serverPort)})
	}

	for _, peer := range peers {
		m := control(peer.Name)
		request, files := p.request(m, identity.RoleServer, peer.Name)
		config := server.Config{
			Name: peer.Name, Place: peer.Place, DataDir: p.path(m, "server"), Servers: peers,
			Listen:       server.Listen{Raft: peer.Raft, GRPC: peer.GRPC, API: p.address(m, apiPort), Admin: p.address(m, serverAdminPort)},
			Certificates: files, RaftCertificates: p.files(m, "raft"), APIClientCA: p.path(m, "users.crt"),
			ElectionTimeout: p.election, RoundTrip: p.roundTrip,
		}

		p.must(p.authorities.IssueServer(request, files, config.RaftCertificates, config.APIClientCA))
		p.add(m, "server", config)
	}
}

// addMember configures the relay, the agent and the keeper of a site. Its cluster has the site's name.
func (p *pentad) addMember(site string) {
	m := control(site)
	r := relay.Config{
		Name: "relay", Cluster: site, Place: place(site), DataDir: p.path(m, "relay"),
		Listen:       relay.Listen{GRPC: p.address(m, relayPort), Admin: p.address(m, relayAdminPort)},
		Certificates: p.issue(m, identity.RoleRelay, site+"/relay"),
	}
	a := agents.Config{
		Cluster: site, Place: place(site), DataDir: p.path(m, "agent"),
		Listen:       agents.Listen{GRPC: p.address(m, agentPort), Admin: p.address(m, agentAdminPort)},
		Certificates: p.issue(m, identity.RoleAgent, site),
		Relays:       []agents.Relay{{Name: r.Name, GRPC: r.Listen.GRPC}},
	}
	for _, s := range sites {
		r.Servers = append(r.Servers, relay.Peer{Name: s, Place: place(s), GRPC: p.address(control(s), serverPort)})
		a.Servers = append(a.Servers, agents.Server{Name: s, Place: place(s), GRPC: p.address(control(s), serverPort)})
	}
	p.add(m, "relay", r)
	p.add(m, "agent", a)

	m = database(site)
	driver := &postgres.Config{DataDir: p.dataDir(site), PasswordFile: p.path(m, "password"), TLS: postgres.TLS{Mode: "disable"}}
	p.must(os.WriteFile(driver.PasswordFile, []byte("unused"), 0o600))
	p.add(m, "keeper", keeper.Config{
		Store: store, Center: site, DataDir: p.path(m, "keeper"),
		Listen:       keeper.Listen{GRPC: p.address(m, keeperPort)},
		Certificates: p.issue(m, identity.RoleWorkload, link.Name(store, site)),
		Agent:        keeper.Agent{Cluster: site, Permits: []string{a.Listen.GRPC}},
		Relays:       []string{r.Listen.GRPC},
		Drivers:      keeper.Drivers{Postgres: driver},
	}, "--", postgresBin+"postgres", "-D", driver.DataDir)
}

// logIn sets up an operator in the site b, which survives every event.
func (p *pentad) logIn() {
	request, files := p.request(control("b"), identity.RoleOperator, "bench")
	request.Organizations, request.Hosts = []string{"pentad:admins"}, nil
	p.must(p.authorities.Issue(request, files))
	contents, err := files.Read()
	p.must(err)

	kubeconfig := client.Kubeconfig{User: "bench", CA: contents.CA, Cert: contents.Cert, Key: contents.Key}
	for _, site := range []string{"b", "c", "a"} {
		kubeconfig.Servers = append(kubeconfig.Servers, client.KubeconfigServer{Name: site, API: p.address(control(site), apiPort)})
	}
	text, err := kubeconfig.Encode()
	p.must(err)
	p.must(os.WriteFile(p.path("kubeconfig"), text, 0o600))

	config, err := clientcmd.RESTConfigFromKubeConfig(text)
	p.must(err)
	tls, err := rest.TLSConfigFor(config)
	p.must(err)

	// The client would dial from this process's namespace.
	transport := &http.Transport{TLSClientConfig: tls, DialContext: p.net.Host(control("b")).Dial}
	config.Wrap(func(http.RoundTripper) http.RoundTripper { return transport })
	p.Cleanup(transport.CloseIdleConnections)

	p.api, err = client.New(client.Config{REST: config})
	p.must(err)
}

func (p *pentad) cli(args ...string) (string, error) {
	return p.run(control("b"), slices.Concat([]string{p.path("pentad")}, args, []string{"--kubeconfig", p.path("kubeconfig")})...)
}

func (p *pentad) declare() error {
	var errs []error
	note := func(_ any, err error) { errs = append(errs, err) }
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
	ctx, options := p.Context(), metav1.ApplyOptions{FieldManager: "bench"}

	for site, role := range map[string]v1alpha1.CenterRole{"a": v1alpha1.CenterFull, "b": v1alpha1.CenterFull, "c": v1alpha1.CenterArbiter} {
		note(p.api.Centers().Apply(ctx, &v1alpha1.Center{ObjectMeta: named(site), Spec: v1alpha1.CenterSpec{Region: site, Role: role}}, options))
	}

	spec := v1alpha1.StoreSpec{
		Primary: "a", Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true,
		Failover: &v1alpha1.StoreFailover{After: p.after, WithoutStandby: true},
	}
	for _, site := range members {
		cluster := v1alpha1.ClusterSpec{Center: site, Type: v1alpha1.ClusterVM}
		note(p.api.Clusters().Apply(ctx, &v1alpha1.Cluster{ObjectMeta: named(site), Spec: cluster}, options))

		driver := &v1alpha1.DatabaseDriver{Address: p.address(database(site), 5432), Keeper: p.address(database(site), keeperPort)}
		spec.Members = append(spec.Members, v1alpha1.StoreMember{Center: site, Cluster: site, Postgres: driver})
	}

	// A keeper's permit lasts as long as the shortest one of all Unitizations.
	if p.permit != nil {
		unit := v1alpha1.Unit{Name: "all", Shards: []v1alpha1.ShardRange{{}}, Cells: []v1alpha1.Cell{{Center: "b"}}}
		u := v1alpha1.UnitizationSpec{Shards: 1, Guard: true, Units: []v1alpha1.Unit{unit}, Permit: v1alpha1.PermitTerms{Duration: p.permit}}
		note(p.api.Unitizations().Apply(ctx, &v1alpha1.Unitization{ObjectMeta: named("permits"), Spec: u}, options))
	}

	note(p.api.Stores().Apply(ctx, &v1alpha1.Store{ObjectMeta: named(store), Spec: spec}, options))
	return errors.Join(errs...)
}

func (p *pentad) arm() error {
	s, err := p.api.Stores().Get(p.Context(), store, metav1.GetOptions{})
	if err == nil {
		_, err = p.cli("store", "arm", store, "--plan-hash", s.Status.Failover.PlanHash)
	}
	return err
}

func (p *pentad) protects(primary string) error {
	state, err := p.api.StoreState(p.Context(), store)
	if err != nil {
		return err
	}

	red := slices.ContainsFunc(state.Checks, func(c answers.StoreCheck) bool { return c.Light == answers.Red })
	if red || state.Switchover != "" {
		return fmt.Errorf("the store is not ready: %+v", state.Store)
	}

	s, err := p.api.Stores().Get(p.Context(), store, metav1.GetOptions{})
	if err == nil && s.Status.Failover.Target != other(primary) {
		return fmt.Errorf("no failover can run: %+v", state.Store)
	}
	return err
}

func (p *pentad) move(to string) error { return p.switchOver("--to", to) }

// switchOver plans a move and approves it, as an operator does.
func (p *pentad) switchOver(flags ...string) error {
	out, err := p.cli(append([]string{"store", "move", store}, flags...)...)
	_, rest, found := strings.Cut(out, "To begin it, run: pentad ")
	if !found {
		return errors.Join(err, fmt.Errorf("pentad store move printed no approval: %s", out))
	}

	line, _, _ := strings.Cut(rest, "\n")
	approval := strings.Fields(line)
	p.switchover = approval[2]
	_, err = p.cli(approval...)
	return err
}

// ownParts are the parts of the driver's steps in which PostgreSQL itself works. Keep them equal to those of the drill.
var ownParts = []string{"stop", "restart", "recover", "replay", "connect", "catch up", "promote"}

// ownTime returns how long the last planned move waited for the databases, as the drill counts it.
func (p *pentad) ownTime() time.Duration {
	var move answers.StoreMove
	patience.Must(p, "the keepers report the parts of "+p.switchover, func() bool {
		if state, err := p.api.StoreState(p.Context(), store); err == nil && len(state.Moves) > 0 {
			move = state.Moves[0]
		}
		reported := func(step, member string) bool {
			return slices.ContainsFunc(move.Parts, func(part answers.StorePart) bool { return part.Step == step && part.Member == member })
		}
		return move.Switchover == p.switchover && move.WithoutWrites != nil && reported("Fence", move.From) && reported("Open", move.To)
	})

	var databases oracle.BankHistory
	databases.Moves = []oracle.StoreMove{{Switchover: move.Switchover}}
	for _, part := range move.Parts {
		own := part.Step != "Follow" && slices.Contains(ownParts, part.Name)
		counted := oracle.Part{Member: part.Member, Step: part.Step, Took: part.Took, Own: own}
		databases.Moves[0].Parts = append(databases.Moves[0].Parts, counted)
	}
	return oracle.NewBank(&databases).OwnTime(move.Switchover)
}

// explain prints the last switchover.
func (p *pentad) explain() {
	s, err := p.api.Stores().Get(p.Context(), store, metav1.GetOptions{})
	p.must(err)
	name := cmp.Or(p.switchover, s.Status.Failover.Switchover)

	explanation, err := p.cli("switchover", "explain", name)
	p.must(err)
	p.must(os.WriteFile(filepath.Join(p.logs, name+".txt"), []byte(explanation), 0o644))
	fmt.Println(explanation)
}
