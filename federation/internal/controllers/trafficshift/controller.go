// Package trafficshift runs TrafficShifts. It is the shell around package unitization/shift, which makes the decisions.
//
// Every server watches each shift that has not ended: load reports, instances, and the results of queries. So any server can explain a
// shift without a quorum, and a new leader knows already which instances are warm. A server without such a shift holds nothing here.
package trafficshift

import (
	"context"
	"strings"
	"sync"
	"time"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// busyInterval is the time between two looks while a shift runs, and idleInterval at other times.
	busyInterval = 250 * time.Millisecond
	idleInterval = time.Second
	// freshFor is how long the leader decides by one look, if no object changes.
	freshFor = 100 * time.Millisecond
	// A reason to wait goes into the status once it has held for waitsDelay, and at most once in waitsInterval. A refused step is
	// repeated after waitsDelay.
	waitsDelay    = 5 * time.Second
	waitsInterval = time.Minute
)

// Kind is the behaviour of TrafficShifts. It needs no Watches or Report: load changes all the time, so it asks to be called again.
var Kind = contract.Kind[*v1alpha1.TrafficShift]{
	Admit: admit, Step: step, Own: own, Act: act, Effects: effects, Approve: approveForOwner, Records: records, Open: open,
	Owns: map[string]contract.Fate{v1alpha1.KindSwitchover: contract.Orphaned},
}

func open(env contract.Env) contract.Controller[*v1alpha1.TrafficShift] {
	w := &watcher{sampler: sampler{cfg: env}}
	return contract.Controller[*v1alpha1.TrafficShift]{
		Run:           w.run,
		NewReconciler: func() contract.Reconciler[*v1alpha1.TrafficShift] { return (&reconciler{watcher: w}).reconcile },
		Explain: func(_ contract.View, o *v1alpha1.TrafficShift, about answers.About) any {
			var seen shift.Seen
			if last, ok := w.look(idleInterval)[o.UID]; ok {
				o, seen = last.shift, last.seen
			} else if !o.Status.Phase.Ended() { // it has ended since the caller read it
				for latest := range v1alpha1.List[*v1alpha1.TrafficShift](env.View().Lookup()) {
					if latest.UID == o.UID {
						o = latest
					}
				}
			}
			found := shift.Explain(o, seen)
			found.About = about
			found.Warnings = append(found.Warnings, dividedWarnings(env.View().Lookup(), env.Feeds, o)...)
			addCapacities(&found, env.View().Lookup(), env.Feeds)
			return found
		},
	}
}

// watcher observes all shifts that have not ended.
type watcher struct {
	mu      sync.Mutex
	sampler sampler
	// watched is the result of the last look, which was made at a time and a revision.
	watched  map[types.UID]watched
	at       time.Time
	revision uint64
}

// watched is one shift, and what a look saw.
type watched struct {
	watch *shift.Watch
	shift *v1alpha1.TrafficShift
	seen  shift.Seen
}

func intervalOf(o *v1alpha1.TrafficShift) time.Duration {
	if o.Status.Phase.Running() {
		return busyInterval
	}
	return idleInterval
}

func (w *watcher) run(ctx context.Context) {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.sampler.close()
	}()
	for {
		interval := idleInterval
		for _, last := range w.look(busyInterval) {
			interval = min(interval, intervalOf(last.shift))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

// look returns what the server sees of each shift. It uses the last look if that is younger than maxAge and no object has changed. The
// result is never changed.
func (w *watcher) look(maxAge time.Duration) map[types.UID]watched {
	w.mu.Lock()
	defer w.mu.Unlock()
	view := w.sampler.cfg.View()
	if view.Revision() == w.revision && time.Since(w.at) < maxAge {
		return w.watched
	}
	var live []*v1alpha1.TrafficShift
	for o := range v1alpha1.List[*v1alpha1.TrafficShift](view.Lookup()) {
		if !o.Status.Phase.Ended() {
			live = append(live, o)
		}
	}
	all := map[types.UID]watched{}
	for i, sample := range w.sampler.sample(view, live) {
		o := live[i]
		watch := w.watched[o.UID].watch
		if watch == nil {
			watch = &shift.Watch{}
		}
		all[o.UID] = watched{watch: watch, shift: o, seen: watch.Observe(o, sample)}
	}
	w.watched, w.at, w.revision = all, time.Now(), view.Revision()
	return all
}

// reconciler decides the steps of one shift.
type reconciler struct {
	*watcher
	// reason is why the shift waits, without its figures. It has held since a time. written is when the status last got a reason.
	reason         string
	since, written time.Time
	// stepped says that the last result was the step after sequence. refusal is why that step was refused, at the time refused.
	stepped  bool
	sequence int64
	refusal  string
	refused  time.Time
}

func (c *reconciler) reconcile(_ context.Context, r contract.Request[*v1alpha1.TrafficShift]) (contract.Result, error) {
	o := r.Object
	if o.Status.Phase.Ended() {
		return contract.Result{}, nil
	}
	result := contract.Result{RequeueAfter: intervalOf(o)}
	last, ok := c.look(freshFor)[o.UID]
	if !ok || last.shift.Status.Sequence != o.Status.Sequence {
		return result, nil // the shift has changed, and is in the queue again
	}
	if c.sequence != o.Status.Sequence {
		c.sequence, c.refusal = o.Status.Sequence, ""
	} else if c.stepped {
		c.refusal, c.refused = r.Refusal, r.Now
	}
	d := shift.Next(o, last.seen)
	if d.State != nil && c.refusal != "" {
		d.Waits = "the next step was refused: " + c.refusal
	}
	if text := withoutFigures(d.Waits); text != c.reason {
		c.reason, c.since = text, r.Now
	}
	c.stepped = d.State != nil && (c.refusal == "" || r.Now.Sub(c.refused) >= waitsDelay)
	message := shift.Shorten(shift.Waiting + d.Waits)
	switch {
	case c.stepped:
		result.Status = &v1alpha1.TrafficShiftStatus{ShiftState: *d.State}
		if name := startedBy(o, d.State); name != "" {
			created := &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: nextSwitchover(r.View, o)}
			created.Spec.Deadline = new(metav1.NewTime(r.Now.Add(shift.SwitchoverDeadline)))
			result.Owned = []v1alpha1.Object{created}
		}
	case d.Waits != "" && withoutFigures(message) != withoutFigures(o.Status.Message) &&
		r.Now.Sub(c.since) >= waitsDelay && r.Now.Sub(c.written) >= waitsInterval:
		next := o.Status.ShiftState
		next.Message, c.written = message, r.Now
		result.Status, result.Waits = &v1alpha1.TrafficShiftStatus{ShiftState: next}, true
	}
	return result, nil
}

func withoutFigures(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsDigit(c) || c == '.' {
			return -1
		}
		return c
	}, text)
}

// nextMoves returns the moves of a shift's next switchover.
func nextMoves(o *v1alpha1.TrafficShift) []v1alpha1.Move {
	return shift.Moves(o.Status.Plan, o.Status.Shards.Moved != "")
}
