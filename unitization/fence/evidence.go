package fence

import "time"

// Light is the result of a Check.
type Light string

// The lights.
const (
	// Green needs no attention.
	Green Light = "Green"
	// Yellow means that a switchover would work, but slower or with fewer guarantees than expected.
	Yellow Light = "Yellow"
	// Red means that a switchover would fail, or break a guarantee.
	Red Light = "Red"
)

// The names of checks that several drivers make. A driver may add its own.
const (
	CheckServer      = "server"      // the database runs and answers
	CheckPrivileges  = "privileges"  // the driver's account has all it needs, and no other account gets past the fence
	CheckFolder      = "folder"      // the server uses the configured data folder
	CheckRole        = "role"        // the member is open only if the order says so, and otherwise follows the primary
	CheckReplication = "replication" // the database acknowledges writes as the Store declares
	CheckCommits     = "commits"     // present only while commits hang; yellow in a precheck, because the remedy may be a switchover
	CheckLag         = "lag"         // how far the member is behind
	CheckSessions    = "sessions"    // the sessions that a fence would end
	CheckDisk        = "disk"        // free space for the data folder
	CheckSettings    = "settings"    // the settings that a rewind or a copy needs
	CheckFence       = "fence"       // whether the database can be fenced at all
)

// The names of checks that can refuse a planned switchover, but never a Disaster.
const (
	CheckErrant      = "errant"      // the member has no transaction that originated at a replica
	CheckConflicts   = "conflicts"   // no session can hold up the replay of the log
	CheckArchive     = "archive"     // the archive of the log stays complete across a switchover
	CheckUnlogged    = "unlogged"    // the tables that a switchover would empty
	CheckSlots       = "slots"       // the consumers of changes can go on at the new primary
	CheckConnections = "connections" // applications can't use up the driver's connections
	CheckRestart     = "restart"     // the primary would soon be back after a fence that restarts it
	CheckEvents      = "events"      // scheduled events run at the primary only
	CheckFilters     = "filters"     // the member replicates all data
	CheckMaintenance = "maintenance" // no administrator has taken the member out of the keeper's care
)

// The names of the keeper's own checks that servers interpret.
const (
	CheckOrder   = "order"   // the member has carried out the order in force
	CheckProcess = "process" // the keeper can start the server
	CheckStray   = "stray"   // the member has no writes that no order allowed
	CheckWrites  = "writes"  // no setting stops the writes of applications at an open member
	CheckPermit  = "permit"  // the agent and a relay grant permits
)

// CheckCopy is reported only by a primary that must pause for another member's copy. The keeper then repeats its step.
const CheckCopy = "copy"

// Check is one finding about a member.
type Check struct {
	Name  string `json:"name"`
	Light Light  `json:"light"`
	// Finding says what was seen, with its numbers.
	Finding string `json:"finding"`
	// Remedy says what to do. It is empty if the light is green.
	Remedy string `json:"remedy,omitempty"`
}

// Evidence is what a driver finds out about its member. Servers compare the Evidence of all members.
type Evidence struct {
	Checks []Check `json:"checks"`
	// Version is the database's major version, such as "15" or "10.11". It must be the same at all members.
	Version string `json:"version,omitempty"`
	// Lineage is the same at all copies of one database, such as PostgreSQL's system identifier. It is empty if the database has no such value.
	Lineage string `json:"lineage,omitempty"`
	// Instance differs between any two servers with separate data folders.
	Instance string `json:"instance,omitempty"`
	// Lag is the age of the oldest write that the member lacks, and LagBytes the size of what it lacks. Both are 0 at the primary.
	Lag      time.Duration `json:"lag,omitempty"`
	LagBytes uint64        `json:"lagBytes,omitempty"`
	// Settings has the settings that must be equal at all members, by the database's own names, with the values that the running server uses.
	Settings map[string]string `json:"settings,omitempty"`
	// Admission is only for the keeper's own health checks.
	Admission Admission `json:"-"`
}

// Admission says what the running server lets applications do, apart from being open or closed.
type Admission struct {
	// Known is false if the driver could not ask the server.
	Known bool
	// RefusesReads says why applications can't use the member at all, and RefusesWrites why they can't write even if it is open. Each is
	// empty if there is no such reason.
	RefusesReads, RefusesWrites string
}

// Findings is what a keeper reports about its member, besides its State.
type Findings struct {
	// Evidence has the driver's checks and the keeper's own.
	Evidence
	// Time is when the Evidence was gathered, by the keeper's clock.
	Time time.Time `json:"time"`
	// Moves are the member's parts in the last switchovers, the oldest first. The keeper has them on disk.
	Moves []Move `json:"moves,omitempty"`
}

// MaxMoves limits Findings.Moves.
const MaxMoves = 8

// Move is what one member did in one switchover.
type Move struct {
	// Switchover and UID are the switchover's name and UID.
	Switchover string `json:"switchover"`
	UID        string `json:"uid"`
	// Ended is the end of the member's last step, by the keeper's clock.
	Ended time.Time `json:"ended"`
	// Parts are the parts of its steps, in order.
	Parts []Part `json:"parts,omitempty"`
	// Pause is set at the member that was opened.
	Pause *Pause `json:"pause,omitempty"`
	// Loss is set at a member that has rejoined after it was the primary, also if it lost nothing. It belongs to the switchover that the member
	// first followed afterwards. Loss.Token tells which switchover caused it.
	Loss *Loss `json:"loss,omitempty"`
}

// Part is a part of a step, with its time.
type Part struct {
	Action Action `json:"action"`
	// Name is the name from Step.Doing.
	Name string        `json:"name"`
	Took time.Duration `json:"took"`
}
