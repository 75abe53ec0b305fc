// Package setup turns one file that names regions, machines, databases and applications into the ordinary configurations and objects of an
// estate. Only a Directory does I/O. See DESIGN.md.
package setup

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/sidecar"
)

// File is the setup file. docs/reference/setup.md describes its fields.
type File struct {
	// Domain is the estate's trust domain.
	Domain       string                 `json:"domain"`
	Regions      map[string]Region      `json:"regions"`
	Databases    map[string]Database    `json:"databases"`
	Applications map[string]Application `json:"applications,omitempty"`
	Gateway      Gateway                `json:"gateway,omitzero"`
	// FirstPort is the first of the ports that Pentad's own processes use. The default is 7400.
	FirstPort int `json:"firstPort,omitempty"`
	// RoundTrip is the longest round trip between regions. The default is 100 ms.
	RoundTrip *metav1.Duration `json:"roundTrip,omitempty"`
}

// Region is a place that may be lost as a whole.
type Region struct {
	// Machines has the IP address of each machine, by its name.
	Machines map[string]string `json:"machines"`
	// Arbiter says that the region only votes.
	Arbiter bool `json:"arbiter,omitempty"`
}

// The types of databases.
const (
	Postgres = "postgres"
	MariaDB  = "mariadb"
)

// Database is an existing database, and the standbys that it gets.
type Database struct {
	Type string `json:"type"`
	// Primary is the machine on which it runs today.
	Primary  string   `json:"primary"`
	Standbys []string `json:"standbys"`
	// Port is the same at all members. The default is the type's usual one.
	Port int `json:"port,omitempty"`
	// Version is PostgreSQL's major version. Only a standby with several versions installed needs it.
	Version int `json:"version,omitempty"`
	// Key divides the users into shards. It is nil for a single shard.
	Key *Key `json:"key,omitempty"`
}

// Key says how requests are mapped to shards.
type Key struct {
	v1alpha1.ShardingKey `json:",inline"`
	Shards               int32                `json:"shards"`
	Sources              []v1alpha1.KeySource `json:"sources,omitempty"`
}

// Application is a program that has a systemd unit on each of its machines.
type Application struct {
	Machines []string `json:"machines"`
	Unit     string   `json:"unit"`
	Database string   `json:"database"`
	// DatabasePort is the loopback port that leads to the database. The default is 10000 above the database's usual port,
	// plus one for each earlier application.
	DatabasePort int `json:"databasePort,omitempty"`
	// When says where it runs. The default is active.
	When sidecar.When `json:"when,omitempty"`
	// Port is where it takes HTTP requests on loopback. It is 0 for a worker.
	Port   int    `json:"port,omitempty"`
	Health string `json:"health,omitempty"`
	// Host is the name by which users reach it. Without one, gateways don't know it.
	Host string `json:"host,omitempty"`
	// GRPC says that it takes gRPC calls.
	GRPC bool `json:"grpc,omitempty"`
	// Reads lists the requests that change nothing, as in a Unitization.
	Reads []string `json:"reads,omitempty"`
	// State lists what it keeps outside the database. Nil means that nobody has said.
	State *[]State `json:"state,omitempty"`
}

// State is something that an application keeps outside its database.
type State struct {
	Name string `json:"name"`
	// Hook is the URL of a webhook that copies it, and TokenFile a file on each machine with a bearer token for that hook.
	Hook      string `json:"hook,omitempty"`
	TokenFile string `json:"tokenFile,omitempty"`
}

// Gateway describes the Envoys that take users' requests. One runs on each machine of an application with a host.
type Gateway struct {
	// Port is 80 by default, and 443 with Cert.
	Port int `json:"port,omitempty"`
	// Cert and Key are PEM files on these machines.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
	// Proxies is the number of HTTP proxies in front of the gateways.
	Proxies uint8 `json:"proxies,omitempty"`
}
