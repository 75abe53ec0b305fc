package oracle

import (
	"fmt"
	"slices"
	"time"
)

// The longest times without writes that a fault may cause. They leave room for a busy machine, so they don't judge speed.
const (
	// harmlessPause is the life of a permit. A primary that has halted stays closed for longer.
	harmlessPause = 5 * time.Second
	// failoverPause covers the detection of a hang, the end of a permit, and a slow promotion.
	failoverPause = time.Minute
)

// StoreFault is one store's part in a fault.
type StoreFault struct {
	Name, Store string
	// Period begins with the fault, and ends when the drill has seen its outcome.
	Period
	// Harmless says that the fault must not stop the store's writes.
	Harmless bool
}

// Pauses returns the longest time without an acknowledgement that overlaps a fault: for all clients, and for applications.
func (b *Bank) Pauses(f StoreFault) (clients, applications time.Duration) {
	var all, ofApplications []Time
	for _, t := range b.Transfers {
		if t.Store != f.Store || t.Outcome != Acknowledged {
			continue
		}

		all = append(all, t.End)
		if !t.Stubborn {
			ofApplications = append(ofApplications, t.End)
		}
	}
	return longestPause(all, f.Period), longestPause(ofApplications, f.Period)
}

// longestPause returns the longest time between two events that overlaps a period. The period's own limits stand in for missing events.
func longestPause(events []Time, p Period) (longest time.Duration) {
	slices.Sort(events)

	last := p.From
	for _, at := range events {
		if at > p.From {
			longest = max(longest, at.Sub(last))
		}
		if last = at; at >= p.To {
			return longest
		}
	}
	return max(longest, p.To.Sub(last))
}

func (b *Bank) goesOn() Finding {
	bound := fmt.Sprintf("%.0f s in a harmless fault, else %.0f s", harmlessPause.Seconds(), failoverPause.Seconds())
	f := Finding{Rule: RuleGoesOn, Bound: bound}
	longest := map[bool]time.Duration{}

	for _, fault := range b.Faults {
		limit := failoverPause
		if fault.Harmless {
			limit = harmlessPause
		}

		_, pause := b.Pauses(fault)
		longest[fault.Harmless] = max(longest[fault.Harmless], pause)
		if pause > limit {
			f.violation("%s: applications could not write to %s for %s", fault.Name, fault.Store, ms(pause))
		}
	}

	f.Measured = fmt.Sprintf("at most %s and %s without writes", ms(longest[true]), ms(longest[false]))
	return f
}
