// Package reader imports a registry into the catalog. It keeps the rules that hold for all registries, and leaves the protocol to a
// registry.Client. DESIGN.md explains how. The numbers of rules refer to docs/contributing/rules/registries.md.
package reader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/planted"
)

// The limits of one registry. They count the entries of imported services, in all clusters.
const (
	MaxServices         = 50_000
	MaxInstances        = 500_000
	MaxServiceInstances = 50_000
	// MaxMetadata limits the keys and values of one instance, in bytes.
	MaxMetadata = 64 << 10
)

// defaultGrace applies to registries that name no other one (rule 11).
const defaultGrace = 10 * time.Second

// Config is the configuration of a Reader.
type Config struct {
	// Name is the Registry's name, Estate is the trust domain, and Cluster is the agent's cluster.
	Name, Estate, Cluster string
	// Spec must import into Cluster. The caller doesn't change it afterwards.
	Spec *v1alpha1.RegistrySpec
	// Open returns a client with the current credentials. The reader calls it at the start of Run, after Reopen, and after it has failed.
	// The reader closes the client.
	Open func() (registry.Client, error)
	// Grace is the adapter's grace, before Pace shortens it. 0: 10 s.
	Grace time.Duration
	Pace  registry.Pace
	// Allow has the loopback, link-local and metadata addresses that health checks may connect to, and that host names may have.
	Allow outbound.AllowList
	// Lookup resolves the host names of instances, like net.Resolver.LookupNetIP. Nil: the system's resolver.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// Log may be nil.
	Log    *slog.Logger
	Faults Faults
}

// Faults break rules on purpose, for tests. They work only in builds with the tag planted.
type Faults struct {
	// YoungerNameWins gives a service to the latest of two colliding names (rule 1).
	YoungerNameWins planted.Fault
	// NoSelection takes the instances of all clusters (rule 6).
	NoSelection planted.Fault
	// NoResume starts without the feed's last content (rule 9).
	NoResume planted.Fault
	// TrustIncomplete removes the services that an incomplete answer lacks (rule 10).
	TrustIncomplete planted.Fault
	// NoGrace removes at once after a new connection (rule 11).
	NoGrace planted.Fault
	// NoConfirmation removes any number of endpoints without asking again (rule 12).
	NoConfirmation planted.Fault
	// TrustUnknownState takes a state that the registry doesn't know (rule 14).
	TrustUnknownState planted.Fault
	// BadEntrySpoilsService leaves out a whole service because of one bad entry (rule 17).
	BadEntrySpoilsService planted.Fault
	// CloseOldClientFirst closes the old client before the new one has read the registry (rule 17).
	CloseOldClientFirst planted.Fault
	// ImportOwnEntries imports entries that came through this estate (rule 18).
	ImportOwnEntries planted.Fault
}

// Validate returns an error for each wrong field.
func (c Config) Validate() error {
	var errs []error
	if c.Estate == "" {
		errs = append(errs, errors.New("estate: must be the trust domain"))
	}
	if c.Open == nil {
		errs = append(errs, errors.New("open: must return the registry's client"))
	}
	if c.Grace < 0 {
		errs = append(errs, fmt.Errorf("grace: %s must not be negative", c.Grace))
	}
	_, err := newMapping(c)
	return errors.Join(append(errs, err)...)
}
