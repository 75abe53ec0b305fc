// Package primary forwards TCP connections from a loopback address to the primary of a store. It learns the store's members from a relay, and
// asks their keepers which member is open. So it needs neither a server nor a relay to follow a switchover. See the sidecar's DESIGN.md.
package primary

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// maxStores limits the stores of one sidecar. Each needs a connection to every keeper.
	maxStores = 128

	defaultWait, maxWait               = 10 * time.Second, 5 * time.Minute
	defaultConnections, maxConnections = 1000, 10_000
	// shadowConnections is low, because a shadow at the primary shares that server's limit with real users.
	shadowConnections = 20
)

// Store is an entry of the field stores in a sidecar's configuration.
type Store struct {
	// Name is the name of the Store.
	Name string `json:"name"`
	// Listen is the loopback address, with a port, that leads to the primary.
	Listen string `json:"listen"`
	// Wait is how long a new connection waits for a primary. The default is 10s.
	Wait metav1.Duration `json:"wait,omitzero"`
	// MaxConnections limits the connections, including those that wait. The default is 1000, and 20 for a shadow.
	MaxConnections int `json:"maxConnections,omitempty"`
	// Shadow makes Listen lead to the server with the Store's shadow, for load tests.
	Shadow bool `json:"shadow,omitempty"`
}

// Label names the entry in logs, metrics and files.
func (s Store) Label() string {
	if s.Shadow {
		return s.Name + ".shadow"
	}
	return s.Name
}

func (s Store) defaultConnections() int {
	if s.Shadow {
		return shadowConnections
	}
	return defaultConnections
}

// Validate returns an error for each wrong field of the list stores.
func Validate(stores []Store) error {
	if len(stores) > maxStores {
		return fmt.Errorf("stores: has %d entries: must have at most %d", len(stores), maxStores)
	}
	var errs []error
	names, addresses := map[string]bool{}, map[netip.AddrPort]bool{}
	for i, s := range stores {
		wrong := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("stores[%d].%s", i, fmt.Sprintf(format, args...)))
		}
		if problems := validation.IsDNS1123Label(s.Name); len(problems) > 0 {
			wrong("name: %q must be the name of a Store: %s", s.Name, strings.Join(problems, "; "))
		} else if names[s.Label()] {
			wrong("name: %q is there twice", s.Name)
		}
		at, err := netip.ParseAddrPort(s.Listen)
		if err != nil || !at.Addr().IsLoopback() || at.Port() == 0 {
			wrong("listen: %q must be a loopback address with a port, as in 127.0.0.1:15432: the database sees all callers as this machine", s.Listen)
		} else if addresses[at] {
			wrong("listen: %q is there twice: each store needs its own address", s.Listen)
		}
		names[s.Label()], addresses[at] = true, true
		if s.Wait.Duration < 0 || s.Wait.Duration > maxWait {
			wrong("wait: %s must be above 0s and at most %s, or be left out for %s", s.Wait.Duration, maxWait, defaultWait)
		}
		if s.MaxConnections < 0 || s.MaxConnections > maxConnections {
			wrong("maxConnections: %d must be 1 to %d, or be left out for %d", s.MaxConnections, maxConnections, s.defaultConnections())
		}
	}
	return errors.Join(errs...)
}
