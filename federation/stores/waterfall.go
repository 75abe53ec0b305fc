package stores

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
)

// stage is a phase of a switchover in which the servers wait for one step of the members.
type stage struct {
	phase v1alpha1.SwitchoverPhase
	step  fence.Action
}

var stages = []stage{
	{v1alpha1.PhaseFencing, fence.Fence},
	{v1alpha1.PhaseCatchingUp, fence.CatchUp},
	{v1alpha1.PhaseCommitted, fence.Promote},
	{v1alpha1.PhaseOpened, fence.Open},
	{v1alpha1.PhaseAborted, fence.Unfence},
}

// tracedStep is a member's step, as its agent has timed it. All times count from the freeze.
type tracedStep struct {
	member                  string
	action                  fence.Action
	received, signed, ended time.Duration
}

// Waterfall traces a switchover of one store through servers, agents and keepers, from its freeze until the store has opened. It
// returns nil unless the agent of the member that opened has timed that step.
//
// The phases have the times of the leader's clock, and the steps those of their agents' clocks.
func Waterfall(e Evidence, m Move) []answers.StoreSpan {
	frozen, ok := m.reached(v1alpha1.PhaseFrozen)
	if !ok {
		return nil
	}

	w := waterfall{move: m, steps: tracedSteps(e.withElastic(), m, frozen)}
	first := slices.IndexFunc(m.Status.History, func(h v1alpha1.PhaseTime) bool { return h.Phase == v1alpha1.PhaseFrozen })
	history := m.Status.History[first:]

	for i, h := range history {
		// The store opens in one of these two phases, so the waterfall ends there.
		if h.Phase == v1alpha1.PhaseOpened || h.Phase == v1alpha1.PhaseAborted {
			return w.finish(h.Phase)
		}
		if i+1 < len(history) {
			w.addPhase(h.Phase, history[i+1].Time.Sub(frozen))
		}
	}
	return nil
}

func tracedSteps(e Evidence, m Move, frozen time.Time) (steps []tracedStep) {
	for _, member := range e.Members {
		for _, reported := range member.moves() {
			if reported.GetSwitchoverUid() != string(m.UID) {
				continue
			}

			for _, s := range reported.GetSteps() {
				action, _ := fence.ParseAction(s.GetAction()) // an unknown step belongs to no stage
				step := tracedStep{member: member.Center, action: action, received: fromUnixMicro(s.GetReceivedUnixUs()).Sub(frozen)}
				step.signed = step.received + time.Duration(s.GetSigningUs())*time.Microsecond
				step.ended = step.signed + time.Duration(s.GetTookUs())*time.Microsecond

				if step.received.Abs() < longestTrace {
					steps = append(steps, step)
				}
			}
		}
	}

	slices.SortStableFunc(steps, func(a, b tracedStep) int { return cmp.Compare(a.ended, b.ended) })
	return steps
}

// longestTrace keeps sums of times from overflowing.
const longestTrace = 24 * time.Hour

// waterfall collects spans. Those that writes wait for follow each other without a gap, and end at the time now.
type waterfall struct {
	move  Move
	steps []tracedStep
	spans []answers.StoreSpan
	now   time.Duration
}

// waitUntil adds a span that writes wait for, unless its end has passed.
func (w *waterfall) waitUntil(end time.Duration, span answers.StoreSpan) {
	if end > w.now {
		span.Start, span.Took = w.now, end-w.now
		w.spans, w.now = append(w.spans, span), end
	}
}

func (w *waterfall) serversUntil(end time.Duration, does string) {
	w.waitUntil(end, answers.StoreSpan{Process: answers.ProcessServers, Does: does})
}

// addPhase adds a phase that has ended.
func (w *waterfall) addPhase(phase v1alpha1.SwitchoverPhase, end time.Duration) {
	action, hasStep := stepOf(phase)
	waitsOut := w.move.Status.WaitedOut

	switch {
	case phase == v1alpha1.PhaseFrozen && waitsOut:
		w.serversUntil(end, "wait until the guards have stopped, or their permits have ended")
	case phase == v1alpha1.PhaseFrozen:
		w.serversUntil(end, "wait until the guards have stopped their writes")
	case !hasStep:
		w.serversUntil(end, "record that the target has caught up")
	default:
		w.addStage(action, end)
	}
}

func (w *waterfall) addStage(action fence.Action, end time.Duration) {
	awaited, found := w.awaited(action, end)
	if found {
		// Clocks may differ, but a step that the servers have waited for lies inside its phase.
		w.addStep(awaited.shifted(min(end-awaited.ended, 0)), end)
	}
	w.addBeside(action, awaited)

	rest := []string{"get the report"}
	if !found {
		rest = []string{"wait for " + action.String()}
	}
	if len(w.move.Status.StorePlan) > 1 {
		rest = append(rest, "wait for the other stores")
	}
	if action == fence.Fence && w.move.Status.WaitedOut {
		rest = append(rest, "wait until the old primary's permit has ended")
	}
	w.serversUntil(end, strings.Join(rest, ", and "))
}

// awaited returns the last step that the servers have waited for in a phase.
func (w *waterfall) awaited(action fence.Action, end time.Duration) (last tracedStep, found bool) {
	planned := w.move.Spec.Mode != v1alpha1.SwitchoverDisaster
	for _, s := range w.steps {
		needed := action != fence.Fence || planned && s.member == w.move.Primary && w.move.Status.Phase != v1alpha1.PhaseAborted
		if s.action == action && (needed || s.ended <= end) && s.received < end+clockTolerance {
			last, found = s, true
		}
	}
	return last, found
}

// clockTolerance is how far an agent's clock may be ahead. An order that has arrived later was repeated after the agent's restart.
const clockTolerance = time.Second

// addStep adds a step that writes wait for, and the way of its order.
func (w *waterfall) addStep(s tracedStep, limit time.Duration) {
	s = s.shifted(max(w.now-s.received, 0))

	w.serversUntil(min(s.received, limit), "commit the order "+s.action.String()+", and send it to "+s.member)
	w.waitUntil(min(s.signed, limit), answers.StoreSpan{Process: answers.ProcessAgent, Member: s.member, Does: "gets a server's signature"})
	w.waitUntil(min(s.ended, limit), answers.StoreSpan{Process: answers.ProcessKeeper, Member: s.member, Does: s.action.String()})
}

// addBeside adds the steps with an action that writes didn't wait for.
func (w *waterfall) addBeside(action fence.Action, awaited tracedStep) {
	for _, s := range w.steps {
		if s.action == action && s != awaited {
			w.spans = append(w.spans, answers.StoreSpan{
				Process: answers.ProcessKeeper,
				Member:  s.member,
				Does:    action.String(),
				Start:   max(s.signed, 0),
				Took:    s.ended - s.signed,
				Beside:  true,
			})
		}
	}
}

// finish adds the step that opens the store, and returns all spans.
func (w *waterfall) finish(phase v1alpha1.SwitchoverPhase) []answers.StoreSpan {
	action, _ := stepOf(phase)
	end := longestTrace
	if done, ok := w.move.reached(v1alpha1.PhaseDone); ok {
		frozen, _ := w.move.reached(v1alpha1.PhaseFrozen)
		end = done.Sub(frozen)
	}

	opening, found := w.awaited(action, end)
	if !found {
		return nil
	}

	w.addStep(opening.shifted(min(end-opening.ended, 0)), end)
	w.addBeside(fence.Follow, opening)
	return w.spans
}

func stepOf(phase v1alpha1.SwitchoverPhase) (fence.Action, bool) {
	i := slices.IndexFunc(stages, func(s stage) bool { return s.phase == phase })
	if i < 0 {
		return 0, false
	}
	return stages[i].step, true
}

func (s tracedStep) shifted(by time.Duration) tracedStep {
	s.received += by
	s.signed += by
	s.ended += by
	return s
}
