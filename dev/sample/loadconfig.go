package sample

import (
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

// DefaultRate is the default number of requests a second from a client to each service.
const DefaultRate = 20

// DefaultDeadline is how long a request may take. An answer takes milliseconds, unless the machine has too few free cores.
const DefaultDeadline = 2 * time.Second

// Limits for writes.
const (
	maxShards    = 16384
	maxWriteRate = 100
)

// LoadConfig is the configuration file of `pentad load`.
type LoadConfig struct {
	// Name is the process's name in its log and its record files.
	Name string `json:"name"`
	process.Place
	Listen Listen `json:"listen"`
	// Services are the services to call. Each has its own channel.
	Services []string `json:"services"`
	// Namespace is the namespace of the services, if they run in Kubernetes.
	Namespace string `json:"namespace,omitempty"`
	// Summary prints every two seconds which regions and instances have answered.
	Summary bool `json:"summary,omitempty"`
	// Proxy is the address of an Envoy through which all calls go. If it is empty, gRPC itself is configured over xDS.
	Proxy string `json:"proxy,omitempty"`
	// Rate is the number of requests a second to each service. If a service also gets writes, these requests are reads. The default
	// is 20.
	Rate float64 `json:"rate,omitempty"`
	// Deadline is the deadline of a request. The default is 2s.
	Deadline *metav1.Duration `json:"deadline,omitempty"`
	// Records is the folder for the records of all requests. Each run of this process writes one file. If it is empty, nothing is
	// recorded.
	Records string `json:"records,omitempty"`
	// Writes are made in addition to the requests. They need Relays and Certificates.
	Writes []Writes `json:"writes,omitempty"`
	// Relays are the relays from which to get the rules that map keys to shards, in order of preference.
	Relays []Peer `json:"relays,omitempty"`
	// Certificates contain the client's identity for the relays.
	Certificates identity.Files `json:"certificates,omitzero"`
	// Sale replaces the steady requests to one service. It may be nil.
	Sale *Sale `json:"sale,omitempty"`
}

// Sale makes the calls to a service follow a Scene. Each call has an importance.
type Sale struct {
	// Service is one of Services. It must not belong to units.
	Service string `json:"service"`
	// Scene is the file with the Scene.
	Scene string `json:"scene"`
	// Gateway is the address of a gateway without TLS, and Host the service's public name. If they are set, a part of the calls goes
	// through the gateway.
	Gateway string `json:"gateway,omitempty"`
	Host    string `json:"host,omitempty"`
	// Front is an address at which the client takes calls of PlaceOrder, and passes them on to orders. It may be empty.
	Front string `json:"front,omitempty"`
}

func (s *Sale) validate(services []string) error {
	errs := []error{process.Required("sale.scene", s.Scene)}
	if !slices.Contains(services, s.Service) {
		errs = append(errs, fmt.Errorf("sale.service: %q must be among services", s.Service))
	}
	if s.Front != "" {
		errs = append(errs, process.Address("sale.front", s.Front))
		if !slices.Contains(services, "orders") {
			errs = append(errs, errors.New("sale.front: needs orders among services"))
		}
	}
	if s.Gateway != "" {
		errs = append(errs, process.Address("sale.gateway", s.Gateway), process.Required("sale.host", s.Host))
	}
	return errors.Join(errs...)
}

// Writes is a steady stream of writes to one service.
type Writes struct {
	// Service is one of Services. It must have writes.
	Service string `json:"service"`
	// Unitization is the Unitization of the service, and Shards its number of shards.
	Unitization string `json:"unitization"`
	Shards      int    `json:"shards"`
	// Header carries the user's id, a decimal number. Its remainder by Shards is the shard. It is empty if there is one shard.
	Header string `json:"header,omitempty"`
	// First is the shard whose turn it is at time 0 of the machine's clock. It may have a fraction. If the clients' values are spread
	// evenly, each shard gets writes at even intervals, whenever the clients have started.
	First float64 `json:"first,omitempty"`
	// Rate is the number of writes a second for each shard. The default is 1.
	Rate float64 `json:"rate,omitempty"`
}

// Validate returns an error for every wrong field.
func (c *LoadConfig) Validate() error {
	errs := []error{
		process.Required("name", c.Name),
		c.Place.Validate(),
		process.Address("listen.admin", c.Listen.Admin),
	}
	if c.Proxy != "" {
		errs = append(errs, process.Address("proxy", c.Proxy))
	}
	if len(c.Services) == 0 {
		errs = append(errs, errors.New("services: must contain at least one"))
	}
	for i, name := range c.Services {
		errs = append(errs, checkService(fmt.Sprintf("services[%d]", i), name))
	}
	if c.Rate < 0 || c.Rate > 10_000 {
		errs = append(
			errs,
			fmt.Errorf("rate: %g must be between 0 (the default, %d) and 10000 requests a second", c.Rate, DefaultRate),
		)
	}
	for i, w := range c.Writes {
		field := func(name string) string { return fmt.Sprintf("writes[%d].%s", i, name) }
		errs = append(errs, process.Required(field("unitization"), w.Unitization))
		switch {
		case !slices.Contains(c.Services, w.Service):
			errs = append(errs, fmt.Errorf("%s: %q must be among services", field("service"), w.Service))
		case services()[w.Service].write == nil:
			errs = append(errs, fmt.Errorf("%s: %q has no writes", field("service"), w.Service))
		}
		if w.Shards < 1 || w.Shards > maxShards {
			errs = append(errs, fmt.Errorf("%s: %d must be between 1 and %d", field("shards"), w.Shards, maxShards))
		}
		if w.First < 0 || w.First >= float64(max(w.Shards, 1)) {
			errs = append(errs, fmt.Errorf("%s: %g must be below the number of shards, %d", field("first"), w.First, w.Shards))
		}
		if w.Header == "" && w.Shards > 1 {
			errs = append(errs, fmt.Errorf("%s: must not be empty if there is more than one shard", field("header")))
		}
		if w.Rate < 0 || w.Rate > maxWriteRate {
			errs = append(errs, fmt.Errorf("%s: %g must be between 0 (the default, 1) and %d writes a second for each shard",
				field("rate"), w.Rate, maxWriteRate))
		}
	}
	if c.Sale != nil {
		errs = append(errs, c.Sale.validate(c.Services))
	}
	errs = append(errs, validatePeers("relays", c.Relays))
	if len(c.Writes) > 0 {
		errs = append(errs, atLeastOne("relays", c.Relays), c.Certificates.Validate("certificates"))
	}
	if d := c.Deadline; d != nil && (d.Duration < time.Millisecond || d.Duration > time.Minute) {
		errs = append(errs, fmt.Errorf("deadline: %s must be between 1ms and 1m", d.Duration))
	}
	return errors.Join(errs...)
}

// addresses returns the addresses on which the process listens, by the names of listeners that may be passed to it.
func (c *LoadConfig) addresses() map[string]string {
	addresses := map[string]string{adminListener: c.Listen.Admin}
	if c.Sale != nil && c.Sale.Front != "" {
		addresses[FrontListener] = c.Sale.Front
	}
	return addresses
}

// fullName returns the name that a service has in the estate.
func fullName(service, namespace string) string {
	if namespace == "" {
		return service
	}
	return service + "." + namespace
}

func (c *LoadConfig) rate() float64 {
	if c.Rate == 0 {
		return DefaultRate
	}
	return c.Rate
}

func (w *Writes) rate() float64 {
	if w.Rate == 0 {
		return 1
	}
	return w.Rate
}

// patience returns how long refused writes are repeated. It is shorter than the deadline, so that the last attempt gets an answer.
func (c *LoadConfig) patience() time.Duration { return c.deadline() * 3 / 4 }

func (c *LoadConfig) deadline() time.Duration {
	if c.Deadline == nil {
		return DefaultDeadline
	}
	return c.Deadline.Duration
}
