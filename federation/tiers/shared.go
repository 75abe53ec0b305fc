package tiers

import (
	"net/netip"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// readySomewhere returns the addresses that are ready in one cluster and not in another. They count as ready for all
// callers. Otherwise callers that prefer the first cluster would use them, and callers that prefer the other would not.
// Within a cluster, the state with less traffic counts. The states in a silent cluster or a lost registry don't count.
func readySomewhere(s *catalog.Service, port string) map[netip.AddrPort]bool {
	doubted := map[netip.AddrPort]bool{}
	for i := range s.Clusters {
		if len(s.Clusters) == 1 || s.Clusters[i].AllReady() {
			continue
		}
		for e := range s.Clusters[i].Endpoints(port) {
			if e.State != modelpb.EndpointState_ENDPOINT_STATE_READY {
				doubted[netip.AddrPortFrom(e.Address, e.Port)] = true
			}
		}
	}
	if len(doubted) == 0 {
		return nil
	}
	ready := map[netip.AddrPort]bool{}
	for i := range s.Clusters {
		if s.Clusters[i].Silent {
			continue
		}
		here := map[netip.AddrPort]modelpb.EndpointState{}
		for e := range s.Clusters[i].Endpoints(port) {
			if at := netip.AddrPortFrom(e.Address, e.Port); doubted[at] && !e.Lost {
				here[at] = lessTraffic(here[at], e.State)
			}
		}
		for at, state := range here {
			if state == modelpb.EndpointState_ENDPOINT_STATE_READY {
				ready[at] = true
			}
		}
	}
	return ready
}
