package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ApplicationPhase is the progress of the newest release.
//
// +enum
type ApplicationPhase string

// The values of ApplicationPhase.
const (
	// ApplicationChecking waits for the dry runs of the clusters. None has changed yet.
	ApplicationChecking ApplicationPhase = "Checking"
	// ApplicationRollingOut goes through the steps.
	ApplicationRollingOut ApplicationPhase = "RollingOut"
	// ApplicationPaused waits for an operator.
	ApplicationPaused ApplicationPhase = "Paused"
	// ApplicationRolledOut has passed all steps.
	ApplicationRolledOut ApplicationPhase = "RolledOut"
	// ApplicationRollingBack returns the clusters to the last good release.
	ApplicationRollingBack ApplicationPhase = "RollingBack"
	// ApplicationRolledBack has given the release up. It waits for a retry or a new release.
	ApplicationRolledBack ApplicationPhase = "RolledBack"
)

// ApplicationStatus has the decisions of the servers. "pentad app show" adds what the clusters report now.
type ApplicationStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the progress of the newest release.
	// +optional
	Phase ApplicationPhase `json:"phase,omitzero"`
	// message says what happened last, or what the application waits for.
	// +optional
	Message string `json:"message,omitempty"`
	// release is the newest release.
	// +optional
	Release ReleaseRef `json:"release,omitzero"`
	// lastGood is the release to which a rollback returns. It is the newest one after that has passed all steps.
	// +optional
	LastGood ReleaseRef `json:"lastGood,omitzero"`
	// previousGood is the good release before lastGood. A rollback of a release that has passed all steps returns to it.
	// +optional
	PreviousGood ReleaseRef `json:"previousGood,omitzero"`
	// releases is the highest number of a release so far.
	// +optional
	Releases int64 `json:"releases,omitempty"`
	// failure says why the newest release is Bad.
	// +optional
	Failure string `json:"failure,omitempty"`
	// rollout is set while a release is on its way.
	// +optional
	Rollout *RolloutState `json:"rollout,omitempty"`
	// clusters says what each cluster is told to run, sorted by cluster.
	// +optional
	// +listType=atomic
	Clusters []Assignment `json:"clusters,omitempty"`
	// volumes says where divided workloads have their volumes, also those of stopped replicas.
	// +optional
	// +listType=atomic
	Volumes []WorkloadVolumes `json:"volumes,omitempty"`
	// unconfirmed names the clusters that the application leaves only after "pentad app confirm". While the condition AllTrusted is False,
	// it names those that haven't reported their orders since a restore.
	// +optional
	// +listType=atomic
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// confirmed names the clusters for which an operator has confirmed that.
	// +optional
	// +listType=atomic
	Confirmed []string `json:"confirmed,omitempty"`
	// incarnation is the incarnation of the estate in which removals were last trusted. A restore begins a new one.
	// +optional
	Incarnation string `json:"incarnation,omitempty"`
	// approvals has the approvals so far, where the Estate asks for two.
	// +optional
	// +listType=atomic
	Approvals []Approval `json:"approvals,omitempty"`
	// conditions has Ready, and Reconciling and Stalled as kstatus defines them. After a restore it may have AllTrusted.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ReleaseRef names a Release of an application.
type ReleaseRef struct {
	// number is the Release's spec.number.
	// +optional
	Number int64 `json:"number,omitempty"`
	// digest is the Release's spec.digest.
	// +optional
	Digest string `json:"digest,omitempty"`
}

// RolloutState is the position of a rollout.
type RolloutState struct {
	// steps were fixed when the rollout began.
	// +optional
	// +listType=atomic
	Steps []PlannedStep `json:"steps,omitempty"`
	// step is the index of the present step.
	// +optional
	Step int32 `json:"step,omitempty"`
	// stage is the index in its traffic or partitions.
	// +optional
	Stage int32 `json:"stage,omitempty"`
	// activity is what the stage is doing.
	// +optional
	Activity string `json:"activity,omitempty"`
	// since is when that began.
	// +optional
	Since metav1.Time `json:"since,omitzero"`
	// approvedBy is who approved the present step.
	// +optional
	ApprovedBy string `json:"approvedBy,omitempty"`
	// paused says why the rollout waits for "pentad app resume".
	// +optional
	Paused string `json:"paused,omitempty"`
}

// PlannedStep is a step with its clusters.
type PlannedStep struct {
	RolloutStep `json:",inline"`
	// clusters are the clusters that it selected.
	// +optional
	// +listType=atomic
	Clusters []string `json:"clusters,omitempty"`
	// skipped are those that were silent when it passed.
	// +optional
	// +listType=atomic
	Skipped []string `json:"skipped,omitempty"`
}

// Assignment is what one cluster is told to do with an application.
type Assignment struct {
	// cluster is the name of the Cluster.
	Cluster string `json:"cluster"`
	// run is what the cluster runs. Absent: the agent changes nothing.
	// +optional
	Run *Variant `json:"run,omitempty"`
	// provisional says that run isn't a good release yet. Until it is, the agent deletes nothing that may hold data.
	// +optional
	Provisional bool `json:"provisional,omitempty"`
	// partition is the partition of the workloads that have one.
	// +optional
	Partition int32 `json:"partition,omitempty"`
	// canary runs beside run, as copies of its Deployments and changed ConfigMaps.
	// +optional
	Canary *Variant `json:"canary,omitempty"`
	// weight is the percentage of the cluster's calls that go to the canary.
	// +optional
	Weight int32 `json:"weight,omitempty"`
	// next is only tried, in a dry run.
	// +optional
	Next *Variant `json:"next,omitempty"`
	// pull makes the agent pull the images of next, or else of run.
	// +optional
	Pull bool `json:"pull,omitempty"`
	// query makes the agent run the queries of the checks.
	// +optional
	Query bool `json:"query,omitempty"`
	// remove takes the application out of the cluster, as spec.deletion says.
	// +optional
	Remove bool `json:"remove,omitempty"`
}

// Variant is a release as one cluster gets it.
type Variant struct {
	ReleaseRef `json:",inline"`
	// overrides has the indexes of the release's overrides that apply.
	// +optional
	// +listType=atomic
	Overrides []int32 `json:"overrides,omitempty"`
	// scales replace the declared replicas of these workloads.
	// +optional
	// +listType=atomic
	Scales []Scale `json:"scales,omitempty"`
	// site describes the cluster and its cells. Absent: the release doesn't depend on them.
	// +optional
	Site *Site `json:"site,omitempty"`
}

// Scale is the size of a workload.
type Scale struct {
	// workload is KIND.GROUP/NAMESPACE/NAME, such as Deployment.apps/shop/orders.
	Workload string `json:"workload"`
	// replicas is the number of replicas, or the minimum of the workload's HorizontalPodAutoscaler.
	Replicas int32 `json:"replicas"`
	// max is the maximum of that autoscaler, or 0 without one.
	// +optional
	Max int32 `json:"max,omitempty"`
	// lent is what the cluster ran before its center was drained. It gets these replicas back afterwards.
	// +optional
	Lent int32 `json:"lent,omitempty"`
	// full says that the cluster has no room for the share that a schedule gives it.
	// +optional
	Full bool `json:"full,omitempty"`
	// reserved is the lowest number of replicas during a move, for a workload whose autoscaler isn't part of the application.
	// +optional
	Reserved int32 `json:"reserved,omitempty"`
}

// The subresources of an Application to which operators post an ApplicationDecision.
const (
	// ApplicationApprove lets the step begin that waits for an approval.
	ApplicationApprove = "approve"
	// ApplicationPause stops the rollout where it is.
	ApplicationPause = "pause"
	// ApplicationResume ends a pause.
	ApplicationResume = "resume"
	// ApplicationRollback marks the newest release Bad, and returns to the good one before it.
	ApplicationRollback = "rollback"
	// ApplicationRetry rolls a Bad release out again.
	ApplicationRetry = "retry"
	// ApplicationConfirm lets waiting removals go on. A Removal has it too.
	ApplicationConfirm = "confirm"
)

// ApplicationDecision is the body of a POST to a subresource of an Application or a Removal.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ApplicationDecision struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// release is the number of the release that the operator has seen. If the newest is another one, the decision is refused.
	// +optional
	Release string `json:"release,omitempty"`
	// reason becomes a part of status.message.
	// +optional
	Reason string `json:"reason,omitempty"`
}
