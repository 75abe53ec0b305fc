package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"time"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
	"pentad.dev/pentad/sidecar/primary"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/link"
	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

const (
	// usualRoundTrip is a server's default.
	usualRoundTrip = 100 * time.Millisecond
	gatewaySocket  = "/run/pentad-gateway/sidecar.sock"
	relayName      = "relay"
)

// Heading is the first line of each file that setup writes.
const Heading = "# Written by pentad setup. The next `pentad setup install` replaces your changes.\n"

// builder makes the bundle of one machine.
type builder struct {
	*Layout
	bundle  *Bundle
	machine string
	place   process.Place
	errs    []error
}

// Bundle returns a machine's bundle without its certificates and passwords.
func (l *Layout) Bundle(machine string) (*Bundle, error) {
	region := l.RegionOf(machine)
	b := &builder{Layout: l, machine: machine, place: process.Place{Region: region, Center: region}}
	b.bundle = &Bundle{
		Machine: Machine{Format: bundleFormat, Name: machine, Region: region, Address: l.Address(machine), RoundTrip: usualRoundTrip},
		Files:   map[string][]byte{},
	}
	if l.RoundTrip != nil {
		b.bundle.RoundTrip = l.RoundTrip.Duration
	}

	if slices.Contains(l.servers(), machine) {
		b.server()
	}
	if l.isCluster(machine) {
		b.relay()
		b.agent()
	}
	if l.hasGateway(machine) {
		b.gateway()
	}
	for _, name := range l.databasesOn(machine) {
		b.member(name)
	}
	for _, name := range l.applicationsOn(machine) {
		b.instance(name)
	}
	for _, name := range l.History.Databases {
		origin := l.Databases[name].Primary
		b.bundle.Origins = append(b.bundle.Origins, Peer{Machine: origin, Address: l.at(origin, l.keeperPort(name)), Database: name})
	}
	return b.bundle, errors.Join(b.errs...)
}

// config adds a configuration file, after the check that its process would make.
func (b *builder) config(file string, config process.Validator) {
	text, err := encodeYAML(config)
	if err = errors.Join(err, config.Validate()); err != nil {
		b.errs = append(b.errs, fmt.Errorf("%s: %w", file, err))
	}
	b.bundle.Files[file] = append([]byte(Heading), text...)
}

// certificate asks for a certificate in a directory, and returns its files.
func (b *builder) certificate(dir string, role identity.Role, name string, hosts ...string) identity.Files {
	id := identity.ID{TrustDomain: b.Domain, Role: role, Name: name}
	b.bundle.certificates = append(b.bundle.certificates, certificate{ca.Request{ID: id, Hosts: hosts}, dir})
	return CertificateIn(dir)
}

// CertificateIn returns the files of the certificate in a process's directory.
func CertificateIn(dir string) identity.Files {
	return identity.Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", CA: dir + "/ca.crt"}
}

func (b *builder) service(dir string, listens ...string) *Service {
	b.bundle.Services = append(b.bundle.Services, Service{Kind: path.Base(dir), Dir: dir, Listens: listens})
	return &b.bundle.Services[len(b.bundle.Services)-1]
}

// needs notes a port at another machine.
func (b *builder) needs(peer Peer) {
	if peer.Machine != b.machine && !slices.ContainsFunc(b.bundle.Peers, func(p Peer) bool { return p.Address == peer.Address }) {
		b.bundle.Peers = append(b.bundle.Peers, peer)
	}
}

// reach returns the address of one of Pentad's ports at a machine, and notes that this machine needs it.
func (b *builder) reach(machine string, port int) string {
	b.needs(Peer{Machine: machine, Address: b.at(machine, port)})
	return b.at(machine, port)
}

func (b *builder) local(offset int) string { return loopback(b.port(offset)) }

func (b *builder) placeOf(machine string) process.Place {
	return process.Place{Region: b.RegionOf(machine), Center: b.RegionOf(machine)}
}

func (b *builder) server() {
	own := func(offset int) string { return b.at(b.machine, b.port(offset)) }
	c := &server.Config{
		Name:             b.machine,
		Place:            b.place,
		DataDir:          "/var/lib/pentad",
		Listen:           server.Listen{Raft: own(serverRaft), GRPC: own(serverGRPC), API: own(serverAPI), Admin: b.local(serverAdmin)},
		Certificates:     b.certificate(ServerDir, identity.RoleServer, b.machine, b.Address(b.machine)),
		RaftCertificates: raftFiles(),
		APIClientCA:      usersFile,
		Signing:          &server.Signing{Cert: signerFiles().Cert, Key: signerFiles().Key, Workloads: true},
		RoundTrip:        b.RoundTrip,
	}
	for _, m := range b.servers() {
		raft, grpc := b.reach(m, b.port(serverRaft)), b.reach(m, b.port(serverGRPC))
		c.Servers = append(c.Servers, server.Peer{Name: m, Place: b.placeOf(m), Raft: raft, GRPC: grpc})
	}

	b.config(ServerDir+"/server.yaml", c)
	b.service(ServerDir, c.Listen.Admin, c.Listen.Raft, c.Listen.GRPC, c.Listen.API)
}

func (b *builder) relay() {
	c := &relay.Config{
		Name:         relayName,
		Cluster:      b.machine,
		Place:        b.place,
		DataDir:      "/var/lib/pentad-relay",
		Listen:       relay.Listen{GRPC: b.local(relayGRPC), Admin: b.local(relayAdmin)},
		Certificates: b.certificate(RelayDir, identity.RoleRelay, b.machine+"/"+relayName, ca.RelayHost(b.machine, b.Domain), "127.0.0.1"),
		Renew:        true,
	}
	for _, m := range b.servers() {
		c.Servers = append(c.Servers, relay.Peer{Name: m, Place: b.placeOf(m), GRPC: b.reach(m, b.port(serverGRPC))})
	}

	b.config(RelayDir+"/relay.yaml", c)
	b.service(RelayDir, c.Listen.Admin, c.Listen.GRPC)
}

func (b *builder) agent() {
	c := &agents.Config{
		Cluster:      b.machine,
		Place:        b.place,
		DataDir:      "/var/lib/pentad-agent",
		Listen:       agents.Listen{Admin: b.local(agentAdmin), GRPC: b.local(agentGRPC)},
		Certificates: b.certificate(AgentDir, identity.RoleAgent, b.machine),
		Renew:        true,
		Relays:       []agents.Relay{{Name: relayName, GRPC: b.local(relayGRPC)}},
	}
	for _, m := range b.servers() {
		c.Servers = append(c.Servers, agents.Server{Name: m, Place: b.placeOf(m), GRPC: b.reach(m, b.port(serverGRPC))})
	}

	service := b.service(AgentDir, c.Listen.Admin, c.Listen.GRPC)
	if registered := b.registeredServices(); len(registered) > 0 {
		c.Listen.HTTP = b.local(agentHTTP)
		c.HTTP = httpapi.Settings{Address: b.Address(b.machine), Services: registered}
		service.Listens = append(service.Listens, c.Listen.HTTP)
	}
	if hooks, tokens := b.hooks(); len(hooks) > 0 {
		c.HooksFile, service.Reads = AgentDir+"/hooks.yaml", tokens
		text, err := encodeYAML(map[string]any{"hooks": hooks})
		b.bundle.Files[c.HooksFile], b.errs = append([]byte(Heading), text...), append(b.errs, err)
	}
	b.config(AgentDir+"/agent.yaml", c)
}

func (b *builder) registeredServices() (all []instances.Service) {
	for _, name := range b.applicationsOn(b.machine) {
		app := b.Applications[name]
		port := instances.Port{Name: portName, Port: 80, Protocol: "HTTP"}
		if app.GRPC {
			port.Protocol = "GRPC"
		}
		if app.Port != 0 {
			all = append(all, instances.Service{Name: name, Ports: []instances.Port{port}, Workloads: []string{"cell/" + b.cell(name, b.machine)}})
		}
	}
	return all
}

// hooks returns the hooks of the applications on this machine, and the files with their tokens.
func (b *builder) hooks() (hooks map[string]any, tokens []string) {
	hooks = map[string]any{}
	for _, name := range b.applicationsOn(b.machine) {
		for i, state := range *cmp.Or(b.Applications[name].State, new([]State)) {
			if state.Hook == "" {
				continue
			}

			hook := map[string]any{"url": state.Hook, "tokenFile": state.TokenFile}
			address, _ := url.Parse(state.Hook) // the file is valid
			if ip, _ := netip.ParseAddr(address.Hostname()); ip.IsLoopback() || address.Hostname() == "localhost" {
				hook["allow"] = []string{"127.0.0.0/8", "::1/128"}
			}
			if hooks[hookName(name, i)] = hook; state.TokenFile != "" {
				tokens = append(tokens, state.TokenFile)
			}
		}
	}
	return hooks, tokens
}

// gateway is an Envoy under pentad run, whose sidecar has the certificate and renews it.
func (b *builder) gateway() {
	c := &sidecar.Config{
		Relays:       []string{b.local(relayGRPC)},
		DataDir:      "/var/lib/pentad-gateway",
		Listen:       sidecar.Listen{Socket: gatewaySocket, Admin: b.local(gatewayAdmin)},
		Certificates: b.certificate(GatewayDir, identity.RoleWorkload, "gateway-"+b.machine),
		Renew:        true,
	}
	b.config(GatewayDir+"/sidecar.yaml", c)

	everywhere := netip.IPv4Unspecified()
	if netip.MustParseAddr(b.Address(b.machine)).Is6() {
		everywhere = netip.IPv6Unspecified()
	}
	envoy := bootstrap.GatewayConfig{
		Config:    bootstrap.Config{Node: "gateway-" + b.machine, Region: b.place.Region, Center: b.place.Center, Sidecar: gatewaySocket},
		Listen:    net.JoinHostPort(everywhere.String(), strconv.Itoa(b.GatewayPort())),
		Admin:     b.local(envoyAdmin),
		Secrets:   GatewayDir,
		TLSCert:   b.Gateway.Cert,
		TLSKey:    b.Gateway.Key,
		Plaintext: b.Gateway.Cert == "",
		Proxies:   b.Gateway.Proxies,
	}
	text, secrets, err := bootstrap.Gateway(envoy)
	b.bundle.Files[GatewayDir+"/envoy.json"], b.errs = text, append(b.errs, err)
	for name, content := range secrets {
		b.bundle.Files[GatewayDir+"/"+name] = content
	}

	if service := b.service(GatewayDir, c.Listen.Admin, envoy.Admin, envoy.Listen); !envoy.Plaintext {
		service.Reads = []string{envoy.TLSCert, envoy.TLSKey}
	}
	for _, name := range b.History.Applications {
		for _, machine := range b.Applications[name].Machines {
			if b.Applications[name].Host != "" {
				b.reach(machine, b.instancePort(name))
			}
		}
	}
}

// reachMembers notes the ports of a database's members, and returns the address of each keeper by its center.
func (b *builder) reachMembers(name string) map[string]string {
	db, keepers := b.Databases[name], map[string]string{}
	for _, machine := range db.members() {
		address := b.at(machine, b.keeperPort(name))
		keepers[b.RegionOf(machine)] = address

		b.needs(Peer{Machine: machine, Address: b.at(machine, db.port()), Database: name})
		b.needs(Peer{Machine: machine, Address: address})
	}
	return keepers
}

func (b *builder) member(name string) {
	db, dir := b.Databases[name], KeeperDir(name)
	m := Member{Database: name, Type: db.Type, Port: db.port(), Version: db.Version, Number: slices.Index(db.members(), b.machine)}
	m.Keeper = keeper.Config{
		Store:        name,
		Center:       b.place.Center,
		DataDir:      "/var/lib/pentad-keeper/" + name,
		Listen:       keeper.Listen{GRPC: b.at(b.machine, b.keeperPort(name)), Admin: loopback(b.keeperPort(name) + 1)},
		Certificates: b.certificate(dir, identity.RoleWorkload, link.Name(name, b.place.Center)),
		Renew:        true,
		Agent:        keeper.Agent{Cluster: b.machine, Permits: []string{b.local(agentGRPC)}},
		Relays:       []string{b.local(relayGRPC)},
	}

	for _, machine := range db.members() {
		m.Addresses = append(m.Addresses, b.Address(machine))
	}
	for _, application := range b.applicationsOf(name) {
		for _, machine := range b.Applications[application].Machines {
			m.Clients = append(m.Clients, b.Address(machine))
		}
	}
	m.Clients = slices.Compact(slices.Sorted(slices.Values(m.Clients)))

	b.bundle.Files[dir+"/setup.sql"] = []byte(map[string]string{Postgres: postgres.SetupSQL, MariaDB: mysql.Setup}[db.Type])
	b.bundle.Members = append(b.bundle.Members, m)
	b.reachMembers(name)
}

// KeeperConfig returns the file of a member's keeper, with the block of its driver.
func (m Member) KeeperConfig(drivers keeper.Drivers) ([]byte, error) {
	config := m.Keeper
	config.Drivers = drivers

	text, err := encodeYAML(config)
	return append([]byte(Heading), text...), errors.Join(err, config.Validate())
}

func (b *builder) instance(name string) {
	app, dir := b.Applications[name], RunDir(name)
	c := &sidecar.Config{
		Relays:       []string{b.local(relayGRPC)},
		DataDir:      RunDataDir(name),
		Listen:       sidecar.Listen{Admin: loopback(b.instancePort(name) + 1)},
		Certificates: b.certificate(dir, identity.RoleWorkload, "cell/"+b.cell(name, b.machine)),
		Renew:        true,
		Guard:        &sidecar.Guard{Service: name},
		Stores:       []primary.Store{{Name: app.Database, Listen: b.DatabaseAddress(name)}},
		Run:          &sidecar.Run{When: cmp.Or(app.When, sidecar.Active), Instance: b.machine},
	}

	db := b.Databases[app.Database]
	instance := Instance{
		Application: name,
		Unit:        app.Unit,
		Database:    app.Database,
		Keepers:     b.reachMembers(app.Database),
		Listens:     []string{b.DatabaseAddress(name), c.Listen.Admin},
		Origin:      b.at(db.Primary, db.port()),
	}
	if app.Port != 0 {
		c.Run.Listen, c.Run.Target = b.at(b.machine, b.instancePort(name)), loopback(app.Port)
		c.Run.Health, c.Run.Host, c.Run.Agent = app.Health, app.Host, b.local(agentHTTP)
		instance.Listens = append(instance.Listens, c.Run.Listen)
	}

	b.config(dir+"/run.yaml", c)
	b.bundle.Instances = append(b.bundle.Instances, instance)
}
