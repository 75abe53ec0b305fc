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
	// State is WAITING while the Writer lacks the registry's entries or a fresh catalog, is far behind, or is paused.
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
	// Problems says why the Writer waits, what matches nothing, and why services or endpoints are left out. It has at most ten items.
	Problems []string
}

// Report returns the status as agents report it. Without an error, the report has the problems.
func (s Status) Report() *modelpb.ExportReport {
	r := &modelpb.ExportReport{
		State: s.State, Entries: uint32(s.Entries), Pending: uint32(s.Pending), Removal: uint32(s.Removal), RemovalCode: s.RemovalCode,
	}
	if s.Err != nil {
		r.Error = s.Err.Error()
	} else {
		r.Error = strings.Join(s.Problems, "; ")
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
	behind := ""
	if c.canPlan() && !c.export.Purge {
		behind = c.behind(st)
		st.Problems = slices.Insert(st.Problems, 0, behind, c.patterns.Explain(c.nativeOf, c.others))
		st.Problems = slices.DeleteFunc(st.Problems, func(p string) bool { return p == "" })
	}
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
	case behind != "":
		st.State = modelpb.RegistryState_REGISTRY_STATE_WAITING
	default:
		st.State = modelpb.RegistryState_REGISTRY_STATE_SYNCED
	}
	return st
}

// backlogSeconds is how many seconds of writes may be pending in an export that counts as synced.
const backlogSeconds = 10

// behind says why the registry may differ from the estate's catalog although nothing fails, or returns "".
func (c *core) behind(st Status) string {
	switch {
	case !c.fresh:
		return "the agent's catalog isn't fresh, so entries may be outdated, and none is deleted: see `pentad status`"
	case c.entries == 0 && c.promised > 0:
		return "the registry has not accepted an entry yet"
	case st.Pending-st.Removal > backlogSeconds*c.writes.limit:
		return fmt.Sprintf("the pending writes need more than %d s: if this lasts, raise spec.export.writesPerSecond", backlogSeconds)
	}
	return ""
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
