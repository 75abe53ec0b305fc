package dev

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// Config configures a Site.
type Config struct {
	// Estate is the path of the estate file. If it is empty, the built-in estate is used.
	Estate string
	// Data is the data folder. It is created if it does not exist.
	Data string
	// Binary is an executable with the subcommands server, relay, agent, sidecar, sample and load. If it is empty, this executable is used.
	Binary string
	// Out receives progress messages and instructions for the user.
	Out io.Writer
	Log *slog.Logger
	// Notify, if not nil, is called after every start and end of a process. It must not block or call the Site.
	Notify func(Event)
	// StopGrace is how long a process may take to stop before it is killed. With 0, it is two seconds.
	StopGrace time.Duration
	// Traffic is the sample's traffic if the estate file does not set it. Zero fields mean a very small load, which only shows that
	// everything works.
	Traffic Traffic
	// ElectionTimeout is the election timeout of the servers. With 0, they use their default.
	ElectionTimeout time.Duration
	// Distance delays the connections between regions.
	Distance Distance
	// Records records every request of the sample's clients and every decision of its guards. See Site.Records.
	Records bool
	// Asynchronous plants a fault in all stores, for drills. See ledger.Config.
	Asynchronous bool
	// NoSync says that the sample's stores don't sync their files, for drills: these kill processes, but not the machine. Servers
	// always sync.
	NoSync bool
	// ShareCores gives the servers and the sample one thread each on a machine with few cores. Tests of the servers leave it out, so
	// that their code runs in parallel.
	ShareCores bool
	// Envoy is an executable of Envoy. If it is set, an Envoy runs in the first Full center, with a client that makes all its calls
	// through it.
	Envoy string
	// Shop is nil if the estate has no service in Python behind gateways.
	Shop *ShopConfig
	// Sale is nil if the estate is not prepared for a sale. It needs SaleEstate.
	Sale *SaleConfig
	// Bank is nil if the estate has no real databases. It needs BankEstate, and a new data folder.
	Bank *BankConfig
	// Lookups lets the agent of the first Full center serve DNS, and HTTP at a Unix socket.
	Lookups bool
	// LocalRegistries lets the agents connect to Registries on this machine. They read their settings from RegistriesFile. The released
	// build doesn't know that field of an agent.
	LocalRegistries bool
	// SkipDeclare skips the declaration of centers and clusters, for processes without an API.
	SkipDeclare bool
	// Kind, if not nil, replaces Estate by one whose agents, relays and workloads run in kind clusters. Only Dev supports it.
	Kind *KindConfig
	// Listen is where the servers of a Dev accept clusters: an IP address, or ListenKind. The default is loopback, and with Kind, ListenKind.
	Listen string
	// ImageArchive is a file with the image for those clusters. If it is empty, an image is made from Binary.
	ImageArchive string
	// signing lets the servers sign certificates, which drills don't need.
	signing bool
	// isolation lets single processes be cut off. Then connections within a center also check the cuts, which most drills don't need.
	isolation bool
}

// Traffic is the load that the sample's clients generate.
type Traffic struct {
	// Rate is the number of requests a second from each Full center's client to each service.
	Rate float64
	// Writes is the number of writes a second for each shard, in the whole estate.
	Writes float64
}

// trickle shows that everything works, and needs almost no processor time.
var trickle = Traffic{Rate: 0.5, Writes: 0.02}

// owner marks the data folder of a Site.
const owner = "dev estate"

// Site is an estate on this machine. Open prepares everything. The processes run from Up to Down.
type Site struct {
	cfg        Config
	estate     *Estate
	dir        *process.DataDir
	ports      *ports
	certs      *certificates
	supervisor *Supervisor
	operator   identity.Files
	apis       []client.KubeconfigServer
	centers    map[string]*center
	stores     []sample.StoreConfig
	// webhooks contains the addresses at which agents reach the members of stores, by store and center.
	webhooks map[string]map[string]string
	cutting  sync.Mutex
	cuts     []cut.Between
	isolated []string
	closing  sync.Once
	// egress is the address at which programs reach all services through Envoy, and egressClient the client that does so. They are
	// empty if there is no Envoy.
	egress, egressClient string
	declared             bool
	// shop is nil without Config.Shop, and bank without Config.Bank. links is nil without both.
	shop  *Shop
	bank  *bank
	links *links
	// shortcuts lead to the sockets of sidecars.
	shortcuts []shortcut
	// lookups is the configuration of the agent that serves DNS. It is nil without Config.Lookups.
	lookups *agents.Config
	// sale is nil without Config.Sale.
	sale *sale
	// host and image are zero without Config.Listen, and members is empty without Config.Kind.
	host    kind.Host
	image   archive
	members members
	front   front
}

// center is the state that a Site keeps for each center.
type center struct {
	Place
	relays   []string // gRPC addresses
	agent    string   // gRPC address, if there are stores
	registry *Registry
}

// Open locks the data folder and writes all files that the processes need. It starts nothing. Mistakes of the user are
// process.UsageErrors: a wrong estate file, a busy port, or a data folder that is in use or belongs to another version or estate.
func Open(cfg Config) (*Site, error) {
	s, err := lock(cfg)
	if err != nil {
		return nil, err
	}
	if err := s.prepare(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// lock returns a Site that has locked its data directory, and is not prepared yet. The caller must close it.
func lock(cfg Config) (*Site, error) {
	estate, err := cfg.estate()
	if err != nil {
		return nil, err
	}
	if cfg.Data == "" {
		return nil, process.Usagef("data folder: must not be empty")
	}
	if cfg.Data, err = filepath.Abs(cfg.Data); err != nil {
		return nil, err
	}
	if cfg.Binary == "" {
		if cfg.Binary, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	dir, err := process.OpenDataDir(cfg.Data, owner)
	if err != nil {
		return nil, err
	}
	return &Site{cfg: cfg, estate: estate, dir: dir, centers: map[string]*center{}}, nil
}

func (s *Site) prepare() error {
	if err := s.claim(); err != nil {
		return err
	}
	s.estate.Rate = cmp.Or(s.estate.Rate, s.cfg.Traffic.Rate, trickle.Rate)
	s.estate.Writes = cmp.Or(s.estate.Writes, s.cfg.Traffic.Writes, trickle.Writes)
	for _, folder := range []string{"config", "logs", "registry", "records", "state"} {
		if err := os.MkdirAll(s.path(folder), 0o755); err != nil {
			return err
		}
	}
	var err error
	if s.ports, err = openPorts(s.path("ports.yaml")); err != nil {
		return err
	}
	if s.certs, err = openCertificates(s.path("certificates"), s.estate.TrustDomain); err != nil {
		return err
	}
	if s.operator, err = s.certs.issue("operator", identity.RoleOperator, operatorName, adminsGroup); err != nil {
		return err
	}
	notify := s.cfg.Notify
	if notify == nil {
		notify = func(Event) {}
	}
	s.supervisor = newSupervisor(s.cfg.Binary, s.path("logs"), cmp.Or(s.cfg.StopGrace, stopGrace), s.cfg.Log, notify)
	if err := s.layout(); err != nil {
		return err
	}
	if s.cfg.Kind != nil {
		if s.front.address, err = s.ports.address(frontName); err != nil {
			return err
		}
	}
	err = errors.Join(s.Heal(), s.ports.save(), writeKubeconfig(s.Kubeconfig(), s.apis, s.operator))
	if err == nil && (s.shop != nil || s.bank != nil) {
		err = s.openLinks()
	}
	return err
}

// claim checks that a data folder is used only with the estate for which it was created, because its logs contain the voters and
// ports. The traffic may change.
func (s *Site) claim() error {
	path := s.path("estate.yaml")
	have, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		data, err := yaml.Marshal(s.estate)
		if err != nil {
			return err
		}
		return process.ReplaceFile(path, data, 0o644)
	}
	if err != nil {
		return err
	}
	made := &Estate{}
	if err := process.ParseConfig(path, have, made); err != nil {
		return err
	}
	made.Rate, made.Writes = s.estate.Rate, s.estate.Writes
	if !reflect.DeepEqual(made, s.estate) {
		return process.Usagef("data folder %s belongs to another estate (%s): use that estate file, or another data folder",
			s.cfg.Data, path)
	}
	return nil
}

func (s *Site) path(parts ...string) string {
	return filepath.Join(append([]string{s.cfg.Data}, parts...)...)
}

// Close kills all processes that still run, and releases the data folder. It may be called again.
func (s *Site) Close() {
	s.closing.Do(func() {
		if s.supervisor != nil {
			s.supervisor.Close()
		}
		for _, link := range s.shortcuts {
			link.close()
		}
		s.links.close()
		s.bank.close()
		s.ports.close()
		s.dir.Close()
	})
}

// Supervisor returns the supervisor of the processes.
func (s *Site) Supervisor() *Supervisor { return s.supervisor }

// Estate returns the content of the estate file, with the actual traffic.
func (s *Site) Estate() *Estate { return s.estate }

// Kubeconfig returns the path of the kubeconfig file, which has a context for each server.
func (s *Site) Kubeconfig() string { return s.path("kubeconfig") }

// Records returns the folder with the files of load generators and guards. They exist if Config.Records is set.
func (s *Site) Records() string { return s.path("records") }

// Registry returns the registry file of a center's cluster.
func (s *Site) Registry(center string) *Registry { return s.centers[center].registry }

// API returns the addresses of all servers' APIs, in the order of the estate file.
func (s *Site) API() []string {
	var addresses []string
	for _, a := range s.apis {
		addresses = append(addresses, a.API)
	}
	return addresses
}

// Operator returns the identity in the kubeconfig, which belongs to the group of admins.
func (s *Site) Operator() identity.Files { return s.operator }

// Workload returns the identity of a center's client.
func (s *Site) Workload(center string) identity.Files { return s.certs.files(LoadName(center)) }

// Relays returns the gRPC addresses of a center's relays.
func (s *Site) Relays(center string) []string { return s.centers[center].relays }

// Admin returns the address of a process's admin page.
func (s *Site) Admin(name string) string {
	status, ok := s.supervisor.Status(name)
	if !ok {
		return ""
	}
	for _, l := range status.Spec.Listeners {
		if l.Name == adminListener {
			return l.Address
		}
	}
	return ""
}

// ErrEnded means that a process ended before it was ready.
var ErrEnded = errors.New("ended before it was ready")

// errNotUp is ErrEnded with details of the process.
type errNotUp struct{ name, exit, log string }

func (e errNotUp) Unwrap() error { return ErrEnded }

func (e errNotUp) Error() string {
	return fmt.Sprintf("%s %s (%s), see %s", e.name, ErrEnded, e.exit, e.log)
}
