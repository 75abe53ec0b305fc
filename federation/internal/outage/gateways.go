package outage

import (
	"maps"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
)

// ofGateways returns the services behind faulty network gateways. Load reports don't show these faults: gRPC counts no call that finds no
// connection, and Envoy counts 403 as a success. The outages are Unknown, because a gateway works without a relay, and callers may fail over.
func (f *finder) ofGateways() (all []answers.Outage) {
	if len(f.Gateways) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(f.Services)) {
		for _, cluster := range f.Services[name].BehindGateways {
			if fault := f.Gateways[cluster]; fault != "" {
				all = append(all, answers.Outage{
					Kind: answers.KindService, Name: name, Reason: answers.OutageGateways, Unknown: true,
					Message: "calls from other networks may fail in cluster " + cluster + ": " + fault,
					Remedy:  "check the processes and certificates of the network gateways of cluster " + cluster,
				})
				break
			}
		}
	}
	return all
}

func behindGateways(s *catalog.Service) (clusters []string) {
	for _, c := range s.Clusters {
		if len(c.Gateways) > 0 && len(c.Slices) > 0 && slices.ContainsFunc(s.Ports, tiers.GatewaysCarry) {
			clusters = append(clusters, c.Cluster)
		}
	}
	return clusters
}
