package answers

import "time"

// Stores is the answer of /v1/stores: all Stores, sorted by name, without their moves.
type Stores struct {
	About
	Stores []Store `json:"stores"`
}

// OneStore is the answer of /v1/stores/NAME.
type OneStore struct {
	About
	Store
}

// The lights of checks.
const (
	// Green needs no attention.
	Green = "Green"
	// Yellow means that a switchover would work, but slower or with fewer guarantees than expected.
	Yellow = "Yellow"
	// Red means that a switchover would fail, or break a guarantee.
	Red = "Red"
)

// Store has the state of a Store, and what the keepers of its members have found.
type Store struct {
	Name string `json:"name"`
	// Driver is webhook, postgres, mysql, quorum or patroni.
	Driver string `json:"driver"`
	// Replication is Synchronous or Asynchronous.
	Replication string `json:"replication"`
	// State, Primary, Token and Switchover are from the Store's status.
	State      string `json:"state"`
	Primary    string `json:"primary"`
	Token      string `json:"token,omitempty"`
	Switchover string `json:"switchover,omitempty"`
	// Outage says why the store takes no writes, or may take none, whatever its State.
	Outage *Outage `json:"outage,omitempty"`
	// Degraded says why a Synchronous store may have acknowledged writes that only its primary has.
	Degraded string `json:"degraded,omitempty"`
	// Light is the worst light of the checks. It is empty for the driver webhook, which has no precheck.
	Light string `json:"light,omitempty"`
	// Members are in the order of the spec.
	Members []StoreMember `json:"members"`
	// Checks is the precheck, the worst first.
	Checks []StoreCheck `json:"checks,omitempty"`
	// Moves are the last switchovers of the store, the newest first.
	Moves []StoreMove `json:"moves,omitempty"`
}

// The roles of members.
const (
	RolePrimary = "Primary"
	RoleStandby = "Standby"
)

// The states of members.
const (
	// MemberOpen accepts writes, and MemberClosed refuses them.
	MemberOpen   = "Open"
	MemberClosed = "Closed"
	// MemberDown has a keeper that answers, but a database that doesn't.
	MemberDown = "Down"
	// MemberUnknown has no current findings. Its other fields are the last ones that were reported.
	MemberUnknown = "Unknown"
)

// StoreMember is one copy of a store. Members with the driver webhook have only Center, Cluster and Role.
type StoreMember struct {
	Center  string `json:"center"`
	Cluster string `json:"cluster"`
	// Address is host:port of the database.
	Address string `json:"address,omitempty"`
	// Role is what the member should be, and State is what its keeper reports.
	Role  string `json:"role"`
	State string `json:"state,omitempty"`
	// Light is the worst light of the member's checks.
	Light string `json:"light,omitempty"`
	// Version is the database's major version.
	Version string `json:"version,omitempty"`
	// Lag is the age of the oldest write that the member lacks, and LagBytes is the size of all writes that it lacks.
	Lag      time.Duration `json:"lagNanoseconds,omitempty"`
	LagBytes uint64        `json:"lagBytes,omitempty"`
	// Doing is the step that is under way, with its progress.
	Doing string `json:"doing,omitempty"`
	// Reported is the time of the last findings, by the agent's clock.
	Reported time.Time `json:"reported,omitzero"`
	// Maintenance is nil unless the Store's spec or the keeper has a maintenance for the member.
	Maintenance *StoreMaintenance `json:"maintenance,omitempty"`
}

// The states of a maintenance. An administrator may work on the database only if it is MaintenanceConfirmed.
const (
	// MaintenanceRequested is in the Store's spec, and MaintenanceConfirmed has also reached the keeper's disk.
	MaintenanceRequested = "Requested"
	MaintenanceConfirmed = "Confirmed"
	// MaintenanceUnsupported has a keeper of an earlier release, which ignores it.
	MaintenanceUnsupported = "Unsupported"
	// MaintenanceUnknown has no current findings of the keeper.
	MaintenanceUnknown = "Unknown"
	// MaintenanceEnding is no longer in the spec, but in the keeper's last findings.
	MaintenanceEnding = "Ending"
)

// StoreMaintenance is the maintenance of one member.
type StoreMaintenance struct {
	State string `json:"state"`
	// Since and Reason are from the Store's spec. They are zero if the maintenance is ending.
	Since  time.Time `json:"since,omitzero"`
	Reason string    `json:"reason,omitempty"`
	// Long says that the maintenance began more than four hours ago.
	Long bool `json:"long,omitempty"`
}

// CheckLossLimit is the name of the check that compares a standby's lag with the Store's spec.lossLimit.
const CheckLossLimit = "lossLimit"

// StoreCheck is one result of a precheck.
type StoreCheck struct {
	// Member is the center of the member that the check is about. It is empty if the check is about the whole store.
	Member string `json:"member,omitempty"`
	Name   string `json:"name"`
	Light  string `json:"light"`
	// Finding says what was seen, and Remedy says what to do.
	Finding string `json:"finding"`
	Remedy  string `json:"remedy,omitempty"`
}

// StorePrecheck is the precheck of one store for one switchover. A check is red only if it matters for the plan and the mode.
type StorePrecheck struct {
	Store string `json:"store"`
	// Light is the worst light of the checks.
	Light string `json:"light"`
	// Checks has the worst first.
	Checks []StoreCheck `json:"checks"`
}

// StoreMove is what one switchover did to one store.
type StoreMove struct {
	Store      string `json:"store"`
	Switchover string `json:"switchover"`
	// Mode, Phase, From and To are empty if the Switchover was deleted. From and To are the centers of the primary.
	Mode  string `json:"mode,omitempty"`
	Phase string `json:"phase,omitempty"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	// Time is when the switchover began. If the Switchover was deleted, it is when a member first finished its part.
	Time time.Time `json:"time,omitzero"`
	// WithoutWrites is the time between the last commit before the switchover and the first one after it, from the database's log.
	WithoutWrites *time.Duration `json:"withoutWritesNanoseconds,omitempty"`
	// Parts are the parts of the members' steps, in the order of the steps.
	Parts []StorePart `json:"parts,omitempty"`
	// Loss is set when the old primary has counted the transactions that only it had.
	Loss *StoreLoss `json:"loss,omitempty"`
	// LossUnknown says that the primary has moved, and that the old one has not compared its log with the new one's yet.
	LossUnknown bool `json:"lossUnknown,omitempty"`
	// Estimate stands in for Loss while LossUnknown is set. It is nil if no lag was reported, or if no acknowledged write should be lost.
	Estimate *StoreLag `json:"estimate,omitempty"`
	// OtherLosses are writes that members removed when they followed this switchover, but that no known switchover lost.
	OtherLosses []StoreLoss `json:"otherLosses,omitempty"`
	// By is Webhook if the store's own webhooks have reported the figures. It is empty for keepers.
	By string `json:"by,omitempty"`
	// Waterfall traces the move through all processes, from the freeze until the store opened. Only the explanation of a
	// switchover has it, and only while the members' agents remember the move.
	Waterfall []StoreSpan `json:"waterfall,omitempty"`
}

// The processes in a waterfall.
const (
	ProcessServers = "servers"
	ProcessAgent   = "agent"
	ProcessKeeper  = "keeper"
)

// StoreSpan is a time in which one process has worked on a switchover.
type StoreSpan struct {
	// Process is ProcessServers, ProcessAgent or ProcessKeeper. Member is the center of the last two.
	Process string `json:"process"`
	Member  string `json:"member,omitempty"`
	// Does describes the work. For a keeper, it is the Step of the member's Parts.
	Does string `json:"does"`
	// Start counts from the freeze.
	Start time.Duration `json:"startNanoseconds"`
	Took  time.Duration `json:"tookNanoseconds"`
	// Beside says that the servers didn't wait for this span. The other spans follow each other without a gap.
	Beside bool `json:"beside,omitempty"`
}

// StoreLag is the age of the oldest write that a member lacks, and the size of all writes that it lacks.
type StoreLag struct {
	Age   time.Duration `json:"ageNanoseconds"`
	Bytes uint64        `json:"bytes"`
}

// StorePart is a part of a member's step, with its time.
type StorePart struct {
	Member string `json:"member"`
	// Step is Fence, CatchUp, Promote, Open, Unfence or Follow.
	Step string        `json:"step"`
	Name string        `json:"name"`
	Took time.Duration `json:"tookNanoseconds"`
}

// StoreLoss describes the transactions of an old primary that the new primary doesn't have.
type StoreLoss struct {
	// Member is the center of the old primary.
	Member       string `json:"member"`
	Transactions uint64 `json:"transactions"`
	// Bytes is their size in the database's log.
	Bytes uint64 `json:"bytes"`
	// First and Last are the times of their first and last commit, if the log shows them.
	First time.Time `json:"first,omitzero"`
	Last  time.Time `json:"last,omitzero"`
	// Uncounted says why they could not be counted. It is empty if the numbers are exact.
	Uncounted string `json:"uncounted,omitempty"`
	// Compared says that the member's present findings have a comparison of both logs that found no loss. Without it, 0 transactions prove
	// nothing: servers of level 4 also recorded 0 if no driver had compared the logs.
	Compared bool `json:"compared,omitempty"`
	// Saved is the path of a copy of that part of the log, on the member's machine.
	Saved string `json:"saved,omitempty"`
}

// Exact reports whether Transactions is known to be the whole loss.
func (l StoreLoss) Exact() bool { return l.Uncounted == "" && (l.Transactions > 0 || l.Compared) }
