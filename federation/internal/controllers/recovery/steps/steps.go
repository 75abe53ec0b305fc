// Package steps runs the steps of a Recovery that depend on agents and on load: scale, hook and checks. See DESIGN.md.
package steps

import (
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

// lookEvery is the time between two looks at instances or calls. A look reads all services, and its new figures take an entry in the log.
const lookEvery = 2 * time.Second

// Observer follows the steps of one Recovery during one term.
type Observer struct {
	env      contract.Env
	targets  *targets.Watcher
	attempts map[string]*attempt
}

// attempt is what the leader remembers about the last attempt of a step. A new leader collects its own evidence.
type attempt struct {
	// state is the result of the look at the time looked.
	state  v1alpha1.StepState
	looked time.Time
	// answered is when the agent that calls the hook was chosen, or last made progress.
	answered    time.Time
	checker     *Checker
	reservation shift.Reservation
}

// New returns an Observer. Only one goroutine at a time may use it.
func New(env contract.Env) *Observer {
	declared := func() v1alpha1.Lookup { return env.View().Lookup() }
	return &Observer{env: env, attempts: map[string]*attempt{}, targets: &targets.Watcher{Feeds: env.Feeds, Declared: declared, Heard: env.Heard}}
}

// Observe returns the present state of a running step.
func (o *Observer) Observe(v contract.View, r *v1alpha1.Recovery, s *v1alpha1.StepStatus, now time.Time) v1alpha1.StepState {
	a := o.attempts[s.Name]
	if a == nil || a.state.Attempt != s.Attempt {
		a = &attempt{state: s.StepState, answered: now, checker: NewChecker(o.env)}
		o.attempts[s.Name] = a
	}
	switch {
	case s.Hook != "":
		a.state = o.hook(v.Lookup(), r, s, a, now)
	case now.Sub(a.looked) < lookEvery:
	case len(s.Scale) > 0:
		a.state, a.looked = o.scale(v, r, s, a, now), now
	default:
		except := r.Status.Centers
		if r.Spec.Failback {
			except = nil
		}
		verdict := a.checker.Judge(v, keyOf(r, s), s.Checks, except, now)
		a.state, a.looked = s.StepState, now
		if a.state.Message = verdict.Why; verdict.Is == shift.Good {
			a.state.Phase = v1alpha1.StepDone
		}
	}
	return a.state
}

// Records returns what agents must do for a Recovery. It is pure.
func Records(r *v1alpha1.Recovery) (all []feed.Change) {
	for i := range r.Status.Steps {
		switch s := &r.Status.Steps[i]; {
		case s.InForce && len(s.Services) > 0:
			all = append(all, trafficshift.Record(&modelpb.Shift{Name: keyOf(r, s), Uid: string(r.UID)}, s.Services, nil))
		case s.Phase != v1alpha1.StepRunning:
		case s.Cluster != "":
			all = append(all, order(r, s))
		default:
			all = append(all, Queries(keyOf(r, s), s.Checks)...)
		}
	}
	return all
}

// keyOf returns the key of a step's Shift record. The name of a TrafficShift has no slash.
func keyOf(r *v1alpha1.Recovery, s *v1alpha1.StepStatus) string {
	return "recovery/" + r.Name + "/" + s.Name
}
