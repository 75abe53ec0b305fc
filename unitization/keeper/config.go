package keeper

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// maxAddresses limits agent.permits and relays, because a new stream may have to try them all.
const maxAddresses = 8

// Config is the configuration file of a keeper.
type Config struct {
	// Store is the name of the Store, and Center the center of this member.
	Store  string `json:"store"`
	Center string `json:"center"`
	// DataDir is the keeper's own folder, for the token file and the journal. It must be outside the database's data folder.
	DataDir string `json:"dataDir"`
	// User is the database's user. A keeper that starts as root becomes this user. It may be empty otherwise.
	User   string `json:"user,omitempty"`
	Listen Listen `json:"listen"`
	// Certificates are for the workload store/STORE.CENTER.
	Certificates identity.Files `json:"certificates"`
	// Renew makes the keeper renew the certificate in Certificates, and keep the new ones in DataDir.
	Renew bool  `json:"renew,omitempty"`
	Agent Agent `json:"agent"`
	// Relays are the addresses of relays in this center: their listen.grpc. They grant permits too, so a primary outlives its agent.
	Relays []string `json:"relays,omitempty"`
	// Drivers has one block for each driver. Exactly one must be set.
	Drivers
}

// Listen contains the addresses of a keeper. A supervisor may pass listeners with the names "grpc" and "admin".
type Listen struct {
	// GRPC is host:port for the agent's orders, and for workloads that ask whether the member is open.
	GRPC string `json:"grpc"`
	// Admin is host:port of the admin page. It may be empty.
	Admin string `json:"admin,omitempty"`
}

// Agent describes the one agent that may send orders.
type Agent struct {
	// Cluster is the agent's cluster. The keeper accepts orders only from the identity agent/CLUSTER.
	Cluster string `json:"cluster"`
	// Permits are the addresses at which the agent grants permits: its listen.grpc. Only a Store with holdsPermit needs them.
	Permits []string `json:"permits,omitempty"`
}

// Validate returns an error for each wrong field.
func (c *Config) Validate() error {
	errs := []error{
		label("store", c.Store), label("center", c.Center), label("agent.cluster", c.Agent.Cluster),
		process.Address("listen.grpc", c.Listen.GRPC), c.Certificates.Validate("certificates"),
	}
	if !system.IsAbs(c.DataDir) {
		errs = append(errs, fmt.Errorf("dataDir: %q must be an absolute path, such as /var/lib/pentad-keeper", c.DataDir))
	}
	if c.User == "root" {
		errs = append(errs, errors.New(`user: "root" must not run a database: name the database's user, such as postgres`))
	}
	if c.Renew && len(c.Relays) == 0 {
		errs = append(errs, errors.New("relays: is required with renew, because relays pass the renewals on"))
	}
	if c.Listen.Admin != "" {
		errs = append(errs, process.Address("listen.admin", c.Listen.Admin))
	}
	return errors.Join(append(errs, addresses("agent.permits", c.Agent.Permits), addresses("relays", c.Relays), c.Drivers.validate(c.DataDir))...)
}

// addresses returns an error for each wrong entry in a list of addresses.
func addresses(field string, all []string) error {
	var errs []error
	if n := len(all); n > maxAddresses {
		errs = append(errs, fmt.Errorf("%s: has %d addresses: must have at most %d", field, n, maxAddresses))
	}
	for i, address := range all {
		errs = append(errs, process.Address(fmt.Sprintf("%s[%d]", field, i), address))
		if slices.Contains(all[:i], address) {
			errs = append(errs, fmt.Errorf("%s[%d]: %q is there twice", field, i, address))
		}
	}
	return errors.Join(errs...)
}

var labelPattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// label returns an error if the value of a field can't be the name of an object in the API.
func label(field, value string) error {
	if !labelPattern.MatchString(value) {
		return fmt.Errorf("%s: %q must be a name as in the API: 1 to 63 lower-case letters, digits and hyphens", field, value)
	}
	return nil
}
