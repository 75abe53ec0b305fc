package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Limits of the routes of one port, so that data planes get its RouteConfiguration in one record.
const (
	// MaxPortMatches limits the matches.
	MaxPortMatches = 256
	// maxPortBytes limits the rules, each counted once for every match.
	maxPortBytes = 128 << 10
)

// Reasons why a route is not applied to a port, and why a backend can't be used.
var (
	ErrConflicted = errors.New("a GRPCRoute has the same port, and takes precedence")
	ErrTooMany    = fmt.Errorf("with the older routes of the port, there are more than %d matches or %d KiB of rules", MaxPortMatches, maxPortBytes>>10)
	ErrUnits      = errors.New("the service is bound to units, so only the shard of a call decides where it goes")
	ErrNoService  = errors.New("no cluster exports the service: create a ServiceExport for it")
	ErrNoPort     = errors.New("the service has no such port over TCP")
)

// Routes holds the routes of the Gateway API that the holder's own cluster has for a service. It is immutable.
type Routes struct {
	// Rules holds the rules of each port to which a route applies, by the port's name. The first rule that matches a call applies.
	Rules map[string][]Rule
	// Applied holds the routes that apply to some port, the oldest first.
	Applied []*modelpb.Route
	// Backends holds the services that the rules name, without their own Routes: a call is routed only once. A missing one is nil.
	Backends map[string]*Service
	// refused says why a route doesn't apply to a port that it names.
	refused map[attachment]error
}

type attachment struct{ route, port string }

// Rule is a rule of a route, with one of its matches.
type Rule struct {
	*modelpb.RouteRule
	Match *modelpb.RouteMatch
	// GRPC is true for a rule of a GRPCRoute.
	GRPC bool
}

// Refused returns why a route, by its key, doesn't apply to a port that it names, or nil if it applies.
func (r *Routes) Refused(route, port string) error { return r.refused[attachment{route, port}] }

// BackendPort returns the port with a number, or why a route must not send calls to it. s is nil if the service doesn't exist.
func BackendPort(s *Service, number uint32) (*modelpb.Port, error) {
	switch {
	case s == nil:
		return nil, ErrNoService
	case s.Units != nil:
		return nil, ErrUnits
	}
	for _, p := range s.OverTCP().Ports {
		if p.GetNumber() == number {
			return p, nil
		}
	}
	return nil, ErrNoPort
}

// Selects reports whether a parent of a route names a port of its service.
func Selects(parent *modelpb.RouteParent, p *modelpb.Port) bool {
	return p.GetTransport() == modelpb.Transport_TRANSPORT_TCP && (parent.GetPort() == 0 || parent.GetPort() == p.GetNumber()) &&
		(parent.GetPortName() == "" || parent.GetPortName() == p.GetName())
}

// mergeRoutes merges the routes of a service, which must be sorted by age. lookup returns a service, or nil.
func mergeRoutes(s *Service, routes []*modelpb.Route, lookup func(string) *Service) *Routes {
	merged := &Routes{Rules: map[string][]Rule{}, refused: map[attachment]error{}, Backends: map[string]*Service{}}
	applied := map[*modelpb.Route]bool{}
	for _, p := range s.Ports {
		attached := slices.DeleteFunc(slices.Clone(routes), func(r *modelpb.Route) bool {
			return !slices.ContainsFunc(r.GetParents(), func(parent *modelpb.RouteParent) bool { return parent.GetService() == s.Name && Selects(parent, p) })
		})
		grpc := slices.ContainsFunc(attached, (*modelpb.Route).GetGrpc)
		var rules []Rule
		size := 0
		for _, r := range attached {
			own, bytes := rulesOf(r)
			at := attachment{model.RouteKey(r), p.GetName()}
			switch {
			case s.Units != nil:
				merged.refused[at] = ErrUnits
			case grpc && !r.GetGrpc():
				merged.refused[at] = ErrConflicted
			case len(rules)+len(own) > MaxPortMatches || size+bytes > maxPortBytes:
				merged.refused[at] = ErrTooMany
			default:
				rules, size, applied[r] = append(rules, own...), size+bytes, true
				merged.Rules[p.GetName()] = rules
			}
		}
		slices.SortStableFunc(rules, func(a, b Rule) int { return slices.Compare(b.Match.GetRank(), a.Match.GetRank()) })
	}
	for _, r := range routes {
		if !applied[r] {
			continue
		}
		merged.Applied = append(merged.Applied, r)
		for _, name := range backendsOf(r) {
			merged.Backends[name] = lookup(name)
		}
	}
	return merged
}

// rulesOf returns the rules of a route in their order, and about how many bytes they take when they are rendered.
func rulesOf(r *modelpb.Route) (rules []Rule, size int) {
	for _, rule := range r.GetRules() {
		action := proto.Size(rule) - proto.Size(&modelpb.RouteRule{Matches: rule.GetMatches()})
		for _, m := range rule.GetMatches() {
			rules, size = append(rules, Rule{RouteRule: rule, Match: m, GRPC: r.GetGrpc()}), size+action+proto.Size(m)
		}
	}
	return rules, size
}

// backendsOf returns the services to which a route sends calls or copies.
func backendsOf(r *modelpb.Route) (names []string) {
	for _, rule := range r.GetRules() {
		for _, b := range rule.GetBackends() {
			names = append(names, b.GetService())
		}
		for _, m := range rule.GetMirrors() {
			names = append(names, m.GetService())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// routing indexes the routes of the holder's own cluster.
type routing struct {
	// stale is true if the routes or the own cluster have changed since the indexes were built.
	stale bool
	// of holds the routes of each parent, the oldest first.
	of map[string][]*modelpb.Route
	// parents holds, for each backend, the services whose routes name it.
	parents map[string][]string
}

// putRoute sets a route of a feed, or removes it if value is nil. If it returns an error, nothing has changed.
func (c *Catalog) putRoute(src *source, key string, value []byte) error {
	held := src.routes[key]
	changed, err := held.put(key, value, decodeRoute)
	if !changed {
		return err
	}
	if src.routes[key] = held; value == nil {
		delete(src.routes, key)
	}
	c.routing.stale = c.routing.stale || src.cluster.name == c.own
	return nil
}

// indexRoutes builds the indexes again, and returns the services whose routes have changed.
func (c *Catalog) indexRoutes() (changed []string) {
	var all []*modelpb.Route
	if own := c.clusters[c.own]; own != nil {
		for _, id := range slices.Sorted(maps.Keys(own.sources)) {
			for _, r := range own.sources[id].routes {
				all = append(all, r.message)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *modelpb.Route) int {
		return cmp.Or(cmp.Compare(a.GetCreatedUnixMs(), b.GetCreatedUnixMs()), cmp.Compare(model.RouteKey(a), model.RouteKey(b)))
	})
	before := c.routing.of
	c.routing = routing{of: map[string][]*modelpb.Route{}, parents: map[string][]string{}}
	for _, r := range all {
		for _, parent := range r.GetParents() {
			name := parent.GetService()
			if slices.Contains(c.routing.of[name], r) {
				continue
			}
			c.routing.of[name] = append(c.routing.of[name], r)
			for _, backend := range backendsOf(r) {
				c.routing.parents[backend] = append(c.routing.parents[backend], name)
			}
		}
	}
	for _, index := range []map[string][]*modelpb.Route{before, c.routing.of} {
		for name := range index {
			if !slices.Equal(before[name], c.routing.of[name]) {
				changed = append(changed, name)
			}
		}
	}
	return changed
}

// reroute adds Routes to the services that have changed, and to those whose routes or backends have. It returns all of them, sorted.
func (c *Catalog) reroute(changed []string) []string {
	var parents []string
	if c.routing.stale {
		parents = c.indexRoutes()
	}
	for _, name := range changed {
		if parents = append(parents, c.routing.parents[name]...); c.routing.of[name] != nil {
			parents = append(parents, name)
		}
	}
	if len(parents) == 0 {
		return changed
	}
	slices.Sort(parents)
	for _, name := range slices.Compact(parents) {
		e := c.services[name]
		if e == nil {
			continue
		}
		if e.routed = nil; e.merged == nil {
			continue
		}
		if routes := c.routing.of[name]; routes != nil {
			routed := *e.merged
			routed.Routes, e.routed = mergeRoutes(e.merged, routes, c.unrouted), &routed
		}
		changed = append(changed, name)
	}
	slices.Sort(changed)
	return slices.Compact(changed)
}

// unrouted returns a service without its Routes, or nil.
func (c *Catalog) unrouted(name string) *Service {
	if e := c.services[name]; e != nil {
		return e.merged
	}
	return nil
}
