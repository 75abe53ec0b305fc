package sample

import (
	"errors"
	"fmt"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

// adminListener is the name of the admin page's listener.
const adminListener = "admin"

// ServerConfig is the configuration file of `pentad sample`.
type ServerConfig struct {
	// Name is the process's name in its log and its journal.
	Name string `json:"name"`
	process.Place
	Listen Listen `json:"listen"`
	// XDS lets the servers get their listeners from xDS, with the bootstrap in GRPC_XDS_BOOTSTRAP. Otherwise they are plain gRPC
	// servers.
	XDS bool `json:"xds,omitempty"`
	// Instances are the instances that the process runs.
	Instances []Instance `json:"instances"`
	// Label, if set, replaces the names of the instances in their answers, so that callers can tell releases apart. A flag sets it.
	Label string `json:"-"`

	// Cluster is the cluster of the process. It is required, like Relays, for instances with a cell, because these have guards.
	Cluster string `json:"cluster,omitempty"`
	// Namespace is the namespace of the services, if they run in Kubernetes.
	Namespace string `json:"namespace,omitempty"`
	// Records is the folder for the journals of the guards. Each run of this process writes one. If it is empty, nothing is
	// recorded.
	Records string `json:"records,omitempty"`
	// Relays are the relays from which guards get permits and routing rules, in order of preference.
	Relays []Peer `json:"relays,omitempty"`
	// Stores are the stores in which instances keep their data.
	Stores []StoreConfig `json:"stores,omitempty"`
	// Ledgers are the members of stores that this process runs. They need Agents.
	Ledgers []Ledger `json:"ledgers,omitempty"`
	// Agents are the agents from which ledgers get permits, in order of preference.
	Agents []Peer `json:"agents,omitempty"`
	// Asynchronous plants a fault: the ledgers acknowledge writes that no other member has. See ledger.Config.
	Asynchronous bool `json:"asynchronous,omitempty"`
	// NoSync says that the ledgers don't sync their files. See ledger.Config.
	NoSync bool `json:"noSync,omitempty"`
	// Scene is the file with the Scene of a sale. If it is set, each instance without a cell has a fixed Capacity, and an adaptive
	// limit in front of it.
	Scene string `json:"scene,omitempty"`
}

// Listen contains addresses, host:port.
type Listen struct {
	Admin string `json:"admin"`
}

// Peer is a relay or an agent.
type Peer struct {
	Name string `json:"name"`
	// GRPC is its address, host:port.
	GRPC string `json:"grpc"`
}

// Instance is one endpoint of a service.
type Instance struct {
	// Name must be unique in the estate. It is also the name of the listener that may be passed by file descriptor.
	Name    string `json:"name"`
	Service string `json:"service"`
	// Listen is the address, host:port, of the instance, which the registry contains.
	Listen string `json:"listen"`

	// Unit and Cell (<unit>.<center>) are set if the instance belongs to a unit. It then has a guard.
	Unit string `json:"unit,omitempty"`
	Cell string `json:"cell,omitempty"`
	// Store is the store of the unit. Without one, the instance does not keep what is written.
	Store string `json:"store,omitempty"`
	// Certificates contain the guard's identity, workload/cell/<cell>.
	Certificates identity.Files `json:"certificates,omitzero"`
}

// StoreConfig is a store with the addresses of its members.
type StoreConfig struct {
	Name    string   `json:"name"`
	Members []Member `json:"members"`
}

// Member is a member of a store.
type Member struct {
	// Name is the member's center.
	Name string `json:"name"`
	// GRPC is its address, host:port.
	GRPC string `json:"grpc"`
}

// Ledger is a member that this process runs.
type Ledger struct {
	// Store is one of Stores. The process runs the member of its own center.
	Store string `json:"store"`
	// Dir is the member's own folder.
	Dir string `json:"dir"`
	// GRPC and Webhook are the addresses, host:port, for the other members and for the agent. LedgerListeners returns the names of
	// the listeners that may be passed by file descriptor.
	GRPC    string `json:"grpc"`
	Webhook string `json:"webhook"`
	// Certificates contain the member's identity, workload/store/<store>.<center>.
	Certificates identity.Files `json:"certificates"`
}

// LedgerListeners returns the names of the listeners of a store's member.
func LedgerListeners(store string) (grpc, webhook string) {
	return "ledger-" + store, "webhook-" + store
}

// Validate returns an error for every wrong field.
func (c *ServerConfig) Validate() error {
	errs := []error{
		process.Required("name", c.Name),
		c.Place.Validate(),
		process.Address("listen.admin", c.Listen.Admin),
	}
	if len(c.Instances) == 0 && len(c.Ledgers) == 0 {
		errs = append(errs, errors.New("instances: must contain at least one"))
	}
	stores, err := c.validateStores()
	errs = append(errs, err, validatePeers("relays", c.Relays), validatePeers("agents", c.Agents))
	seen := map[string]bool{adminListener: true}
	for i, in := range c.Instances {
		field := func(name string) string { return fmt.Sprintf("instances[%d].%s", i, name) }
		errs = append(errs,
			process.Required(field("name"), in.Name),
			checkService(field("service"), in.Service),
			process.Address(field("listen"), in.Listen))
		if seen[in.Name] {
			errs = append(errs, fmt.Errorf("%s: %q occurs twice", field("name"), in.Name))
		}
		seen[in.Name] = true
		errs = append(errs, c.validateCell(field, in, stores))
	}
	return errors.Join(append(errs, c.validateLedgers(stores))...)
}

func (c *ServerConfig) validateCell(field func(string) string, in Instance, stores map[string]bool) error {
	var errs []error
	if in.Store != "" && !stores[in.Store] {
		errs = append(errs, fmt.Errorf("%s: %q must be among stores", field("store"), in.Store))
	}
	if in.Cell == "" {
		if in.Unit != "" || in.Store != "" {
			errs = append(errs, fmt.Errorf("%s: must not be empty if unit or store is set", field("cell")))
		}
		return errors.Join(errs...)
	}
	if want := in.Unit + "." + c.Center; in.Unit == "" || in.Cell != want {
		errs = append(errs, fmt.Errorf("%s: %q must be <unit>.<center>, here %q", field("cell"), in.Cell, want))
	}
	return errors.Join(append(errs,
		in.Certificates.Validate(field("certificates")),
		process.Required("cluster", c.Cluster), atLeastOne("relays", c.Relays))...)
}

func (c *ServerConfig) validateStores() (names map[string]bool, err error) {
	var errs []error
	names = map[string]bool{}
	for i, s := range c.Stores {
		field := fmt.Sprintf("stores[%d]", i)
		errs = append(errs, process.Required(field+".name", s.Name))
		if names[s.Name] {
			errs = append(errs, fmt.Errorf("%s.name: %q occurs twice", field, s.Name))
		}
		names[s.Name] = true
		if len(s.Members) == 0 {
			errs = append(errs, fmt.Errorf("%s.members: must contain at least one", field))
		}
		for j, m := range s.Members {
			member := fmt.Sprintf("%s.members[%d]", field, j)
			errs = append(errs, process.Required(member+".name", m.Name), process.Address(member+".grpc", m.GRPC))
		}
	}
	return names, errors.Join(errs...)
}

func (c *ServerConfig) validateLedgers(stores map[string]bool) error {
	var errs []error
	for i, l := range c.Ledgers {
		field := func(name string) string { return fmt.Sprintf("ledgers[%d].%s", i, name) }
		if !stores[l.Store] {
			errs = append(errs, fmt.Errorf("%s: %q must be among stores", field("store"), l.Store))
		} else if c.member(l.Store) == "" {
			errs = append(errs, fmt.Errorf("%s: store %q has no member in center %q", field("store"), l.Store, c.Center))
		}
		errs = append(errs,
			process.Required(field("dir"), l.Dir),
			process.Address(field("grpc"), l.GRPC), process.Address(field("webhook"), l.Webhook),
			l.Certificates.Validate(field("certificates")), atLeastOne("agents", c.Agents))
	}
	return errors.Join(errs...)
}

// member returns the address of a store's member in this center, if there is one.
func (c *ServerConfig) member(store string) string {
	for _, s := range c.Stores {
		for _, m := range s.Members {
			if s.Name == store && m.Name == c.Center {
				return m.GRPC
			}
		}
	}
	return ""
}

func validatePeers(field string, peers []Peer) error {
	var errs []error
	seen := map[string]bool{}
	for i, p := range peers {
		errs = append(errs, process.Required(fmt.Sprintf("%s[%d].name", field, i), p.Name),
			process.Address(fmt.Sprintf("%s[%d].grpc", field, i), p.GRPC))
		if seen[p.Name] {
			errs = append(errs, fmt.Errorf("%s[%d].name: %q occurs twice", field, i, p.Name))
		}
		seen[p.Name] = true
	}
	return errors.Join(errs...)
}

func atLeastOne(field string, peers []Peer) error {
	if len(peers) == 0 {
		return fmt.Errorf("%s: must contain at least one", field)
	}
	return nil
}

// addresses returns the addresses on which the process listens, by the names of listeners that may be passed to it.
func (c *ServerConfig) addresses() map[string]string {
	addresses := map[string]string{adminListener: c.Listen.Admin}
	for _, in := range c.Instances {
		addresses[in.Name] = in.Listen
	}
	for _, l := range c.Ledgers {
		grpc, webhook := LedgerListeners(l.Store)
		addresses[grpc], addresses[webhook] = l.GRPC, l.Webhook
	}
	return addresses
}
