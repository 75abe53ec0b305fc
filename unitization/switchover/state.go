package switchover

import "time"

// State contains everything that decides which processes may write. It is a value: what it points to never changes, because Apply
// copies what an event changes.
type State struct {
	// Epoch is the last epoch that was used. It grows by one with each change of any map, and never decreases.
	Epoch uint64
	// Maps contains the ownership maps by Unitization.
	Maps map[string]*Map
	// Stores contains the stores by name. Each store is fenced as a whole.
	Stores map[string]*Store
	// Sessions contains the relays and agents that pass permits on, by id. A session stays until its last permit has certainly
	// ended.
	Sessions map[string]*Session
	// Switchovers contains all declared switchovers, running or ended, by name.
	Switchovers map[string]*Switchover
	// Restored is set after a restore from an older state, until everything is reconciled.
	Restored *Restored `json:",omitempty"`
}

// Map is the ownership map of one Unitization.
type Map struct {
	Shards int
	// Epoch is the epoch of the map's last change.
	Epoch uint64
	// Ranges are sorted, don't overlap and contain every shard. Neighbours differ in more than their shards.
	Ranges []Range
	// Wanted lists the cells that switchovers are about to move shards into, sorted.
	Wanted []string
	// Permit is T, the time for which a permit is valid.
	Permit time.Duration
	// PermitBefore is the longest earlier T, if it was longer than Permit. A leader that did not see the change must wait for it,
	// too (rule 5).
	PermitBefore time.Duration `json:",omitempty"`
	// Keep says that guards continue to admit writes when their permits end.
	Keep bool
}

// Range is a range of shards with its owner.
type Range struct {
	// From and To are the first and the last shard.
	From, To int
	Unit     string
	// Cells lists the cells that take writes by name (<unit>.<center>), sorted.
	Cells  []string
	Frozen bool
	// Since is the epoch in which Unit, Cells or Frozen last changed, or the unit got a store with a higher token.
	Since uint64
	// Left lists the cells that took writes until the freeze in epoch Since, which must acknowledge it. It is empty unless the
	// range is frozen and not yet committed.
	Left []string
	// Lock is the name of the switchover that moves the range, or empty.
	Lock string
}

// Store is the state of one store, which is fenced as a whole.
type Store struct {
	// Members lists the centers of the members, sorted.
	Members []string
	// Synchronous says that each acknowledged write is on a majority of the members.
	Synchronous bool
	// HoldsPermit says that the primary must close by itself when its permit ends. PermitCloses says whether it does.
	HoldsPermit bool
	// Elects says that the members elect their own leader, and that a fence is a write of the store itself. So a fence that a majority
	// has stored closes every member, also one that is out of reach (rule 17).
	Elects bool `json:",omitempty"`
	// Maintenance lists the members that are in maintenance, sorted.
	Maintenance []string `json:",omitempty"`
	// Primary is the member that takes writes. While the store is closed, it is the last one that did.
	Primary string
	// Accepting says whether the primary may get a permit.
	Accepting bool
	// Fenced says that there is evidence that no member takes writes, and that none will before the next Open or Unfence. A
	// switchover that supersedes another one relies on it.
	Fenced bool
	// Token is the highest token in an order.
	Token uint64
	// Order is the order that the store's agents must carry out. It is nil before the first switchover.
	Order *Order
	// Lock is the name of the switchover that moves the store, or empty.
	Lock string
	// TwoWritersPossible is the last switchover that used BreakGlass for this store.
	TwoWritersPossible string
	// Restored says that any member may be the primary, because the state was restored from a backup and the store has not been
	// opened since.
	Restored bool `json:",omitempty"`
	// Degraded says why a synchronous store may have acknowledged writes that no majority has. It is empty while the guarantee holds.
	Degraded string `json:",omitempty"`
	// WithoutStandby says that the primary of a degraded store is ordered to wait for no standby.
	WithoutStandby bool `json:",omitempty"`
	// Proof is the token of an order to open whose report ends the degradation, or 0.
	Proof uint64 `json:",omitempty"`
	// Adoption records what was observed at the members. It is nil below level 6, where the declaration counts instead.
	Adoption *Adoption `json:",omitempty"`
}

// Action is what an Order tells members to do.
type Action int

// The actions, in the order of a switchover. Unfence ends one that was rolled back.
const (
	Fence Action = iota + 1
	CatchUp
	Promote
	Open
	Unfence
)

// Order is an order to the members of a store. It exists only after the entry that decides it is committed (rule 13).
type Order struct {
	Action Action
	// Member is the center whose member acts. If it is empty, all members act.
	Member string
	Token  uint64
	// Switchover and UID identify the switchover that gave the order. Step grows with each order of a switchover.
	Switchover string
	UID        string
	Step       int
	// Position is the position that CatchUp must reach.
	Position Position
}

// Position says how far a member's data reaches. Positions are ordered by Epoch, then by Index.
type Position struct{ Epoch, Index uint64 }

// Holder is the kind of process that a session belongs to.
type Holder int

// The kinds of holders.
const (
	Relay Holder = iota + 1
	Agent
)

// Session is the registered session of a relay or an agent.
type Session struct {
	ID      string
	Holder  Holder
	Name    string
	Cluster string
	Center  string
	// Closed sessions get no more permits. They are removed when their last permit has ended.
	Closed bool
}

// Mode says whether the old side of a switchover must take part.
type Mode int

// The modes.
const (
	Planned Mode = iota + 1
	Disaster
)

// Phase is the progress of a switchover.
type Phase int

// The phases in order, as in v1alpha1.SwitchoverPhase.
const (
	PhasePlanned Phase = iota + 1
	PhaseApproved
	PhaseFrozen
	PhaseFencing
	PhaseCatchingUp
	PhaseCaughtUp
	PhaseCommitted
	PhasePromoted
	PhaseOpened
	PhaseDone
	PhaseAborted
	PhaseSuperseded
)

// Switchover is the state of one switchover.
type Switchover struct {
	Name, UID string
	Mode      Mode
	Phase     Phase
	Plan      Plan
	// Hash is the hash of the plan.
	Hash     string
	Approver string
	// Facts maps stores to what an operator confirmed of their old primary.
	Facts map[string]Fact
	// Supersedes is the switchover that this one replaces.
	Supersedes string
	// Freeze and Commit are the epochs of the freeze and of the commit. They are 0 before.
	Freeze, Commit uint64
	// Acked contains the concerned sessions that have acknowledged the freeze.
	Acked map[string]bool
	// WaitedOut says that every permit from before the freeze has ended.
	WaitedOut bool
	// NoReturn says that the switchover can't be rolled back: it is past its commit, or it replaced one that was, or it moves what
	// was restored.
	NoReturn bool
	// Step is the number of the last order.
	Step int
	// Reports contains the members' reports on the order in force, by store and member.
	Reports map[string]map[string]Report
	// Message says why the switchover ended, or what operators should know about it.
	Message string
}

// Fact is what an operator confirms of an old primary.
type Fact int

// The facts.
const (
	PoweredOff Fact = iota + 1
	BreakGlass
)

// Report is a member's report on an order.
type Report struct {
	Step     int
	Token    uint64
	Position Position
	// Primary says whether the member was the primary before the fence, as far as its agent knows, and Before is the token that it
	// had then. Only reports to a restored state have them.
	Primary bool   `json:",omitempty"`
	Before  uint64 `json:",omitempty"`
}

// Plan lists what a switchover moves. Equal plans have equal hashes.
type Plan struct {
	// Moves are sorted by unitization and first shard.
	Moves []Move
	// Stores lists every store that the switchover closes, sorted by name.
	Stores []StoreMove
	// Terms describes what the operator of a Disaster has accepted and confirmed. It is empty in other modes, and in plans made below level 5.
	Terms string `json:",omitempty"`
}

// Move is a range with its old and its new owner.
type Move struct {
	Unitization    string
	From, To       int
	Unit, ToUnit   string
	Cells, ToCells []string // sorted
	Store          string   // the unit's store, which need not be in Plan.Stores
	// AdditionalStores are the unit's other stores, sorted. They need not be in Plan.Stores either.
	AdditionalStores []string `json:",omitempty"`
}

// StoreMove is a store with its old and its new primary, which may be the same.
type StoreMove struct {
	Store           string
	Primary, Target string
	// WithoutStandby says that the target opens without waiting for a standby.
	WithoutStandby bool `json:",omitempty"`
	// MayFallBehind says that the store may lose its last writes, while other stores of the same unit keep later ones.
	MayFallBehind bool `json:",omitempty"`
}

// Problem is a reason for a refusal: the wrong field of the object, its value, and the rule.
type Problem struct {
	// Field is a path, such as spec.evacuate.region or status.phase.
	Field string
	Value any
	// Detail says what is wrong and what to do.
	Detail string
	// EmptyPlan means that the request is refused only because it moves nothing.
	EmptyPlan bool
}
