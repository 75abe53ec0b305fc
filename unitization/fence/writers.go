package fence

import (
	"context"
	"slices"
	"strings"
	"time"
)

// WitnessPatience is how long a Witness waits for the next byte from a member. It exceeds the longest round trip between
// regions, and a Disaster takes that much longer if the old primary's machine is silent.
const WitnessPatience = 750 * time.Millisecond

// Witness is a Database that can ask the databases of other members, even if they run without their keepers.
type Witness interface {
	// OpenAmong returns the names of the members whose databases accept writes now. It leaves out those that don't answer.
	// An error is about the driver's own server.
	OpenAmong(context.Context, []Member) ([]string, error)
}

// The names of checks that say what a member has seen at the databases of others, which may run without their keepers.
const (
	CheckPrimary = "primary" // present only while a standby sees that its primary accepts writes
	CheckRivals  = "rivals"  // present only while an open primary sees that another member accepts writes
)

// SeenOpen returns the check for the other members whose databases accept writes, if there is something to report.
// open says whether the member itself does. Servers decide what is red, because the Task may be outdated.
func SeenOpen(task Task, open bool, others []string) []Check {
	primary, _ := task.Target()

	switch {
	case task.Action() != Follow && open && len(others) > 0:
		return []Check{{
			Name:    CheckRivals,
			Light:   Yellow,
			Finding: "the database in " + strings.Join(slices.Sorted(slices.Values(others)), " and in ") + " accepts writes too",
			Remedy:  "stop each database that was opened by hand, save what was written there, and start its keeper",
		}}
	case task.Action() == Follow && slices.Contains(others, primary.Name):
		return []Check{{Name: CheckPrimary, Light: Green, Finding: "the primary " + primary.Name + " accepts writes"}}
	}
	return nil
}
