package shift

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// Grace is how long after its start a shift may still begin. After its end, it waits as long for unknown load to become known.
	Grace = 10 * time.Minute
	// lastWatch is how long a shift that has taken everything back waits for relays before it ends.
	lastWatch = 10 * time.Second
	// maxMessage limits the message of a state, in bytes.
	maxMessage = 1024
)

// Decision is the result of Next. The zero value means that there is nothing to do.
type Decision struct {
	// State is the state to commit, or nil. If it names a new switchover, that switchover begins in the same commit.
	State *v1alpha1.ShiftState
	// Waits is why the shift can't go on.
	Waits string
}

func waits(why string) Decision { return Decision{Waits: why} }

// Next returns what a shift does next. It changes neither argument.
func Next(o *v1alpha1.TrafficShift, seen Seen) Decision { return newRun(o, seen).next() }

// run computes one decision. It changes its own copy of the state.
type run struct {
	shift  *v1alpha1.TrafficShift
	spec   *v1alpha1.TrafficShiftSpec
	seen   Seen
	state  v1alpha1.ShiftState
	broken breakage
}

func newRun(o *v1alpha1.TrafficShift, seen Seen) *run {
	r := &run{shift: o, spec: o.SpecInForce(), seen: seen, state: *o.Status.ShiftState.DeepCopy()}
	for _, spec := range r.spec.Services {
		r.shifted(spec.Name)
	}
	return r
}

// shifted returns the entry of a service in the state, and adds it if necessary. The result is valid until the next entry is added.
func (r *run) shifted(name string) *v1alpha1.ShiftedService {
	i, found := slices.BinarySearchFunc(r.state.Services, name, func(s v1alpha1.ShiftedService, name string) int { return cmp.Compare(s.Name, name) })
	if !found {
		r.state.Services = slices.Insert(r.state.Services, i, v1alpha1.ShiftedService{Name: name})
	}
	return &r.state.Services[i]
}

// commit returns the decision for the changed state.
func (r *run) commit(phase v1alpha1.ShiftPhase, message string) Decision {
	r.state.Phase, r.state.Message = phase, Shorten(message)
	if !phase.Running() {
		r.state.Services = nil
	}
	return Decision{State: &r.state}
}

// step is commit for a state with other weights or drops.
func (r *run) step(phase v1alpha1.ShiftPhase, message string) Decision {
	r.state.Step++
	return r.commit(phase, fmt.Sprintf("step %d: %s", r.state.Step, message))
}

// Shorten cuts a text to the length of a message.
func Shorten(text string) string {
	if len(text) <= maxMessage {
		return text
	}
	return strings.ToValidUTF8(text[:maxMessage-3], "") + "..."
}

func (r *run) overdue() bool { return r.seen.Now.After(r.shift.Ends().Add(Grace)) }

func (r *run) next() Decision {
	switch phase := r.state.Phase; {
	case phase == v1alpha1.ShiftPlanned || phase == v1alpha1.ShiftScheduled:
		return r.begin()
	case !phase.Running():
		return Decision{}
	case phase != v1alpha1.ShiftReturning && !r.seen.Now.Before(r.shift.Ends()):
		return r.commit(v1alpha1.ShiftReturning, "the end has come")
	}
	for _, decide := range []func() Decision{r.judge, r.urgent, r.followSwitchover, r.replan} {
		if d := decide(); d.State != nil {
			return d
		}
	}
	switch r.state.Phase {
	case v1alpha1.ShiftRolledBack:
		if _, stays := r.takeBack(); stays != "" {
			return waits("the rest of the weights stays: " + stays)
		}
		return Decision{}
	case v1alpha1.ShiftReturning:
		return r.finish()
	}
	if len(r.shift.Status.Plan) > 0 && r.state.Shards.Moved == "" && r.state.Phase == v1alpha1.ShiftPreparing {
		return r.moveOut()
	}
	return r.ramp()
}

// begin starts a shift at its start, or drops it (rule 14).
func (r *run) begin() Decision {
	now, start, planned := r.seen.Now, r.shift.Starts(), r.state.Phase == v1alpha1.ShiftPlanned
	switch {
	case TooLate(r.shift, now) && planned:
		return r.commit(v1alpha1.ShiftMissed, "it was not approved in time: create another shift")
	case TooLate(r.shift, now) && !r.broken.has(brokenLateStart):
		return r.commit(v1alpha1.ShiftMissed, fmt.Sprintf("it could not begin within %s after its start, and a later ramp could meet the peak: "+
			"create another shift", Grace))
	case planned || now.Before(start):
		return Decision{}
	case r.seen.Shift != "":
		return waits(fmt.Sprintf("traffic shift %s still moves one of the services or stores", r.seen.Shift))
	}
	r.plan()
	return r.commit(v1alpha1.ShiftPreparing, "autoscalers get the planned load")
}

// TooLate reports whether a shift that has not begun can't begin any more.
func TooLate(o *v1alpha1.TrafficShift, now time.Time) bool {
	hasStart := o.Spec.Start != "" || o.Status.ApprovedAt != nil
	return !now.Before(o.Ends()) || hasStart && now.After(o.Starts().Add(Grace))
}

// judge takes the weights back in one step if a check is bad (rule 11). The shards stay (rule 13).
func (r *run) judge() Decision {
	bad := slices.IndexFunc(r.seen.Checks, func(v Verdict) bool { return v.Is == Bad })
	if bad < 0 || r.state.Phase == v1alpha1.ShiftRolledBack || r.state.Phase == v1alpha1.ShiftReturning {
		return Decision{}
	}
	said := []string{fmt.Sprintf("spec.checks[%d] is bad: %s", bad, r.seen.Checks[bad].Why)}
	changed, stays := r.takeBack()
	if changed != "" {
		said = append(said, changed)
	}
	if stays != "" {
		said = append(said, "the rest stays, because "+stays)
	}
	said = append(said, fmt.Sprintf("after the repair, run `pentad shift resume %s`", r.shift.Name))
	return r.step(v1alpha1.ShiftRolledBack, strings.Join(said, "; "))
}

// urgent makes the steps that wait for no check: relief, and taking weights back.
func (r *run) urgent() Decision {
	phase := r.state.Phase
	if phase == v1alpha1.ShiftRolledBack || phase == v1alpha1.ShiftReturning {
		if changed, _ := r.takeBack(); changed != "" {
			return r.step(phase, changed)
		}
	}
	changed := r.relieve()
	if changed == "" {
		return Decision{}
	}
	if phase == v1alpha1.ShiftInForce && slices.ContainsFunc(r.spec.Services, func(s v1alpha1.ShiftService) bool {
		_, moves := r.stepOf(s.Name)
		return moves
	}) {
		phase = v1alpha1.ShiftRamping
	}
	return r.step(phase, changed)
}

// replan commits a planned load that has grown. The message stays.
func (r *run) replan() Decision {
	if r.state.Phase == v1alpha1.ShiftReturning || !r.plan() {
		return Decision{}
	}
	return r.commit(r.state.Phase, r.state.Message)
}

// finish ends a returning shift once weights, drops, shards and primaries are back.
func (r *run) finish() Decision {
	if r.state.Shards.Moved != "" || r.state.Shards.Switchover != "" {
		return r.moveBack()
	}
	stores := r.releaseStores()
	if stores.State != nil {
		return stores
	}
	if _, stays := r.takeBack(); stays != "" {
		return waits(fmt.Sprintf("the rest of the weights stays: %s. Add instances, or run `pentad shift end %s --force`", stays, r.shift.Name))
	}
	for i := range r.state.Services {
		switch shifted := &r.state.Services[i]; {
		case shifted.Dropped == nil:
		case r.overdue():
			shifted.Dropped = nil
			return r.step(v1alpha1.ShiftReturning, shifted.Name+" drops nothing")
		default:
			return waits(fmt.Sprintf("%s drops calls until it is known to have room for them, or for %s after the end", shifted.Name, Grace))
		}
	}
	if stores.Waits != "" {
		return stores
	}
	if !r.seen.InForce && r.seen.Age < lastWatch {
		return waits("not all relays have the last step yet")
	}
	said, left := "everything is back", r.storesLeft()
	switch why := r.unserved(); {
	case r.state.Forced:
		said = "it was ended by force: the weights are back, and the shards are where they were then"
	case !r.seen.InForce:
		said = "everything is taken back, but not all relays have confirmed it: their data planes may still have weights and drops"
	case why != "":
		said = "everything is taken back, but data planes may still have weights and drops: " + why
	case len(left) > 0:
		said = "the weights and the shards are back"
	}
	return r.commit(v1alpha1.ShiftDone, strings.Join(append([]string{said}, left...), "; "))
}
