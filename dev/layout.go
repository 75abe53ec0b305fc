package dev

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// Names of the listeners that are passed to processes.
const (
	raftListener  = "raft"
	grpcListener  = "grpc"
	apiListener   = "api"
	adminListener = "admin"
)

// registrySource is the name of each agent's only source.
const registrySource = "static"

// ServerName returns the name of a center's server process.
func ServerName(center string) string { return "server-" + center }

// AgentName returns the name of a center's agent process.
func AgentName(center string) string { return "agent-" + center }

// RelayName returns the name of a center's relay process. Relays are counted from 1.
func RelayName(center string, n int) string { return fmt.Sprintf("relay-%s-%d", center, n) }

// SampleName returns the name of a center's workload process.
func SampleName(center string) string { return "sample-" + center }

// LoadName returns the name of a center's load generator process.
func LoadName(center string) string { return "load-" + center }

// EnvoyName returns the name of a center's Envoy process.
func EnvoyName(center string) string { return "envoy-" + center }

// EnvoyClientName returns the name of the client that makes all its calls through a center's Envoy.
func EnvoyClientName(center string) string { return "load-envoy-" + center }

// listen returns the addresses of a process's listeners. It chooses new ones at the first call.
func (s *Site) listen(name string, names ...string) (map[string]string, []Listener, error) {
	addresses := map[string]string{}
	var listeners []Listener
	for _, l := range names {
		address, err := s.ports.address(name + "/" + l)
		if err != nil {
			return nil, nil, err
		}
		addresses[l] = address
		listeners = append(listeners, Listener{Name: l, Address: address})
	}
	return addresses, listeners, nil
}

// add writes a process's configuration file and adds the process to the supervisor.
func (s *Site) add(spec Spec, config process.Validator) error {
	if err := config.Validate(); err != nil {
		return fmt.Errorf("configuration of %s: %w", spec.Name, err)
	}
	data, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	path := s.path("config", spec.Name+".yaml")
	if err := process.ReplaceFile(path, data, 0o644); err != nil {
		return err
	}
	spec.Args = []string{string(cmp.Or(spec.command, spec.Role)), "--config", path}
	spec.Env = append(spec.Env, cut.Env+"="+s.CutFile())
	if s.cfg.isolation || s.cfg.Bank != nil && s.cfg.Bank.Failover {
		spec.Env = append(spec.Env, cut.EnvProcess+"="+spec.Name)
	}
	return s.supervisor.Add(spec)
}

// layout configures every process of the estate.
func (s *Site) layout() error {
	var servers []server.Peer
	for _, place := range s.estate.Places() {
		at, _, err := s.listenServer(place.Center)
		if err != nil {
			return err
		}
		servers = append(
			servers,
			server.Peer{Name: place.Center, Place: place.Place, Raft: at[raftListener], GRPC: at[grpcListener]},
		)
		s.apis = append(s.apis, client.KubeconfigServer{Name: place.Center, API: at[apiListener]})
	}
	if err := s.layStores(); err != nil {
		return err
	}
	if s.cfg.Sale != nil {
		if err := s.prepareSale(servers); err != nil {
			return err
		}
	}
	for _, place := range s.estate.Places() {
		if err := s.layServer(place, servers); err != nil {
			return err
		}
		s.centers[place.Center] = &center{Place: place}
		if !place.Full() || s.cfg.Kind != nil {
			continue
		}
		parts := []func(Place, []server.Peer) error{s.layRelays, s.layAgent}
		if len(s.estate.Services) > 0 {
			parts = append(parts, s.laySample, s.layLoad)
		}
		for _, lay := range parts {
			if err := lay(place, servers); err != nil {
				return err
			}
		}
		if s.cfg.Envoy != "" && s.egress == "" {
			if err := s.layEnvoy(place); err != nil {
				return err
			}
		}
	}
	if s.cfg.Bank != nil {
		return s.layBank()
	}
	if s.cfg.Shop != nil {
		return s.layShop()
	}
	return nil
}

func (s *Site) layServer(place Place, servers []server.Peer) error {
	name := ServerName(place.Center)
	at, listeners, err := s.listenServer(place.Center)
	if err != nil {
		return err
	}
	certs, raftCerts, users, err := s.certs.issueServer(name, place.Center)
	if err != nil {
		return err
	}
	config := &server.Config{
		Name: place.Center, Place: place.Place, DataDir: s.path("state", name),
		Listen: server.Listen{
			Raft:  at[raftListener],
			GRPC:  at[grpcListener],
			API:   at[apiListener],
			Admin: at[adminListener],
		},
		Certificates: certs, RaftCertificates: raftCerts, APIClientCA: users, Servers: servers,
	}
	if s.cfg.signing {
		if err := s.laySigning(config, at[joinListener]); err != nil {
			return err
		}
	}
	if s.cfg.ElectionTimeout > 0 {
		config.ElectionTimeout = &metav1.Duration{Duration: s.cfg.ElectionTimeout}
	}
	return s.add(Spec{Name: name, Role: RoleServer, Place: place.Place, Env: s.sharedCores(), Listeners: listeners}, config)
}

func (s *Site) layRelays(place Place, servers []server.Peer) error {
	for n := 1; n <= s.estate.Relays; n++ {
		name := RelayName(place.Center, n)
		at, listeners, err := s.listen(name, grpcListener, adminListener)
		if err != nil {
			return err
		}
		certs, err := s.certs.issue(name, identity.RoleRelay, place.Cluster()+"/"+name)
		if err != nil {
			return err
		}
		config := &relay.Config{
			Name: name, Cluster: place.Cluster(), Place: place.Place, DataDir: s.path("state", name),
			Listen: relay.Listen{GRPC: at[grpcListener], Admin: at[adminListener]}, Certificates: certs,
		}
		if s.sale != nil {
			config.LoadInterval = &metav1.Duration{Duration: loadInterval}
		}
		for _, peer := range servers {
			config.Servers = append(config.Servers, relay.Peer{Name: peer.Name, Place: peer.Place, GRPC: peer.GRPC})
		}
		center := s.centers[place.Center]
		center.relays = append(center.relays, at[grpcListener])
		if err := s.add(Spec{Name: name, Role: RoleRelay, Place: place.Place, Listeners: listeners}, config); err != nil {
			return err
		}
	}
	return nil
}

func (s *Site) layAgent(place Place, servers []server.Peer) error {
	name := AgentName(place.Center)
	names := []string{adminListener}
	if bank := s.cfg.Bank; len(s.stores) > 0 || bank != nil && (!bank.Pair || !bank.NoPermits) {
		names = append(names, grpcListener)
	}
	at, listeners, err := s.listen(name, names...)
	if err != nil {
		return err
	}
	s.centers[place.Center].agent = at[grpcListener]
	certs, err := s.certs.issue(name, identity.RoleAgent, place.Cluster())
	if err != nil {
		return err
	}
	config := &agents.Config{
		Cluster: place.Cluster(), Place: place.Place, DataDir: s.path("state", name),
		Listen: agents.Listen{Admin: at[adminListener], GRPC: at[grpcListener]}, Certificates: certs,
	}
	if len(s.estate.Services) > 0 {
		config.Sources = []agents.Source{{Name: registrySource, Settings: &vm.Settings{Path: s.path("registry", place.Center+".yaml")}}}
	}
	if s.cfg.LocalRegistries {
		config.RegistriesFile = s.RegistriesFile()
		if err := s.writeRegistriesFile(); err != nil {
			return err
		}
	}
	for _, peer := range servers {
		config.Servers = append(config.Servers, agents.Server{Name: peer.Name, Place: peer.Place, GRPC: peer.GRPC})
	}
	for i, address := range s.centers[place.Center].relays {
		config.Relays = append(config.Relays, agents.Relay{Name: RelayName(place.Center, i+1), GRPC: address})
	}
	if s.cfg.Lookups && s.lookups == nil {
		listener, err := s.layLookups(name, config)
		if err != nil {
			return err
		}
		listeners = append(listeners, listener)
	}
	return s.add(Spec{Name: name, Role: RoleAgent, Place: place.Place, Listeners: listeners}, config)
}

func (s *Site) layLoad(place Place, _ []server.Peer) error {
	name := LoadName(place.Center)
	// The workload prefers the first relay, and clients prefer the last, so that each relay is used.
	relays := slices.Clone(s.centers[place.Center].relays)
	slices.Reverse(relays)
	env, err := s.bootstrap(place, name, relays)
	if err != nil {
		return err
	}
	return s.client(Spec{Name: name, Role: RoleLoad, Place: place.Place, Env: env}, place, "")
}

// client configures a client of all services, which makes its calls through an Envoy if proxy is the address of one.
func (s *Site) client(spec Spec, place Place, proxy string) error {
	at, listeners, err := s.listen(spec.Name, adminListener)
	if err != nil {
		return err
	}
	spec.Listeners = listeners
	config := &sample.LoadConfig{
		Name: spec.Name, Place: place.Place, Listen: sample.Listen{Admin: at[adminListener]}, Rate: s.estate.Rate, Proxy: proxy,
		Deadline: &metav1.Duration{Duration: sample.DefaultDeadline},
	}
	if s.cfg.Records {
		config.Records = s.Records()
	}
	for _, service := range s.estate.Services {
		config.Services = append(config.Services, service.Name)
	}
	if s.sale != nil {
		config.Deadline.Duration = saleDeadline
		if config.Sale, err = s.laySaleCalls(place, &spec); err != nil {
			return err
		}
	}
	if len(s.estate.Unitizations) > 0 {
		config.Writes = s.writes(place)
		config.Relays = relayPeers(place, s.centers[place.Center].relays)
		slices.Reverse(config.Relays)
		config.Certificates = s.Workload(place.Center)
	}
	return s.add(spec, config)
}

// writes returns the writes that the client in a center makes: its share of all writes to services of units.
func (s *Site) writes(here Place) []sample.Writes {
	clients, before := 0, 0
	for _, place := range s.estate.Places() {
		if place == here {
			before = clients
		}
		if place.Full() {
			clients++
		}
	}
	var all []sample.Writes
	for _, u := range s.estate.Unitizations {
		for _, service := range u.Services {
			all = append(all, sample.Writes{
				Service: service, Unitization: u.Name, Shards: u.Shards, Header: u.Header,
				First: float64(u.Shards*before) / float64(clients),
				Rate:  s.estate.Writes / float64(clients) / float64(len(u.Services)),
			})
		}
	}
	return all
}

// bootstrap writes the xDS bootstrap of a data plane that prefers the relays in this order. It returns the environment variable
// that names the file.
func (s *Site) bootstrap(place Place, name string, relays []string) ([]string, error) {
	certs, err := s.certs.issue(name, identity.RoleWorkload, name)
	if err != nil {
		return nil, err
	}
	data, err := bootstrap.GRPC(bootstrap.Config{
		Node: name, Region: place.Region, Center: place.Center, Relays: relays, SingleRelay: len(relays) == 1,
		Certificates: &bootstrap.Certificates{Certificate: certs.Cert, Key: certs.Key, CA: certs.CA},
	})
	if err != nil {
		return nil, err
	}
	path := filepath.Join(s.path("config"), name+"-bootstrap.json")
	return []string{"GRPC_XDS_BOOTSTRAP=" + path}, os.WriteFile(path, data, 0o644)
}
