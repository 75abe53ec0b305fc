package keeper

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// The search for a second writer waits between leastPatience and mostPatience for the next byte from a member. A Disaster
// takes that much longer if the old primary's machine is silent.
const (
	leastPatience = 750 * time.Millisecond
	mostPatience  = 2 * time.Second
)

// rivals is what a keeper remembers for that search. The member's lock guards it.
type rivals struct {
	// inspection is how long the last Inspect took that reached the open primary. It includes several round trips.
	inspection time.Duration
	// open has the members that were seen to accept writes during the switchover with this UID, and not seen closed since.
	switchover string
	open       []string
}

func (r *rivals) patience() time.Duration { return min(max(r.inspection, leastPatience), mostPatience) }

// note records the result of a search. It returns an error while a member accepts writes, or may still do so.
func (r *rivals) note(switchover string, seen fence.Sightings) error {
	if r.switchover != switchover {
		r.switchover, r.open = switchover, nil
	}

	silent := slices.DeleteFunc(r.open, func(name string) bool {
		_, answered := seen[name]
		return answered
	})
	r.open = slices.Concat(silent, seen.Open())

	switch {
	case len(seen.Open()) > 0:
		return fmt.Errorf("the database in %s still accepts writes, so this member would be a second writer: stop that database, "+
			"save what was written there, and start its keeper; the switchover then continues", strings.Join(seen.Open(), " and in "))
	case len(silent) > 0:
		return fmt.Errorf("the database in %s accepted writes during this switchover, and doesn't answer now: start its keeper; "+
			"or power its machine off, abort, and declare a new Disaster with the fact PoweredOff", strings.Join(silent, " and in "))
	}
	return nil
}

// catchUp copies the remaining writes. In a Disaster, it then fails while another member's database accepts writes (OWN-26).
// The servers may have taken the end of a permit or an operator's word as proof, and a database that was started by hand
// obeys neither. CatchUp is the last step before the commit, so the operator can still abort.
func (m *member) catchUp(ctx context.Context, step fence.Step) error {
	if err := m.db.CatchUp(ctx, step); err != nil {
		return err
	}

	witness, ok := m.db.(fence.Witness)
	if !ok || step.Planned || step.BreakGlass {
		return nil
	}

	m.mu.Lock()
	patience := m.rivals.patience()
	m.mu.Unlock()

	step.Doing(partRivals, "")
	seen, err := witness.Observe(ctx, step.Others(), patience)

	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.rivals.note(step.Order.UID, seen), err, context.Cause(ctx)) // a cancelled search has seen nothing
}
