package relay

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/lrs"
	"pentad.dev/pentad/xds-relay/upstreams"
)

// Config is the configuration file of a relay.
type Config struct {
	// Name is the relay's name, which must be unique in its cluster. Its certificate must contain "<cluster>/<name>".
	Name string `json:"name"`
	// Cluster is the cluster that the relay serves. Only the agent of this cluster may publish to the relay.
	Cluster string `json:"cluster"`
	process.Place
	// DataDir is the relay's own folder for the last known good state.
	DataDir      string         `json:"dataDir"`
	Listen       Listen         `json:"listen"`
	Certificates identity.Files `json:"certificates,omitzero"`
	// Join lets the servers sign the relay's certificate. It replaces Certificates.
	Join *join.Config `json:"join,omitempty"`
	// Renew makes the relay renew the certificate in Certificates, and keep the new ones in DataDir.
	Renew bool `json:"renew,omitempty"`
	// Servers lists all federation servers. The relay prefers those in its own center, then those in its region.
	Servers []Peer `json:"servers"`
	// Upstreams lists other xDS servers, whose resources the relay caches and adds to its own.
	Upstreams upstreams.Servers `json:"upstreams,omitempty"`
	// LoadInterval is how often data planes report their calls. The default is 5s.
	LoadInterval *metav1.Duration `json:"loadInterval,omitempty"`
}

// Listen contains the relay's addresses, host:port: one for xDS and feeds, and one for the admin page.
type Listen struct {
	GRPC  string `json:"grpc"`
	Admin string `json:"admin"`
}

// Peer is a federation server.
type Peer struct {
	Name string `json:"name"`
	process.Place
	GRPC string `json:"grpc"`
	// Join is the address of its listen.join, for join.serviceAccountTokenFile. It may be empty.
	Join string `json:"join,omitempty"`
}

// Validate returns an error for each wrong field.
func (c *Config) Validate() error {
	errs := []error{
		process.Required("name", c.Name),
		process.Required("cluster", c.Cluster),
		c.Place.Validate(),
		process.Required("dataDir", c.DataDir),
		process.Address("listen.grpc", c.Listen.GRPC),
		process.Address("listen.admin", c.Listen.Admin),
		c.Join.Validate(c.Certificates),
		c.Join.ValidateRenew(c.Renew),
		c.Join.ValidateServers(c.joinAddresses()),
		c.Upstreams.Validate(),
	}
	if err := lrs.CheckInterval(c.loadInterval()); err != nil {
		errs = append(errs, fmt.Errorf("loadInterval: %w", err))
	}
	if len(c.Servers) == 0 {
		errs = append(errs, errors.New("servers: must name at least one federation server"))
	}
	for i, s := range c.Servers {
		field := func(name string) string { return fmt.Sprintf("servers[%d].%s", i, name) }
		errs = append(errs,
			process.Required(field("name"), s.Name),
			process.Required(field("region"), s.Region),
			process.Required(field("center"), s.Center),
			process.Address(field("grpc"), s.GRPC))
	}
	return errors.Join(errs...)
}
