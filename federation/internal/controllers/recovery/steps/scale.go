package steps

import (
	"cmp"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
	"pentad.dev/pentad/unitization/shift"
)

// scaleProblem returns why a target can't be scaled, and what to do, or an empty string.
func (o *Observer) scaleProblem(lookup v1alpha1.Lookup, t v1alpha1.ScaleTarget) string {
	if t.Application == "" {
		for p := range lookup.Policies() {
			if p.Spec.Service == t.Name && p.Spec.Capacity != nil {
				return ""
			}
		}
		return "service " + t.Name + " has no ServicePolicy with spec.capacity: declare how many calls an instance carries"
	}
	switch app, ok := v1alpha1.Get[*v1alpha1.Application](lookup, t.Application); {
	case !ok:
		return "there is no application " + t.Application + ": apply it, or take it out of the plan"
	case app.Spec.Division == nil && !o.targets.Autoscaled(app):
		return "application " + app.Name + " has no spec.division and no autoscaler, so Pentad doesn't set its replicas: " +
			"add one, or scale its service by name and peak"
	}
	return ""
}

// scale plans the load of the step's services, and waits for instances. Applications read the step themselves, in package placement.
// A wrong target fails the step, but the others are still scaled.
func (o *Observer) scale(v contract.View, r *v1alpha1.Recovery, s *v1alpha1.StepStatus, a *attempt, now time.Time) v1alpha1.StepState {
	next := s.StepState
	var services []v1alpha1.ShiftService
	var problem, waits string
	for _, t := range s.Scale {
		if wrong := o.scaleProblem(v.Lookup(), t); wrong != "" {
			problem = cmp.Or(problem, wrong)
		} else if app, ok := v1alpha1.Get[*v1alpha1.Application](v.Lookup(), t.Application); ok {
			waits = cmp.Or(waits, o.targets.Unscaled(app, r))
		} else {
			services = append(services, v1alpha1.ShiftService{Name: t.Name, Peak: t.Peak})
		}
	}
	ready := shift.Verdict{Is: shift.Good, Why: "the replicas are ready"}
	if len(services) > 0 {
		subject := trafficshift.Subject{Name: keyOf(r, s), UID: string(r.UID), Services: services, Moves: placement.MovesOf(r)}
		sample := trafficshift.Sample(o.without(v.Lookup(), r.Status.Centers), v, subject)
		sample.Now = now
		next.Services, ready = a.reservation.Plan(services, s.Services, sample, r.Status.Centers)
	}
	if next.Message = cmp.Or(problem, waits, ready.Why); problem != "" {
		next.Phase = v1alpha1.StepFailed
	} else if waits == "" && ready.Is == shift.Good {
		next.Phase = v1alpha1.StepDone
	}
	return next
}

// without returns an Env in which some centers are silent, so that a sample shows where their calls fail over to.
func (o *Observer) without(lookup v1alpha1.Lookup, centers []string) contract.Env {
	env, silent := o.env, o.env.Silent()
	env.Obstacle, env.Silent = nil, func() func(string) bool {
		return func(name string) bool {
			c, ok := v1alpha1.Get[*v1alpha1.Cluster](lookup, name)
			return !ok || silent(name) || slices.Contains(centers, c.Spec.Center)
		}
	}
	return env
}
