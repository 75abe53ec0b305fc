package v1alpha1

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Limits of the lists in a Cluster's spec.
const (
	// MaxAllowed bounds each list of spec.allow.
	MaxAllowed = 1000
	// MaxClusterWorkloads bounds spec.workloads, and MaxWorkloadNames the names of one of them.
	MaxClusterWorkloads = 1000
	MaxWorkloadNames    = 32
	// MaxGateways bounds spec.gateways.
	MaxGateways = 16
)

// AllNamespaces in spec.allow.namespaces means every namespace.
const AllNamespaces = "*"

// ClusterExports selects Services of a Kubernetes cluster that are exported without a ServiceExport.
type ClusterExports struct {
	// namespaceSelector selects namespaces by their labels. All Services in them are exported. The label
	// kubernetes.io/metadata.name has a namespace's name. An empty selector selects every namespace.
	NamespaceSelector metav1.LabelSelector `json:"namespaceSelector"`
}

// ImportSpread says which endpoints of other clusters an imported Service has.
//
// +enum
type ImportSpread string

const (
	// SpreadNearest writes the nearest endpoints only: of the cluster's own center, else of its region, else of the others.
	SpreadNearest ImportSpread = "Nearest"
	// SpreadAll writes the endpoints of all clusters, as KEP-1645 describes it.
	SpreadAll ImportSpread = "All"
)

// ClusterImports says which services and endpoints the agent of a Kubernetes cluster writes into it: as ServiceImports for pods without a
// mesh, or as ServiceEntries for Istio.
type ClusterImports struct {
	// namespaceSelector selects the namespaces that get the objects, by their labels. Absent: every namespace that exists under the
	// same name in an exporting cluster.
	// +optional
	NamespaceSelector *metav1.LabelSelector `json:"namespaceSelector,omitempty"`
	// spread is Nearest (the default) or All. The objects have no order of preference, so with All calls go to all centers equally.
	// +optional
	// +default="Nearest"
	Spread ImportSpread `json:"spread,omitempty"`
}

// ClusterAllow limits what a cluster may publish. Servers and relays leave out everything else, and report it.
type ClusterAllow struct {
	// namespaces are the namespaces whose services the cluster may export. The namespace is the part after the last dot of a service's
	// name, such as shop in orders.shop. "*" means all namespaces.
	// +listType=set
	Namespaces []string `json:"namespaces"`
	// addresses are the ranges of addresses that the cluster's endpoints may have, such as 10.1.0.0/16. Loopback and link-local
	// addresses need a range within 127.0.0.0/8, 169.254.0.0/16, ::1/128 or fe80::/10.
	// +listType=set
	Addresses []string `json:"addresses"`
}

// ClusterWorkload gives pods of one ServiceAccount certificates with more rights than their own name has.
type ClusterWorkload struct {
	// namespace is the namespace of the ServiceAccount.
	Namespace string `json:"namespace"`
	// serviceAccount is the name of the ServiceAccount.
	ServiceAccount string `json:"serviceAccount"`
	// names are the names for which the pods may get certificates: cell/UNIT.CENTER or store/STORE.CENTER, with the cluster's own
	// center.
	// +optional
	// +listType=set
	Names []string `json:"names,omitempty"`
	// unitizations gives the pods the names of all cells that these Unitizations have in this cluster.
	// +optional
	// +listType=set
	Unitizations []string `json:"unitizations,omitempty"`
}

// ClusterGateway is an address at which clusters of other networks reach this one.
type ClusterGateway struct {
	// address is an IP address.
	Address string `json:"address"`
	// port is between 1 and 65535.
	Port int32 `json:"port"`
}

// ConditionPublishesAllowed is the type of a Cluster's condition that is False while the cluster publishes services or endpoints that
// spec.allow doesn't allow. They are not used. The condition exists from the first such record on.
const ConditionPublishesAllowed = "PublishesAllowed"

// Reasons of ConditionPublishesAllowed.
const (
	// ReasonNotAllowed: the message counts and names them.
	ReasonNotAllowed = "NotAllowed"
	// ReasonAllAllowed: there are none any more.
	ReasonAllAllowed = "AllAllowed"
)

// ConditionAddressesUnique is the type of a Cluster's condition that is False while its pod ranges overlap those of another cluster in its
// network. The condition exists from the first overlap on, and needs level 5.
const ConditionAddressesUnique = "AddressesUnique"

// Reasons of ConditionAddressesUnique.
const (
	// ReasonPodRangesOverlap: the message names the clusters and the ranges.
	ReasonPodRangesOverlap = "PodRangesOverlap"
	// ReasonNoOverlap: the ranges don't overlap any more.
	ReasonNoOverlap = "NoOverlap"
)

// ConditionReachedByAll is the type of a Cluster's condition that is False while clusters in other networks don't use its endpoints.
const ConditionReachedByAll = "ReachedByAll"

// Reasons of ConditionReachedByAll.
const (
	// ReasonOtherNetworks: the message names the clusters.
	ReasonOtherNetworks = "OtherNetworks"
	// ReasonReached: all clusters are in one network, or the cluster has gateways.
	ReasonReached = "Reached"
)

// validateMember validates the fields of a cluster's spec that are defined in this file.
func validateMember(spec *field.Path, c *ClusterSpec) field.ErrorList {
	var errs field.ErrorList
	if c.Type != ClusterKubernetes {
		for name, used := range map[string]bool{
			"exports": c.Exports != nil, "imports": c.Imports != nil, "serviceEntries": c.ServiceEntries != nil, "workloads": len(c.Workloads) > 0,
			"serviceAccounts": c.ServiceAccounts != nil,
		} {
			if used {
				errs = append(errs, field.Forbidden(spec.Child(name), "only a cluster with type: Kubernetes has it"))
			}
		}
		slices.SortFunc(errs, func(a, b *field.Error) int { return strings.Compare(a.Field, b.Field) })
	}
	if c.Exports != nil {
		errs = append(errs, validateSelector(spec.Child("exports", "namespaceSelector"), &c.Exports.NamespaceSelector)...)
	}
	errs = append(errs, validateImports(spec.Child("imports"), c.Imports)...)
	errs = append(errs, validateImports(spec.Child("serviceEntries"), c.ServiceEntries)...)
	errs = append(errs, validateAllow(spec.Child("allow"), c.Allow)...)
	errs = append(errs, validateWorkloads(spec.Child("workloads"), c.Workloads, c.Center)...)
	errs = append(errs, validateServiceAccounts(spec.Child("serviceAccounts"), c.ServiceAccounts)...)
	errs = append(errs, validateGatewayTLS(spec.Child("gatewayTLS"), c.GatewayTLS)...)
	if c.Network != "" {
		errs = append(errs, validateLabel(spec.Child("network"), c.Network, "office")...)
	}
	return append(errs, validateGateways(spec.Child("gateways"), c.Gateways)...)
}

func validateImports(path *field.Path, i *ClusterImports) field.ErrorList {
	if i == nil {
		return nil
	}
	errs := validateSelector(path.Child("namespaceSelector"), i.NamespaceSelector)
	return append(errs, validateEnum(path.Child("spread"), i.Spread, SpreadNearest, SpreadAll)...)
}

func validateSelector(path *field.Path, selector *metav1.LabelSelector) field.ErrorList {
	if selector == nil {
		return nil
	}
	return metav1validation.ValidateLabelSelector(selector, metav1validation.LabelSelectorValidationOptions{}, path)
}

func validateAllow(path *field.Path, a *ClusterAllow) field.ErrorList {
	if a == nil {
		return nil
	}
	var errs field.ErrorList
	namespaces, addresses := path.Child("namespaces"), path.Child("addresses")
	if n := len(a.Namespaces); n > MaxAllowed {
		return append(errs, field.TooMany(namespaces, n, MaxAllowed))
	}
	if n := len(a.Addresses); n > MaxAllowed {
		return append(errs, field.TooMany(addresses, n, MaxAllowed))
	}
	for i, namespace := range a.Namespaces {
		if namespace != AllNamespaces {
			errs = append(errs, validateLabel(namespaces.Index(i), namespace, "shop")...)
		}
		if slices.Contains(a.Namespaces[:i], namespace) {
			errs = append(errs, field.Duplicate(namespaces.Index(i), namespace))
		}
	}
	for i, text := range a.Addresses {
		prefix, err := netip.ParsePrefix(text)
		switch {
		case err != nil:
			errs = append(errs, field.Invalid(addresses.Index(i), text, "must be a range of addresses, as 10.1.0.0/16 or fd00:1::/48"))
		case prefix.Addr().Is4In6():
			errs = append(errs, field.Invalid(addresses.Index(i), text, "must be a range of IPv4 addresses in their own form, as 10.1.0.0/16"))
		case prefix.Masked() != prefix:
			errs = append(errs, field.Invalid(addresses.Index(i), text, fmt.Sprintf("must be spelled %s", prefix.Masked())))
		case slices.Contains(a.Addresses[:i], text):
			errs = append(errs, field.Duplicate(addresses.Index(i), text))
		}
	}
	return errs
}

func validateWorkloads(path *field.Path, workloads []ClusterWorkload, center string) field.ErrorList {
	if n := len(workloads); n > MaxClusterWorkloads {
		return field.ErrorList{field.TooMany(path, n, MaxClusterWorkloads)}
	}
	var errs field.ErrorList
	type account struct{ namespace, name string }
	seen := map[account]bool{}
	for i, w := range workloads {
		at := path.Index(i)
		errs = append(errs, validateLabel(at.Child("namespace"), w.Namespace, "shop")...)
		errs = append(errs, validateSubdomain(at.Child("serviceAccount"), w.ServiceAccount, "orders")...)
		if key := (account{w.Namespace, w.ServiceAccount}); seen[key] {
			errs = append(errs, field.Duplicate(at.Child("serviceAccount"), w.ServiceAccount))
		} else {
			seen[key] = true
		}
		names := at.Child("names")
		if len(w.Names) == 0 && len(w.Unitizations) == 0 {
			errs = append(errs, field.Required(names, "must name at least one cell or member of a store, as cell/a.hz-a, or set unitizations"))
		}
		validName := func(at *field.Path, name string) field.ErrorList { return validateSubdomain(at, name, "users") }
		errs = append(errs, validateItems(at.Child("unitizations"), w.Unitizations, MaxWorkloadNames, validName)...)
		if n := len(w.Names); n > MaxWorkloadNames {
			errs = append(errs, field.TooMany(names, n, MaxWorkloadNames))
			continue
		}
		for j, name := range w.Names {
			errs = append(errs, validateGrant(names.Index(j), name, center)...)
			if slices.Contains(w.Names[:j], name) {
				errs = append(errs, field.Duplicate(names.Index(j), name))
			}
		}
	}
	return errs
}

// validateGrant checks that a name belongs to a cell or to a member of a store in the cluster's own center.
func validateGrant(path *field.Path, name, center string) field.ErrorList {
	for _, role := range []string{"cell/", "store/"} {
		of, ours := strings.CutPrefix(name, role)
		of, here := strings.CutSuffix(of, "."+center)
		if ours && here && len(validation.IsDNS1123Label(of)) == 0 {
			return nil
		}
	}
	return field.ErrorList{field.Invalid(path, name,
		fmt.Sprintf("must be cell/UNIT.%s or store/STORE.%s: a cluster has the rights of its own center only", center, center))}
}

func validateGateways(path *field.Path, gateways []ClusterGateway) field.ErrorList {
	if n := len(gateways); n > MaxGateways {
		return field.ErrorList{field.TooMany(path, n, MaxGateways)}
	}
	var errs field.ErrorList
	for i, g := range gateways {
		at := path.Index(i)
		addr, err := netip.ParseAddr(g.Address)
		switch {
		case err != nil || addr.Zone() != "" || addr.IsUnspecified() || addr.IsMulticast():
			errs = append(errs, field.Invalid(at.Child("address"), g.Address, "must be the IP address of one machine, as 203.0.113.7"))
		case addr.Unmap().String() != g.Address:
			errs = append(errs, field.Invalid(at.Child("address"), g.Address, fmt.Sprintf("must be spelled %s", addr.Unmap())))
		}
		if g.Port < 1 || g.Port > 1<<16-1 {
			errs = append(errs, field.Invalid(at.Child("port"), g.Port, "must be between 1 and 65535"))
		}
		if slices.Contains(gateways[:i], g) {
			errs = append(errs, field.Duplicate(at, fmt.Sprintf("%s:%d", g.Address, g.Port)))
		}
	}
	return errs
}

// validateOwnGateways refuses the gateways of other clusters: callers choose a cluster by the address of its gateway.
func validateOwnGateways(path *field.Path, cluster *Cluster, lookup Lookup) (errs field.ErrorList) {
	for i, g := range cluster.Spec.Gateways {
		for other := range lookup.Clusters() {
			if other.Name != cluster.Name && slices.Contains(other.Spec.Gateways, g) {
				errs = append(errs, field.Invalid(path.Index(i), fmt.Sprintf("%s:%d", g.Address, g.Port),
					fmt.Sprintf("is a gateway of cluster %q: a gateway leads to one cluster, so run another at its own address or port", other.Name)))
			}
		}
	}
	return errs
}
