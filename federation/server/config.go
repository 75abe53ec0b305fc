package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process"
)

// DefaultElectionTimeout suits centers that are some tens of milliseconds apart. After a leader is killed, the next
// write is acknowledged within one to two seconds.
const DefaultElectionTimeout = 500 * time.Millisecond

// DefaultDeadAfter is longer than operators need to repair a center, and shorter than a long weekend.
const DefaultDeadAfter = 24 * time.Hour

const (
	// defaultRoundTrip exceeds the round trip between any two cities of one country.
	defaultRoundTrip = 100 * time.Millisecond
	maxRoundTrip     = 5 * time.Second
)

// Config is the configuration file of a federation server.
type Config struct {
	// Name is the server's name, unique in the estate. The server's certificate must contain it.
	Name string `json:"name"`
	process.Place
	// DataDir is the server's own folder.
	DataDir string `json:"dataDir"`
	Listen  Listen `json:"listen"`
	// Certificates are the server's identity for other servers, agents, relays and API clients.
	Certificates identity.Files `json:"certificates"`
	// RaftCertificates are the server's identity for the other voters, from a separate authority.
	RaftCertificates identity.Files `json:"raftCertificates"`
	// APIClientCA is a PEM file with the authority that signs client certificates for the API.
	APIClientCA string `json:"apiClientCA"`
	// Issuers are the OpenID Connect providers whose tokens the API accepts. All servers need the same list.
	Issuers []apiserver.Issuer `json:"issuers,omitempty"`
	// Console, if set, makes this server serve the console at Listen.Console.
	Console *Console `json:"console,omitempty"`
	// Signing, if set, lets this server sign the certificates of agents and relays.
	Signing *Signing `json:"signing,omitempty"`
	// Servers lists the voters that start a new estate, including this one. All of them need the same list. Later, and
	// on a server that joins, it only names the servers to contact first, since the list of servers is replicated.
	Servers []Peer `json:"servers"`
	// NewEstateUntil, if set, is the time after which this server creates no estate. Without it, first voters that have all lost
	// their disks create a second, empty estate. It is a time and not a switch, so that nobody has to turn it off.
	NewEstateUntil *metav1.Time `json:"newEstateUntil,omitempty"`
	// Join, if set, lets a server with an empty data folder join the estate of Servers as a read replica.
	Join *Join `json:"join,omitempty"`
	// Advertise is where others reach this server. Default: its addresses in Servers, else those it listens on.
	Advertise Advertise `json:"advertise,omitzero"`
	// DeadAfter is how long a server may be silent before the leader takes its vote. The server gets the vote back when
	// the leader hears from it again. The remaining voters are always a majority of those that operators want. Default
	// 24h; 0: never.
	DeadAfter *metav1.Duration `json:"deadAfter,omitempty"`
	// ElectionTimeout is how long a voter waits for a silent leader before it starts an election. Default 500ms.
	ElectionTimeout *metav1.Duration `json:"electionTimeout,omitempty"`
	// RoundTrip is the longest round trip between two servers. Default 100ms. Together with the election timeout, it
	// determines the shortest permit that can be declared.
	RoundTrip *metav1.Duration `json:"roundTrip,omitempty"`
	// Audit limits the size of the audit log.
	Audit Audit `json:"audit,omitzero"`

	// adjust is zero except in tests.
	// DataPlanes is not in the file. The program sets it, because servers don't import the renderer.
	DataPlanes v1alpha1.DataPlanes `json:"-"`
	// ServeConsole is set by the program too, because the console is a client of the API.
	ServeConsole func(context.Context, signon.Site) error `json:"-"`

	adjust Adjust
}

// Listen holds the server's addresses, each as host:port.
type Listen struct {
	Raft  string `json:"raft"`
	GRPC  string `json:"grpc"`
	API   string `json:"api"`
	Admin string `json:"admin"`
	// Join is where agents and relays exchange a token for their first certificate. It accepts
	// callers without a certificate. If empty, none can join through this server.
	Join string `json:"join,omitempty"`
	// Console is where browsers reach the console. The API's port would ask them for a certificate.
	Console string `json:"console,omitempty"`
}

// Peer is a server and the addresses at which the others reach it.
type Peer struct {
	Name string `json:"name"`
	process.Place
	Raft string `json:"raft"`
	GRPC string `json:"grpc"`
}

// Join configures how a server joins a running estate.
type Join struct {
	// TokenFile contains a token from `pentad token create server`. It is read only while the data folder is empty.
	TokenFile string `json:"tokenFile"`
}

// Advertise holds the addresses, each as host:port, at which others reach this server.
type Advertise struct {
	Raft string `json:"raft,omitempty"`
	GRPC string `json:"grpc,omitempty"`
	API  string `json:"api,omitempty"`
	Join string `json:"join,omitempty"`
}

// Validate reports every invalid field.
func (c *Config) Validate() error {
	errs := []error{
		process.Required("name", c.Name),
		c.Place.Validate(),
		process.Required("dataDir", c.DataDir),
		process.Address("listen.raft", c.Listen.Raft),
		process.Address("listen.grpc", c.Listen.GRPC),
		process.Address("listen.api", c.Listen.API),
		process.Address("listen.admin", c.Listen.Admin),
		c.Certificates.Validate("certificates"),
		c.RaftCertificates.Validate("raftCertificates"),
		process.Required("apiClientCA", c.APIClientCA),
		c.Signing.validate(),
		apiserver.ValidateIssuers(c.Issuers),
		c.validateConsole(),
	}
	if c.Listen.Join != "" {
		errs = append(errs, process.Address("listen.join", c.Listen.Join))
		if c.Signing == nil {
			errs = append(errs, errors.New("signing: must be set beside listen.join, since agents and relays get their certificates there"))
		}
	}
	seen := map[string]bool{}
	addresses := map[string]string{}
	for i, p := range c.Servers {
		field := func(name string) string { return fmt.Sprintf("servers[%d].%s", i, name) }
		errs = append(errs,
			process.Required(field("name"), p.Name),
			process.Required(field("region"), p.Region),
			process.Required(field("center"), p.Center),
			process.Address(field("raft"), p.Raft),
			process.Address(field("grpc"), p.GRPC))
		if seen[p.Name] {
			errs = append(errs, fmt.Errorf("%s: %q is there already", field("name"), p.Name))
		}
		seen[p.Name] = true
		for _, a := range [...]struct{ name, address string }{{"raft", p.Raft}, {"grpc", p.GRPC}} {
			if other := addresses[a.address]; other != "" {
				errs = append(errs, fmt.Errorf("%s: %q is %s already", field(a.name), a.address, other))
			}
			addresses[a.address] = field(a.name)
		}
	}
	switch {
	case len(c.Servers) == 0 && c.Join != nil:
		errs = append(errs, errors.New("servers: must name the servers to join"))
	case !seen[c.Name] && c.Join == nil:
		errs = append(errs, fmt.Errorf("servers: must name this server, %q, too, unless join is set", c.Name))
	case seen[c.Name] && c.Join != nil && len(c.Servers) == 1:
		errs = append(errs, fmt.Errorf("servers: must name another server than %q, to join through it", c.Name))
	}
	if c.Join != nil {
		errs = append(errs, process.Required("join.tokenFile", c.Join.TokenFile))
	}
	errs = append(errs, c.validateAdvertised())
	if t := c.DeadAfter; t != nil && t.Duration != 0 && t.Duration < time.Minute {
		errs = append(errs, fmt.Errorf("deadAfter: %s is neither 0 (never) nor at least 1m", t.Duration))
	}
	if t := c.ElectionTimeout; t != nil && (t.Duration < 50*time.Millisecond || t.Duration > time.Minute) {
		errs = append(errs, fmt.Errorf("electionTimeout: %s is not between 50ms and 1m", t.Duration))
	}
	if t := c.RoundTrip; t != nil && (t.Duration <= 0 || t.Duration > maxRoundTrip) {
		errs = append(errs, fmt.Errorf("roundTrip: %s must be above 0 and at most %s", t.Duration, maxRoundTrip))
	}
	return errors.Join(append(errs, c.Audit.validate())...)
}

// validateAdvertised rejects addresses that other machines cannot reach.
func (c *Config) validateAdvertised() error {
	var errs []error
	at := c.advertised()
	for _, a := range []struct{ name, given, address string }{
		{"raft", c.Advertise.Raft, at.Raft}, {"grpc", c.Advertise.GRPC, at.GRPC}, {"api", c.Advertise.API, at.API},
		{"join", c.Advertise.Join, at.Join},
	} {
		field := "advertise." + a.name
		host, port, err := net.SplitHostPort(a.address)
		switch ip := net.ParseIP(host); {
		case a.given != "" && (err != nil || host == "" || port == ""):
			errs = append(errs, fmt.Errorf("%s: %q is not host:port", field, a.given))
		case err != nil: // listen or servers report it
		case ip != nil && ip.IsUnspecified() || port == "0":
			errs = append(errs, fmt.Errorf("%s: must say where others reach this server: %q is not an address that they can reach",
				field, a.address))
		}
	}
	return errors.Join(errs...)
}

// advertised returns the addresses at which others reach this server.
func (c *Config) advertised() Advertise {
	at := Advertise{Raft: c.Listen.Raft, GRPC: c.Listen.GRPC, API: c.Listen.API}
	join := cmp.Or(c.Advertise.Join, c.Listen.Join)
	for _, p := range c.Servers {
		if p.Name == c.Name {
			at.Raft, at.GRPC = p.Raft, p.GRPC
		}
	}
	return Advertise{
		Raft: cmp.Or(c.Advertise.Raft, at.Raft), GRPC: cmp.Or(c.Advertise.GRPC, at.GRPC),
		API: cmp.Or(c.Advertise.API, at.API), Join: join,
	}
}

// expects reports whether this server is one of those that start a new estate.
func (c *Config) expects() bool {
	return c.Join == nil && slices.ContainsFunc(c.Servers, func(p Peer) bool { return p.Name == c.Name })
}

func (c *Config) deadAfter() time.Duration {
	if c.DeadAfter == nil {
		return DefaultDeadAfter
	}
	return c.DeadAfter.Duration
}

// others returns the configured servers without this one.
func (c *Config) others() []Peer {
	return slices.DeleteFunc(slices.Clone(c.Servers), func(p Peer) bool { return p.Name == c.Name })
}

func (c *Config) electionTimeout() time.Duration {
	if c.ElectionTimeout == nil {
		return DefaultElectionTimeout
	}
	return c.ElectionTimeout.Duration
}

func (c *Config) roundTrip() time.Duration {
	if c.RoundTrip == nil {
		return defaultRoundTrip
	}
	return c.RoundTrip.Duration
}
