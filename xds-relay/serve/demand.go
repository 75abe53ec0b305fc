package serve

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// Demand lets incremental streams get only the services that they use. For such a stream, the wildcard of clusters and scopes means the
// resources of these services. The client requests their endpoints and routes by name, as always. The functions must be pure.
type Demand struct {
	// Start returns what a data plane begins with, or nil if it gets all services. listeners is the result of View.Listeners.
	Start func(n Node, listeners []string) *Start
	// Service returns the service to which the name of a cluster, a scope or routes belongs.
	Service func(name string) string
	// Clusters is like View.Clusters, and includes the clusters that get copies of calls.
	Clusters func(typeURL string, body []byte) []string
	// Marker begins the name of the cluster by which a client asks for a service. It is sent last, so its arrival tells the client that
	// the service is complete. View.OnDemand must create it.
	Marker string
	// CallsKind is the Kind of the records that list the services which a workload calls, separated by spaces. Their Key is the workload.
	CallsKind string
}

// Start is what a stream with on-demand discovery has before its first call.
type Start struct {
	// Workload may be empty.
	Workload string
	Services []string
	// Own has listeners and scopes that only this stream gets, by type URL and name. They take precedence over the view's resources.
	Own map[string]map[string][]byte
}

// demand is the state of on-demand discovery in a stream. The stream changes it under the table's read lock, and commits read used under
// the write lock.
type demand struct {
	*Demand
	own map[resourceID]*resource
	// used never shrinks. unknown is the memory for its services that didn't exist when they were added, in bytes.
	used    map[string]bool
	unknown int
	// arriving contains the clusters of newly used services, until the client has answered them.
	arriving map[string]bool
	// markers contains the requested markers that wait for their services.
	markers map[string]bool
	// workload is the subscription to the record of CallsKind, and calls the last content that was read.
	workload *interest
	calls    *resource
}

// selective reports whether the wildcard of a type depends on the used services.
func selective(url string) bool { return url == ClusterType || url == ScopeType }

// beginDemand turns on-demand discovery on if the data plane asks for it.
func (s *core) beginDemand(n Node) {
	if s.table.demand == nil || !s.incremental {
		return
	}
	start := s.table.demand.Start(n, s.listeners)
	if start == nil {
		return
	}
	d := &demand{
		Demand: s.table.demand, own: map[resourceID]*resource{}, used: map[string]bool{}, arriving: map[string]bool{}, markers: map[string]bool{},
	}
	for url, bodies := range start.Own {
		for name, body := range bodies {
			d.own[resourceID{url, name}] = newResource(name, body, hashOf(body), feed.Position{})
		}
	}
	for _, service := range start.Services {
		d.used[service] = true
	}
	s.inbox.demand = d
	if start.Workload != "" && len(start.Workload) <= maxText {
		d.workload, _ = s.table.exchange(s.inbox, d.CallsKind, nil, []string{start.Workload}, false)
	}
}

// hides reports whether a resource belongs to a service that the stream doesn't use. d may be nil.
func (d *demand) hides(url, name string) bool {
	return d != nil && selective(url) && !d.used[d.Service(name)]
}

// noteNames uses the services that a request names, and the services that the client has from an earlier stream. So the client itself
// carries what was learnt to the next relay.
func (s *core) noteNames(url string, added []string, versions map[string]string) {
	d := s.inbox.demand
	if d == nil || !selective(url) {
		return
	}
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	for _, name := range added {
		if name != "*" {
			s.use(d.Service(name))
		}
	}
	for name := range versions {
		if service := d.Service(name); len(s.table.namesOf(url, service)) > 0 {
			s.use(service)
		}
	}
}

// use adds a service, and makes its clusters and scopes due.
func (s *core) use(service string) {
	d := s.inbox.demand
	if d.used[service] {
		return
	}
	d.used[strings.Clone(service)] = true
	if len(s.table.namesOf(ClusterType, service)) == 0 {
		d.unknown += entryCost + len(service)
	}
	for _, sub := range s.order {
		if !sub.wildcard || !selective(sub.kind.url) {
			continue
		}
		for _, name := range s.table.namesOf(sub.kind.url, service) {
			sub.answer, sub.due[name] = true, true
			if sub.kind.url == ClusterType {
				d.arriving[name] = true
			}
		}
	}
}

// learn runs before responses are built. It uses the services that the workload declares and that due routes lead to.
func (s *core) learn() {
	d := s.inbox.demand
	if d == nil {
		return
	}
	if d.workload != nil {
		if calls := s.table.get(d.CallsKind, d.workload.names[0]); calls != d.calls {
			d.calls = calls
			for service := range strings.FieldsSeq(string(calls.body())) {
				s.use(service)
			}
		}
	}
	for _, sub := range s.order {
		if !sub.kind.gated {
			continue
		}
		for name := range sub.due {
			for _, cluster := range s.content(sub, name).leadsTo() {
				s.use(d.Service(cluster))
			}
		}
	}
	if clusters := s.types[ClusterType]; clusters != nil {
		maps.DeleteFunc(d.arriving, func(name string, _ bool) bool { return !clusters.owes(name) })
		s.scheduleMarkers(clusters)
	}
}

// scheduleMarkers lets only the markers of complete services be due. Other markers would close the gates for the routes that they wait for.
func (s *core) scheduleMarkers(clusters *subscription) {
	d := s.inbox.demand
	for name := range clusters.due {
		if strings.HasPrefix(name, d.Marker) && clusters.set.has(name) {
			d.markers[name] = true
			delete(clusters.due, name)
		}
	}
	for name := range d.markers {
		if !clusters.set.has(name) {
			delete(d.markers, name)
		} else if s.delivered(d.Service(name)) {
			delete(d.markers, name)
			clusters.answer, clusters.due[name] = true, true
		}
	}
}

// delivered reports whether the client has answered all resources of a service. Envoy answers clusters only when it has their endpoints,
// and requests the routes of a scope before it answers the scope.
func (s *core) delivered(service string) bool {
	for _, url := range []string{ClusterType, ScopeType, RouteType} {
		if sub := s.types[url]; sub == nil || slices.ContainsFunc(s.table.namesOf(url, service), sub.owes) {
			return false
		}
	}
	return true
}

// owes reports whether a name is due, or in an unanswered response.
func (sub *subscription) owes(name string) bool {
	_, due := sub.due[name]
	return due || slices.ContainsFunc(sub.flight, func(f flight) bool { return f.has(name) })
}

// awaitsClusters reports whether routes must wait for the clusters of a newly used service. Positions can't tell, because these clusters
// may be much older than what the client has acknowledged.
func (s *core) awaitsClusters(sub *subscription, routes *resource, now time.Time) bool {
	d := s.inbox.demand
	return d != nil && slices.ContainsFunc(routes.leadsTo(), func(name string) bool { return d.arriving[name] }) && s.waitsAtGate(sub, now)
}

// leadsTo returns the result of Demand.Clusters.
func (r *resource) leadsTo() []string {
	if r.targets == nil {
		return nil
	}
	return r.targets()
}

// selects reports whether the stream's wildcard of a type means only the used services.
func (s *core) selects(url string) bool { return s.inbox.demand != nil && selective(url) }

// underWildcard returns the resources that the stream's wildcard means, sorted by name. The list must not be modified. The caller holds the
// table's read lock.
func (s *core) underWildcard(sh *shelf) (list []*resource) {
	url := sh.kind.url
	if !s.selects(url) {
		return sh.all()
	}
	for id, res := range s.inbox.demand.own {
		if id.url == url {
			list = append(list, res)
		}
	}
	for service := range s.inbox.demand.used {
		for _, name := range sh.byService[service] {
			list = append(list, s.table.get(url, name))
		}
	}
	slices.SortFunc(list, byName)
	return list
}

// namesOf returns the names of a service's clusters, scopes or routes. The caller holds the read lock.
func (t *table) namesOf(url, service string) []string {
	if sh := t.shelves[url]; sh != nil {
		return sh.byService[service]
	}
	return nil
}

// group updates the index for namesOf when a name enters or leaves the feed. The caller holds the write lock.
func (t *table) group(sh *shelf, name string, live bool) {
	if t.demand == nil || !selective(sh.kind.url) && sh.kind.url != RouteType {
		return
	}
	if sh.byService == nil {
		sh.byService = map[string][]string{}
	}
	service := t.demand.Service(name)
	switch names := sh.byService[service]; {
	case live:
		sh.byService[service] = append(names, name)
	case len(names) == 1:
		delete(sh.byService, service)
	default:
		sh.byService[service] = slices.DeleteFunc(names, func(other string) bool { return other == name })
	}
}
