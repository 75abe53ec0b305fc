package survey

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
)

// Unreachable is a policy whose callers find no healthy endpoint of its service.
type Unreachable struct {
	Policy  string `json:"policy"`
	Service string `json:"service"`
	// Reason is a reason of v1alpha1.ConditionReachable.
	Reason string `json:"reason"`
	// Message says which callers are affected, and what to do.
	Message string `json:"message"`
}

// Unreachable returns these policies, sorted by name.
func (s *Survey) Unreachable() (all []Unreachable) {
	for p := range s.declared.Policies() {
		if reason, message := s.check(p); reason != "" {
			all = append(all, Unreachable{Policy: p.Name, Service: p.Spec.Service, Reason: reason, Message: message})
		}
	}
	return all
}

func (s *Survey) check(p *v1alpha1.ServicePolicy) (reason, message string) {
	service, exported := s.catalog.Service(p.Spec.Service)
	if !exported {
		return v1alpha1.ReasonNotExported, fmt.Sprintf("no cluster exports service %q: check spec.service and the registries",
			p.Spec.Service)
	}
	if service.Units != nil {
		message = unservedShards(service)
	} else {
		message = Unserved(service, s.callers)
	}
	if message != "" {
		return v1alpha1.ReasonNoHealthyEndpoint, message
	}
	return "", ""
}

// unservedShards says how many shards of a service with units have no healthy endpoint in an active cell. Empty: all have one.
func unservedShards(service *catalog.Service) string {
	healthy := map[string]bool{}
	for _, c := range service.Units.Cells {
		healthy[c.Name] = len(healthyIn(&catalog.Service{Ports: service.Ports, Clusters: c.Clusters})) > 0
	}
	unserved := service.Units.Shards
	for _, r := range service.Units.Ranges {
		if slices.ContainsFunc(r.Cells, func(cell string) bool { return healthy[cell] }) {
			unserved -= r.To - r.From + 1
		}
	}
	if unserved == 0 {
		return service.Units.Refused
	}
	return fmt.Sprintf("the calls of %d shards find no healthy endpoint in an active cell: see `pentad service show %s`", unserved, service.Name)
}

// Unserved says which callers of a service that is not bound to units find no healthy endpoint, and what to do. Empty: all find one.
func Unserved(service *catalog.Service, callers []tiers.From) string {
	var failing []string
	reached := map[string]bool{} // centers with healthy endpoints, in a network of callers who find none
	for _, from := range callers {
		if seen := service.SeenFrom(from.Network); !from.Serves(seen) {
			failing = append(failing, from.Center)
			for _, center := range healthyIn(seen) {
				reached[center] = true
			}
		}
	}
	all := len(failing) == len(callers)
	if !all { // a policy may restrict a service to the centers where it runs
		failing = slices.DeleteFunc(failing, func(center string) bool { return !runsIn(service, center) })
	}
	if len(failing) == 0 {
		return ""
	}
	slices.Sort(failing)
	who := "callers in " + strings.Join(slices.Compact(failing), ", ")
	if all {
		who = "callers everywhere"
	}
	message := who + " find no healthy endpoint"
	if len(reached) > 0 {
		return fmt.Sprintf("%s: spec.failover omits %s, where there are healthy ones: add a tier", message,
			strings.Join(slices.Sorted(maps.Keys(reached)), ", "))
	}
	if healthy := healthyIn(service); len(healthy) > 0 {
		return fmt.Sprintf("%s: there are some in %s, but in another network: see spec.network and spec.gateways of the Clusters", message,
			strings.Join(healthy, ", "))
	}
	if dead := deadPorts(service); len(dead) > 0 && len(dead) < len(service.Ports) {
		return fmt.Sprintf("%s for port %s, though other ports have some: check that healthy instances have the port (in Kubernetes, its targetPort)",
			message, strings.Join(dead, ", "))
	}
	return message + ": no center has any: check the instances and their health checks"
}

// deadPorts returns the names of the ports that have no healthy endpoint in any center.
func deadPorts(s *catalog.Service) (names []string) {
	one := *s
	for i, p := range s.Ports {
		if one.Ports = s.Ports[i : i+1]; len(healthyIn(&one)) == 0 {
			names = append(names, p.GetName())
		}
	}
	return names
}

func runsIn(s *catalog.Service, center string) bool {
	return slices.ContainsFunc(s.Clusters, func(c catalog.ClusterEndpoints) bool { return c.Center == center && len(c.Slices) > 0 })
}

// healthyIn returns the centers with healthy endpoints for every port, sorted.
func healthyIn(s *catalog.Service) (centers []string) {
	anywhere := *s
	anywhere.Policy = nil
	for _, c := range s.Clusters {
		anywhere.Clusters = []catalog.ClusterEndpoints{c}
		if (tiers.From{Gateways: true}).Serves(&anywhere) && !slices.Contains(centers, c.Center) {
			centers = append(centers, c.Center)
		}
	}
	slices.Sort(centers)
	return centers
}
