package apply

import (
	"context"
	"maps"
	"time"

	"pentad.dev/pentad/federation/application"
)

const (
	// recheckEvery is how long the agent trusts that an object outside the release exists.
	recheckEvery = 5 * time.Minute
	// The pause before the agent asks again after a bad answer grows from firstRecheck. For a missing object it ends at missingRecheck.
	firstRecheck, missingRecheck = 2 * time.Second, 30 * time.Second
	// lookupsTimeout limits the lookups of one pass, so that a hanging webhook doesn't delay its report for long.
	lookupsTimeout = 5 * time.Second
)

// lookups has what an application remembers of objects that no watch shows.
type lookups struct {
	known map[string]*lookup
	alarm *time.Timer
	// These belong to the present pass.
	orders   string    // the hash of the variants that the order has
	deadline time.Time // zero until the first request
	next     time.Time // when the next pass is due, or zero
}

// lookup is the last answer to one question.
type lookup struct {
	verdict
	orders     string
	since, due time.Time
	used       bool
}

// remember returns the answer to a question. It asks again when the answer is old, and when the order has other releases or sizes.
func (p *pass) remember(key string, ask func(context.Context) (verdict, error)) verdict {
	all, now := &p.app.lookups, time.Now()
	if all.known == nil {
		all.known = map[string]*lookup{}
	}
	if all.orders == "" {
		all.orders = hash([]any{p.order.Run, p.order.Next})
	}

	l := all.known[key]
	if l == nil || l.orders != all.orders || !now.Before(l.due) {
		l = p.ask(l, ask)
		all.known[key] = l
	}
	l.used = true
	p.lookAgain(l.due)
	return l.verdict
}

// ask returns a new answer. If the API server gives none, the last one stays. last may be nil.
func (p *pass) ask(last *lookup, ask func(context.Context) (verdict, error)) *lookup {
	ctx, cancel := p.lookupContext()
	defer cancel()
	found, err := ask(ctx)

	now := time.Now()
	l := &lookup{verdict: found, orders: p.app.lookups.orders, since: now}
	if err != nil {
		l.verdict = verdictOf(application.Unchecked, "%s", describe(err).message)
		l.unanswered = !isRefusal(err)
	}
	unanswered := l.unanswered
	if last != nil && unanswered {
		l.verdict = last.verdict
	}
	if last != nil && last.kind == l.kind {
		l.since = last.since
	}

	pause := p.recheckEvery
	if l.kind == application.Missing || unanswered {
		pause = min(pause, missingRecheck)
	}
	if l.kind != "" || unanswered {
		pause = min(pause, max(firstRecheck, now.Sub(l.since)/4))
	}
	l.due = now.Add(pause)
	return l
}

// lookupContext returns the context for requests that only lead to findings.
func (p *pass) lookupContext() (context.Context, context.CancelFunc) {
	all := &p.app.lookups
	if all.deadline.IsZero() {
		all.deadline = time.Now().Add(lookupsTimeout)
	}
	p.slow.Reset(p.pace.hangsAfter())
	return context.WithDeadline(p.ctx, all.deadline)
}

// lookAgain asks for another pass at a certain time, or earlier.
func (p *pass) lookAgain(at time.Time) {
	if all := &p.app.lookups; all.next.IsZero() || at.Before(all.next) {
		all.next = at
	}
}

// finish ends a pass. It forgets the answers that the pass didn't use, and sets the alarm for the next one.
func (all *lookups) finish(wake signal) {
	maps.DeleteFunc(all.known, func(_ string, l *lookup) bool { return !l.used })
	for _, l := range all.known {
		l.used = false
	}

	if all.alarm != nil {
		all.alarm.Stop()
	}
	if !all.next.IsZero() {
		all.alarm = time.AfterFunc(time.Until(all.next), wake.send)
	}
	*all = lookups{known: all.known, alarm: all.alarm}
}
