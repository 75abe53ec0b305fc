package stores

import (
	"cmp"
	"fmt"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// notCompared is the reason for an empty loss that no driver has proved.
const notCompared = "its keeper or agent is of an earlier release, which reports an empty loss without a comparison of the logs"

// loss returns what a switchover has lost, or nil if the old primary has not reported it. known is the loss in the status, or nil.
//
// A member may report several times: a later order can interrupt its rewind, and it then finds less, or nothing. So the worst report counts.
func (e Evidence) loss(m Move, known *answers.StoreLoss) *answers.StoreLoss {
	var worst *answers.StoreLoss
	var token uint64
	for _, reported := range e.member(m.Primary).moves() {
		if cause, ok := e.cause(m.Primary, reported); ok && cause.UID == m.UID {
			l := lossOf(m.Primary, reported.GetLoss())
			if isNothing(l) && !reported.GetLoss().GetCompared() {
				if worst != nil {
					continue
				}
				l.Uncounted = notCompared
			}
			worst, token = worse(worst, l), max(token, reported.GetLoss().GetToken())
		}
	}
	switch {
	case worst == nil:
		return known
	case isNothing(worst):
		worst.Uncounted = e.lostElsewhere(m, token)
	}
	if known != nil && (known.Transactions > worst.Transactions || isNothing(worst)) { // the keeper has forgotten its first report
		worst = worse(worst, known)
	}
	worst.Compared = isNothing(worst)
	return worst
}

// lostElsewhere returns a reason if a standby has removed writes from the time of the old primary, whose token is given, or has removed writes in
// this switchover that no other one explains. A primary can have less than its standby, for example after a power cut.
func (e Evidence) lostElsewhere(m Move, token uint64) string {
	for _, member := range e.Members {
		for _, reported := range member.moves() {
			l := reported.GetLoss()
			if member.Center == m.Primary || isNothing(lossOf(member.Center, l)) {
				continue
			}
			// A member whose log can't be read doesn't know its token either.
			if _, explained := e.cause(member.Center, reported); l.GetToken() == token || !explained && reported.GetSwitchoverUid() == string(m.UID) {
				return fmt.Sprintf("%s had nothing that the new primary lacks, but the standby %s has removed writes", m.Primary, member.Center)
			}
		}
	}
	return ""
}

// worse returns the loss with more transactions. It is unknown if either is. a may be nil.
func worse(a, b *answers.StoreLoss) *answers.StoreLoss {
	if a == nil {
		return b
	}
	out := *a
	if b.Transactions > a.Transactions {
		out = *b
	}
	out.Uncounted = cmp.Or(a.Uncounted, b.Uncounted)
	return &out
}

func isNothing(l *answers.StoreLoss) bool { return l.Transactions == 0 && l.Uncounted == "" }

func lossOf(member string, l *modelpb.StoreLoss) *answers.StoreLoss {
	return &answers.StoreLoss{
		Member: member, Transactions: l.GetTransactions(), Bytes: l.GetBytes(), Uncounted: printable(l.GetUncounted()), Saved: printable(l.GetSaved()),
		First: fromUnixMicro(l.GetFirstUnixUs()), Last: fromUnixMicro(l.GetLastUnixUs()),
	}
}

// span returns the time from the first lost commit to the last, or 0 if it is unknown. It adds the resolution of the log, so it is never too
// short, and a single commit has a span too. MariaDB records whole seconds, and the other databases microseconds.
func span(l *answers.StoreLoss) time.Duration {
	switch between := l.Last.Sub(l.First); {
	case l.Transactions == 0 || l.First.IsZero() || between < 0 || between > model.MaxStoreTime:
		return 0
	case l.First.Nanosecond() == 0 && l.Last.Nanosecond() == 0:
		return between + time.Second
	default:
		return between + time.Microsecond
	}
}
