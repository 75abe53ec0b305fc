package fence

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Witness is a Database that can ask the databases of other members, even if they run without their keepers.
type Witness interface {
	// Observe asks members whether they accept writes now. It gives a member up after it has sent nothing for patience.
	// An error is about the driver's own server.
	Observe(ctx context.Context, members []Member, patience time.Duration) (Sightings, error)
}

// Sightings says, by name, whether the databases of members accept writes. A member is missing if its state is unknown.
type Sightings map[string]bool

// Add records a member's answer, or the error of the question. A refused connection shows that no server runs. Other
// errors show nothing.
func (s Sightings) Add(member string, open bool, err error) {
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		s[member] = open && err == nil
	}
}

// Open returns the sorted names of the members that accept writes.
func (s Sightings) Open() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(member string) bool { return !s[member] })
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
