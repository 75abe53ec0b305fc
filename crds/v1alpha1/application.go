package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// KindApplication is the name of the kind Application.
const KindApplication = "Application"

// Application is a set of Kubernetes objects that Pentad places in clusters, scales, and rolls out step by step.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Application struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec ApplicationSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status ApplicationStatus `json:"status,omitempty"`
}

// ApplicationList is a list of Applications.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ApplicationList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Application `json:"items"`
}

// ApplicationSpec says what runs where. A change of resources or overrides makes a new Release.
type ApplicationSpec struct {
	// placement selects the clusters. Absent: the application runs nowhere.
	// +optional
	Placement *ClusterSelector `json:"placement,omitempty"`
	// perCell renders each workload once for each cell of a cluster, with the unit in its name, labels and environment. It needs a
	// placement by units. A workload with the annotation pentad.dev/inject is always rendered that way.
	// +optional
	PerCell bool `json:"perCell,omitempty"`
	// division makes the replicas of each workload a total for the estate. Absent: each cluster runs that many.
	// +optional
	Division *Division `json:"division,omitempty"`
	// overrides change resources for some clusters, in this order.
	// +optional
	// +listType=atomic
	Overrides []Override `json:"overrides,omitempty"`
	// rollout says how a new release reaches the clusters. Empty: all at once.
	// +optional
	Rollout Rollout `json:"rollout,omitzero"`
	// adopt says whether agents take over objects that exist already. Empty: Never.
	// +optional
	Adopt Adoption `json:"adopt,omitzero"`
	// deletion says what happens to the objects in a cluster that the application leaves. Empty: Delete.
	// +optional
	Deletion Deletion `json:"deletion,omitzero"`
	// resources are the Kubernetes objects. "pentad pack" writes them. A Secret must have no values, and means that it must exist.
	// +optional
	// +listType=atomic
	Resources []runtime.RawExtension `json:"resources,omitempty"`
}

// ClusterSelector selects Kubernetes clusters. All fields that are set must match, so the empty selector matches every cluster.
type ClusterSelector struct {
	// unitization selects the clusters of all its cells.
	// +optional
	Unitization string `json:"unitization,omitempty"`
	// units selects the clusters of the cells of these units.
	// +optional
	// +listType=atomic
	Units []string `json:"units,omitempty"`
	// cells selects the clusters of these cells, such as rz01.hz-a.
	// +optional
	// +listType=atomic
	Cells []string `json:"cells,omitempty"`
	// regions selects the clusters in these regions.
	// +optional
	// +listType=atomic
	Regions []string `json:"regions,omitempty"`
	// centers selects the clusters in these centers.
	// +optional
	// +listType=atomic
	Centers []string `json:"centers,omitempty"`
	// names selects Clusters by name.
	// +optional
	// +listType=atomic
	Names []string `json:"names,omitempty"`
	// clusters selects Clusters by label.
	// +optional
	Clusters *metav1.LabelSelector `json:"clusters,omitempty"`
}

// Division says how replicas are divided among clusters.
type Division struct {
	// shares gives each cluster the first entry that matches it, or no replicas. Empty: the weights are the shards that each cluster serves if
	// placement has units, and otherwise equal.
	// +optional
	// +listType=atomic
	Shares []ReplicaShare `json:"shares,omitempty"`
	// standby is what a standby cell runs in addition to the total: a percentage of what it would run if active, such as 20%, or a number of
	// replicas. Absent: 100%.
	// +optional
	Standby *intstr.IntOrString `json:"standby,omitempty"`
	// rebalance moves running replicas until the weights are met.
	// +optional
	Rebalance bool `json:"rebalance,omitempty"`
	// coverAfter is how long a cluster may be silent before the others run its replicas in addition. Absent: they never do.
	// +optional
	CoverAfter *metav1.Duration `json:"coverAfter,omitempty"`
	// schedule replaces shares at some times of each day.
	// +optional
	// +listType=atomic
	Schedule []ScheduledShares `json:"schedule,omitempty"`
	// timeZone is the zone of schedule, such as Asia/Shanghai.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
}

// ReplicaShare is the part of the replicas that each selected cluster gets.
type ReplicaShare struct {
	// in selects the clusters.
	In ClusterSelector `json:"in"`
	// target limits the entry to some workloads. Absent: it is for all.
	// +optional
	Target *ResourceSelector `json:"target,omitempty"`
	// weight is the cluster's weight. Absent: 1.
	// +optional
	Weight *int32 `json:"weight,omitempty"`
	// min is the number of replicas that the cluster gets first, while the total lasts.
	// +optional
	Min int32 `json:"min,omitempty"`
	// max is the highest number of replicas.
	// +optional
	Max *int32 `json:"max,omitempty"`
}

// ScheduledShares are the shares for a part of the day.
type ScheduledShares struct {
	// from is the local time at which they begin, such as "22:00".
	From string `json:"from"`
	// to is the local time at which they end. It may be on the next day.
	To string `json:"to"`
	// shares replaces division.shares.
	// +listType=atomic
	Shares []ReplicaShare `json:"shares"`
}

// Override changes resources for some clusters.
type Override struct {
	// in selects the clusters. For a workload that is rendered for each cell, unitization, units and cells select among those cells.
	In ClusterSelector `json:"in"`
	// target selects at least one of the resources.
	Target ResourceSelector `json:"target"`
	// patch is a JSON Patch (RFC 6902).
	// +listType=atomic
	Patch []PatchOperation `json:"patch"`
}

// ResourceSelector selects among the resources of an application. An empty field matches all.
type ResourceSelector struct {
	// group is the API group, such as apps.
	// +optional
	Group string `json:"group,omitempty"`
	// kind is the kind, such as Deployment.
	// +optional
	Kind string `json:"kind,omitempty"`
	// namespace is the object's namespace.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name is the object's name.
	// +optional
	Name string `json:"name,omitempty"`
}

// PatchOperation is one operation of a JSON Patch.
type PatchOperation struct {
	// op is add, remove, replace, move, copy or test.
	Op string `json:"op"`
	// path is a JSON Pointer, such as /spec/template/spec/priorityClassName.
	Path string `json:"path"`
	// from is the source of move and copy.
	// +optional
	From string `json:"from,omitempty"`
	// value is the operand of add, replace and test.
	// +optional
	Value *JSON `json:"value,omitempty"`
}

// Rollout says how a new release reaches the clusters.
type Rollout struct {
	// steps run one after another. A cluster belongs to the first that selects it. Clusters that no step selects come last.
	// +optional
	// +listType=atomic
	Steps []RolloutStep `json:"steps,omitempty"`
	// checks judge each step. If one is bad, all clusters return to the last good release. If one is unknown, the step waits. In a query,
	// $release, $track and $cluster are replaced.
	// +optional
	// +listType=atomic
	Checks []ShiftCheck `json:"checks,omitempty"`
	// deadline limits each wait of a step, except for soak and approval. Pods that aren't ready by then make the release Bad; missing evidence
	// pauses the rollout. Absent: 10m.
	// +optional
	Deadline *metav1.Duration `json:"deadline,omitempty"`
}

// RolloutStep gives a release to some clusters.
type RolloutStep struct {
	// in selects the clusters.
	In ClusterSelector `json:"in"`
	// traffic has rising percentages of each cluster's calls for the new release, which runs beside the old one. [0, 100] is blue-green.
	// +optional
	// +listType=atomic
	Traffic []int32 `json:"traffic,omitempty"`
	// partitions has falling partitions for StatefulSets and other workloads with that field. Partition 0 follows the last.
	// +optional
	// +listType=atomic
	Partitions []int32 `json:"partitions,omitempty"`
	// soak is how long the checks watch each percentage or partition, or else the step, after its pods are ready.
	// +optional
	Soak *metav1.Duration `json:"soak,omitempty"`
	// approval makes the step wait for "pentad app approve" before it changes anything.
	// +optional
	Approval bool `json:"approval,omitempty"`
}

// Adoption says whether agents take over objects that exist already.
//
// +enum
type Adoption string

// The values of Adoption.
const (
	// AdoptNever refuses such objects.
	AdoptNever Adoption = "Never"
	// AdoptIfSame takes over an object if that changes none of its values.
	AdoptIfSame Adoption = "IfSame"
	// AdoptAlways takes over an object, unless it belongs to another Application.
	AdoptAlways Adoption = "Always"
)

// Deletion says what happens to the objects in a cluster that an application leaves.
//
// +enum
type Deletion string

// The values of Deletion.
const (
	// DeletionDelete deletes them, except for Namespaces, CRDs and PersistentVolumeClaims.
	DeletionDelete Deletion = "Delete"
	// DeletionOrphan leaves them running.
	DeletionOrphan Deletion = "Orphan"
)

// WorkloadKind says where a custom kind of workload has its fields. Each path is a JSON Pointer.
type WorkloadKind struct {
	// group is the API group, such as apps.kruise.io.
	Group string `json:"group"`
	// kind is the kind, such as CloneSet.
	Kind string `json:"kind"`
	// replicas is the path of the number of replicas. Empty: /spec/replicas.
	// +optional
	Replicas string `json:"replicas,omitempty"`
	// readyReplicas is the path of the number of ready replicas. Empty: /status/readyReplicas.
	// +optional
	ReadyReplicas string `json:"readyReplicas,omitempty"`
	// partition is the path of the number of pods that keep the old template. Empty: the kind has none.
	// +optional
	Partition string `json:"partition,omitempty"`
}
