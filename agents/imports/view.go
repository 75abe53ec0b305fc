package imports

import (
	"net/netip"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// View says which cluster gets the imports, and how.
type View struct {
	// Cluster is its name.
	Cluster string
	// From is where it is.
	From tiers.From
	// Spread is the value of spec.imports.spread in the Cluster.
	Spread v1alpha1.ImportSpread
	// Owner is an object with which Kubernetes deletes the imports; nil: none.
	Owner *metav1.OwnerReference
}

// ObjectName splits the name of a service into that of a Kubernetes Service and its namespace. False: it has another form.
func ObjectName(service string) (cache.ObjectName, bool) {
	name, namespace, _ := strings.Cut(service, ".")
	ok := len(validation.IsDNS1123Label(name)) == 0 && len(validation.IsDNS1123Label(namespace)) == 0
	return cache.NewObjectName(namespace, name), ok
}

// serviceName is the estate's name for an import.
func serviceName(at cache.ObjectName) string { return at.Name + "." + at.Namespace }

// Importable returns the name of a service in the cluster. It returns false if the name has no namespace, if the service has no ports, or
// if it is bound to units: its callers need routes that know the shards.
func Importable(s *catalog.Service) (cache.ObjectName, bool) {
	at, ok := ObjectName(s.Name)
	return at, ok && s.Units == nil && len(s.Ports) > 0
}

// Chosen returns the clusters to which calls of a port go: the first tier with ready endpoints. The objects have no order of preference,
// so the others are left out, and so is a side that a cutover gives no calls. If nothing is ready, it is the first tier that has endpoints.
func (v View) Chosen(s *catalog.Service, port *modelpb.Port) []*tiers.Cluster {
	seen := *s
	if len(s.Conflicts) > 0 {
		seen.Clusters = slices.DeleteFunc(slices.Clone(s.Clusters), func(c catalog.ClusterEndpoints) bool { return !serves(s, c.Cluster, port) })
	}
	if v.Spread == v1alpha1.SpreadAll {
		seen.Policy = &v1alpha1.ServicePolicySpec{Failover: []v1alpha1.FailoverTier{{Scope: v1alpha1.ScopeAny}}}
		if s.Policy != nil {
			seen.Policy.Split = s.Policy.Split
		}
	}
	all := v.From.Tiers(&seen, port.GetName())
	for _, tier := range all {
		for _, c := range tier.Clusters {
			c.Endpoints = slices.DeleteFunc(c.Endpoints, func(e catalog.Endpoint) bool { return !writable(e.Address) })
		}
	}
	if nearest := tiers.Nearest(all); nearest != nil {
		return nearest.CutOver(modelpb.EndpointState_ENDPOINT_STATE_READY)[0].Clusters
	}
	return nil
}

// serves reports whether a cluster serves a port under its number. The catalog also takes a port of the same name: clients of relays don't
// see numbers. Here they call them, and would reach something else.
func serves(s *catalog.Service, cluster string, port *modelpb.Port) bool {
	other := false
	for _, c := range s.Conflicts {
		if c.Cluster != cluster || c.Used.GetName() != port.GetName() {
			continue
		}
		if c.Declared.GetNumber() == port.GetNumber() && c.Declared.GetTransport() == port.GetTransport() {
			return true
		}
		other = true
	}
	return !other
}

// writable reports whether an address means the same to every pod. The API server refuses others in an EndpointSlice.
func writable(a netip.Addr) bool {
	return !a.IsUnspecified() && !a.IsLoopback() && !a.IsLinkLocalUnicast() && !a.IsMulticast()
}
