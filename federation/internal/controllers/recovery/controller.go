// Package recovery has the rules and the controller of the kind Recovery. Its logic and its design are in unitization/recovery.
package recovery

import (
	"context"
	"slices"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/recovery/steps"
	"pentad.dev/pentad/unitization/recovery"
)

const (
	// interval is how often the leader looks at a running Recovery without a change.
	interval = 250 * time.Millisecond
	// slowInterval is how often it renews a plan that waits for approval, or writes a status in which no step has begun or ended.
	slowInterval = time.Second
)

// Kind is the behaviour of Recoveries.
var Kind = contract.Kind[*v1alpha1.Recovery]{
	Admit: admit, Step: step, Own: own, Act: act, Approve: approve, Effects: effects, Records: steps.Records, Open: open,
	Owns:    map[string]contract.Fate{v1alpha1.KindSwitchover: contract.Orphaned, v1alpha1.KindTrafficShift: contract.Orphaned},
	Watches: []string{v1alpha1.KindEntry},
}

func open(env contract.Env) contract.Controller[*v1alpha1.Recovery] {
	if env.Precheck == nil {
		env.Precheck = func(*v1alpha1.Switchover) string { return "" }
	}
	c := &contacts{env: env}
	return contract.Controller[*v1alpha1.Recovery]{
		Run: c.run,
		NewReconciler: func() contract.Reconciler[*v1alpha1.Recovery] {
			return (&reconciler{env: env, contacts: c, steps: steps.New(env)}).reconcile
		},
		Explain: func(v contract.View, o *v1alpha1.Recovery, about answers.About) any {
			all, now := explain(env, v, o, about), time.Now()
			warnOfContact(&all, o, c.last(v.Lookup(), o.Status.Centers, now), now)
			return all
		},
	}
}

// reconciler drives one Recovery during one term.
type reconciler struct {
	env      contract.Env
	contacts *contacts
	steps    *steps.Observer
	refusals int
	proposed time.Time
}

func (c *reconciler) reconcile(_ context.Context, r contract.Request[*v1alpha1.Recovery]) (result contract.Result, _ error) {
	if c.refusals++; r.Refusal == "" {
		c.refusals = 0
	}
	was := &r.Object.Status
	next, created := recovery.Next(estate(r.View), r.Object, recovery.Seen{
		Now: r.Now, Precheck: c.env.Precheck, NotServing: c.env.NotServing, Refusals: c.refusals, Refusal: r.Refusal,
		LastContact: func(centers []string) time.Time { return c.contacts.last(r.View.Lookup(), centers, r.Now) },
		Observe: func(o *v1alpha1.Recovery, s *v1alpha1.StepStatus) v1alpha1.StepState {
			if s.Type() == v1alpha1.StepRejoin {
				return c.contacts.rejoined(r.View, o, r.Now)
			}
			return c.steps.Observe(r.View, o, s, r.Now)
		},
	})
	if was.Phase.Running() {
		result.RequeueAfter = interval
	} else if !was.Phase.Ended() || recovery.AwaitsSilence(r.Object, r.Now) {
		result.RequeueAfter = slowInterval
	}
	// Many Switchovers change messages hundreds of times a second. Writing each change would slow them down.
	due := !was.Phase.Running() || r.Now.Sub(c.proposed) >= slowInterval || progressed(was, next)
	if due && !apiequality.Semantic.DeepEqual(was, next) {
		result.Status, result.Owned, c.proposed = recovery.Proposal(next), created, r.Now
	}
	return result, nil
}

// progressed reports whether more than messages and measurements has changed.
func progressed(was, next *v1alpha1.RecoveryStatus) bool {
	return was.Phase != next.Phase || was.PlanHash != next.PlanHash || !slices.EqualFunc(was.Steps, next.Steps, func(a, b v1alpha1.StepStatus) bool {
		return a.Phase == b.Phase && a.Object == b.Object && a.Cluster == b.Cluster
	})
}

func explain(env contract.Env, v contract.View, o *v1alpha1.Recovery, about answers.About) answers.Recovery {
	all := answers.Recovery{About: about, Name: o.Name, Phase: string(o.Status.Phase), Message: o.Status.Message, PlanHash: o.Status.PlanHash}
	for _, s := range o.Status.Steps {
		row := answers.RecoveryStep{Name: s.Name, Stage: s.Stage, Does: recovery.Describe(&s, o.Spec.Failback), Phase: string(s.Phase), Message: s.Message}
		ahead := s.Phase == v1alpha1.StepPending || s.Phase == v1alpha1.StepRunning && s.Object == ""
		if ahead && s.Type() == v1alpha1.StepSwitchover && !o.Status.Phase.Ended() {
			row.Problems = slices.DeleteFunc([]string{s.Problem, env.Precheck(recovery.Draft(estate(v), o, &s))}, func(p string) bool { return p == "" })
		}
		all.Steps = append(all.Steps, row)
	}
	return all
}

// warnOfContact tells the approver of a Disaster if its place is alive, because the plan or the mode may be the wrong one.
func warnOfContact(all *answers.Recovery, o *v1alpha1.Recovery, last, now time.Time) {
	first := slices.IndexFunc(o.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.Type() == v1alpha1.StepSwitchover })
	if first >= 0 && o.Spec.Mode == v1alpha1.SwitchoverDisaster && o.Status.Phase == v1alpha1.RecoveryPlanned && recovery.InContact(last, now) {
		all.Steps[first].Problems = append(all.Steps[first].Problems, o.Status.Evacuate.Place()+
			" is still in contact (check in `pentad status` that its users can't write; if they can, use the mode Planned, which loses nothing)")
	}
}
