package fence

import (
	"context"
	"time"

	"pentad.dev/pentad/internal/foundation/reason"
)

// CheckForeign is the name of the keeper's check that no server runs outside its control. Like CheckMaintenance, it never refuses a Disaster.
const CheckForeign = "foreign"

// CheckKeeper is the name of the check that an agent adds for a keeper of level 4, which knows no maintenance.
const CheckKeeper = "keeper"

// ConfirmMaintenance returns how the finding of CheckMaintenance begins. Servers read from it which maintenance the keeper has stored, so the
// text must not change.
func ConfirmMaintenance(since time.Time) string {
	return reason.MaintenanceText(since)
}

// Lookout is a Database that can find a server which an administrator has started by hand.
type Lookout interface {
	// Foreign looks in the member's data directory, and at its address. The keeper calls it only while its own server doesn't run, also beside
	// a step. The Task may be zero. Foreign changes nothing.
	Foreign(context.Context, Task) (_ ForeignServer, found bool)
}

// ForeignServer is a server of the member that the keeper has not started. No fuse ends it.
type ForeignServer struct {
	// Open says that it was seen to accept writes over the network.
	Open bool
	// PID is its process, and Halt ends its commits at once. They are zero if the server uses another data directory.
	PID  int
	Halt func() error
}

// Own returns the member that the Task is for.
func (t Task) Own() (Member, bool) {
	for _, m := range t.Members {
		if m.Name == t.Self {
			return m, true
		}
	}
	return Member{}, false
}
