package render

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/tiers"
)

// maxPlainEndpoints is far below the number of endpoints at which an assignment can be too large.
const maxPlainEndpoints = 1000

// needed has a bit for the hash of each service that a lazy view renders. Clients may request any names, also before they exist, so its
// size is fixed. A collision only renders a service that nobody uses.
type needed [1 << 17]byte

func (n *needed) bit(service string) (at *byte, mask byte) {
	hash := xxhash.Sum64String(service)
	return &n[hash/8%uint64(len(n))], 1 << (hash % 8)
}

// skips reports whether a service is left out until a data plane needs it. After it has returned false for a name, it always does:
// streams may have subscribed since.
func (r *Renderer) skips(s *catalog.Service) bool {
	if r.needed == nil {
		return false
	}
	at, mask := r.needed.bit(s.Name)
	if *at&mask == 0 && isPlain(s) {
		return true
	}
	*at |= mask
	return false
}

// isPlain reports whether a service has nothing that could cause a Problem. Operators must learn of these before the first call.
func isPlain(s *catalog.Service) bool {
	endpoints := 0
	for _, c := range s.Clusters {
		endpoints += len(c.Gateways)
		for _, slice := range c.Slices {
			endpoints += slice.Len()
		}
	}
	return s.Policy == nil && s.Units == nil && s.Routes == nil && s.Shift == nil && endpoints <= maxPlainEndpoints && len(tiers.Lanes(s)) == 0
}

// Need makes a lazy view render the services of these resources, now and whenever they change or appear. Call it after Begin.
func (r *Renderer) Need(c *catalog.Catalog, resources []string, log *feed.Log) error {
	var missing []string
	for _, resource := range resources {
		name := ServiceOf(resource)
		if r.needed != nil {
			at, mask := r.needed.bit(name)
			*at |= mask
		}
		if _, exists := c.Service(name); exists && r.served[name].service == nil && r.failed[name].Err == nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	_, err := r.Update(c, slices.Compact(missing), log)
	return err
}

// EndLaziness makes a lazy view render every service that changes from now on. Need renders the others.
func (r *Renderer) EndLaziness() { r.needed = nil }
