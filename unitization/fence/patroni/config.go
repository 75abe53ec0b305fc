package patroni

import (
	"errors"
	"fmt"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence/access"
)

const (
	// maxNodes limits the nodes of one Patroni cluster.
	maxNodes = 16
	// maxName is the longest name that PostgreSQL keeps whole.
	maxName = 63
)

// Config is the block patroni in a keeper's file.
type Config struct {
	API      API      `json:"api"`
	Database Database `json:"database"`
	// Allow lists the loopback and link-local ranges in which other members may be.
	Allow []string `json:"allow,omitempty"`
}

// API says how to reach the REST API of this member's Patroni cluster.
type API struct {
	// Addresses has host:port of one or more nodes.
	Addresses []string `json:"addresses"`
	access.Login
}

// Database says how to log in to PostgreSQL, at the nodes of this member and at the other members.
type Database struct {
	// Name is the database with the table pentad.patroni. Empty: postgres.
	Name string `json:"name,omitempty"`
	access.Login
}

// Validate returns an error for each wrong field. It reads no file.
func (c Config) Validate() error {
	errs := append(c.API.Problems("api."), c.Database.Problems("database.")...)
	if n := len(c.API.Addresses); n == 0 || n > maxNodes {
		errs = append(errs, fmt.Errorf("api.addresses: has %d addresses, but must have 1 to %d, such as 127.0.0.1:8008", n, maxNodes))
	}
	for i, address := range c.API.Addresses {
		errs = append(errs, process.Address(fmt.Sprintf("api.addresses[%d]", i), address))
	}
	if c.Database.User == "" {
		errs = append(errs, errors.New("database.user: must name the driver's role, such as pentad"))
	}
	if len(c.Database.Name) > maxName {
		errs = append(errs, fmt.Errorf("database.name: %q must have at most %d bytes", c.Database.Name, maxName))
	}
	_, err := outbound.ParseAllowList(c.Allow)
	return errors.Join(append(errs, err)...)
}
