package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Recovery runs a copy of a RecoveryPlan once. Its spec can't be changed. It begins when an operator approves status.planHash.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Recovery struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec RecoverySpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status RecoveryStatus `json:"status,omitempty"`
}

// RecoveryList is a list of Recoveries.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RecoveryList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Recovery `json:"items"`
}

// RecoverySpec says which plan runs, and what the operator knows on the day.
type RecoverySpec struct {
	// plan is the name of the RecoveryPlan.
	Plan string `json:"plan"`
	// mode is Planned, Disaster or Drill, as in a Switchover. A Disaster supersedes a running Recovery.
	Mode SwitchoverMode `json:"mode"`
	// failback reverses the stages, and returns to the baseline. Not for mode Disaster.
	// +optional
	Failback bool `json:"failback,omitempty"`
	// oldPrimaries is what an operator confirms about primaries that can't be reached. Only for mode Disaster.
	// +optional
	// +listType=map
	// +listMapKey=store
	OldPrimaries []OldPrimary `json:"oldPrimaries,omitempty"`
	// withoutStandby names Synchronous stores that open without waiting for a standby. Only for mode Disaster.
	// +optional
	// +listType=set
	WithoutStandby []string `json:"withoutStandby,omitempty"`
	// acceptDataLoss allows a Disaster that may lose acknowledged writes.
	// +optional
	AcceptDataLoss bool `json:"acceptDataLoss,omitempty"`
	// reason says why the run was started, in at most 1024 bytes.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// RecoveryPhase is the progress of a Recovery.
//
// +enum
type RecoveryPhase string

const (
	// RecoveryPlanned waits for the first approval of status.planHash.
	RecoveryPlanned RecoveryPhase = "Planned"
	// RecoveryRunning carries out its steps.
	RecoveryRunning RecoveryPhase = "Running"
	// RecoveryHeld waits for a person: a step has failed or asks for an approval, or the moves have changed.
	RecoveryHeld RecoveryPhase = "Held"
	// RecoveryDone has passed all stages. The message names steps that failed or were skipped.
	RecoveryDone RecoveryPhase = "Done"
	// RecoveryAborted was ended by an operator, or by a restore. What it has committed stays.
	RecoveryAborted RecoveryPhase = "Aborted"
	// RecoverySuperseded was ended by another Recovery.
	RecoverySuperseded RecoveryPhase = "Superseded"
)

// RecoveryStatus is the whole state of a run, so any leader can continue it.
type RecoveryStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the progress of the run.
	// +optional
	Phase RecoveryPhase `json:"phase,omitempty"`
	// message says what the run waits for and what to do, or how it ended.
	// +optional
	Message string `json:"message,omitempty"`
	// planHash is the hash of the spec, the steps and their moves. An approval must contain it. It changes if the moves change.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// approval is the last approval. Steps begin only while its hash is planHash.
	// +optional
	Approval *Approval `json:"approval,omitempty"`
	// incarnation is the incarnation of the estate in which the run was planned. A restore begins a new one, and ends the run.
	// +optional
	Incarnation string `json:"incarnation,omitempty"`
	// evacuate is copied from the plan.
	// +optional
	Evacuate Evacuation `json:"evacuate,omitzero"`
	// centers are the centers of that place.
	// +optional
	// +listType=set
	Centers []string `json:"centers,omitempty"`
	// objectives are copied from the plan.
	// +optional
	Objectives Objectives `json:"objectives,omitzero"`
	// otherState is copied from the plan.
	// +optional
	// +listType=atomic
	OtherState []OtherState `json:"otherState,omitempty"`
	// failbackAfter is copied from the plan.
	// +optional
	FailbackAfter metav1.Duration `json:"failbackAfter,omitzero"`
	// steps are the steps of this run, in the order of their stages.
	// +optional
	// +listType=atomic
	Steps []StepStatus `json:"steps,omitempty"`
	// notes says what the approval does besides the steps, and what the steps leave behind.
	// +optional
	// +listType=atomic
	Notes []string `json:"notes,omitempty"`
	// startedAt is the time of the first approval.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// endedAt is when the run ended.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// decisions has the first decision of an operator, and the last 99.
	// +optional
	// +listType=atomic
	Decisions []DecisionRecord `json:"decisions,omitempty"`
	// owners has the owners of all shards of the steps' Unitizations at the first approval.
	// +optional
	// +listType=atomic
	Owners []ShardOwner `json:"owners,omitempty"`
	// switchovers has a copy of each Switchover that the run has started. It stays when the Switchover is deleted.
	// +optional
	// +listType=atomic
	Switchovers []SwitchoverRecord `json:"switchovers,omitempty"`
	// figures has the measured RTO and RPO. They may arrive after the end.
	// +optional
	Figures RecoveryFigures `json:"figures,omitzero"`
	// approvals has the approvals so far, where the Estate asks for two.
	// +optional
	// +listType=atomic
	Approvals []Approval `json:"approvals,omitempty"`
	// conditions has Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// StepStatus is a step of a run, with its plan and its progress.
type StepStatus struct {
	RecoveryStep `json:",inline"`
	// stage counts from 1, in the order of this run.
	Stage int32 `json:"stage"`
	// supersedes is a committed Switchover that this step takes over.
	// +optional
	Supersedes string `json:"supersedes,omitempty"`
	// plan lists the shards that the step moves.
	// +optional
	// +listType=atomic
	Plan []PlannedMove `json:"plan,omitempty"`
	// storePlan lists the stores whose primaries it moves or closes.
	// +optional
	// +listType=atomic
	StorePlan []PlannedStore `json:"storePlan,omitempty"`
	// problem says why the step has no plan. It fails unless that changes.
	// +optional
	Problem   string `json:"problem,omitempty"`
	StepState `json:",inline"`
}

// StepPhase is the progress of a step.
//
// +enum
type StepPhase string

const (
	// StepPending has not begun.
	StepPending StepPhase = "Pending"
	// StepRunning has begun.
	StepRunning StepPhase = "Running"
	// StepDone has succeeded.
	StepDone StepPhase = "Done"
	// StepFailed has failed, has timed out, or was running when the run ended.
	StepFailed StepPhase = "Failed"
	// StepSkipped was skipped by an operator.
	StepSkipped StepPhase = "Skipped"
)

// StepState is the progress of a step.
type StepState struct {
	// phase is the progress of the last attempt.
	// +optional
	Phase StepPhase `json:"phase,omitempty"`
	// message says what the step waits for, or how it ended.
	// +optional
	Message string `json:"message,omitempty"`
	// attempt counts how often the step has begun.
	// +optional
	Attempt int32 `json:"attempt,omitempty"`
	// startedAt is when the last attempt began.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// endedAt is when it ended.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// object is the Switchover or the TrafficShift of the last attempt.
	// +optional
	Object string `json:"object,omitempty"`
	// cluster is the cluster whose agent calls the hook.
	// +optional
	Cluster string `json:"cluster,omitempty"`
	// inForce says that a scale or a shift has begun, and that no failback has ended it. It outlasts the run.
	// +optional
	InForce bool `json:"inForce,omitempty"`
	// services has the planned load that a scale step publishes.
	// +optional
	// +listType=atomic
	Services []ShiftedService `json:"services,omitempty"`
}

// DecisionRecord is a decision of an operator about a run.
type DecisionRecord struct {
	// at is its time.
	At metav1.MicroTime `json:"at"`
	// by is the operator.
	By string `json:"by"`
	// action is approve, retry, skip or abort.
	Action string `json:"action"`
	// step is the step that it was about.
	// +optional
	Step string `json:"step,omitempty"`
	// planHash is the hash that was approved.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// ignorePrecheck says that the operator has accepted red checks.
	// +optional
	IgnorePrecheck bool `json:"ignorePrecheck,omitempty"`
	// reason is the operator's reason.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// ShardOwner is a range of shards with its owner.
type ShardOwner struct {
	// unitization is the name of the Unitization.
	Unitization string `json:"unitization"`
	ShardRange  `json:",inline"`
	// unit owns the shards.
	Unit string `json:"unit"`
	// cells take their writes.
	// +listType=atomic
	Cells []string `json:"cells"`
}

// SwitchoverRecord is a copy of a Switchover's status. Its shards took no writes from the phase Frozen until Opened or Aborted.
type SwitchoverRecord struct {
	// name is the name of the Switchover.
	Name string `json:"name"`
	// step is the step that started it.
	Step             string `json:"step"`
	SwitchoverStatus `json:",inline"`
}

// RecoveryFigures are the measurements of a run.
type RecoveryFigures struct {
	// lastSignOfLife is the last contact with the place before a Disaster. It is empty if that is unknown.
	// +optional
	LastSignOfLife *metav1.MicroTime `json:"lastSignOfLife,omitempty"`
	// openedAt is when the last shards and stores took writes again.
	// +optional
	OpenedAt *metav1.MicroTime `json:"openedAt,omitempty"`
	// entriesMovedAt is when the last Entry's answer without the place was written. It is empty if no Entry has an address there.
	// +optional
	EntriesMovedAt *metav1.MicroTime `json:"entriesMovedAt,omitempty"`
	// rto of a Disaster runs from lastSignOfLife until openedAt and entriesMovedAt. Otherwise it is the longest time that a store took no
	// writes.
	// +optional
	RTO Figure `json:"rto,omitzero"`
	// rpo is the longest time span of the writes that a store has lost.
	// +optional
	RPO Figure `json:"rpo,omitzero"`
}

// Figure is a measurement, compared with its objective.
type Figure struct {
	// value is empty unless everything was measured.
	// +optional
	Value *metav1.Duration `json:"value,omitempty"`
	// verdict compares the measurement with the objective.
	// +optional
	Verdict Verdict `json:"verdict,omitempty"`
	// message says how the value was measured, or why it is unknown.
	// +optional
	Message string `json:"message,omitempty"`
}

// Verdict says whether an objective was met.
//
// +enum
type Verdict string

const (
	// VerdictMet was measured, and is within the objective.
	VerdictMet Verdict = "Met"
	// VerdictMissed exceeds the objective.
	VerdictMissed Verdict = "Missed"
	// VerdictUnknown lacks a measurement. An estimate doesn't count.
	VerdictUnknown Verdict = "Unknown"
	// VerdictNoObjective was measured, but the plan has no objective.
	VerdictNoObjective Verdict = "NoObjective"
)

// RecoveryDecision is the body of a POST to the subresources of a Recovery or a RecoveryPlan.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RecoveryDecision struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// planHash is the status.planHash that the operator has seen. Only approve needs it.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// step is the step to retry or to skip, or the approval step to approve.
	// +optional
	Step string `json:"step,omitempty"`
	// ignorePrecheck begins Switchovers although a check of their stores or target cells is red: all with approve, or one with retry.
	// +optional
	IgnorePrecheck bool `json:"ignorePrecheck,omitempty"`
	// reason is kept in the status. retry, skip and abort need it.
	// +optional
	Reason string `json:"reason,omitempty"`
}
