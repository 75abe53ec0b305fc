package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TrafficShift moves load between centers for a while, by weights and by moving shards, and takes everything back at its end. Its spec
// can't be changed. It runs once, after an operator has approved its plan.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type TrafficShift struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec TrafficShiftSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status TrafficShiftStatus `json:"status,omitempty"`
}

// TrafficShiftSpec says what moves, and when.
type TrafficShiftSpec struct {
	// timeZone is the zone of start and end, such as Asia/Shanghai. It is needed for times without an offset.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
	// start is when autoscalers learn the planned load and the ramp begins, such as 2027-11-10T20:00. It is stored with its offset, as
	// 2027-11-10T20:00:00+08:00. Empty: at the approval. A shift that can't begin within 10 minutes after its start is dropped.
	// +optional
	Start string `json:"start,omitempty"`
	// end is when everything goes back. It has the same form as start.
	End string `json:"end"`
	// services are the services whose load moves. Each needs a ServicePolicy with spec.capacity.
	// +listType=map
	// +listMapKey=name
	Services []ShiftService `json:"services"`
	// weights has the percentage of the calls that each Center gets after the ramp. Each is at least 1, and their sum is 100. A center that
	// has calls and is not listed keeps 1 %. For a service with units, weights choose only among the active cells of a unit.
	// +optional
	Weights map[string]int32 `json:"weights,omitempty"`
	// ramp says how fast the weights change.
	// +optional
	Ramp Ramp `json:"ramp,omitzero"`
	// moves are moves of shards, as in a Switchover. They are done before the ramp, and undone at the end. The primary of a store stays,
	// unless toPrimary names another member, or the Store's spec.elasticMember.
	// +optional
	// +listType=atomic
	Moves []Move `json:"moves,omitempty"`
	// checks judge each step. If one is bad, all weights go back. If one is unknown, the ramp waits.
	// +optional
	// +listType=atomic
	Checks []ShiftCheck `json:"checks,omitempty"`
}

// ShiftService is a service whose load moves.
type ShiftService struct {
	// name is the name of the service in the estate.
	Name string `json:"name"`
	// peak is the highest load that is expected until the end, in calls a second from all callers.
	Peak int64 `json:"peak"`
	// mix says which percentage of the calls has each importance. The sum is 100. Pentad needs it to decide what to drop when all centers
	// together have too little room. Empty: all calls have the importance of the service's policy.
	// +optional
	// +listType=map
	// +listMapKey=importance
	Mix []ImportancePercent `json:"mix,omitempty"`
	// protect is the last importance that Pentad never drops for lack of room: 0 to 4. With 4 it drops nothing, and with 0 any call.
	// +optional
	// +default=1
	Protect *int32 `json:"protect,omitempty"`
	// drop lists calls that are dropped from the start to the end, whatever the load is.
	// +optional
	// +listType=map
	// +listMapKey=importance
	Drop []ImportancePercent `json:"drop,omitempty"`
}

// ImportancePercent is a percentage for calls of one importance.
type ImportancePercent struct {
	// importance is 1 to 4. 1 is the most important.
	Importance int32 `json:"importance"`
	// percent is 1 to 100.
	Percent int32 `json:"percent"`
}

// Ramp says how fast weights change.
type Ramp struct {
	// stepPercent is how much of all calls one step may move: 1 to 100.
	// +optional
	// +default=5
	StepPercent int32 `json:"stepPercent,omitempty"`
	// hold is how long the checks watch each step, from the time at which all relays have it. A duration from 1s to 1h.
	// +optional
	// +default="5m0s"
	Hold *metav1.Duration `json:"hold,omitempty"`
}

// ShiftCheck judges the centers that gained load. Exactly one of maxErrorPercent, maxMeanLatency and query must be set.
type ShiftCheck struct {
	// maxErrorPercent is the highest percentage of failed calls in the load reports of data planes, such as 1 or "0.5".
	// +optional
	MaxErrorPercent *Decimal `json:"maxErrorPercent,omitempty"`
	// maxMeanLatency is the highest mean time until a response begins, from 1ms to 1h, such as 250ms. Only Envoys measure it.
	// +optional
	MaxMeanLatency *metav1.Duration `json:"maxMeanLatency,omitempty"`
	// query is an expression in PromQL with one number as its result. Agents send it to the Prometheus of their center.
	// +optional
	Query string `json:"query,omitempty"`
	// min is the lowest good result of the query.
	// +optional
	Min *Decimal `json:"min,omitempty"`
	// max is the highest good result of the query.
	// +optional
	Max *Decimal `json:"max,omitempty"`
}

// ShiftPhase is the progress of a shift.
//
// +enum
type ShiftPhase string

// The phases, in order. A shift ends as Done or Missed.
const (
	// ShiftPlanned waits for the approval of status.planHash.
	ShiftPlanned ShiftPhase = "Planned"
	// ShiftScheduled is approved, and waits for its start.
	ShiftScheduled ShiftPhase = "Scheduled"
	// ShiftPreparing has told autoscalers the planned load. It waits for instances, and moves the shards.
	ShiftPreparing ShiftPhase = "Preparing"
	// ShiftRamping changes the weights step by step.
	ShiftRamping ShiftPhase = "Ramping"
	// ShiftInForce has reached its weights. The checks go on.
	ShiftInForce ShiftPhase = "InForce"
	// ShiftRolledBack has taken the weights back, as far as there is room. It waits for an operator, or for its end.
	ShiftRolledBack ShiftPhase = "RolledBack"
	// ShiftReturning takes weights and shards back, because the end has come.
	ShiftReturning ShiftPhase = "Returning"
	// ShiftDone has ended, and has no effect any more.
	ShiftDone ShiftPhase = "Done"
	// ShiftMissed has ended without moving anything, because it could not begin in time.
	ShiftMissed ShiftPhase = "Missed"
)

// Ended reports whether a shift in this phase has ended.
func (p ShiftPhase) Ended() bool { return p == ShiftDone || p == ShiftMissed }

// Running reports whether a shift in this phase has begun and has not ended. Only a running shift steers calls.
func (p ShiftPhase) Running() bool {
	return p != "" && p != ShiftPlanned && p != ShiftScheduled && !p.Ended()
}

// TrafficShiftStatus is the observed part of a TrafficShift.
type TrafficShiftStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// planHash is the hash of the spec and of the shards and primaries that move. An approval must contain it.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// plan lists the shards that move out. The same shards move back.
	// +optional
	// +listType=atomic
	Plan []PlannedMove `json:"plan,omitempty"`
	// storePlan lists the stores whose primaries move out and back with the shards.
	// +optional
	// +listType=atomic
	StorePlan []PlannedStore `json:"storePlan,omitempty"`
	// approvedBy is the operator who approved the plan.
	// +optional
	ApprovedBy string `json:"approvedBy,omitempty"`
	// approvedAt is the time of the approval.
	// +optional
	ApprovedAt *metav1.Time `json:"approvedAt,omitempty"`
	// extension has the end and the peaks that a later approval has put in force.
	// +optional
	Extension *ShiftExtension `json:"extension,omitempty"`
	// proposal is an extension that waits for its approval.
	// +optional
	Proposal *ShiftExtension `json:"proposal,omitempty"`
	// triesQueries says that agents run the queries of spec.checks although the shift hasn't begun.
	// +optional
	TriesQueries bool `json:"triesQueries,omitempty"`
	// sequence counts the changes of the state.
	// +optional
	Sequence   int64 `json:"sequence,omitempty"`
	ShiftState `json:",inline"`
	// history has the last 100 changes, by the clock of the server that proposed each.
	// +optional
	// +listType=atomic
	History []ShiftEvent `json:"history,omitempty"`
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

// ShiftState is the part of the status that each step replaces.
type ShiftState struct {
	// phase is the progress of the shift.
	// +optional
	Phase ShiftPhase `json:"phase,omitempty"`
	// message says what the shift did last, or what it waits for. "pentad shift explain" shows the present reason.
	// +optional
	Message string `json:"message,omitempty"`
	// step counts the changes of weights and drops.
	// +optional
	Step int32 `json:"step,omitempty"`
	// services has the weights and drops in force, and the planned load.
	// +optional
	// +listType=map
	// +listMapKey=name
	Services []ShiftedService `json:"services,omitempty"`
	// shards says how far the moves of shards are.
	// +optional
	Shards ShiftedShards `json:"shards,omitzero"`
	// joined lists the Stores whose elastic members the shift has made full members, and has not retired.
	// +optional
	// +listType=set
	Joined []string `json:"joined,omitempty"`
	// forced says that an operator has ended the shift by force. It then waits for nothing, and moves no shards.
	// +optional
	Forced bool `json:"forced,omitempty"`
}

// WholeShare is the share that stands for all calls. So the unit of a share is 0.01 %.
const WholeShare = 10000

// ShiftedService is what a shift does to a service now.
type ShiftedService struct {
	// name is the name of the service. It is in spec.services, or one of those calls it.
	Name string `json:"name"`
	// before has the share of each center before the first step, in 0.01 %.
	// +optional
	Before map[string]int32 `json:"before,omitempty"`
	// shares has the share of each center that the table aims at, in 0.01 %. It is empty while there is no table.
	// +optional
	Shares map[string]int32 `json:"shares,omitempty"`
	// table says where the callers of each center send their calls. Empty: the service's policy decides.
	// +optional
	// +listType=map
	// +listMapKey=from
	Table []ShiftRow `json:"table,omitempty"`
	// dropped lists the calls that data planes drop.
	// +optional
	// +listType=map
	// +listMapKey=importance
	Dropped []DroppedShare `json:"dropped,omitempty"`
	// planned is the load that autoscalers prepare for.
	// +optional
	// +listType=map
	// +listMapKey=center
	Planned []PlannedLoad `json:"planned,omitempty"`
}

// ShiftRow says where the callers of one center send their calls.
type ShiftRow struct {
	// from is the center of the callers. The row for * applies to all centers without a row.
	From string `json:"from"`
	// to has the share of their calls that each center gets, in 0.01 %.
	To map[string]int32 `json:"to"`
}

// OtherCenters is ShiftRow.From of the row for callers whose center has no row.
const OtherCenters = "*"

// DroppedShare is the share of the calls of one importance that data planes drop.
type DroppedShare struct {
	// importance is 1 to 4.
	Importance int32 `json:"importance"`
	// share is in 0.01 %.
	Share int32 `json:"share"`
}

// PlannedLoad is the load that a center's autoscalers prepare for.
type PlannedLoad struct {
	// center is the name of the Center.
	Center string `json:"center"`
	// callsPerSecond is the center's highest load at the peak in any step, plus 10 %.
	CallsPerSecond int64 `json:"callsPerSecond"`
	// clusters is how many clusters of the center export the service, at least 1. Each prepares for an equal part.
	Clusters int32 `json:"clusters"`
}

// ShiftedShards says how far the moves of a shift are.
type ShiftedShards struct {
	// switchover is the Switchover that the shift waits for.
	// +optional
	Switchover string `json:"switchover,omitempty"`
	// started counts the Switchovers that the shift has started.
	// +optional
	Started int32 `json:"started,omitempty"`
	// failed counts those that failed in a row.
	// +optional
	Failed int32 `json:"failed,omitempty"`
	// moved is set while the shards are moved out. It is a hash of the ownership of their units right after the move. If that ownership is
	// different at the end, an operator must move the shards back.
	// +optional
	Moved string `json:"moved,omitempty"`
}

// ShiftEvent is one change of a shift.
type ShiftEvent struct {
	// time is when the change was proposed.
	Time metav1.MicroTime `json:"time"`
	// phase is the phase after the change.
	Phase ShiftPhase `json:"phase"`
	// message says what changed, and why.
	Message string `json:"message"`
}

// ShiftDecision is the body of a POST to the subresources approve, rollback, resume and end.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ShiftDecision struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// planHash is the status.planHash, or the status.proposal.planHash, of the plan that the operator has seen. Only approve needs it.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// reason becomes a part of status.message.
	// +optional
	Reason string `json:"reason,omitempty"`
	// force is for rollback and end. It removes the weights at once, even if the old centers lack room or their load is unknown. With end,
	// the shards and the primaries of stores stay where they are.
	// +optional
	Force bool `json:"force,omitempty"`
}

// TrafficShiftList is a list of TrafficShifts.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type TrafficShiftList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TrafficShift `json:"items"`
}
