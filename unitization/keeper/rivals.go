package keeper

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

// sightingLasts is how long a member must stay silent to count as dead, if it accepted writes while the switchover fenced.
// Its permit may have allowed that.
const sightingLasts = 15 * time.Second

// rivals is what a keeper remembers for that search. The member's lock guards it.
type rivals struct {
	// inspection is how long the last Inspect took that reached the open primary. It includes several round trips.
	inspection time.Duration
	// open has the members that were seen to accept writes during the switchover with this UID, and not seen closed since.
	switchover string
	open       map[string]sighting
}

// sighting is the last time at which a member was seen to accept writes.
type sighting struct {
	at time.Time
	// afterFence says that the servers took the member for closed by then.
	afterFence bool
}

func (r *rivals) patience() time.Duration { return min(max(r.inspection, leastPatience), mostPatience) }

// note records the result of a search.
func (r *rivals) note(switchover string, seen fence.Sightings, now sighting) {
	if r.open == nil || r.switchover != switchover {
		r.switchover, r.open = switchover, map[string]sighting{}
	}

	for name, open := range seen {
		if open {
			r.open[name] = now
		} else {
			delete(r.open, name)
		}
	}
}

// judge records the result of a search after the fence. It returns an error while a member accepts writes, or may still do so.
// A search that ended within leastPatience met no stall. A proxy in front of a halted server ends it at once.
func (r *rivals) judge(switchover string, seen fence.Sightings, began, now time.Time) error {
	stalled := now.Sub(began) >= leastPatience
	r.note(switchover, seen, sighting{at: now, afterFence: true})

	if open := seen.Open(); len(open) > 0 {
		return fmt.Errorf("the database in %s still accepts writes, so this member would be a second writer: stop that database, "+
			"save what was written there, and start its keeper; the switchover then continues", strings.Join(open, " and in "))
	}

	for _, name := range slices.Sorted(maps.Keys(r.open)) {
		switch last := r.open[name]; {
		case last.afterFence:
			return fmt.Errorf("the database in %s accepted writes during this switchover, and doesn't answer now: start its keeper; "+
				"or power its machine off, abort, and declare a new Disaster with the fact PoweredOff", name)
		case stalled && now.Sub(last.at) < sightingLasts:
			return fmt.Errorf("the database in %s accepted writes a moment ago, and doesn't answer now: "+
				"the switchover continues when it has been silent for %s", name, sightingLasts)
		}
	}
	return nil
}

// searchWriters asks the other members' databases, if the driver can.
func (m *member) searchWriters(ctx context.Context, task fence.Task) (fence.Sightings, error) {
	witness, ok := m.db.(fence.Witness)
	if !ok {
		return nil, nil
	}

	m.mu.Lock()
	patience := m.rivals.patience()
	m.mu.Unlock()

	return witness.Observe(ctx, task.Others(), patience)
}

// watchWriters searches while a Disaster waits for the end of the permits. So a short stall of the network can't hide a writer
// from the one search in catchUp.
func (m *member) watchWriters(ctx context.Context, task fence.Task) {
	if task.Order.Action != fence.Fence || task.Planned {
		return
	}
	seen, _ := m.searchWriters(ctx, task) // the check "server" shows why the own server doesn't answer

	m.mu.Lock()
	defer m.mu.Unlock()
	if now := m.core.task.Order; now.Action == fence.Fence && now.UID == task.Order.UID {
		m.rivals.note(task.Order.UID, seen, sighting{at: time.Now()})
	}
}

// catchUp copies the remaining writes. In a Disaster, it then fails while another member's database accepts writes (OWN-26).
// The servers may have taken the end of a permit or an operator's word as proof, and a database that was started by hand
// obeys neither. CatchUp is the last step before the commit, so the operator can still abort.
func (m *member) catchUp(ctx context.Context, step fence.Step) error {
	if err := m.db.CatchUp(ctx, step); err != nil {
		return err
	}

	if _, ok := m.db.(fence.Witness); !ok || step.Planned || step.BreakGlass {
		return nil
	}

	step.Doing(partRivals, "")
	began := time.Now()
	seen, err := m.searchWriters(ctx, step.Task)

	m.mu.Lock()
	defer m.mu.Unlock()
	refusal := m.rivals.judge(step.Order.UID, seen, began, time.Now())
	return cmp.Or(refusal, err, context.Cause(ctx)) // a cancelled search has seen nothing
}
