package console

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/recovery"
)

const testPlan, testRun = plansPath + "leave", runsPath + "leave-1"

// newRecoveryFixture has a plan, and a Disaster that waits for its approval.
func newRecoveryFixture(t *testing.T) (*fixture, *v1alpha1.Recovery) {
	f, place := newFixture(t), v1alpha1.Evacuation{Region: "hangzhou"}
	r := &v1alpha1.Recovery{
		ObjectMeta: metav1.ObjectMeta{Name: "leave-1", CreationTimestamp: metav1.NewTime(fixtureNow)},
		Spec:       v1alpha1.RecoverySpec{Plan: "leave", Mode: v1alpha1.SwitchoverDisaster},
		Status: v1alpha1.RecoveryStatus{Phase: v1alpha1.RecoveryPlanned, PlanHash: "h1", Evacuate: place, Steps: []v1alpha1.StepStatus{
			{
				RecoveryStep: v1alpha1.RecoveryStep{Name: "users", Switchover: []string{"users"}}, Stage: 1,
				StorePlan: []v1alpha1.PlannedStore{{Store: "users-1", Primary: "hz-a", ToPrimary: "sh-a"}},
			},
			{RecoveryStep: v1alpha1.RecoveryStep{Name: "cdn", Hook: "cdn"}, Stage: 2},
			{RecoveryStep: v1alpha1.RecoveryStep{Name: "ask", Approval: &v1alpha1.ApprovalStep{}}, Stage: 2},
		}},
	}
	for i := range r.Status.Steps {
		r.Status.Steps[i].Phase = v1alpha1.StepPending
	}
	ready := answers.Readiness{Name: "leave", Light: answers.Red, Findings: []answers.PlanFinding{
		{Check: "hook", Subject: "cdn", Light: answers.Red, Finding: "no agent has the hook cdn", Remedy: "add it to an agent"},
		{Check: "capacity", Light: answers.Yellow, Finding: "half of the instances would remain"},
	}}
	f.answer("/v1/recoveryplans", answers.RecoveryPlans{Plans: []answers.Readiness{ready}})
	f.answer("/v1/recoveryplans/leave", answers.RecoveryPlan{Readiness: ready})
	f.answer("/v1/recoveries/leave-1", answers.Recovery{Steps: []answers.RecoveryStep{{Name: "users", Problems: []string{"sh-a lags"}}}})
	f.put(r, &v1alpha1.RecoveryPlan{ObjectMeta: metav1.ObjectMeta{Name: "leave"}, Spec: v1alpha1.RecoveryPlanSpec{Evacuate: place}})
	return f, r
}

func holdRun(r *v1alpha1.Recovery) *v1alpha1.Recovery {
	s := &r.Status
	s.Phase, s.Approval, s.StartedAt = v1alpha1.RecoveryHeld, &v1alpha1.Approval{PlanHash: "h1"}, new(metav1.NewMicroTime(fixtureNow.Add(-time.Minute)))
	s.Steps[0].Phase, s.Steps[1].Phase, s.Steps[2].Phase = v1alpha1.StepDone, v1alpha1.StepFailed, v1alpha1.StepRunning
	return r
}

func TestRecoveryInEachState(t *testing.T) {
	none := newFixture(t)
	none.answer("/v1/recoveryplans", answers.RecoveryPlans{})
	none.golden("recovery-empty", "/recovery")

	f, r := newRecoveryFixture(t)
	f.golden("recovery-list", "/recovery")
	f.golden("recovery-approve", testRun+"/approve")
	if strings.Contains(f.get(testRun+"/approve"), "data-live") {
		t.Error("a confirmation updates itself")
	}

	f.put(holdRun(r))
	got := regexp.MustCompile(`\w+\?step=\w+`).FindAllString(f.see(testRun, ": Held", "Timeline"), -1)
	if want := []string{"retry?step=cdn", "skip?step=cdn", "approve?step=ask", "skip?step=ask"}; !slices.Equal(got, want) {
		t.Errorf("got the buttons %v, want %v", got, want)
	}

	r.Status.Phase, r.Status.Message, r.Status.Steps[1].Message = v1alpha1.RecoveryDone, hostile, hostile
	r.Status.Objectives.RPO, r.Status.Steps[1].StartedAt = &metav1.Duration{}, r.Status.StartedAt
	f.put(r)
	f.see(testRun, "Done, with problems", "Unknown Objective of 0 s not proved", `<script>alert("x")`, "mode=Failback")
	r.Status.Message = recovery.AllDone
	f.put(r)
	f.see(testRun, "verdict good")
	if got := f.request(http.MethodGet, testRun+"/report", nil); got.Header().Get("Content-Disposition") != "attachment; filename=leave-1.html" ||
		!strings.Contains(got.Body.String(), "Recovery leave-1: Done") {
		t.Errorf("got the report %v\n%s", got.Header(), got.Body)
	}
}

func TestAPlanCanBeStartedWhileItsReadinessIsUnknown(t *testing.T) {
	f, _ := newRecoveryFixture(t)
	f.answer("/v1/recoveryplans", refuse(500, "broken"))
	f.answer("/v1/recoveryplans/leave", refuse(500, "broken"))
	f.see("/recovery", "Readiness unknown: 1 of 1", testPlan)
	f.see(testPlan, "Readiness unknown", "start?mode=Disaster")
}

func TestActionsPostExactlyWhatWasConfirmed(t *testing.T) {
	f, _ := newRecoveryFixture(t)
	f.put(&v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "sw"}, Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverDisaster},
		Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhasePlanned, PlanHash: "h2"},
	})
	const sw = switchoversPath + "sw"
	f.see(sw, "Awaits approval", "the checks are unknown", sw+"/approve")
	for _, c := range []struct {
		path, form string
		status     int
		next, sent string
	}{
		{testRun + "/approve", "shown=h0&typed=hangzhou", 409, "", ""},
		{testRun + "/approve", "typed=hangzhou", 409, "", ""},
		{testRun + "/approve", "shown=h1&typed=shanghai", 422, "", ""},
		{testRun + "/approve", "shown=h1&typed=hangzhou", 303, testRun, `"planHash":"h1"}`},
		{testRun + "/skip?step=cdn", "reason=+", 422, "", ""},
		{testRun + "/skip?step=cdn", "reason=" + strings.Repeat("x", maxForm), 400, "", ""},
		{testRun + "/retry?step=cdn", "reason=fixed&ignore-precheck=yes", 303, testRun, `"step":"cdn","ignorePrecheck":true,"reason":"fixed"`},
		{testRun + "/abort", "reason=false+alarm", 303, testRun, "leave-1/abort"},
		{testPlan + "/start?mode=Other", "", 400, "", ""},
		{testPlan + "/start?mode=Disaster", "", 303, testRun + "/approve", ""},
		{testPlan + "/start?mode=Disaster", "PoweredOff=a&without-standby=b,+c", 303, runsPath + "leave-2/approve",
			`"oldPrimaries":[{"store":"a","fact":"PoweredOff"}],"withoutStandby":["b","c"]}`},
		{testPlan + "/start?mode=Failback", "", 303, runsPath + "leave-2/approve", `"mode":"Planned","failback":true`},
		{sw + "/approve", "shown=h2", 422, "", ""},
		{sw + "/approve", "shown=h2&typed=sw", 303, sw, `"planHash":"h2"}`},
		{sw + "/abort", "reason=no", 303, sw, "sw/abort"},
	} {
		before := len(f.written())
		f.get(c.path) // changes nothing
		form, _ := url.ParseQuery(c.form)
		got := f.request(http.MethodPost, c.path, form)
		sent := f.written()[before:]
		if got.Code != c.status || got.Header().Get("Location") != c.next || len(sent) != min(1, len(c.sent)) || !strings.Contains(strings.Join(sent, ""), c.sent) {
			t.Errorf("%s with %.50s: got %d to %q, and sent %q", c.path, c.form, got.Code, got.Header().Get("Location"), sent)
		}
	}
}

func TestActionsAreDisabledAndRefused(t *testing.T) {
	for why, change := range map[string]func(*fixture){
		"mei is not allowed": func(f *fixture) { f.locked(func() { f.viewer = true }) },
		"No quorum":          func(f *fixture) { f.kill("hz-a", "hz-b", "sh-a") },
	} {
		f, _ := newRecoveryFixture(t)
		change(f)
		if page := f.see(testRun, `disabled title="`+why); strings.Contains(page, "button action") {
			t.Errorf("%s: a button is enabled", why)
		}
		f.see(testRun+"/approve", why, "Check again")
		if got := f.post(testRun+"/approve", "shown", "h1", "typed", "hangzhou"); got.Code < 400 || len(f.written()) > 0 {
			t.Errorf("%s: got %d, and sent %q", why, got.Code, f.written())
		}
	}
}

func TestAnUnknownOutcomeShowsTheObjectAndIsNotRepeated(t *testing.T) {
	f, _ := newRecoveryFixture(t)
	f.answer("POST "+apiPath+"recoveries", func(*http.Request) any { panic(http.ErrAbortHandler) })
	f.see(f.post(testPlan+"/start?mode=Drill").Header().Get("Location"), "The outcome is unknown", "leave-1")
	if got := f.written(); len(got) != 1 {
		t.Errorf("sent %q, want one request", got)
	}
}

func TestASwitchoverNeverShowsTheExplanationOfAnEarlierPhase(t *testing.T) {
	f, s := newFixture(t), &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: "sw"}}
	f.console.source.pace.poll = time.Hour
	for _, phase := range []v1alpha1.SwitchoverPhase{v1alpha1.PhaseCommitted, v1alpha1.PhaseDone} {
		s.Status.Phase = phase
		f.answer("/pentad/switchovers/sw", answers.Explanation{Waiting: "about " + string(phase)})
		f.put(s)
		if page := f.see(switchoversPath+"sw", ": "+string(phase)); !strings.Contains(page, "about "+string(phase)) {
			t.Errorf("in phase %s, got %s", phase, textOf(page))
		}
	}
}

func TestCommandsAreQuotedForTheShell(t *testing.T) {
	if got, want := commandLine("skip", "a-1", "", "a'$(b)c"), `pentad skip a-1 '' 'a'\''$(b)c'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
