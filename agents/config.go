package agents

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process"
)

// Config is the configuration file of an agent.
type Config struct {
	// Cluster is the name of the agent's cluster. The agent's certificate must have the same name.
	Cluster string `json:"cluster"`
	process.Place
	// DataDir is the data folder. It stores, for example, the incarnations that the agent has used, and since when services are
	// exported.
	DataDir      string         `json:"dataDir"`
	Listen       Listen         `json:"listen"`
	Certificates identity.Files `json:"certificates,omitzero"`
	// Join makes the agent get its certificate from the servers. It replaces Certificates.
	Join *join.Config `json:"join,omitempty"`
	// Renew makes the agent renew the certificate in Certificates, and keep the new ones in DataDir.
	Renew bool `json:"renew,omitempty"`
	// DNS is required with Listen.DNS.
	DNS *dns.Settings `json:"dns,omitempty"`
	// HTTP says who may use Listen.Socket, and which services callers may register there and at Listen.HTTP.
	HTTP httpapi.Settings `json:"http,omitzero"`
	// Kubernetes is set if the agent runs for a Kubernetes cluster.
	Kubernetes *kubernetes.Config `json:"kubernetes,omitempty"`
	// Servers are all federation servers. The agent publishes to one of them: a server in its center if possible, or else in its
	// region, or else any other.
	Servers []Server `json:"servers"`
	// Relays are the relays of the cluster. The agent publishes to each of them.
	Relays []Relay `json:"relays,omitempty"`
	// Sources are the registries that this file configures. Registry objects add others.
	Sources []Source `json:"sources,omitempty"`
	// Registries has the credentials and the allowed addresses for Registry objects.
	Registries *registries.Settings `json:"registries,omitempty"`
	// RegistriesFile names a file with the fields of Registries. It may appear or change while the agent runs.
	RegistriesFile string `json:"registriesFile,omitempty"`
	// Prometheus answers the queries in the checks of TrafficShifts. Without it and PrometheusFile, the agent runs no queries.
	Prometheus *queries.Config `json:"prometheus,omitempty"`
	// PrometheusFile names a file with the fields of Prometheus. The agent reads it each time it runs the queries, and runs none while
	// the file doesn't exist.
	PrometheusFile string `json:"prometheusFile,omitempty"`
	// HooksFile names a file with the webhooks that Recoveries may call. It may appear or change while the agent runs.
	HooksFile string `json:"hooksFile,omitempty"`
	// EntriesFile names a file with the DNS keys and providers for Entries. It may appear or change while the agent runs.
	EntriesFile string `json:"entriesFile,omitempty"`
	// StoresFile names a file with the credentials for the webhooks of Stores. It may appear or change while the agent runs.
	StoresFile string `json:"storesFile,omitempty"`
}

// Listen are the agent's addresses, host:port.
type Listen struct {
	Admin string `json:"admin"`
	// GRPC is the address at which members of stores request permits. Empty: this cluster has no stores, and the agent neither
	// carries out orders for stores nor holds permits.
	GRPC string `json:"grpc,omitempty"`
	// Pods is where pods of a Kubernetes cluster get their certificates. Empty: they get none.
	Pods string `json:"pods,omitempty"`
	// ExternalMetrics is where kube-apiserver reads the planned load for autoscalers. The agent's Service must have the same port. Empty:
	// the agent doesn't serve that API.
	ExternalMetrics string `json:"externalMetrics,omitempty"`
	// DNS is where the agent answers DNS queries, over UDP and TCP. It may be empty.
	DNS string `json:"dns,omitempty"`
	// HTTP is where programs with a workload certificate look services up and register instances. It may be empty.
	HTTP string `json:"http,omitempty"`
	// Socket is the absolute path of a Unix socket, at which programs of this machine do the same. It may be empty.
	Socket string `json:"socket,omitempty"`
}

// Server is a federation server.
type Server struct {
	Name string `json:"name"`
	process.Place
	GRPC string `json:"grpc"`
	// Join is the address of its listen.join, for join.serviceAccountTokenFile. It may be empty.
	Join string `json:"join,omitempty"`
}

// Relay is a relay of the cluster.
type Relay struct {
	Name string `json:"name"`
	GRPC string `json:"grpc"`
}

// Validate returns an error that lists every wrong field.
func (c *Config) Validate() error {
	errs := []error{
		process.Required("cluster", c.Cluster),
		c.Place.Validate(),
		process.Required("dataDir", c.DataDir),
		process.Address("listen.admin", c.Listen.Admin),
		c.Join.Validate(c.Certificates),
		c.validateRenew(),
		c.Join.ValidateServers(c.joinAddresses()),
		c.Kubernetes.Validate(),
		c.validateLookups(),
	}
	if c.Listen.GRPC != "" {
		errs = append(errs, process.Address("listen.grpc", c.Listen.GRPC))
	}
	if c.Listen.Pods != "" {
		errs = append(errs, process.Address("listen.pods", c.Listen.Pods))
		if c.Kubernetes == nil {
			errs = append(errs, errors.New("listen.pods: needs the section kubernetes: only a Kubernetes cluster has pods"))
		}
	}
	if c.Listen.ExternalMetrics != "" {
		errs = append(errs, process.Address("listen.externalMetrics", c.Listen.ExternalMetrics))
		if c.Listen.Pods == "" {
			errs = append(errs, errors.New("listen.externalMetrics: needs listen.pods, by which a replica finds the active one"))
		}
	}
	if c.Prometheus != nil {
		if err := c.Prometheus.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("prometheus: %w", err))
		}
		if c.PrometheusFile != "" {
			errs = append(errs, fmt.Errorf("prometheusFile: %q can't be combined with the section prometheus: remove one of them", c.PrometheusFile))
		}
	}
	if c.Registries != nil {
		if err := c.Registries.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("registries: %w", err))
		}
		if c.RegistriesFile != "" {
			errs = append(errs, fmt.Errorf("registriesFile: %q can't be combined with the section registries: remove one of them", c.RegistriesFile))
		}
	}
	if len(c.Servers) == 0 {
		errs = append(errs, errors.New("servers: must name at least one federation server"))
	}
	servers, relays := names{}, names{}
	for i, s := range c.Servers {
		field := func(name string) string { return fmt.Sprintf("servers[%d].%s", i, name) }
		errs = append(errs,
			servers.add(field("name"), s.Name),
			process.Required(field("region"), s.Region),
			process.Required(field("center"), s.Center),
			process.Address(field("grpc"), s.GRPC))
	}
	for i, r := range c.Relays {
		field := func(name string) string { return fmt.Sprintf("relays[%d].%s", i, name) }
		errs = append(errs, relays.add(field("name"), r.Name), process.Address(field("grpc"), r.GRPC))
	}
	return errors.Join(append(errs, c.validateSources())...)
}

func (c *Config) validateSources() error {
	var errs []error
	sources := names{model.ReportsSource: true} // the agent's own feed
	for i, s := range c.Sources {
		path := field.NewPath("sources").Index(i)
		errs = append(errs, sources.add(path.Child("name").String(), s.Name))
		if s.Name != "" {
			errs = append(errs, model.ValidateSourceName(path.Child("name"), s.Name).ToAggregate())
		}
		errs = append(errs, s.validate(path)...)
		if _, reads := s.Settings.(*kubernetes.Settings); reads && c.Kubernetes == nil {
			errs = append(errs, field.Invalid(path.Child("type"), s.Settings.Type(), "needs the section kubernetes, which may be empty: kubernetes: {}"))
		}
	}
	return errors.Join(errs...)
}

// names is the set of names that a list has used so far.
type names map[string]bool

func (n names) add(field, name string) error {
	if n[name] {
		return fmt.Errorf("%s: %q is already in use: choose another name", field, name)
	}
	n[name] = true
	return process.Required(field, name)
}
