package keeper

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/unitization/fence"
)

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

	step.Doing(partRivals, "")
	open, err := witness.OpenAmong(ctx, step.Others())
	if len(open) == 0 {
		return cmp.Or(err, context.Cause(ctx)) // a cancelled search has seen nothing
	}

	slices.Sort(open)
	return fmt.Errorf("the database in %s still accepts writes, so this member would be a second writer: "+
		"stop that database and save what was written there; the switchover then continues", strings.Join(open, " and in "))
}
