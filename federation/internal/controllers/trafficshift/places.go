package trafficshift

import (
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/unitization/shift"
)

// places says where the instances of a service are, and where its calls go without a shift. It follows the rules by which relays render
// routes, for the service's first port over TCP.
type places struct {
	of      *catalog.Service
	centers map[string]shift.Center
	usual   shift.Table
}

// placesOf returns the places of a service, which may be nil. Of the networks in one center, the first counts.
func placesOf(s *catalog.Service, callers []tiers.From) places {
	p := places{of: s, centers: map[string]shift.Center{}, usual: shift.Table{}}
	for _, from := range callers {
		p.centers[from.Center] = shift.Center{Region: from.Region}
	}
	if s == nil || len(s.OverTCP().Ports) == 0 {
		return p
	}
	port := s.OverTCP().Ports[0].GetName()
	for _, from := range slices.Backward(callers) {
		from.OneFamily = true
		seen := s.SeenFrom(from.Network)
		p.usual[from.Center] = usualRow(seen, port, from)
		c := shift.Center{Region: from.Region}
		for _, tier := range from.Chosen(seen, port, tiers.Choice{Center: from.Center}) {
			for _, cluster := range tier.Clusters {
				if cluster.Center == from.Center && !tier.Silent && !tier.Drained {
					c.Ready += int(cluster.Usable(modelpb.EndpointState_ENDPOINT_STATE_READY) + 0.5)
				}
			}
		}
		p.centers[from.Center] = c
	}
	for _, cluster := range s.Clusters {
		if c := p.centers[cluster.Center]; !cluster.Expired {
			c.Clusters++
			p.centers[cluster.Center] = c
		}
	}
	return p
}

// usualRow returns the share of their calls that some callers send to each center. The policy's weights count, and then the failover.
func usualRow(s *catalog.Service, port string, from tiers.From) shift.Amounts {
	var weights map[string]int32
	if s.Policy != nil && s.Units == nil {
		weights = s.Policy.Weights
	}
	parts := tiers.Divide(func(c tiers.Choice) tiers.Reach { return from.Reach(from.Chosen(s, port, c)) }, weights)
	var total float64
	for _, part := range parts {
		total += float64(part.Weight)
	}
	row := shift.Amounts{}
	for _, part := range parts {
		priorities, state := from.Arrange(from.Chosen(s, port, part.Choice))
		if len(priorities) == 0 {
			continue
		}
		for _, share := range priorities[0] {
			for _, cluster := range share.Clusters {
				if usable := cluster.Usable(state); usable > 0 {
					row[cluster.Center] += float64(part.Weight) / total * share.Load * usable / share.Usable(state)
				}
			}
		}
	}
	return row
}
