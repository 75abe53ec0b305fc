package writer

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Status describes an export.
type Status struct {
	// State is WAITING until the Writer has the registry's entries and a fresh catalog, and while it is paused.
	State modelpb.RegistryState
	// Err says what fails, and what to do. It is nil unless the state is LOST or FAILED.
	Err error
	// Paused is true while Config.Active is false.
	Paused bool
	// Entries counts the agent's entries in the registry, and Pending the writes that are still to do.
	Entries, Pending int
	// Kept counts the entries that stay because their cluster is silent, or because the catalog isn't fresh.
	Kept int
	// Removal counts the entries that stay until spec.export.confirmedRemoval has the value of RemovalCode.
	Removal     int
	RemovalCode string
	// Problems says why some services or endpoints are left out. It has at most ten items.
	Problems []string
}

// Report returns the status as agents report it. Without an error, the report has the first problem.
func (s Status) Report() *modelpb.ExportReport {
	r := &modelpb.ExportReport{
		State: s.State, Entries: uint32(s.Entries), Pending: uint32(s.Pending), Removal: uint32(s.Removal), RemovalCode: s.RemovalCode,
	}
	if s.Err != nil {
		r.Error = s.Err.Error()
	} else if len(s.Problems) > 0 {
		r.Error = s.Problems[0]
	}
	r.Error = strings.ToValidUTF8(r.Error[:min(len(r.Error), model.MaxRegistryReportText)], "")
	return r
}

func (c *core) status(now time.Time) Status {
	st := Status{Paused: !c.active, Entries: c.entries}
	var refusal error
	leftOut := 0
	for _, s := range c.services {
		st.Pending += len(s.writes) + s.delayed
		if s.writing.IsValid() || s.dirty || s.outdated {
			st.Pending++
		}
		st.Kept += s.kept
		leftOut += s.leftOut
		if s.problem != "" {
			st.Problems = append(st.Problems, s.problem)
		}
		for _, err := range s.refusals {
			if refusal == nil || err.Error() < refusal.Error() {
				refusal = err
			}
		}
	}
	slices.Sort(st.Problems)
	st.Problems = st.Problems[:min(len(st.Problems), model.MaxRegistryReportItems)]
	if len(c.held) > 0 && len(c.removal.waiting) > 0 {
		st.Removal, st.RemovalCode = len(c.removal.waiting), c.code(now)
	}
	st.Err = cmp.Or(c.err, refusal, c.budgetError(leftOut))
	if c.entries > 0 {
		st.Err = cmp.Or(st.Err, c.renewalErr)
	}
	switch {
	case errors.Is(st.Err, source.ErrLost):
		st.State = modelpb.RegistryState_REGISTRY_STATE_LOST
	case st.Err != nil:
		st.State = modelpb.RegistryState_REGISTRY_STATE_FAILED
	case !c.canPlan():
		st.State = modelpb.RegistryState_REGISTRY_STATE_WAITING
	case c.export.Purge && c.entries > 0:
		st.State = modelpb.RegistryState_REGISTRY_STATE_PURGING
	case c.export.Purge:
		st.State = modelpb.RegistryState_REGISTRY_STATE_PURGED
	case st.Removal > 0:
		st.State = modelpb.RegistryState_REGISTRY_STATE_HELD
	default:
		st.State = modelpb.RegistryState_REGISTRY_STATE_SYNCED
	}
	return st
}

// budgetError says that the budget is too small for the renewals. It returns nil if it is large enough.
func (c *core) budgetError(leftOut int) error {
	all := c.entries + c.promised + leftOut
	if c.export.Purge || all <= c.capacity() {
		return nil
	}
	effect := fmt.Sprintf("%d entries are left out", leftOut)
	if c.entries > c.capacity() {
		effect = "renewals are late, and entries may expire"
	}
	needed := math.Ceil(float64(all) / c.layout.renewEvery.Seconds() * (renewalsInARow + 1) / renewalsInARow)
	return fmt.Errorf("spec.export.writesPerSecond: %d is too low to renew %d entries every %v, so %s: raise it to %.0f, or export fewer services",
		c.writes.limit, all, c.layout.renewEvery, effect, needed)
}
