// Package conditions decides when the leader writes a condition that follows from reports, so that changing reports don't fill the log.
package conditions

import (
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

const (
	// MaxMessage is the largest length of a reported message, in bytes.
	MaxMessage = 4 << 10
	// conditionDelay is how long an observation must stay the same before it is written as a condition.
	conditionDelay = 5 * time.Second
	// conditionInterval is the shortest time between two changes of one object's reported conditions. Every change is
	// an entry in the log (rule 10 of intent).
	conditionInterval = time.Minute
	// urgentInterval replaces conditionInterval for the reason and the message of an urgent condition.
	urgentInterval = 10 * time.Second
	// maxReported limits the conditions in one entry, so that it stays below 1 MiB with the longest messages. The others follow in the next
	// rounds.
	maxReported = 200
)

// Observation is a condition that an object should have, according to the latest reports of servers and agents.
type Observation struct {
	Object v1alpha1.Object
	// Shown holds the object's present conditions.
	Shown []metav1.Condition
	// Condition is the observed condition, without a transition time.
	Condition metav1.Condition
	// Implied is true if an object that lacks the condition means the same.
	Implied bool
	// Urgent is for a condition that says whether users are served. Its status becomes False after conditionDelay, and True at once,
	// whenever the object last changed.
	Urgent bool
}

// Reporter remembers, for one leadership term, which observed conditions differ from the objects' conditions.
type Reporter struct {
	// since records, by object and condition type, since when every round has made the same observation. written
	// records, by uid, when an object's conditions were last reported.
	since   map[string]held
	written map[string]time.Time
}

// held is an observed status and reason, and the time of the first observation. The message may change in between.
type held struct {
	what string
	from time.Time
}

// Report returns the conditions that are due to be written.
func (r *Reporter) Report(now time.Time, observed []Observation) []*intentpb.ReportedCondition {
	since, written := map[string]held{}, map[string]time.Time{}
	var due []*intentpb.ReportedCondition
	var changed []string
	for _, o := range observed {
		uid, c := string(o.Object.GetUID()), o.Condition
		at, what, limited := uid+"/"+c.Type, string(c.Status)+" "+c.Reason, uid
		if o.Urgent { // it neither waits for the object's other conditions, nor delays them
			what, limited = string(c.Status), at
		}
		last, ok := r.written[limited]
		if ok {
			written[limited] = last
		}
		shown := meta.FindStatusCondition(o.Shown, c.Type)
		if o.matches(shown) {
			continue
		}
		if shown != nil && shown.LastTransitionTime.After(last) {
			last = shown.LastTransitionTime.Time // written by another leader
		}
		since[at] = held{what, now}
		if before := r.since[at]; before.what == what {
			since[at] = before
		}
		if delay, interval := o.waits(shown); now.Sub(since[at].from) < delay || interval > 0 && now.Sub(last) < interval || len(due) == maxReported {
			continue
		}
		changed = append(changed, limited)
		due = append(due, &intentpb.ReportedCondition{
			Kind: v1alpha1.KindOf(o.Object), Name: o.Object.GetName(), Uid: uid, Type: c.Type,
			IsTrue: c.Status == metav1.ConditionTrue, Reason: c.Reason, Message: c.Message,
		})
	}
	for _, limited := range changed {
		written[limited] = now
	}
	r.since, r.written = since, written
	return due
}

// Needs reports whether an observation matters to Report: the object doesn't show it, or a recent write still delays the next one.
func (r *Reporter) Needs(now time.Time, o Observation) bool {
	limited := string(o.Object.GetUID())
	if o.Urgent {
		limited += "/" + o.Condition.Type
	}
	return !o.matches(meta.FindStatusCondition(o.Shown, o.Condition.Type)) || now.Sub(r.written[limited]) < conditionInterval
}

// matches reports whether an object's condition, which may be nil, says what was observed.
func (o Observation) matches(shown *metav1.Condition) bool {
	if shown == nil {
		return o.Implied
	}
	return shown.Status == o.Condition.Status && shown.Reason == o.Condition.Reason && shown.Message == o.Condition.Message
}

// waits returns how long an observation must hold, and how long ago the last change must be.
func (o Observation) waits(shown *metav1.Condition) (delay, interval time.Duration) {
	switch {
	case !o.Urgent:
		return conditionDelay, conditionInterval
	case shown != nil && shown.Status == o.Condition.Status:
		return 0, urgentInterval
	case o.Condition.Status == metav1.ConditionTrue:
		return 0, 0
	}
	return conditionDelay, 0
}

// Of returns reported conditions in the form of a status, without times.
func Of(reported []*intentpb.ReportedCondition) (all []metav1.Condition) {
	for _, r := range reported {
		c := metav1.Condition{Type: r.GetType(), Status: metav1.ConditionFalse, Reason: r.GetReason(), Message: r.GetMessage()}
		if r.GetIsTrue() {
			c.Status = metav1.ConditionTrue
		}
		all = append(all, c)
	}
	return all
}
