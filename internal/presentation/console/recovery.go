package console

import (
	"cmp"
	"context"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"time"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/internal/presentation/audit/remote"
	"pentad.dev/pentad/internal/presentation/recoveryexplain"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
	"pentad.dev/pentad/internal/presentation/timeline"
	"pentad.dev/pentad/process"
)

const plansPath, runsPath, switchoversPath = "/recovery/plans/", "/recovery/runs/", "/recovery/switchovers/"

func recoveryScreen() screen {
	return screen{
		path: "/recovery", title: msg("Recovery"),
		pages: map[string]page{
			"/recovery": listRecoveries, plansPath + "{name}": showPlan, runsPath + "{name}": showRun, switchoversPath + "{name}": showSwitchover,
		},
		downloads: map[string]func(http.ResponseWriter, *view) error{runsPath + "{name}/report": downloadReport},
		actions: map[string]action{
			plansPath + "{name}/start":         {"create", "recoveries", prepareRun},
			runsPath + "{name}/approve":        runDecision(v1alpha1.RecoveryApprove),
			runsPath + "{name}/retry":          runDecision(v1alpha1.RecoveryRetry),
			runsPath + "{name}/skip":           runDecision(v1alpha1.RecoverySkip),
			runsPath + "{name}/abort":          runDecision(v1alpha1.RecoveryAbort),
			switchoversPath + "{name}/approve": switchoverDecision("approve"),
			switchoversPath + "{name}/abort":   switchoverDecision("abort"),
		},
	}
}

// runSummary is a Recovery or a Switchover in one translated line.
type runSummary struct {
	name, path, title, state, message string
	tone                              tone
	created                           time.Time
	running, waiting                  bool
}

func (s runSummary) rank() int { return slices.Index([]bool{s.running, s.waiting, true}, true) }

func summarizeRun(v *view, r *v1alpha1.Recovery) runSummary {
	s := runSummary{
		name: r.Name, path: runsPath + r.Name, title: runTitle(v, r.Spec, r.Status.Evacuate), created: r.CreationTimestamp.Time,
		tone: neutral, state: v.Word(string(r.Status.Phase)), message: r.Status.Message, running: r.Status.Phase.Running(),
	}
	switch r.Status.Phase {
	case v1alpha1.RecoveryPlanned:
		s.tone, s.state, s.message, s.waiting = warn, v.T("Awaits approval"), r.Spec.Reason, true
	case v1alpha1.RecoveryRunning:
		s.tone = busy
	case v1alpha1.RecoveryHeld:
		s.tone = bad
	case v1alpha1.RecoveryDone:
		if s.tone = good; reason.OfStatus(r.Status.Message) != reason.AsPlanned {
			s.tone, s.state = warn, v.T("Done, with problems")
		}
	}
	return s
}

func runTitle(v *view, spec v1alpha1.RecoverySpec, place v1alpha1.Evacuation) string {
	if spec.Failback {
		return v.T("Return to %s", evacuated(place))
	}
	return v.T("Leave %s (%s)", evacuated(place), modeWord(v, spec.Mode))
}

func evacuated(place v1alpha1.Evacuation) string { return cmp.Or(place.Region, place.Center) }

// modeWord translates a mode. The word Planned alone is a phase.
func modeWord(v *view, mode v1alpha1.SwitchoverMode) string {
	if mode == v1alpha1.SwitchoverPlanned {
		return v.T("Planned move")
	}
	return v.Word(string(mode))
}

func sortRuns(runs []runSummary) {
	slices.SortStableFunc(runs, func(a, b runSummary) int { return cmp.Or(a.rank()-b.rank(), b.created.Compare(a.created)) })
}

// listRecoveries shows as much as it can read, because an operator must reach a plan although its readiness is unknown.
func listRecoveries(v *view) (templ.Component, error) {
	switchovers, err := objects[*v1alpha1.Switchover](v)
	if err != nil {
		return nil, err
	}
	recoveries, runsErr := objects[*v1alpha1.Recovery](v)
	plans, plansErr := objects[*v1alpha1.RecoveryPlan](v)
	found, readyErr := read(v, "", func(ctx context.Context, c *client.Client) (*answers.RecoveryPlans, error) {
		return c.RecoveryPlans().ExplainAll(ctx)
	})
	ready := map[string]answers.Readiness{}
	if readyErr == nil {
		for _, r := range found.Plans {
			ready[r.Name] = r
		}
	}
	slices.SortStableFunc(plans, func(a, b *v1alpha1.RecoveryPlan) int {
		return worstFirst(lightTone(ready[a.Name].Light), lightTone(ready[b.Name].Light))
	})

	var runs []runSummary
	ofRun := map[string]bool{}
	for _, r := range recoveries {
		runs = append(runs, summarizeRun(v, r))
		for _, s := range r.Status.Switchovers {
			ofRun[s.Name] = s.Phase.Ended() || r.Status.Phase.Running() // one that outlives its run gets a row
		}
	}
	for _, s := range switchovers {
		if !ofRun[s.Name] {
			runs = append(runs, summarizeSwitchover(v, s))
		}
	}
	sortRuns(runs)
	return recoveryPage(v, plans, ready, runs, cmp.Or(runsErr, plansErr, readyErr)), nil
}

// declaredRegions returns the names of the regions, or a placeholder if none is known.
func declaredRegions(v *view) (regions []string) {
	centers, _ := objects[*v1alpha1.Center](v)
	if len(centers) == 0 {
		return []string{"REGION"}
	}
	for _, c := range centers {
		regions = append(regions, c.Spec.Region)
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

func readinessState(v *view, light string) (tone, string) {
	t := lightTone(light)
	return t, map[tone]string{good: v.T("Ready"), warn: v.T("Ready, with warnings"), bad: v.T("Not ready"), unknown: v.T("Readiness unknown")}[t]
}

func plansVerdict(v *view, plans []*v1alpha1.RecoveryPlan, ready map[string]answers.Readiness) (tone, string) {
	count := map[tone]int{}
	for _, p := range plans {
		count[lightTone(ready[p.Name].Light)]++
	}
	switch {
	case count[bad] > 0:
		return bad, v.T("Not ready: %d of %d plans", count[bad], len(plans))
	case count[unknown] > 0:
		return unknown, v.T("Readiness unknown: %d of %d plans", count[unknown], len(plans))
	case count[warn] > 0:
		return warn, v.T("All plans are ready, %d with warnings", count[warn])
	}
	return good, v.T("All plans are ready")
}

func showPlan(v *view) (templ.Component, error) {
	plan, err := object[*v1alpha1.RecoveryPlan](v, v.Param("name"))
	if err != nil {
		return nil, err
	}
	recoveries, err := objects[*v1alpha1.Recovery](v)
	if err != nil {
		return nil, err
	}
	var runs []runSummary
	for _, r := range recoveries {
		if r.Spec.Plan == plan.Name {
			runs = append(runs, summarizeRun(v, r))
		}
	}
	sortRuns(runs)
	found, err := read(v, plan.Name, func(ctx context.Context, c *client.Client) (*answers.RecoveryPlan, error) {
		return c.RecoveryPlans().Explain(ctx, plan.Name)
	})
	if err != nil {
		found = &answers.RecoveryPlan{Readiness: answers.Readiness{Findings: []answers.PlanFinding{{Check: "server", Finding: err.Error()}}}}
	}
	return withWaiting(v, plan, planPage(v, plan, found.Readiness, runs)), nil
}

func showRun(v *view) (templ.Component, error) {
	r, err := object[*v1alpha1.Recovery](v, v.Param("name"))
	if err != nil {
		return nil, err
	}
	var e recoveryexplain.Explanation
	if !r.Status.Phase.Ended() {
		// The key has all of the object that decides which checks are read.
		key := fmt.Sprint(r.Name, r.UID, r.Status.Phase, len(r.Status.Switchovers))
		for _, s := range r.Status.Steps {
			key += string(s.Phase)
		}
		if e, err = read(v, key, func(ctx context.Context, c *client.Client) (recoveryexplain.Explanation, error) {
			return recoveryexplain.Explain(ctx, c, r), nil
		}); err != nil {
			e.Details = []string{"the prechecks are unknown: " + err.Error()}
		}
	}
	return withWaiting(v, r, runPage(v, r, e, reportOf(v, r))), nil
}

// reportOf dates a report by its data, so that the bars of running steps stop growing when the servers stop answering.
func reportOf(v *view, r *v1alpha1.Recovery) recoveryreport.Report {
	at := v.Now
	if v.Old() {
		at = v.asOf
	}
	return recoveryreport.New(r, at, process.Version())
}

func downloadReport(w http.ResponseWriter, v *view) error {
	r, err := object[*v1alpha1.Recovery](v, v.Param("name"))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": r.Name + ".html"}))
	report := reportOf(v, r)
	report.AuditHead, report.AuditUnknown = remote.Head(v.request.Context(), v.Client())
	return report.HTML(w)
}

func isUnplannedMove(s v1alpha1.StepStatus) bool {
	return s.Type() == v1alpha1.StepSwitchover && s.Problem != ""
}

func runStepTone(phase v1alpha1.StepPhase) tone {
	tones := map[v1alpha1.StepPhase]tone{v1alpha1.StepRunning: busy, v1alpha1.StepDone: good, v1alpha1.StepFailed: bad, v1alpha1.StepSkipped: warn}
	return cmp.Or(tones[phase], neutral)
}

// timelineSVG translates and draws a chart.
func timelineSVG(v *view, c *timeline.Chart) templ.Component {
	for i := range c.Marks {
		c.Marks[i].Text = v.Word(c.Marks[i].Text)
	}
	for _, row := range c.Steps {
		for i := range row.Bars {
			row.Bars[i].Text = v.Word(row.Bars[i].Text)
		}
	}
	return templ.Raw(c.SVG(timeline.Words{
		Title: v.T("The owners of shards over time, and when they took no writes"), Shards: v.T("Owners of shards"),
		Stores: v.T("Primaries of stores"), Steps: v.T("Steps"), Closed: v.T("no writes"), Silent: v.T("out of contact"),
	}))
}
