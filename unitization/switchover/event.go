package switchover

import "time"

// Event is something that happened, or a requested step.
type Event interface{ event() }

type (
	// DeclareMap creates the map of a new Unitization from its baseline. For an existing one it changes only Permit and Keep, never
	// the ranges: applying a spec again must not move ownership (rule 22).
	DeclareMap struct {
		Unitization string
		Shards      int
		Baseline    []Range // Unit, Cells, From, To
		Permit      time.Duration
		Keep        bool
	}
	// RetireMap removes a map that no switchover moves.
	RetireMap struct{ Unitization string }
	// DeclareStore creates a store, which is open at its primary. For an existing one it changes the members, but not the primary.
	DeclareStore struct {
		Store       string
		Members     []string
		Primary     string
		Synchronous bool
		HoldsPermit bool
		Elects      bool
		// Maintenance lists the members that are in maintenance, sorted.
		Maintenance []string
		// Provable says that the store's primary can prove its guarantee by a Resync. An edit may then degrade the store.
		Provable bool
	}
	// Resync makes the primary of a degraded store wait for its standbys again. It has no effect unless the store needs it and has this token.
	Resync struct {
		Store string
		Token uint64
	}
	// RequireProof degrades a synchronous store until a Resync, unless an order to open has proved its guarantee.
	RequireProof struct{ Store string }
	// RetireStore removes a store that no switchover moves.
	RetireStore struct{ Store string }
	// Declare creates a switchover in PhasePlanned. Plan was made from Request and the present state.
	Declare struct {
		Name, UID string
		Request   Request
		Plan      Plan
	}
	// Retire removes a switchover that has not begun or has ended.
	Retire struct{ Name string }
	// Approve locks what the switchover moves, and marks the target's cells as wanted. Plan is made again from the present state:
	// its hash, the stored hash and the approved hash must be equal.
	Approve struct {
		Name, UID, Hash, Approver string
		Plan                      Plan
	}
	// Freeze makes the shards read-only.
	Freeze struct{ Name, UID string }
	// AckFreeze says that all guards below the session refuse writes, and have none in progress. It has no effect if the freeze or
	// the session no longer exists.
	AckFreeze struct {
		Session string
		Freeze  uint64
	}
	// AckFreezes contains several acknowledgements, which are applied in order.
	AckFreezes struct{ Acks []AckFreeze }
	// WaitedOut says that the leader has waited for the end of all permits from before the freeze.
	WaitedOut struct {
		Name, UID string
		Freeze    uint64
	}
	// StoreReported says that a member has carried out an order. It has no effect unless that order is in force.
	StoreReported struct {
		Store, Member string
		UID           string
		Report        Report
	}
	// Commit gives the ranges to the new owner.
	Commit struct{ Name, UID string }
	// Converged ends a switchover in PhaseOpened.
	Converged struct{ Name, UID, Message string }
	// Abort rolls back a switchover that is not past its Commit.
	Abort struct{ Name, UID, Reason string }
	// OpenSession registers a session. Repeating it has no effect. It is refused for a closed session.
	OpenSession struct{ Session Session }
	// CloseSession ends the renewal of a session's permits.
	CloseSession struct{ ID string }
	// RemoveSession removes a closed session, after its last permit has ended.
	RemoveSession struct{ ID string }
	// Reincarnate starts the estate again from an older state. Epoch is above every epoch that was ever used. Wait is the longest
	// time for which a permit from before the restore may still be valid.
	Reincarnate struct {
		Epoch uint64
		Wait  time.Duration
	}
	// Reconcile continues the reconciliation of a restored state, after the leader has waited for the end of all permits from
	// before the restore. It chooses the primaries of the named stores, if enough is known about them. It has no effect if there is
	// nothing to reconcile.
	Reconcile struct {
		World  World
		Stores []string
	}
)

func (DeclareMap) event()    {}
func (RetireMap) event()     {}
func (DeclareStore) event()  {}
func (Resync) event()        {}
func (RetireStore) event()   {}
func (Declare) event()       {}
func (Retire) event()        {}
func (Approve) event()       {}
func (Freeze) event()        {}
func (AckFreeze) event()     {}
func (AckFreezes) event()    {}
func (WaitedOut) event()     {}
func (StoreReported) event() {}
func (Commit) event()        {}
func (Converged) event()     {}
func (Abort) event()         {}
func (OpenSession) event()   {}
func (CloseSession) event()  {}
func (RemoveSession) event() {}
func (Reincarnate) event()   {}
func (Reconcile) event()     {}
