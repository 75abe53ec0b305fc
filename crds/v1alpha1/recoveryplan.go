package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// RecoveryPlan says in advance how to leave a region or a center. Pentad checks it every minute. A Recovery runs a copy of it once.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RecoveryPlan struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec RecoveryPlanSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status RecoveryPlanStatus `json:"status,omitempty"`
}

// RecoveryPlanList is a list of RecoveryPlans.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RecoveryPlanList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []RecoveryPlan `json:"items"`
}

// RecoveryPlanSpec says which place to leave, and how.
type RecoveryPlanSpec struct {
	// evacuate is the region or the center that the plan leaves. It can't be changed.
	Evacuate Evacuation `json:"evacuate"`
	// objectives are what readiness and reports compare with. They never stop a run.
	// +optional
	Objectives Objectives `json:"objectives,omitzero"`
	// stages run in order. A failback reverses them.
	// +listType=atomic
	Stages []RecoveryStage `json:"stages"`
	// otherState lists up to 64 things that applications keep outside their stores, such as uploaded files. Pentad doesn't move them.
	// Readiness and reports say for each whether a hook covers it.
	// +optional
	// +listType=atomic
	OtherState []OtherState `json:"otherState,omitempty"`
	// failbackAfter is how long the place must be in contact without a break before a failback moves anything: 0s to 24h.
	// +optional
	// +default="2m30s"
	FailbackAfter *metav1.Duration `json:"failbackAfter,omitempty"`
	// drill runs the plan and its failback on a schedule. It needs a standing approval.
	// +optional
	Drill *RecoveryDrill `json:"drill,omitempty"`
	// trigger creates a Disaster when the place is silent. It needs a standing approval.
	// +optional
	Trigger *RecoveryTrigger `json:"trigger,omitempty"`
}

// Objectives are the limits that a recovery should keep.
type Objectives struct {
	// rto is the longest time without writes: 1ms to 24h.
	// +optional
	RTO *metav1.Duration `json:"rto,omitempty"`
	// rpo is the longest time span of lost writes: 0s to 24h.
	// +optional
	RPO *metav1.Duration `json:"rpo,omitempty"`
}

// RecoveryStage is a group of steps.
type RecoveryStage struct {
	// steps run in parallel.
	// +listType=atomic
	Steps []RecoveryStep `json:"steps"`
}

// RecoveryStep is one action. It has exactly one of scale, switchover, drain, shift, hook, approval and checks. stores may stand beside
// switchover, or instead of it.
type RecoveryStep struct {
	// name is a DNS label that is unique in the plan. Names that begin with "pentad-" are reserved.
	Name string `json:"name"`
	// modes limits the step to runs in these modes. Empty: all modes.
	// +optional
	// +listType=set
	Modes []SwitchoverMode `json:"modes,omitempty"`
	// timeout is when an attempt fails: 1s to 24h. Empty: 1h for an approval, and otherwise 10m.
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// onFailure is Hold or Continue. Empty: Hold. A switchover and an approval always hold.
	// +optional
	OnFailure FailurePolicy `json:"onFailure,omitempty"`
	// scale prepares the surviving centers for the load, and waits for their instances. A Disaster doesn't wait. A failback ends it.
	// +optional
	// +listType=atomic
	Scale []ScaleTarget `json:"scale,omitempty"`
	// switchover names the Unitizations that leave, with their stores. A failback returns them to the baseline.
	// +optional
	// +listType=set
	Switchover []string `json:"switchover,omitempty"`
	// stores names Stores that no unit uses. Each primary in the place moves to the first member in an open center outside.
	// +optional
	// +listType=set
	Stores []string `json:"stores,omitempty"`
	// drain drains the centers of the place. Services without units and Entries follow. A failback undrains them.
	// +optional
	Drain *DrainStep `json:"drain,omitempty"`
	// shift starts a TrafficShift among the surviving centers, and waits until it is in force. A failback ends it.
	// +optional
	Shift *ShiftStep `json:"shift,omitempty"`
	// hook names a webhook in the configuration of agents. An agent outside the place calls it at least once, also in a failback.
	// +optional
	Hook string `json:"hook,omitempty"`
	// approval waits for a person. In a failback it runs last.
	// +optional
	Approval *ApprovalStep `json:"approval,omitempty"`
	// checks waits until all of these checks are good. In a failback it runs last.
	// +optional
	// +listType=atomic
	Checks []ShiftCheck `json:"checks,omitempty"`
}

// FailurePolicy says what a run does after a step has failed.
//
// +enum
type FailurePolicy string

const (
	// FailureHold waits for an operator to retry or skip the step, or to abort the run.
	FailureHold FailurePolicy = "Hold"
	// FailureContinue goes on with the next stage.
	FailureContinue FailurePolicy = "Continue"
)

// ScaleTarget is a service with its peak, or an Application.
type ScaleTarget struct {
	// name is a service whose planned load autoscalers get. It needs a ServicePolicy with spec.capacity.
	// +optional
	Name string `json:"name,omitempty"`
	// peak is the load of that service that the surviving centers take together, in calls a second.
	// +optional
	Peak int64 `json:"peak,omitempty"`
	// application is an Application whose surviving clusters get the replicas that they need without the place.
	// +optional
	Application string `json:"application,omitempty"`
}

// DrainStep has no fields: write `drain: {}`.
type DrainStep struct{}

// ApprovalStep is a decision of a person.
type ApprovalStep struct {
	// message says what the person should confirm, in at most 1024 bytes.
	// +optional
	Message string `json:"message,omitempty"`
}

// ShiftStep has the fields of a TrafficShift that a plan can know in advance.
type ShiftStep struct {
	// services are the services whose load moves.
	// +listType=atomic
	Services []ShiftService `json:"services"`
	// weights has the percentage of the calls that each surviving Center gets.
	// +optional
	Weights map[string]int32 `json:"weights,omitempty"`
	// ramp says how fast the weights change. The step's timeout must leave time for it.
	// +optional
	Ramp Ramp `json:"ramp,omitzero"`
	// checks judge each change of the weights.
	// +optional
	// +listType=atomic
	Checks []ShiftCheck `json:"checks,omitempty"`
}

// RecoveryDrill says when a plan is practised.
type RecoveryDrill struct {
	// schedule has the five fields of cron, such as "0 3 * * 2". A drill that can't begin within 10 minutes is skipped.
	Schedule string `json:"schedule"`
	// timeZone is the zone of the schedule, such as Asia/Shanghai. Empty: UTC.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
	// stay is the time between the end of the run and its failback: 0s to 24h.
	// +optional
	// +default="30m0s"
	Stay *metav1.Duration `json:"stay,omitempty"`
	// checks must be good before a drill. During it, a bad check or a minute of unknown results starts the failback.
	// +optional
	// +listType=atomic
	Checks []ShiftCheck `json:"checks,omitempty"`
}

// RecoveryTrigger says when silence counts as a disaster.
type RecoveryTrigger struct {
	// silentFor is how long a majority of the voters must have had no contact with the place: 1m to 24h.
	// +optional
	// +default="2m0s"
	SilentFor *metav1.Duration `json:"silentFor,omitempty"`
	// action is Propose or Run.
	// +optional
	// +default="Propose"
	Action TriggerAction `json:"action,omitempty"`
}

// TriggerAction is what a trigger does.
//
// +enum
type TriggerAction string

const (
	// TriggerPropose creates a Disaster that waits for an approval.
	TriggerPropose TriggerAction = "Propose"
	// TriggerRun also approves the Disaster, if the plan was Ready and no acknowledged write can be lost.
	TriggerRun TriggerAction = "Run"
)

// RecoveryPlanStatus is the observed part of a RecoveryPlan.
type RecoveryPlanStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// planHash is the hash of the spec. A standing approval must contain it.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// approval is the standing approval for drills and the trigger. It counts only while its hash is planHash.
	// +optional
	Approval *Approval `json:"approval,omitempty"`
	// incarnation is the incarnation of the estate in which the approval was given. A restore begins a new one.
	// +optional
	Incarnation string `json:"incarnation,omitempty"`
	// nextDrill is when the next drill is due.
	// +optional
	NextDrill *metav1.Time `json:"nextDrill,omitempty"`
	// lastDrill is the newest drill, which may be running or skipped.
	// +optional
	LastDrill *DrillRecord `json:"lastDrill,omitempty"`
	// lastPassed is when the last drill that passed ended.
	// +optional
	LastPassed *metav1.Time `json:"lastPassed,omitempty"`
	// fired is set after the trigger has fired. It fires again only after a new approval.
	// +optional
	Fired *TriggerRecord `json:"fired,omitempty"`
	// message says what drills and the trigger did last, or what they wait for.
	// +optional
	Message string `json:"message,omitempty"`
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

// Approval says who approved which plan.
type Approval struct {
	// planHash is the hash that was approved. In an Application it identifies the release.
	PlanHash string `json:"planHash"`
	// step identifies the step of a Recovery or a rollout that was approved. Empty: the whole plan.
	// +optional
	Step string `json:"step,omitempty"`
	// action is set in status.approvals: approve, skip or retry. In an Application, unfreeze says that the generation in planHash may roll
	// out during a change freeze, while the operator's break-glass lasts.
	// +optional
	Action string `json:"action,omitempty"`
	// ignorePrecheck says that the operator accepts a red precheck.
	// +optional
	IgnorePrecheck bool `json:"ignorePrecheck,omitempty"`
	// waits says that no second person has agreed. Such an approval counts for 24 hours, and only for its planHash.
	// +optional
	Waits bool `json:"waits,omitempty"`
	// breakGlass is the operator's reason for breaking the glass, if this approval needed no second one because of that.
	// +optional
	BreakGlass string `json:"breakGlass,omitempty"`
	// by is the operator.
	By string `json:"by"`
	// at is the time of the approval.
	At metav1.MicroTime `json:"at"`
}

// DrillResult is the progress of a drill.
//
// +enum
type DrillResult string

const (
	// DrillRunning has not returned to the baseline yet.
	DrillRunning DrillResult = "Running"
	// DrillPassed has left the place and returned, with good checks.
	DrillPassed DrillResult = "Passed"
	// DrillFailed was stopped, or a step failed.
	DrillFailed DrillResult = "Failed"
	// DrillSkipped could not begin in time.
	DrillSkipped DrillResult = "Skipped"
)

// DrillRecord describes one drill.
type DrillRecord struct {
	// due is its time in the schedule.
	Due metav1.Time `json:"due"`
	// result is its progress.
	Result DrillResult `json:"result"`
	// recovery is the Recovery that leaves the place.
	// +optional
	Recovery string `json:"recovery,omitempty"`
	// failback is the Recovery that returns.
	// +optional
	Failback string `json:"failback,omitempty"`
	// stopped says why the failback began early.
	// +optional
	Stopped string `json:"stopped,omitempty"`
	// endedAt is when the drill got its final result.
	// +optional
	EndedAt *metav1.Time `json:"endedAt,omitempty"`
	// message explains the result.
	// +optional
	Message string `json:"message,omitempty"`
}

// TriggerRecord describes the firing of a trigger.
type TriggerRecord struct {
	// at is when it fired.
	At metav1.MicroTime `json:"at"`
	// lastSignOfLife is the last contact of any server with the place.
	// +optional
	LastSignOfLife *metav1.MicroTime `json:"lastSignOfLife,omitempty"`
	// recovery is the Disaster that it created.
	Recovery string `json:"recovery"`
	// action is what it did.
	Action TriggerAction `json:"action"`
	// message gives the evidence, and says why a trigger with the action Run only proposed.
	// +optional
	Message string `json:"message,omitempty"`
}
