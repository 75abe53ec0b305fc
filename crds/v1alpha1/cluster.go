package v1alpha1

import (
	"fmt"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ClusterType is the type of a cluster.
//
// +enum
type ClusterType string

const (
	// ClusterVM is a group of VMs.
	ClusterVM ClusterType = "VM"
	// ClusterKubernetes is a Kubernetes cluster.
	ClusterKubernetes ClusterType = "Kubernetes"
)

// Cluster is a group of workloads in one center that share registries, an agent and relays. If a cluster is not declared, its feeds
// are kept, but its endpoints are not used.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Cluster struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec ClusterSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status ClusterStatus `json:"status,omitempty"`
}

// ClusterSpec is the declared part of a Cluster.
type ClusterSpec struct {
	// center is the name of the cluster's Center, which must have the role Full. It can't be changed.
	Center string `json:"center"`
	// type is VM or Kubernetes.
	// +optional
	// +default="VM"
	Type ClusterType `json:"type,omitempty"`
	// onSilence says what happens to the cluster's endpoints while its agent is silent.
	// +optional
	OnSilence *OnSilence `json:"onSilence,omitempty"`
	// exports selects Services that are exported without a ServiceExport. Absent: only Services with a ServiceExport are exported.
	// +optional
	Exports *ClusterExports `json:"exports,omitempty"`
	// imports makes the agent write services of other clusters into this one. Absent: it writes none.
	// +optional
	Imports *ClusterImports `json:"imports,omitempty"`
	// serviceEntries makes the agent write the services of the estate as Istio's ServiceEntries. Absent: it writes none.
	// +optional
	ServiceEntries *ClusterImports `json:"serviceEntries,omitempty"`
	// allow limits what the cluster may publish. Absent: it may publish everything.
	// +optional
	Allow *ClusterAllow `json:"allow,omitempty"`
	// workloads gives pods of some ServiceAccounts certificates for cells and for members of stores.
	// +optional
	// +listType=atomic
	Workloads []ClusterWorkload `json:"workloads,omitempty"`
	// network is the name of the cluster's network. Clusters of one network reach each other's endpoints directly, others only
	// through spec.gateways. Clusters without a name are in one network.
	// +optional
	Network string `json:"network,omitempty"`
	// gateways are the addresses at which clusters of other networks reach this one. Absent: they don't reach it.
	// +optional
	// +listType=atomic
	Gateways []ClusterGateway `json:"gateways,omitempty"`
	// gatewayTLS asks for mutual TLS at spec.gateways. Absent: the gateways use no TLS.
	// +optional
	GatewayTLS *ClusterGatewayTLS `json:"gatewayTLS,omitempty"`
	// serviceAccounts lets the agent and the relays get their certificates with ServiceAccount tokens. Absent: they need join tokens.
	// +optional
	ServiceAccounts *ClusterServiceAccounts `json:"serviceAccounts,omitempty"`
}

// ClusterStatus is the observed part of a Cluster.
type ClusterStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// region is the region of the cluster's center.
	// +optional
	Region string `json:"region,omitempty"`
	// conditions has Ready. It also has Connected after the cluster's agent was first heard, SourcesRead after the agent first
	// failed to read a source, Expired after the cluster's endpoints were first withdrawn, PublishesAllowed after the cluster first
	// published something that spec.allow doesn't allow, and ReachedByAll after there were clusters in other networks.
	// It has AddressesUnique after its pod ranges first overlapped those of another cluster, and Served after its relays first had a problem.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ClusterList is a list of Clusters.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ClusterList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Cluster `json:"items"`
}

// clusterKind describes the kind Cluster.
var clusterKind = &description[*Cluster, ClusterSpec, ClusterStatus]{
	Names:   Names{Kind: KindCluster, Plural: "clusters", Singular: "cluster"},
	Level:   1,
	New:     func() *Cluster { return &Cluster{} },
	NewList: func() runtime.Object { return &ClusterList{} },
	Parts:   func(c *Cluster) (*ClusterSpec, *ClusterStatus) { return &c.Spec, &c.Status },
	Common:  func(s *ClusterStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultCluster,
	Validate:           ValidateCluster,
	ValidateUpdate:     ValidateClusterUpdate,
	ValidateReferences: validateClusterReferences,
	ValidateDelete:     validateClusterDelete,

	Status: clusterStatus,
	ValidateStatus: func(got, want *ClusterStatus) field.ErrorList {
		if got.Region == want.Region {
			return nil
		}
		return field.ErrorList{field.Invalid(field.NewPath("status", "region"), got.Region,
			"must be "+strconv.Quote(want.Region)+", the region of spec.center: status is written by Pentad alone")}
	},
	Ready: clusterReady,
	Reported: []string{
		ConditionConnected, ConditionServed, ConditionSourcesRead, ConditionPortsAgree, ConditionPublishesAllowed, ConditionReachedByAll, ConditionAddressesUnique,
		ConditionGatewaysSecured,
	},

	Scope: func(s *Scope, c *Cluster, _ Lookup) { s.add(KeyCluster, c.Name) },

	Feed: toAgentsAndRelays,

	Columns: []column[*Cluster]{
		{"Center", "The center that the cluster is in.", func(c *Cluster) any { return c.Spec.Center }},
		{"Region", "The region of that center.", func(c *Cluster) any { return c.Status.Region }},
		{"Type", "What the cluster is made of.", func(c *Cluster) any { return string(c.Spec.Type) }},
		{"Liveness", "Live while a server hears its agent. Else silent, and later expired, when its endpoints are withdrawn.", func(c *Cluster) any {
			return liveness(c.Status.Conditions)
		}},
	},
	Wide: []column[*Cluster]{
		{"Expired", "Whether its endpoints are withdrawn because no server hears it.", func(c *Cluster) any {
			return conditionOf(c.Status.Conditions, ConditionExpired)
		}},
		{"Keep For", "How long its endpoints are kept while no server hears it.", func(c *Cluster) any {
			keep, ok := c.Spec.KeepFor()
			if !ok {
				return KeepForNever
			}
			return keep.String()
		}},
	},
	Selectors: func(c *Cluster) fields.Set {
		return fields.Set{
			"spec.center": c.Spec.Center, "spec.type": string(c.Spec.Type), "status.region": c.Status.Region,
		}
	},
}

// DefaultCluster sets the default type, VM, and the default spread of imports. It doesn't set onSilence.
func DefaultCluster(cluster *Cluster) {
	if cluster.Spec.Type == "" {
		cluster.Spec.Type = ClusterVM
	}
	for _, imports := range []*ClusterImports{cluster.Spec.Imports, cluster.Spec.ServiceEntries} {
		if imports != nil && imports.Spread == "" {
			imports.Spread = SpreadNearest
		}
	}
}

// ValidateCluster validates a Cluster. Its name must be a DNS-1123 label, because it is a part of the names of feeds and
// identities.
func ValidateCluster(cluster *Cluster) field.ErrorList {
	errs := validateMeta(cluster, apivalidation.NameIsDNSLabel)
	spec := field.NewPath("spec")
	errs = append(errs, validateLabel(spec.Child("center"), cluster.Spec.Center, "hz-a")...)
	errs = append(errs, validateOnSilence(spec.Child("onSilence"), cluster.Spec.OnSilence)...)
	errs = append(errs, validateEnum(spec.Child("type"), cluster.Spec.Type, ClusterVM, ClusterKubernetes)...)
	return append(errs, validateMember(spec, &cluster.Spec)...)
}

// ValidateClusterUpdate checks that the center stays the same.
func ValidateClusterUpdate(cluster, old *Cluster) field.ErrorList {
	return immutable(field.NewPath("spec", "center"), cluster.Spec.Center, old.Spec.Center, "a cluster does not move")
}

func validateClusterReferences(cluster, old *Cluster, lookup Lookup) field.ErrorList {
	errs := validateFullCenter(field.NewPath("spec", "center"), cluster.Spec.Center, "a cluster", lookup)
	errs = append(errs, validateOwnGateways(field.NewPath("spec", "gateways"), cluster, lookup)...)
	errs = append(errs, validateOwnGatewayIdentity(field.NewPath("spec", "gatewayTLS", "identity"), cluster, lookup)...)
	if old != nil {
		errs = append(errs, validateClusterLabels(field.NewPath("metadata", "labels"), labels.FormatLabels(cluster.Labels),
			old, cluster, lookup)...)
	}
	return errs
}

func validateClusterDelete(cluster *Cluster, lookup Lookup) field.ErrorList {
	var errs field.ErrorList
	for store := range lookup.Stores() {
		if i := memberIn(store, cluster.Name); i >= 0 {
			errs = append(errs, inUse(cluster, "store %q has %s in this cluster: change the store first",
				store.Name, store.Spec.memberPath(i))...)
			break
		}
	}
	for registry := range RegistriesOf(lookup) {
		if registry.Spec.ImportsInto(cluster.Name) || registry.Spec.ExportsFrom(cluster.Name) {
			errs = append(errs, inUse(cluster, "registry %q names this cluster: change or delete the registry first", registry.Name)...)
			break
		}
	}
	return append(errs, validateClusterLabels(field.NewPath("metadata", "name"), cluster.Name, cluster, nil, lookup)...)
}

func memberIn(store *Store, cluster string) int {
	for i, member := range store.Spec.AllMembers() {
		if member.Cluster == cluster {
			return i
		}
	}
	return -1
}

func clusterStatus(cluster *Cluster, lookup Lookup) ClusterStatus {
	status := ClusterStatus{ObservedGeneration: cluster.Generation}
	if center, ok := lookup.Center(cluster.Spec.Center); ok {
		status.Region = center.Spec.Region
	}
	if expiry, ok := lookup.Expiry(cluster.Name); ok {
		status.Conditions = []metav1.Condition{expiry.condition()}
	}
	return status
}

// ConditionConnected is the type of a Cluster's condition that is True while a server hears the cluster's agent. It is updated
// after a change has lasted for some seconds, and at most once a minute. `pentad status` shows the current state.
const ConditionConnected = "Connected"

// Reasons of ConditionConnected.
const (
	// ReasonHeard: a server hears the agent.
	ReasonHeard = "Heard"
	// ReasonSilent: no server hears the agent.
	ReasonSilent = "Silent"
)

// ConditionSourcesRead is the type of a Cluster's condition that is False while its agent can't read a source, such as a registry
// file with a mistake. The last good content of the source stays in force. The condition exists after the first such failure.
const ConditionSourcesRead = "SourcesRead"

// Reasons of ConditionSourcesRead.
const (
	// ReasonSourceFailed: the message names the sources and what is wrong.
	ReasonSourceFailed = "SourceFailed"
	// ReasonAllRead: the agent reads all sources again.
	ReasonAllRead = "AllRead"
)

// ConditionPortsAgree is the type of a Cluster's condition that is False while this cluster and others export a service with ports
// that contradict each other, such as one number with two names. The oldest export decides. The condition exists after the first
// such conflict.
const ConditionPortsAgree = "PortsAgree"

// Reasons of ConditionPortsAgree.
const (
	// ReasonPortConflict: the message names the services and ports.
	ReasonPortConflict = "PortConflict"
	// ReasonNoConflict: there is no conflict any more.
	ReasonNoConflict = "NoConflict"
)

// liveness returns what the leader last reported about a cluster, in the words of `pentad status`.
func liveness(conditions []metav1.Condition) string {
	switch {
	case meta.IsStatusConditionTrue(conditions, ConditionExpired):
		return "expired"
	case meta.IsStatusConditionTrue(conditions, ConditionConnected):
		return "live"
	}
	return "silent"
}

// DeclareClusterCommand returns the command with which an operator can declare a cluster whose agent runs already.
func DeclareClusterCommand(name, center string) string {
	return fmt.Sprintf(`echo '{"apiVersion": "%s", "kind": "%s", "metadata": {"name": "%s"}, "spec": {"center": "%s"}}' | kubectl apply -f -`,
		GroupVersion, KindCluster, name, center)
}

// clusterReady reports whether callers use the endpoints of the cluster like those of other clusters.
func clusterReady(cluster *Cluster) readiness {
	connected := meta.FindStatusCondition(cluster.Status.Conditions, ConditionConnected)
	switch {
	case meta.IsStatusConditionTrue(cluster.Status.Conditions, ConditionExpired):
		return notReady("Expired", "its endpoints are withdrawn until its agent is heard of again")
	case connected == nil && cluster.Spec.Type == ClusterKubernetes:
		return notReady("NeverHeard", "no server has heard of its agent yet: in that cluster, `kubectl -n pentad-system describe pods` shows why")
	case connected == nil:
		return notReady("NeverHeard", "no server has heard of its agent yet: start `pentad agent` for this cluster")
	case connected.Status != metav1.ConditionTrue:
		return notReady(connected.Reason, connected.Message)
	case meta.IsStatusConditionFalse(cluster.Status.Conditions, ConditionSourcesRead):
		return notReady(ReasonSourceFailed, "its endpoints stay as they were last read: see the condition SourcesRead")
	case meta.IsStatusConditionFalse(cluster.Status.Conditions, ConditionAddressesUnique):
		return notReady(ReasonPodRangesOverlap, "some callers can't use its endpoints: see the condition AddressesUnique")
	}
	return ready("Heard", "its agent is heard of, and its endpoints are in the catalog")
}
