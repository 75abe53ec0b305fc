package intent

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/switchover"
)

// This file keeps the leases of jobs. Their changes take no revision: no reader waits for one, and each revision moves the feed
// at every agent and relay.

// Lease returns the lease of a job in a cell's unit, or nil. active says that the holder's cell has shards. The caller must not change it.
func (f *FSM) Lease(cell, job string) (lease *leasepb.Lease, active bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()

	lease, _ = f.state.leases.get(joblease.Key(cell, job))
	active, _ = standing(f.state.ownership, lease.GetCell())
	return lease, active
}

// Leases returns all leases, by unit and job. The caller must not change them.
func (f *FSM) Leases() []*leasepb.Lease {
	f.mu.RLock()
	leases := f.state.leases
	f.mu.RUnlock()

	return leases.all()
}

// standing reports whether a cell has shards, and whether some of them are open.
func standing(s switchover.State, cell string) (owns, open bool) {
	for _, m := range s.Maps {
		for _, r := range m.Ranges {
			if slices.Contains(r.Cells, cell) {
				owns, open = true, open || !r.Frozen
			}
		}
	}
	return owns, open
}

func checkLeaseChange(r *leasepb.Request) error {
	if r.GetAction() == leasepb.Action_ACTION_READ {
		return errors.New("action: must change the lease")
	}
	return joblease.Check(r)
}

// changeLease takes, renews or releases a lease. id is the id of the command.
func (e *entry) changeLease(r *leasepb.Request, id []byte) Result {
	key := joblease.Key(r.GetCell(), r.GetJob())
	old, known := e.state.leases.get(key)

	facts := joblease.Facts{Version: id, At: e.at}
	facts.Owns, facts.Open = standing(e.state.ownership, r.GetCell())

	next, err := joblease.Apply(old, r, facts)
	if err == nil && !known {
		err = e.makeRoomForLease(joblease.Unit(r.GetCell()))
	}
	if err != nil {
		return e.refuse(field.ErrorList{field.Forbidden(field.NewPath("job"), err.Error())})
	}

	e.state.leases, _, _ = e.state.leases.with(key, next)
	return Result{OK: true, Revision: e.state.revision}
}

// makeRoomForLease forgets the job that has been idle for the longest time, if a unit has reached its limit.
func (e *entry) makeRoomForLease(unit string) error {
	var oldest *leasepb.Lease
	count := 0
	e.state.leases.from(unit+"/", func(key string, lease *leasepb.Lease) bool {
		if !strings.HasPrefix(key, unit+"/") {
			return false
		}
		count++
		if lease.GetSession() == "" && (oldest == nil || lease.GetChangedAtUnixMs() < oldest.GetChangedAtUnixMs()) {
			oldest = lease
		}
		return true
	})

	switch {
	case count < joblease.MaxPerUnit:
		return nil
	case oldest == nil:
		return fmt.Errorf("unit %s runs %d jobs, which is the limit", unit, count)
	}
	e.state.leases = e.state.leases.without(joblease.Key(oldest.GetCell(), oldest.GetJob()))
	return nil
}

func (o *frameWriter) leases(all tree[*leasepb.Lease]) {
	for _, lease := range all.all() {
		o.frame(&intentpb.Frame{Part: &intentpb.Frame_Lease{Lease: lease}})
	}
}

func (p *decodedSnapshot) addLease(lease *leasepb.Lease) error {
	key := joblease.Key(lease.GetCell(), lease.GetJob())
	if p.last != "" || p.answers.len() > 0 || key <= p.lastLease {
		return fmt.Errorf("%w: lease %.64q: out of order", ErrSnapshot, key)
	}
	if err := joblease.Check(&leasepb.Request{Cell: lease.GetCell(), Job: lease.GetJob(), Address: lease.GetAddress()}); err != nil {
		return fmt.Errorf("%w: lease %.64q: %w", ErrSnapshot, key, err)
	}

	p.lastLease = key
	p.state.leases, _, _ = p.state.leases.with(key, lease)
	return nil
}

func (p *decodedSnapshot) completeLeases() error {
	if n := uint64(p.state.leases.Len()); n != p.header.GetLeases() {
		return fmt.Errorf("%w: it has %d leases, but its header says %d", ErrSnapshot, n, p.header.GetLeases())
	}
	return nil
}
