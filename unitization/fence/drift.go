package fence

import (
	"context"
	"time"
)

// The names of the checks about settings that safety depends on, and about commits that hang.
const (
	CheckStart = "start" // the member would start closed without its keeper, too
	CheckAlone = "alone" // present only if the primary has acknowledged writes without standbys, against its order
	CheckStall = "stall" // present only while the primary itself holds its commits up
)

// HangsAfter is how long commits must have made no progress until a driver reports CheckCommits or CheckStall.
const HangsAfter = 5 * time.Second

// Mender is a Database whose keeper puts back the settings that somebody changes at the open primary (STORE-64, STORE-65).
type Mender interface {
	// Drift compares the open primary with what Open has set for this Task. It changes nothing, and runs twice a second.
	Drift(context.Context, Task) (Drift, error)
	// Mend puts those settings back. It ends no session, and never runs beside a step.
	Mend(context.Context, Task) error
}

// Drift says which settings of an open primary were changed. It is zero if none was.
type Drift struct {
	// Alone names the setting with which commits don't wait for the Task's standbys.
	Alone string
	// StartsOpen says that a start without the keeper would accept writes.
	StartsOpen bool
}
