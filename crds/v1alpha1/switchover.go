package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Switchover moves the ownership of shards, with the primaries of their stores: for a drill, after a disaster, or back to the
// baseline. Its spec can't be changed. Pentad makes a plan when the Switchover is created. It begins when an operator approves the
// plan.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Switchover struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec SwitchoverSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status SwitchoverStatus `json:"status,omitempty"`
}

// SwitchoverMode says whether a switchover can rely on the old side.
//
// +enum
type SwitchoverMode string

const (
	// SwitchoverPlanned is for an old side that works. It waits until the old side has acknowledged the freeze and drained.
	SwitchoverPlanned SwitchoverMode = "Planned"
	// SwitchoverDisaster is for an old side that may be dead. If a process can't be reached, it waits for the end of that process's
	// permits instead of an acknowledgement.
	SwitchoverDisaster SwitchoverMode = "Disaster"
	// SwitchoverDrill does the same as Planned, with another name for reports. It moves the writers. To move nothing, use
	// SwitchoverSpec.DryRun.
	SwitchoverDrill SwitchoverMode = "Drill"
)

// SwitchoverSpec says what moves. Exactly one of evacuate, moves and returnToBaseline must be set, or none if stores is.
type SwitchoverSpec struct {
	// mode is Planned, Disaster or Drill. Planned waits for the old side. Disaster waits only until the permits of unreachable
	// processes have ended. Drill moves the writers as Planned does.
	Mode SwitchoverMode `json:"mode"`
	// dryRun makes a plan, but moves nothing: the switchover can't be approved. "pentad switchover explain" shows each step, what
	// would delay it, and how long it is expected to take.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
	// evacuate moves everything out of a region or a center.
	// +optional
	Evacuate *Evacuation `json:"evacuate,omitempty"`
	// moves are single moves of shards.
	// +optional
	// +listType=atomic
	Moves []Move `json:"moves,omitempty"`
	// returnToBaseline moves everything back to the baseline, which the specs of Unitizations and Stores declare.
	// +optional
	ReturnToBaseline bool `json:"returnToBaseline,omitempty"`
	// unitizations limits evacuate or returnToBaseline to these Unitizations and their stores. Empty: all.
	// +optional
	// +listType=set
	Unitizations []string `json:"unitizations,omitempty"`
	// stores moves the primaries of stores, which need no Unitization. The shards of units that use such a store are frozen meanwhile, and
	// keep their cells unless another field moves them.
	// +optional
	// +listType=map
	// +listMapKey=store
	Stores []StoreTarget `json:"stores,omitempty"`
	// deadline is a time, such as 2026-01-31T12:00:00Z. If the switchover is not committed by then, it rolls back by itself. After the
	// deadline it can't be approved. Empty: an hour after the creation.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// oldPrimaries is what an operator confirms about primaries that can't be reached. Only for mode Disaster.
	// +optional
	// +listType=map
	// +listMapKey=store
	OldPrimaries []OldPrimary `json:"oldPrimaries,omitempty"`
	// withoutStandby names Synchronous stores that have too few members left to acknowledge a commit. Their primaries, new or old, open
	// without waiting for a standby. Such a store is degraded until its standbys have caught up. Only for mode Disaster.
	// +optional
	// +listType=set
	WithoutStandby []string `json:"withoutStandby,omitempty"`
	// acceptDataLoss allows a Disaster that may lose acknowledged writes: of a store that is Asynchronous or degraded, or that has more than
	// two members and is in withoutStandby.
	// +optional
	AcceptDataLoss bool `json:"acceptDataLoss,omitempty"`
	// supersedes names a committed switchover that can't finish. This switchover takes over its shards and stores. Only for mode
	// Disaster.
	// +optional
	Supersedes string `json:"supersedes,omitempty"`
}

// StoreTarget says where the primary of a store moves.
type StoreTarget struct {
	// store is the name of the Store.
	Store string `json:"store"`
	// toPrimary is the center of the store's primary afterwards.
	ToPrimary string `json:"toPrimary"`
}

// Evacuation says which place everything leaves. Exactly one field must be set.
type Evacuation struct {
	// region is a region, with all its centers.
	// +optional
	Region string `json:"region,omitempty"`
	// center is a single center.
	// +optional
	Center string `json:"center,omitempty"`
}

// Move moves shards of one unit.
type Move struct {
	// unitization is the name of the Unitization.
	Unitization string `json:"unitization"`
	// unit owns the shards now.
	Unit string `json:"unit"`
	// shards are the shards that move. Empty: all shards of the unit.
	// +optional
	// +listType=atomic
	Shards []ShardRange `json:"shards,omitempty"`
	// toUnit owns the shards afterwards. Empty: the same unit. Both units must have the same stores.
	// +optional
	ToUnit string `json:"toUnit,omitempty"`
	// toCenters are the centers of the cells that are active afterwards.
	// +listType=set
	ToCenters []string `json:"toCenters"`
	// toPrimary is the center of the primaries of all the unit's stores afterwards. Empty: each primary stays, or
	// moves to one of toCenters if it must move.
	// +optional
	ToPrimary string `json:"toPrimary,omitempty"`
}

// OldPrimaryFact is what an operator confirms about a primary.
//
// +enum
type OldPrimaryFact string

const (
	// OldPrimaryPoweredOff confirms that the machine is off, and stays off.
	OldPrimaryPoweredOff OldPrimaryFact = "PoweredOff"
	// OldPrimaryBreakGlass goes on although the state of the primary is unknown. The status of the Store then says that two writers
	// were possible.
	OldPrimaryBreakGlass OldPrimaryFact = "BreakGlass"
)

// OldPrimary is what an operator confirms about the old primary of a store.
type OldPrimary struct {
	// store is the name of the Store.
	Store string `json:"store"`
	// fact is PoweredOff (the machine is off, and stays off) or BreakGlass (its state is unknown, and two writers are possible).
	Fact OldPrimaryFact `json:"fact"`
}

// SwitchoverPhase is the progress of a switchover.
//
// +enum
type SwitchoverPhase string

// The phases, in order. A switchover ends as Done, Aborted or Superseded.
const (
	// PhasePlanned waits for the approval of status.planHash.
	PhasePlanned SwitchoverPhase = "Planned"
	// PhaseApproved holds the locks, and waits for the cells of the target.
	PhaseApproved SwitchoverPhase = "Approved"
	// PhaseFrozen has made the shards read-only, and waits until the old cells have drained.
	PhaseFrozen SwitchoverPhase = "Frozen"
	// PhaseFencing closes the old primaries.
	PhaseFencing SwitchoverPhase = "Fencing"
	// PhaseCatchingUp waits until the new primaries have all writes.
	PhaseCatchingUp SwitchoverPhase = "CatchingUp"
	// PhaseCaughtUp is ready to commit.
	PhaseCaughtUp SwitchoverPhase = "CaughtUp"
	// PhaseCommitted has changed the owner, and promotes the new primaries. From here on, the switchover can't be rolled back.
	PhaseCommitted SwitchoverPhase = "Committed"
	// PhasePromoted has new primaries that are ready, but still closed.
	PhasePromoted SwitchoverPhase = "Promoted"
	// PhaseOpened accepts writes again.
	PhaseOpened SwitchoverPhase = "Opened"
	// PhaseDone is the end. The message names relays that have not followed, and cells without a ready instance.
	PhaseDone SwitchoverPhase = "Done"
	// PhaseAborted is the end of a switchover that was rolled back to the old owner. Its stores may still be opening.
	PhaseAborted SwitchoverPhase = "Aborted"
	// PhaseSuperseded is the end of a switchover that another one has taken over.
	PhaseSuperseded SwitchoverPhase = "Superseded"
)

// SwitchoverStatus is the observed part of a Switchover.
type SwitchoverStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the progress of the switchover.
	// +optional
	Phase SwitchoverPhase `json:"phase,omitempty"`
	// planHash is the hash of the plan. An approval must contain it.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// plan lists the shards that move.
	// +optional
	// +listType=atomic
	Plan []PlannedMove `json:"plan,omitempty"`
	// storePlan lists the stores whose primaries move or close.
	// +optional
	// +listType=atomic
	StorePlan []PlannedStore `json:"storePlan,omitempty"`
	// approvedBy is the operator who approved the plan.
	// +optional
	ApprovedBy string `json:"approvedBy,omitempty"`
	// freezeEpoch is the epoch of the freeze. Decimal.
	// +optional
	FreezeEpoch string `json:"freezeEpoch,omitempty"`
	// commitEpoch is the epoch of the commit. Decimal.
	// +optional
	CommitEpoch string `json:"commitEpoch,omitempty"`
	// waitedOut says that the old side did not acknowledge everything, so the switchover waited for the end of its permits.
	// +optional
	WaitedOut bool `json:"waitedOut,omitempty"`
	// estimatedDataLoss describes which writes may be lost after a Disaster with an asynchronous store. It is an estimate until the
	// old side is back.
	// +optional
	EstimatedDataLoss string `json:"estimatedDataLoss,omitempty"`
	// measured says for each store how long it took no writes, and what it lost, according to its keepers or webhooks.
	// +optional
	// +listType=map
	// +listMapKey=store
	Measured []MeasuredStore `json:"measured,omitempty"`
	// reconnect is how long gRPC callers could still fail when a planned switchover ended. Instances in its new cells had been down, and
	// such callers pause between their attempts to connect.
	// +optional
	Reconnect *metav1.Duration `json:"reconnect,omitempty"`
	// message says what the switchover waits for, or why it ended.
	// +optional
	Message string `json:"message,omitempty"`
	// history has the beginning of each phase, by the clock of the server that proposed it.
	// +optional
	// +listType=atomic
	History []PhaseTime `json:"history,omitempty"`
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

// MeasuredStore is what a switchover cost one store.
type MeasuredStore struct {
	// store is the name of the Store.
	Store string `json:"store"`
	// withoutWrites is the time between the last commit before the switchover and the first one after it (RTO). It compares the clocks of two
	// machines, and includes any time in which nobody tried to write.
	// +optional
	WithoutWrites *metav1.Duration `json:"withoutWrites,omitempty"`
	// lost is what the old primary had committed, and the new one doesn't have (RPO). While it is empty, the loss is unknown.
	// +optional
	Lost *LostWrites `json:"lost,omitempty"`
	// estimate stands in for lost after a Disaster with an Asynchronous store, until the old primary is back.
	// +optional
	Estimate *LossEstimate `json:"estimate,omitempty"`
	// by is Webhook if the store's own webhooks have reported the figures. It is empty if keepers have measured them.
	// +optional
	By string `json:"by,omitempty"`
}

// MeasuredByWebhook is the value of MeasuredStore.By for a store with the driver webhook.
const MeasuredByWebhook = "Webhook"

// LossEstimate is the last lag that the target reported before a Disaster. Writes after that report may be lost too.
type LossEstimate struct {
	// lag is the age of the oldest write that the target lacked.
	Lag metav1.Duration `json:"lag"`
	// bytes is the size of the writes that it lacked, in the database's log.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
}

// LostWrites are transactions that only the old primary had. In a Synchronous store that was not degraded, none of them was acknowledged.
type LostWrites struct {
	// transactions is their number.
	Transactions int64 `json:"transactions"`
	// bytes is their size in the database's log.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
	// span is the time that the lost writes cover (RPO). It is empty if nothing was lost, or if the log doesn't show the times.
	// +optional
	Span metav1.Duration `json:"span,omitzero"`
	// uncounted says why the loss is unknown. The numbers are then only a lower bound, and 0 doesn't mean that nothing was lost.
	// +optional
	Uncounted string `json:"uncounted,omitempty"`
}

// PhaseTime is the beginning of a phase.
type PhaseTime struct {
	// phase is the phase.
	Phase SwitchoverPhase `json:"phase"`
	// time is when the phase began.
	Time metav1.MicroTime `json:"time"`
}

// PlannedMove is a range of shards, with its owner before and after the switchover.
type PlannedMove struct {
	// unitization is the name of the Unitization.
	Unitization string `json:"unitization"`
	ShardRange  `json:",inline"`
	// unit is the owner before the switchover.
	Unit string `json:"unit"`
	// cells are the cells that are active before the switchover.
	// +listType=atomic
	Cells []string `json:"cells"`
	// toUnit is the owner after the switchover.
	ToUnit string `json:"toUnit"`
	// toCells are the cells that are active after the switchover.
	// +listType=atomic
	ToCells []string `json:"toCells"`
}

// PlannedStore is a store, with its primary before and after the switchover.
type PlannedStore struct {
	// store is the name of the Store.
	Store string `json:"store"`
	// primary is the center of the primary before the switchover.
	Primary string `json:"primary"`
	// toPrimary is the center of the primary after the switchover. If it is the same, the store only closes and opens again.
	ToPrimary string `json:"toPrimary"`
	// mayFallBehind says that this Disaster may lose the store's last writes, while other stores of the same unit keep
	// later ones. The stores are then left at different moments.
	// +optional
	MayFallBehind bool `json:"mayFallBehind,omitempty"`
}

// SwitchoverApproval is the body of a POST to the subresource approve.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SwitchoverApproval struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// planHash is the status.planHash of the plan that the operator has seen.
	PlanHash string `json:"planHash"`
	// ignorePrecheck approves the plan although a check of one of its stores or target cells is red.
	// +optional
	IgnorePrecheck bool `json:"ignorePrecheck,omitempty"`
}

// SwitchoverAbort is the body of a POST to the subresource abort.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SwitchoverAbort struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// reason becomes a part of status.message.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// SwitchoverList is a list of Switchovers.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SwitchoverList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Switchover `json:"items"`
}
