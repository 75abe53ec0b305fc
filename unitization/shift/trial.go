package shift

import (
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// This file lets the rollouts of Applications judge by the same rules as shifts.

// Worst returns the first of the worst verdicts. There must be at least one.
func Worst(all ...Verdict) Verdict {
	worst := all[0]
	for _, v := range all[1:] {
		worst = worse(worst, v)
	}
	return worst
}

// Trial compares the calls to changed instances with those to unchanged ones. The zero value has no calls.
type Trial struct {
	total comparison
	// short has the totals at the beginning of the window that finds sudden errors.
	short window[comparison]
}

type comparison struct{ changed, control Calls }

// Add counts the calls that were reported since the last Add.
func (t *Trial) Add(now time.Time, changed, control Calls) {
	t.short.turn(now, shortWindow, t.total)
	t.total = comparison{t.total.changed.add(changed), t.total.control.add(control)}
}

// Called reports whether the changed instances have had a call.
func (t *Trial) Called() bool { return t.total.changed != Calls{} }

// Judge applies a check with maxErrorPercent or maxMeanLatency to all calls. They don't outweigh alarming recent ones.
func (t *Trial) Judge(check v1alpha1.ShiftCheck) Verdict {
	by := criterionOf(check, 0)
	whole, _ := by(t.total.changed, t.total.control)
	if recent, alarming := by(t.total.changed.since(t.short.older.changed), t.total.control.since(t.short.older.control)); alarming {
		return worse(whole, recent.during("lately"))
	}
	return whole
}

// QueryTrial follows the results of one query in one cluster. The zero value has seen none.
type QueryTrial struct{ history *queryHistory }

// Judge adds the latest result, and returns the verdict. Only rounds that arrive after the first call count. every is the longest time
// between two rounds.
func (q *QueryTrial) Judge(check v1alpha1.ShiftCheck, result Result, now time.Time, every time.Duration) Verdict {
	if q.history == nil {
		q.history = &queryHistory{Result: result}
	}
	q.history.note(check, result, now)
	return judgeReading(check, result.Cluster, q.history.reading(now, every, 2*every), 0)
}
