package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

// estateMap is a table with a column for each center, and a lane for each unit.
type estateMap struct {
	regions []mapRegion
	// centers is sorted by region and name.
	centers []*mapCenter
	// column has the index of each center.
	column map[string]int
	// busiest is the highest rate of calls.
	busiest float64
}

type mapRegion struct {
	name    string
	centers []*mapCenter
}

func (r mapRegion) lost() bool {
	return !slices.ContainsFunc(r.centers, func(c *mapCenter) bool { return !c.lost })
}

type mapCenter struct {
	*v1alpha1.Center
	servers, clusters []mapNode
	// live counts the clusters that the best informed server hears, and joined the clusters that it should hear.
	live, joined int
	// lost says that the quorum hears no agent and no relay there. Without clusters, the center's servers decide.
	lost bool
	// load is nil if it is unknown.
	load *answers.CenterLoad
}

// mapNode is a server or a cluster, with its state in a word that is not translated yet.
type mapNode struct {
	name, word string
	tone       tone
}

// draw arranges the centers, with their servers, clusters and calls.
func (e *estate) draw() *estateMap {
	m, byName := &estateMap{column: map[string]int{}}, map[string]*mapCenter{}
	byRegion := func(a, b *v1alpha1.Center) int { return cmp.Compare(a.Spec.Region, b.Spec.Region) }
	for i, declared := range slices.SortedStableFunc(slices.Values(e.centers), byRegion) {
		c := &mapCenter{Center: declared}
		if i == 0 || m.centers[i-1].Spec.Region != c.Spec.Region {
			m.regions = append(m.regions, mapRegion{name: c.Spec.Region})
		}
		region := &m.regions[len(m.regions)-1]
		region.centers, m.centers = append(region.centers, c), append(m.centers, c)
		m.column[c.Name], byName[c.Name] = i, c
	}
	e.placeServers(byName)
	e.placeClusters(byName)
	for _, l := range e.load.Centers {
		if c := byName[l.Center]; c != nil && (e.load.Known || l.Calls+l.Unsent > 0) {
			c.load, m.busiest = &l, max(m.busiest, l.Calls)
		}
	}
	for _, c := range m.centers {
		slices.SortStableFunc(c.clusters, func(a, b mapNode) int { return worstFirst(a.tone, b.tone) })
		relayed := slices.ContainsFunc(e.load.Centers, func(l answers.CenterLoad) bool { return l.Center == c.Name && !l.Partial })
		serversLost := len(c.servers) > 0 && !slices.ContainsFunc(c.servers, func(s mapNode) bool { return s.tone != bad })
		// The load may be one poll older than the status, so lost servers outweigh a relay's last report.
		c.lost = !e.blind && c.live == 0 && (serversLost || c.joined > 0 && !relayed)
	}
	return m
}

// placeServers shows each server as the leader hears it. Without a leader, it shows whether the server answers the console.
func (e *estate) placeServers(centers map[string]*mapCenter) {
	nodes, places := map[string]mapNode{}, map[string]string{}
	for name, center := range e.best.PeerCenters {
		nodes[name], places[name] = mapNode{name, msg("No answer"), unknown}, center
	}
	for _, s := range e.servers {
		nodes[s.Name], places[s.Name] = mapNode{s.Name, msg("Follower"), good}, s.Center
		if s.Raft.Leader == "" {
			nodes[s.Name] = mapNode{s.Name, msg("No leader"), warn}
		}
	}
	for _, member := range e.best.Members {
		node := mapNode{member.Name, msg("Follower"), good}
		if member.Name == e.best.Name {
			node.word = msg("Leader")
		} else if !overview.Available(member) {
			node.word, node.tone = msg("Silent"), bad
		} else if overview.Late(member) {
			node.word, node.tone = msg("Behind"), warn
		}
		nodes[member.Name], places[member.Name] = node, cmp.Or(member.Center, places[member.Name])
	}
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		if c := centers[places[name]]; c != nil {
			c.servers = append(c.servers, nodes[name])
		}
	}
}

func (e *estate) placeClusters(centers map[string]*mapCenter) {
	byAny, byBest, waiting := map[string]string{}, map[string]string{}, map[string]bool{}
	for _, c := range e.servers.Clusters() {
		byAny[c.Name], waiting[c.Name] = c.Liveness(), c.NotJoined() != ""
	}
	for _, c := range (overview.Servers{e.best}).Clusters() {
		byBest[c.Name] = c.Liveness()
	}
	for _, cluster := range e.clusters {
		c, name := centers[cluster.Spec.Center], cluster.Name
		if c == nil {
			continue
		}
		node := mapNode{name, msg("Silent"), bad}
		switch {
		case byBest[name] == "" || waiting[name]:
			node.word, node.tone = msg("Not joined"), neutral
		case byAny[name] == answers.Expired:
			node.word = msg("Expired")
		case byBest[name] == answers.Live:
			node.word, node.tone = msg("Live"), good
			c.live++
		case byAny[name] == answers.Live:
			node.word, node.tone = msg("Cut off"), warn
		}
		if node.tone != neutral {
			c.joined++
		}
		c.clusters = append(c.clusters, node)
	}
}

// lostPlaces names the lost regions, and the lost centers of other regions.
func (m *estateMap) lostPlaces(v *view) (names []string) {
	for _, r := range m.regions {
		if r.lost() {
			names = append(names, v.T("region %s", r.name))
			continue
		}
		for _, c := range r.centers {
			if c.lost {
				names = append(names, v.T("center %s", c.Name))
			}
		}
	}
	return names
}

// role returns a word for a center that takes no new traffic.
func (c *mapCenter) role() string {
	switch _, drained := c.Drained(); {
	case drained:
		return msg("Drained")
	case c.Spec.Role == v1alpha1.CenterArbiter:
		return msg("Arbiter")
	case c.Spec.Phase == v1alpha1.CenterDraining || c.Spec.Phase == v1alpha1.CenterClosed:
		return msg("Takes no units")
	}
	return ""
}

// barWidth returns the length of a rate's bar.
func (m *estateMap) barWidth(rate float64) string {
	return fmt.Sprintf("%.0f%%", min(100, 100*rate/max(1, m.busiest)))
}

// mapRate formats calls a second. Only no calls at all give 0.
func mapRate(v *view, rate float64) string {
	if rate > 0 && rate < 10 {
		return v.printer.Sprintf("%.1f", max(rate, 0.1))
	}
	return v.printer.Sprintf("%.0f", rate)
}
