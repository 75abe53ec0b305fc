package rollout

import (
	"cmp"
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// lag says why a cluster isn't at its goal. The zero value means that it is.
type lag struct {
	kind lagKind
	text string
}

// lagKind orders lags by how much they matter to an operator.
type lagKind int

const (
	noLag lagKind = iota
	// maturing: all is well, and the soak isn't over.
	maturing
	// unknown: there is no evidence.
	unknown
	// pending: something else than the pods is on its way.
	pending
	// blocked: a dry run or a pull has failed.
	blocked
	// unready: the applied objects aren't ready yet.
	unready
	// broken: they are refused or have failed.
	broken
)

// ready reports whether an outcome is about a variant, and Ready. Both may be nil.
func ready(o *application.Outcome, v *v1alpha1.Variant) bool {
	return o != nil && v != nil && o.ReleaseRef == v.ReleaseRef && o.Health == application.Ready
}

// answered reports whether there is evidence about the Assignment that the cluster is to have.
func (r *run) answered(m *member) bool {
	if m.evidence == nil {
		return false
	}
	a := r.assign(m)
	a.Query = m.has.Query
	return same(a, m.has)
}

// worst returns the lag that matters most among some clusters.
func (r *run) worst(members []*member) (worst lag) {
	count := 0
	for _, m := range members {
		l := r.lagOf(m)
		if l.kind > worst.kind {
			worst = lag{l.kind, m.has.Cluster + ": " + l.text}
		}
		if l.kind != noLag {
			count++
		}
	}
	if count > 1 {
		worst.text += fmt.Sprintf(" (1 of %d waiting clusters)", count)
	}
	return worst
}

func (r *run) lagOf(m *member) lag {
	if m.evidence == nil {
		return lag{unknown, m.doubt}
	}
	if !r.answered(m) {
		return lag{pending, "a new order is on its way"}
	}
	a, g, e := m.has, r.goalOf(m), m.evidence
	switch {
	case a.Next != nil && !ready(e.Next, a.Next):
		return explain("dry run", e.Next, a.Next, pending, blocked)
	case g.try && !g.pull:
		return lag{}
	case a.Pull && (a.Next != nil || r.status.Rollout == nil) && !ready(e.Pull, cmp.Or(a.Next, a.Run)):
		return explain("image pull", e.Pull, cmp.Or(a.Next, a.Run), pending, blocked)
	case g.canary && releaseOf(a.Canary) == r.status.Release && !ready(e.Canary, a.Canary):
		return explain("canary", e.Canary, a.Canary, unready, broken)
	case a.Canary != nil && r.watch.inForce.IsZero():
		return lag{pending, "not all relays have confirmed the weights: see pentad status"}
	case a.Canary != nil && (!g.canary || a.Canary.ReleaseRef != r.status.Release):
		return lag{pending, "the canary is draining"}
	case g.try && a.Run != nil && e.Run == nil:
		return lag{unknown, "the agent hasn't reported what runs"}
	case g.try:
		return lag{}
	case g.canary && a.Canary == nil:
		return lag{pending, "traffic stages need a relay, and none reports"}
	case g.canary && g.run != r.status.Release: // the old release's health says nothing about the new one
		return lag{}
	case a.Run == nil:
		return lag{pending, "there is no good release to run"}
	case !ready(e.Run, a.Run):
		return explain(fmt.Sprint("release ", a.Run.Number), e.Run, a.Run, unready, broken)
	case a.Canary == nil && e.Canary != nil:
		return lag{pending, "the canary's objects aren't gone yet"}
	}
	return lag{}
}

// explain describes an outcome that isn't ready. Its lag has the kind slow while it is Progressing, and otherwise the kind stuck.
func explain(what string, o *application.Outcome, v *v1alpha1.Variant, slow, stuck lagKind) lag {
	switch {
	case o == nil || o.ReleaseRef != v.ReleaseRef:
		return lag{unknown, what + ": no result yet"}
	case o.Health == application.Progressing:
		return lag{slow, what + ": " + problemOf(o)}
	}
	return lag{stuck, what + ": " + problemOf(o)}
}

func problemOf(o *application.Outcome) string {
	if len(o.Problems) == 0 {
		return string(o.Health)
	}
	return join(": ", string(o.Health), o.Problems[0].Object, o.Problems[0].Message)
}

// failure says where the newest release has failed by kstatus, in any step so far, or returns an empty string.
func (r *run) failure() string {
	for _, m := range r.placed() {
		if m.evidence == nil {
			continue
		}
		for _, o := range []*application.Outcome{m.evidence.Run, m.evidence.Canary} {
			if o != nil && o.ReleaseRef == r.status.Release && o.Health == application.Failed {
				return m.has.Cluster + ": " + problemOf(o)
			}
		}
	}
	return ""
}
