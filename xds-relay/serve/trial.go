package serve

import (
	"slices"
	"time"
)

const (
	// trialTime is how long streams wait for the answer of a stream that tries a changed policy.
	trialTime = 30 * time.Millisecond
	// rejecters is the number of identities that must reject a policy before the whole view goes without it. One faulty workload must not
	// decide for the others.
	rejecters = 2
)

// trial is the time in which a changed policy is sent only to canaries: to one stream, and if that refuses it, to a second. It ends when
// a canary accepts the policy, when two identities have rejected it, or when an answer is late. Its functions need the table's write lock.
type trial struct {
	canaries []*inbox
	// refusals counts the canaries that have refused a response with the policy.
	refusals int
	until    time.Time
}

// has reports whether a stream is a canary. tr may be nil.
func (tr *trial) has(ib *inbox) bool { return tr != nil && slices.Contains(tr.canaries, ib) }

// drop removes a stream from the canaries. tr may be nil.
func (tr *trial) drop(ib *inbox) {
	if tr != nil {
		tr.canaries = slices.DeleteFunc(tr.canaries, func(other *inbox) bool { return other == ib })
	}
}

// beginTrial sends a new policy to its first canary.
func (t *table) beginTrial(p *policy, now time.Time) {
	p.trial, t.trials[p] = &trial{until: now.Add(trialTime)}, struct{}{}
	if !t.addCanary(p, now) {
		t.endTrial(p, now)
	}
}

// refusedInTrial records that a stream has refused a response with the policy. After the last canary, the trial goes on until it is clear
// whether the policy was the reason.
func (t *table) refusedInTrial(ib *inbox, p *policy, now time.Time) {
	tr := p.trial
	if tr == nil || slices.Index(tr.canaries, ib) != tr.refusals {
		return
	}
	tr.until = now.Add(trialTime)
	if tr.refusals++; tr.refusals < rejecters {
		t.addCanary(p, now)
	}
}

// addCanary sends the policy to the oldest stream that waits for it, if possible one of another identity than the canary before. It
// returns false if no stream waits.
func (t *table) addCanary(p *policy, now time.Time) bool {
	var best *inbox
	other := func(ib *inbox) bool { return len(p.trial.canaries) == 0 || p.trial.canaries[0].identity != ib.identity }
	consider := func(f *forms, streams map[*inbox]struct{}) {
		for ib := range streams {
			switch {
			case p.trial.has(ib), ib.demand.hides(f.url, f.name):
			case best == nil, other(ib) && !other(best), other(ib) == other(best) && ib.number < best.number:
				best = ib
			}
		}
	}
	for f := range p.resources {
		if !f.held {
			continue
		}
		sh := t.shelf(f.url)
		consider(f, sh.wild)
		for set := range sh.entries[f.name].sets {
			consider(f, set.members)
		}
	}
	if best == nil {
		return false
	}
	p.trial.canaries = append(p.trial.canaries, best)
	t.update(best, p, now)
	return true
}

// endTrial ends the trial of a policy, if it has one, and gives all streams the forms that they must have now.
func (t *table) endTrial(p *policy, now time.Time) {
	ended := p.trial
	p.trial = nil
	delete(t.trials, p)
	for f := range p.resources {
		f.held = false
		t.show(f, now)
	}
	t.raiseSince()
	if ended != nil {
		for _, ib := range ended.canaries {
			t.update(ib, p, now)
		}
	}
}

// endLateTrials ends the trials whose time is over, and returns when the next one may end (zero means never). It takes the write lock only
// if there are trials, because streams are reading the table after each commit.
func (t *table) endLateTrials(now time.Time) (next time.Time) {
	t.mu.RLock()
	none := len(t.trials) == 0
	t.mu.RUnlock()
	if none {
		return next
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.trials {
		if until := p.trial.until; !now.Before(until) {
			t.endTrial(p, now)
		} else if next.IsZero() || until.Before(next) {
			next = until
		}
	}
	return next
}
