package outage

import (
	"hash/maphash"
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/tiers"
)

// readAtOnce limits the services whose endpoints are in memory at the same time. Each read scans all records, so a large catalog is
// read in maxReads larger parts.
const readAtOnce, maxReads = 2000, 4

// Presence names the clusters whose last reports have ready instances of a service.
type Presence struct {
	Clusters []string
	// Cells has the clusters of each cell instead, if the service has units.
	Cells map[string][]string
	// Programs says for each cell whether these instances really serve.
	Programs map[string]targets.Programs
	// BehindGateways has the clusters whose network gateways carry a port of the service.
	BehindGateways []string
	// Unserved says which callers a policy leads to no ready instance.
	Unserved string
	// Vacant says that no cluster lists an instance in any state, and that none is withdrawn.
	Vacant bool
}

// Census keeps the Presence of all services. It decodes the endpoints of a service only after they have changed. The zero value is ready to
// use. It is not safe for concurrent use.
type Census struct {
	services  map[string]Presence
	seed      maphash.Seed
	positions map[feed.ID]feed.Position
	hashes    map[string]uint64
}

// Count returns the exported services that have ports. The result never changes afterwards.
func (c *Census) Count(feeds *feed.Set, declared v1alpha1.Lookup) map[string]Presence {
	if c.services == nil {
		c.services, c.seed = map[string]Presence{}, maphash.MakeSeed()
	}
	logs, positions := map[feed.ID]*feed.Log{}, map[feed.ID]feed.Position{}
	for _, id := range feeds.IDs() {
		_, source, _ := model.SplitFeedID(id)
		if log, ok := feeds.Get(id); ok && source != model.ReportsSource {
			logs[id], positions[id] = log, log.Position()
		}
	}
	if maps.Equal(positions, c.positions) {
		return c.services
	}
	hashes := c.hash(logs, declared)
	c.services = maps.Clone(c.services)
	maps.DeleteFunc(c.services, func(name string, _ Presence) bool { return hashes[name] != c.hashes[name] })
	var changed []string
	for name, hash := range hashes {
		if hash != c.hashes[name] {
			changed = append(changed, name)
		}
	}
	for some := range slices.Chunk(changed, max(readAtOnce, len(hashes)/maxReads+1)) {
		c.read(feeds, some, declared)
	}
	c.positions, c.hashes = positions, hashes
	return c.services
}

// hash returns, for each service, a number that changes with the records that its Presence rests on.
func (c *Census) hash(logs map[feed.ID]*feed.Log, declared v1alpha1.Lookup) map[string]uint64 {
	hashes, places := make(map[string]uint64, len(c.hashes)), uint64(0)
	policies := map[string]uint64{}
	for id, log := range logs {
		salt := maphash.Comparable(c.seed, id)
		for r := range log.All() {
			hash := maphash.Comparable(c.seed, salt^r.Hash)
			switch {
			case id == feed.IntentID && r.Kind == v1alpha1.KindServicePolicy:
				policies[r.Key] = hash
			case id == feed.IntentID:
				if slices.Contains(placeKinds, r.Kind) {
					places += hash
				}
			case r.Kind == model.KindSourceReport: // it says whether a registry is lost
				places += hash
			case r.Kind == model.KindService:
				hashes[r.Key] += hash
			case r.Kind == model.KindEndpointSlice:
				service, _, _ := model.SplitSliceKey(r.Key)
				hashes[service] += hash
			}
		}
	}
	for p := range declared.Policies() {
		hashes[p.Spec.Service] += policies[p.Name]
	}
	for name := range hashes {
		hashes[name] += places
	}
	return hashes
}

// placeKinds are the records of the intent that decide which endpoints count, and for which cell.
var placeKinds = []string{v1alpha1.KindCenter, v1alpha1.KindCluster, v1alpha1.KindUnitization, v1alpha1.KindRegistry, model.KindLiveness}

// read counts the services.
func (c *Census) read(feeds *feed.Set, names []string, declared v1alpha1.Lookup) {
	all := survey.ReadNamed(feeds, declared, func(string) bool { return false }, names...)
	callers, anywhere := survey.Callers(declared), []tiers.From{{Gateways: true}}
	for _, name := range names {
		s, ok := all.Service(name)
		if !ok || len(s.Ports) == 0 {
			continue
		}
		p := Presence{Vacant: !slices.ContainsFunc(s.Clusters, func(c catalog.ClusterEndpoints) bool { return c.Expired || len(c.Slices) > 0 })}
		switch {
		case s.Units != nil:
			p.Cells, p.Programs = map[string][]string{}, map[string]targets.Programs{}
			for _, cell := range s.Units.Cells {
				p.Cells[cell.Name] = readyIn(s, cell.Clusters, nil, anywhere)
				p.Programs[cell.Name] = targets.ProgramsOf(survey.InCell(s, cell))
			}
		case s.Policy != nil && len(s.Policy.Failover) > 0:
			p.Clusters, p.Unserved = readyIn(s, s.Clusters, s.Policy.Failover, callers), survey.Unserved(s, callers)
		default:
			p.Clusters = readyIn(s, s.Clusters, nil, anywhere)
		}
		p.BehindGateways = behindGateways(s)
		c.services[name] = p
	}
}

// readyIn returns the names of the clusters in which some caller finds a ready endpoint for some port of the service.
func readyIn(s *catalog.Service, clusters []catalog.ClusterEndpoints, failover []v1alpha1.FailoverTier, callers []tiers.From) (names []string) {
	part := &catalog.Service{Name: s.Name, Ports: s.Ports, Policy: &v1alpha1.ServicePolicySpec{Failover: failover}}
	finds := func(from tiers.From) bool {
		return slices.ContainsFunc(s.Ports, func(p *modelpb.Port) bool { return from.Reach(from.Tiers(part, p.GetName())) < tiers.ReachUnhealthy })
	}
	for i, cluster := range clusters {
		if part.Clusters = clusters[i : i+1]; slices.ContainsFunc(callers, finds) {
			names = append(names, cluster.Cluster)
		}
	}
	return names
}
