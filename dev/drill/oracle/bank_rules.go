package oracle

import (
	"fmt"
	"slices"
	"time"
)

// The rules of a story with real databases. It also has RuleOneWriter, RuleNoCrash, RuleSteps and RuleSeen.
const (
	RuleKept     = "no acknowledged transfer lost, unless accepted"
	RuleReported = "the reported loss is exactly what is missing"
	RuleFenced   = "no transfer accepted after the fence"
	RuleBalances = "balances conserved"
	RuleCopies   = "all members equal"
	RuleArchive  = "the archive restores the primary's data"
	RuleGoesOn   = "writes continue, or resume without a person"
	RuleOverhead = "planned: no writes beyond the database's own time"
)

func judgeBank(h History, bounds Bounds) (promises, speeds []Finding) {
	b := NewBank(h.Bank)
	promises = []Finding{b.nothingLost(), b.reported(), b.fenced(), b.oneWriter(), b.balances(), b.copies()}
	if slices.ContainsFunc(b.Stores, func(s BankStore) bool { return s.Archived }) {
		promises = append(promises, b.archives())
	}
	if b.Failover {
		return append(promises, b.goesOn(), noCrash(h), steps(h), b.seen()), nil
	}
	return append(promises, noCrash(h), steps(h), b.seen()), []Finding{b.overhead(bounds)}
}

func (t Transfer) String() string {
	return fmt.Sprintf("transfer %d of %s at %s in %s", t.ID, t.Client, t.Store, t.Member)
}

// nothingLost allows a loss only in an asynchronous store, and only of writes from the turn that a Disaster ended.
func (b *Bank) nothingLost() Finding {
	f := Finding{Rule: RuleKept, Bound: "none, except in a Disaster with an asynchronous store"}
	acknowledged, accepted := 0, 0
	for _, t := range b.Transfers {
		if t.Outcome != Acknowledged {
			continue
		}
		acknowledged++
		if !b.missing(t.Store, t.ID) {
			continue
		}
		if end := b.endedBy(t); end != nil && end.MayLose() && !b.store(t.Store).Synchronous {
			accepted++
		} else {
			f.violation("%s was acknowledged, and is missing", t)
		}
	}
	f.Measured = fmt.Sprintf("%d of %d; %d more in such Disasters", f.Violations, acknowledged, accepted)
	return f
}

func (b *Bank) reported() Finding {
	f := Finding{Rule: RuleReported, Bound: "after each switchover"}
	reported, open := 0, 0
	for _, m := range b.Moves {
		if m.Opened == 0 || b.kept[m.Store] == nil {
			continue
		}
		missing := b.Missing(m)
		open += missing.Most - missing.Least
		switch {
		case m.Loss == nil && m.MayLose():
			f.violation("%s never reported the loss of %s; %s are missing", m.Switchover, m.Store, missing)
		case m.Loss == nil:
		case m.Loss.Uncounted != "":
			f.violation("%s did not count the loss of %s: %s", m.Switchover, m.Store, m.Loss.Uncounted)
		case m.Loss.Transactions < missing.Least || m.Loss.Transactions > missing.Most:
			f.violation("%s reports that %s lost %d transactions, but %s are missing", m.Switchover, m.Store, m.Loss.Transactions, missing)
		default:
			reported += m.Loss.Transactions
		}
	}
	f.Measured = fmt.Sprintf("%d transactions reported and missing", reported)
	if open > 0 {
		f.Measured += fmt.Sprintf("; the outcome of %d more is unknown", open)
	}
	return f
}

// String returns the number of committed transfers that are missing, or its limits.
func (m Missing) String() string {
	if m.Least == m.Most {
		return fmt.Sprint(m.Least)
	}
	return fmt.Sprintf("%d to %d", m.Least, m.Most)
}

// committed reports whether a transfer certainly happened: it was acknowledged, or it is in the data.
func (b *Bank) committed(t Transfer) bool {
	return t.Outcome == Acknowledged || t.Outcome == Unknown && b.kept[t.Store][t.ID]
}

func (b *Bank) fenced() Finding {
	f := Finding{Rule: RuleFenced, Bound: "none"}
	for _, t := range b.Transfers {
		if !b.committed(t) {
			continue
		}
		switch i, inside := b.turnOf(t); {
		case inside:
		case i < 0:
			f.violation("%s was accepted, although that member was never opened", t)
		default:
			turn := b.turns[t.Store][i]
			f.violation("%s was accepted %s after the fence of %s", t, ms(t.Commit.Sub(turn.To)), turn.end.Switchover)
		}
	}
	f.Measured = fmt.Sprintf("%d accepted; fenced primaries refused %d", f.Violations, b.refusedAfterFences())
	return f
}

// refusedAfterFences counts the transfers that former primaries refused.
func (b *Bank) refusedAfterFences() (n int) {
	for _, t := range b.Transfers {
		if t.Outcome == Refused {
			t.Commit = t.Start
			if i, inside := b.turnOf(t); i >= 0 && !inside {
				n++
			}
		}
	}
	return n
}

// oneWriter doesn't depend on the time of a fence: after a primary has acknowledged a transfer, no earlier primary may accept one.
func (b *Bank) oneWriter() Finding {
	f := Finding{Rule: RuleOneWriter, Bound: "one primary after the other"}
	first := map[string][]Time{}
	for store, turns := range b.turns {
		first[store] = make([]Time, len(turns))
	}
	for _, t := range b.Transfers {
		if i, _ := b.turnOf(t); i >= 0 && t.Outcome == Acknowledged {
			first[t.Store][i] = earliest(first[t.Store][i], t.End)
		}
	}
	for _, t := range b.Transfers {
		i, _ := b.turnOf(t)
		if !b.committed(t) {
			continue
		}
		for later := i + 1; later < len(first[t.Store]); later++ {
			if at := first[t.Store][later]; at != 0 && at < t.Commit {
				f.violation("%s was accepted %s after %s had acknowledged a transfer", t, ms(t.Commit.Sub(at)), b.turns[t.Store][later].member)
				break
			}
		}
	}
	f.Measured = fmt.Sprintf("%d transfers out of order, in %d changes of a primary", f.Violations, len(b.Moves))
	return f
}

// balances checks that each member has only transfers that clients committed, and exactly the balances that follow from them.
func (b *Bank) balances() Finding {
	f := Finding{Rule: RuleBalances, Bound: fmt.Sprint(BankAccounts*OpeningBalance, " at each member")}
	sent := map[int64]Transfer{}
	for _, t := range b.Transfers {
		sent[t.ID] = t
	}
	for _, c := range b.Copies {
		want := slices.Repeat([]int64{OpeningBalance}, BankAccounts)
		for _, booking := range c.Bookings {
			if t := sent[booking.ID]; t.Booking != booking || t.Store != c.Store || t.Outcome == Refused {
				f.violation("%s in %s has the transfer %d, which no client committed", c.Store, c.Member, booking.ID)
				continue
			}
			want[booking.From] -= booking.Amount
			want[booking.To] += booking.Amount
		}
		if !slices.Equal(c.Balances, want) {
			var sum int64
			for _, balance := range c.Balances {
				sum += balance
			}
			f.violation("the balances of %s in %s don't follow from its transfers; their sum is %d", c.Store, c.Member, sum)
		}
	}
	f.Measured = fmt.Sprintf("%d errors at %d members", f.Violations, len(b.Copies))
	return f
}

func (b *Bank) copies() Finding {
	f := Finding{Rule: RuleCopies, Bound: "the same transfers and balances"}
	members := 0
	for _, s := range b.Stores {
		turns := b.turns[s.Name]
		primary, known := b.copyAt(s.Name, turns[len(turns)-1].member)
		for _, member := range s.Members {
			members++
			switch c, read := b.copyAt(s.Name, member); {
			case !read:
				f.violation("%s in %s could not be read", s.Name, member)
			case known && !c.Equal(primary):
				f.violation("%s in %s differs from its primary: they have %d and %d transfers", s.Name, member, len(c.Bookings), len(primary.Bookings))
			}
		}
	}
	f.Measured = fmt.Sprintf("%d of %d", members-f.Violations, members)
	return f
}

func (b *Bank) archives() Finding {
	f := Finding{Rule: RuleArchive, Bound: "the same transfers and balances"}
	archives := 0
	for _, s := range b.Stores {
		if !s.Archived {
			continue
		}
		archives++
		turns := b.turns[s.Name]
		primary, _ := b.copyAt(s.Name, turns[len(turns)-1].member)
		switch i := slices.IndexFunc(b.Restored, func(c Copy) bool { return c.Store == s.Name }); {
		case i < 0:
			f.violation("%s was not restored", s.Name)
		case !b.Restored[i].Equal(primary):
			f.violation("the restore of %s differs from its primary: they have %d and %d transfers", s.Name, len(b.Restored[i].Bookings), len(primary.Bookings))
		}
	}
	f.Measured = fmt.Sprintf("%d of %d", archives-f.Violations, archives)
	return f
}

// seen checks that the story put the promises to a test.
func (b *Bank) seen() Finding {
	f := Finding{Rule: RuleSeen, Bound: "some of each kind of event"}
	planned, lost, automatic := 0, 0, 0
	for _, m := range b.Moves {
		if _, known := b.ApplicationGap(m); !known {
			f.violation("applications got no acknowledgement from %s before or after %s", m.Store, m.Switchover)
		}
		if m.WithoutWrites == nil && !m.DropsStandby() {
			f.violation("%s never reported how long %s took no writes", m.Switchover, m.Store)
		}
		if m.Automatic {
			automatic++
		}
		if m.Disaster {
			lost += b.Missing(m).Acknowledged
		} else {
			planned++
		}
	}

	type count struct {
		what string
		n    int
	}
	needed := []count{{"planned switchover", planned}, {"Disaster that lost an acknowledged transfer", lost}}
	if b.Failover {
		needed = []count{{"automatic failover", automatic}, {"fault", len(b.Faults)}}
	}
	for _, c := range append(needed, count{"transfer that a fenced primary refused", b.refusedAfterFences()}) {
		if c.n == 0 {
			f.violation("no %s", c.what)
		}
	}
	f.Measured = fmt.Sprintf("%d transfers, %d changes of a primary", len(b.Transfers), len(b.Moves))
	return f
}

func (b *Bank) overhead(bounds Bounds) Finding {
	f := Finding{Rule: RuleOverhead, Bound: "at most " + ms(bounds.Overhead), Measured: "no planned switchover"}
	var beyond []time.Duration
	for _, m := range b.Moves {
		gap, known := b.Gap(m)
		if m.Disaster || m.Fault != "" || !known {
			continue
		}
		took, own := gap.To.Sub(gap.From), b.OwnTime(m.Switchover)
		beyond = append(beyond, max(0, took-own))
		if took-own > bounds.Overhead {
			f.violation("%s, %s: no writes for %s; the databases needed %s", m.Switchover, m.Store, ms(took), ms(own))
		}
	}
	if len(beyond) > 0 {
		f.Measured = fmt.Sprintf("%s to %s", ms(slices.Min(beyond)), ms(slices.Max(beyond)))
	}
	return f
}
