package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/a-h/templ"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/interpret"
	"pentad.dev/pentad/unitization/shift"
)

func saleScreen() screen {
	s := screen{path: "/sale", title: msg("Sale"), actions: map[string]action{}}
	s.pages = map[string]page{"/sale": listShifts, "/sale/{name}": func(v *view) (templ.Component, error) { return showShift(v, v.Param("name")) }}
	for _, d := range saleDecisions() {
		s.actions["/sale/{name}/"+d.path()] = action{verb: "create", resource: "trafficshifts/" + d.action, prepare: d.prepare}
	}
	return s
}

// listShifts goes straight to the shift that has not ended, if there is only one.
func listShifts(v *view) (templ.Component, error) {
	all, err := objects[*v1alpha1.TrafficShift](v)
	if err != nil {
		return nil, err
	}
	open := slices.DeleteFunc(slices.Clone(all), func(o *v1alpha1.TrafficShift) bool { return o.Status.Phase.Ended() })
	if len(open) == 1 && v.Query("show") == "" {
		return showShift(v, open[0].Name)
	}
	return shiftsPage(v, len(open), paginate(v, sortedByTone(all, shiftTone))), nil
}

func showShift(v *view, name string) (templ.Component, error) {
	o, err := object[*v1alpha1.TrafficShift](v, name)
	if err != nil {
		return nil, err
	}
	found, err := read(v, name, func(ctx context.Context, c *client.Client) (*answers.Shift, error) {
		return c.TrafficShifts().Explain(ctx, name)
	})
	return withWaiting(v, o, salePage(v, o, found, err)), nil
}

// saleService returns the service that the user has chosen, or else the first. The shift must have one.
func saleService(v *view, s *answers.Shift) answers.ShiftService {
	name := v.Query("service")
	return s.Services[max(0, slices.IndexFunc(s.Services, func(s answers.ShiftService) bool { return s.Name == name }))]
}

// shiftTone judges only the phase, so it is never good.
func shiftTone(o *v1alpha1.TrafficShift) tone {
	switch phase := o.Status.Phase; {
	case phase.Ended():
		return neutral
	case phase == v1alpha1.ShiftPlanned, phase == v1alpha1.ShiftRolledBack:
		return warn
	}
	return busy
}

func saleCheckTone(c answers.ShiftCheck) tone {
	return cmp.Or(map[shift.Answer]tone{shift.Good: good, shift.Bad: bad}[shift.Answer(c.Answer)], unknown)
}

func saleCenterTone(c answers.ShiftCenter) tone {
	if overloaded(c) {
		return bad
	}
	return good
}

func overloaded(c answers.ShiftCenter) bool { return interpret.Exceeds(c.Load, c.Safe) }

func lacksInstances(c answers.ShiftCenter) bool { return c.Ready < c.Needed }

func centersWhere(s answers.ShiftService, is func(answers.ShiftCenter) bool) (names []string) {
	for _, c := range s.Centers {
		if is(c) {
			names = append(names, c.Name)
		}
	}
	return names
}

// lostCenters names the centers of these services that the Overview shows as lost. Servers count no load there, but a center that is only
// cut off still takes calls.
func lostCenters(v *view, services ...answers.ShiftService) (names []string) {
	e := estateOf(v)
	if e.readPlaces(v) != nil {
		return nil
	}
	used := map[string]bool{}
	for _, s := range services {
		for _, c := range s.Centers {
			used[c.Name] = true
		}
	}
	for _, c := range e.draw().centers {
		if c.lost && used[c.Name] {
			names = append(names, c.Name)
		}
	}
	return names
}

func saleServiceTone(s answers.ShiftService) tone {
	switch {
	case s.Unknown != "":
		return unknown
	case slices.ContainsFunc(s.Centers, overloaded):
		return bad
	case s.Dropped != "":
		return warn
	}
	return good
}

// saleVerdict covers all services of a shift, not only the one in view. phase comes from the watch, which is ahead of s after a decision.
func saleVerdict(v *view, phase v1alpha1.ShiftPhase, s *answers.Shift) (tone, string) {
	checks, services := countTones(s.Checks, saleCheckTone), map[tone][]string{}
	for _, service := range s.Services {
		t := saleServiceTone(service)
		if t == bad {
			service.Name = v.T("%s in %s", service.Name, someNames(v, centersWhere(service, overloaded)))
		}
		services[t] = append(services[t], service.Name)
	}
	switch lost := lostCenters(v, s.Services...); {
	case phase.Ended():
		return neutral, v.T("The shift has ended")
	case len(services[bad]) > 0:
		return bad, v.T("Above the safe load: %s", someNames(v, services[bad]))
	case checks[bad] > 0:
		return bad, v.T("A check has failed")
	case len(services[unknown]) > 0:
		return unknown, v.T("The load is unknown: %s", someNames(v, services[unknown]))
	case s.Leaderless:
		return unknown, v.T("It is unknown whether the shift goes on")
	case phase == v1alpha1.ShiftPlanned:
		return warn, v.T("Waits for approval")
	case phase == v1alpha1.ShiftRolledBack:
		return warn, v.T("The shift was rolled back")
	case len(services[warn]) > 0:
		return warn, v.T("Calls are being dropped: %s", someNames(v, services[warn]))
	case len(lost) > 0:
		return warn, v.T("No contact with %s. %s", someNames(v, lost), v.T("The other centers are within their safe load"))
	case len(s.Problems)+len(s.Warnings) > 0:
		return warn, v.T("The load is safe now, but the plan has problems")
	case phase != v1alpha1.ShiftInForce:
		return busy, v.T("Every center is within its safe load")
	case checks[unknown] > 0:
		return unknown, v.T("The load is safe now, but a check has no result")
	}
	return good, v.T("Every center is within its safe load")
}

// saleTime formats the start or the end of a shift.
func saleTime(v *view, text string) string {
	if text == "" {
		return v.T("At the approval")
	}
	t, _ := time.Parse(time.RFC3339, text) // the zero time is shown as unknown
	return v.Time(t)
}

// saleDecision is an action of a TrafficShift, with the label and the class of its button.
type saleDecision struct {
	action, label, class, effect string
	force                        bool
}

func saleDecisions() []saleDecision {
	return []saleDecision{
		{action: v1alpha1.ShiftApprove, label: msg("Approve"), class: "primary",
			effect: msg("The shift begins at its start. The approval includes the moves of shards and primaries, out and back.")},
		{action: v1alpha1.ShiftResume, label: msg("Resume"), effect: msg("The ramp begins again.")},
		{action: v1alpha1.ShiftRollback, label: msg("Roll back"), class: "danger",
			effect: msg("The weights go back, as far as the old centers have room. The shards stay.")},
		{action: v1alpha1.ShiftRollback, label: msg("Roll back by force"), class: "danger", force: true,
			effect: msg("All weights go back at once, even if the old centers lack room or their load is unknown.")},
	}
}

func (d saleDecision) path() string {
	if d.force {
		return "force-" + d.action
	}
	return d.action
}

// applies reports whether the decision would change the shift. Force is offered only for what a rollback has left.
func (d saleDecision) applies(o *v1alpha1.TrafficShift) bool {
	if d.action == v1alpha1.ShiftApprove {
		return o.Status.Phase == v1alpha1.ShiftPlanned || o.Status.Proposal != nil
	}
	next, _ := shift.Decide(o, shift.Order{Action: d.action, Force: d.force})
	return next != nil && (!d.force || o.Status.Phase == v1alpha1.ShiftRolledBack)
}

func (d saleDecision) prepare(ctx context.Context, v *view) (*confirmation, error) {
	shifts := v.Client().TrafficShifts()
	o, err := shifts.Get(ctx, v.Param("name"), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	if !d.applies(o) {
		return nil, refuse(http.StatusConflict, v.T("This action does not apply now: %s", o.Status.Message))
	}
	undoes, args := d.action == v1alpha1.ShiftRollback, []string{"shift", d.action, o.Name}
	decision := v1alpha1.ShiftDecision{Reason: v.Posted("reason"), Force: d.force}
	c := &confirmation{title: v.Word(d.label) + " " + o.Name, button: v.Word(d.label), shown: o.Status.PlanHash, danger: undoes, reason: undoes}
	var plan *answers.Shift
	if !undoes { // a rollback must work without measurements
		if plan, err = shifts.Explain(ctx, o.Name); err != nil {
			return nil, err
		}
	}
	effect := v.Word(d.effect)
	if d.action == v1alpha1.ShiftApprove {
		if p := o.Status.Proposal; p != nil {
			if plan, effect = plan.Proposal, shift.DescribeProposal(o); plan == nil || plan.PlanHash != p.PlanHash {
				return nil, refuse(http.StatusConflict, v.T("This action does not apply now: %s", o.Status.Message))
			}
		}
		c.shown, decision.PlanHash, args = plan.PlanHash, plan.PlanHash, append(args, "--plan-hash", plan.PlanHash)
	}
	if d.force {
		c.typed, args = o.Name, append(args, "--force")
	}
	c.body, c.command, c.back = withWaiting(v, o, saleConfirmation(v, effect, o, plan)), commandLine(args...), "/sale/"+o.Name
	c.do = func() error {
		_, err := shifts.Decide(ctx, o.Name, d.action, decision)
		return err
	}
	return c, nil
}
