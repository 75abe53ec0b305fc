package outage

import (
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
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

// ofUsersGateways returns the services that users may not reach, because a cluster lacks the gateway that it is declared to have. No load
// report shows a connection that was refused. The outages are Unknown, because users may take another gateway.
func (f *finder) ofUsersGateways() (all []answers.Outage) {
	absent := map[string]bool{}
	for _, report := range f.GatewayReports {
		cluster, _, _ := strings.Cut(report.Relay, "/")
		atOthers, seen := absent[cluster]
		absent[cluster] = report.NoUsersGateway && (atOthers || !seen)
	}

	var lacking []string
	for c := range f.Declared.Clusters() {
		if c.Annotations[v1alpha1.GatewayAnnotation] == "true" && absent[c.Name] && f.heard(c.Name) {
			lacking = append(lacking, c.Name)
		}
	}
	if len(lacking) == 0 {
		return nil
	}

	for p := range f.Declared.Policies() {
		if p.Spec.Gateway != nil {
			all = append(all, answers.Outage{
				Kind: answers.KindService, Name: p.Spec.Service, Reason: answers.OutageGateways, Unknown: true,
				Message: "users may not get in: no gateway is connected in " + listed(lacking),
				Remedy:  "start it there; after pentad setup, `systemctl status pentad-gateway` says why it has stopped",
			})
		}
	}
	return all
}
