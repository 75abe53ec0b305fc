// Package storestate interprets the answers about stores, for the command line and the console.
package storestate

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// IsUp reports whether a member's keeper finds its database running.
func IsUp(m answers.StoreMember) bool {
	return m.State == answers.MemberOpen || m.State == answers.MemberClosed
}

// CountUp counts the members that are up.
func CountUp(s answers.Store) (up int) {
	for _, m := range s.Members {
		if IsUp(m) {
			up++
		}
	}
	return up
}

// Lag returns the largest lag of the standbys that are up. ok is false if none is.
func Lag(s answers.Store) (worst time.Duration, ok bool) {
	for _, m := range s.Members {
		if m.Role == answers.RoleStandby && IsUp(m) {
			worst, ok = max(worst, m.Lag), true
		}
	}
	return worst, ok
}

// FailingPrimary returns the state of a primary that should be open, but is closed or down, unless an outage already says so. Servers of
// level 4 report no outages.
func FailingPrimary(s answers.Store) string {
	if s.Outage != nil || s.State != string(v1alpha1.StoreOpen) {
		return ""
	}
	for _, m := range s.Members {
		if m.Center == s.Primary && (m.State == answers.MemberClosed || m.State == answers.MemberDown) {
			return m.State
		}
	}
	return ""
}

// Brief formats a duration with whole milliseconds, or with whole seconds from one minute on.
func Brief(d time.Duration) string {
	if d >= time.Minute {
		return d.Round(time.Second).String()
	}
	return d.Round(time.Millisecond).String()
}

// Lost says what a move has lost. It is empty if the answer says nothing about a loss.
func Lost(m answers.StoreMove) string {
	switch {
	case m.Loss != nil:
		return DescribeLoss(*m.Loss)
	case m.Estimate != nil:
		return fmt.Sprintf("unknown; an estimate until %s is back: the writes of %s (%d bytes), which is the last reported lag, and any after that report",
			m.From, Brief(m.Estimate.Age), m.Estimate.Bytes)
	case m.LossUnknown:
		return fmt.Sprintf("unknown until %s is back, and has compared its log with the new primary's", m.From)
	}
	return ""
}

// DescribeLoss says what a member has lost, or why that is unknown.
func DescribeLoss(l answers.StoreLoss) string {
	text := fmt.Sprintf("%d transactions (%d bytes)", l.Transactions, l.Bytes)
	switch {
	case l.Uncounted != "" && l.Transactions == 0:
		text = "unknown: " + l.Uncounted
	case l.Uncounted != "":
		text = fmt.Sprintf("unknown, at least %d transactions: %s", l.Transactions, l.Uncounted)
	case !l.Exact():
		return "unknown: the Switchover's status records no loss, but the present findings of " + l.Member + " have no proof of that"
	case l.Transactions == 0:
		return "nothing, as " + l.Member + " has checked"
	case l.Transactions == 1:
		text = fmt.Sprintf("1 transaction (%d bytes)", l.Bytes)
	}
	if !l.First.IsZero() && !l.Last.IsZero() {
		const layout = "15:04:05.000"
		text += fmt.Sprintf(", committed from %s to %s UTC", l.First.UTC().Format(layout), l.Last.UTC().Format(layout))
	}
	if l.Saved != "" {
		text += fmt.Sprintf("; saved at %s in %s", l.Member, l.Saved)
	}
	return text
}
