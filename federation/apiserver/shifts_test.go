package apiserver

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// withShifts returns a server with five centers, and policies for the services catalog and plain. Only catalog has a capacity.
func withShifts(t *testing.T, level uint32) *served {
	t.Helper()
	e := newEstate(t, 1)
	e.raiseTo(level)
	s := serve(t, newAuthority(t), e.members[0])
	s.ready(t)
	unitized(t, s.client(AdminGroup))
	for name, more := range map[string]string{"catalog": ", capacity: {callsPerInstance: 120}", "plain": ""} {
		manifest := fmt.Sprintf("apiVersion: pentad.dev/v1alpha1\nkind: ServicePolicy\nmetadata: {name: %s}\nspec: {service: %[1]s%s}", name, more)
		if a := s.do(t, admins(), "PATCH", api+"servicepolicies/"+name+"?fieldManager=test", asApply, manifest); a.code != http.StatusCreated {
			t.Fatalf("policy %s: %d %s", name, a.code, a.body)
		}
	}
	return s
}

// applyShift applies a valid shift, with some lines of its spec replaced or added.
func (s *served) applyShift(t *testing.T, name string, lines ...string) answer {
	t.Helper()
	spec := map[string]string{}
	for _, line := range append([]string{
		"timeZone: Europe/Berlin", "start: 2037-11-10 20:00", `end: "2037-11-12T02:00"`, "services: [{name: catalog, peak: 90000}]", "weights: {hz-a: 40, sz-a: 60}",
	}, lines...) {
		key, _, _ := strings.Cut(line, ":")
		spec[key] = line
	}
	manifest := "apiVersion: pentad.dev/v1alpha1\nkind: TrafficShift\nmetadata: {name: " + name + "}\nspec:\n"
	for _, line := range spec {
		manifest += "  " + line + "\n"
	}
	return s.do(t, admins(), "PATCH", api+"trafficshifts/"+name+"?fieldManager=test", asApply, manifest)
}

func TestInvalidShiftsAreRefusedByField(t *testing.T) {
	t.Parallel()
	s := withShifts(t, v1alpha1.ShiftsLevel)
	for _, c := range []struct{ line, field, words string }{
		{"weights: {hz-a: 40, sz-a: 50}", "spec.weights", "must sum to 100, not 90"},
		{"weights: {hz-a: 0, sz-a: 100}", "spec.weights[hz-a]", "drain it"},
		{"weights: {hz-z: 100}", "spec.weights[hz-z]", "declared Center"},
		{"end: 2037-11-10T19:00", "spec.end", "must be after spec.start, 2037-11-10T20:00:00+01:00"},
		{"end: tomorrow", "spec.end", "as in 2027-11-10T20:00"},
		{"start: 2037-03-29T02:30", "spec.start", "does not exist in Europe/Berlin"},
		{"start: 2037-10-25T02:30", "spec.start", "write 2037-10-25T02:30:00+02:00 or 2037-10-25T02:30:00+01:00"},
		{"start: 2020-01-01T00:00", "spec.start", "leave it out"},
		{"timeZone: Mars/Olympus", "spec.timeZone", "as in Asia/Shanghai"},
		{`timeZone: ""`, "spec.start", "spec.timeZone must name"},
		{"services: [{name: plain, peak: 10}]", "spec.services[0].name", "spec.capacity.callsPerInstance"},
		{"services: [{name: catalog, peak: 0}]", "spec.services[0].peak", "calls a second"},
		{"services: [{name: catalog, peak: 9, mix: [{importance: 1, percent: 70}]}]", "spec.services[0].mix", "must sum to 100"},
		{"services: [{name: catalog, peak: 9, drop: [{importance: 5, percent: 70}]}]", "spec.services[0].drop[0].importance", "to 4"},
		{"ramp: {hold: 5 minutes}", "spec.ramp.hold", "as 5s or 1m30s"},
		{"ramp: {stepPercent: 101}", "spec.ramp.stepPercent", "from 1 to 100"},
		{"checks: [{query: up}]", "spec.checks[0].min", "needs min, max or both"},
		{`checks: [{maxErrorPercent: "0,5"}]`, "spec.checks[0].maxErrorPercent", "with a point"},
		{"checks: [{maxErrorPercent: 1 %}]", "spec.checks[0].maxErrorPercent", "without a unit"},
		{"checks: [{query: up, min: 2, max: 1.5}]", "spec.checks[0].max", "at least min"},
		{"moves: [{unitization: users, unit: rz01, toCenters: [sh-a], toPrimary: SH}]", "spec.moves[0].toPrimary", "SH"},
		{"moves: [{unitization: users, unit: rz01, toCenters: [sh-a], shards: [{from: 20, to: 30}]}]", "spec.moves[0].shards[0]", "is unit rz02's"},
	} {
		if a := s.applyShift(t, "sale", c.line); !a.says(http.StatusUnprocessableEntity, c.field, c.words) {
			t.Errorf("%s: got %d %.600s, want %s: %s", c.line, a.code, a.body, c.field, c.words)
		}
	}
}

func TestAShiftIsApprovedByItsHashAndExcludesOthers(t *testing.T) {
	t.Parallel()
	s := withShifts(t, v1alpha1.ShiftsLevel)
	shifts, ctx := s.client(AdminGroup).TrafficShifts(), t.Context()
	var made *v1alpha1.TrafficShift
	for range 2 { // applying it again changes nothing, although times and numbers are stored in another spelling
		if a := s.applyShift(t, "sale", "checks: [{maxErrorPercent: 0.5}]"); a.code/100 != 2 {
			t.Fatalf("%d %s", a.code, a.body)
		}
		got, err := shifts.Get(ctx, "sale", metav1.GetOptions{})
		if err != nil || got.Spec.Start != "2037-11-10T20:00:00+01:00" || got.Spec.Checks[0].MaxErrorPercent.Float() != 0.5 || got.Generation != 1 {
			t.Fatalf("got %+v, %v", got, err)
		}
		made = got
	}
	if a := s.applyShift(t, "sale", "weights: {hz-a: 100}"); !a.says(http.StatusUnprocessableEntity, "spec", "can't be changed") {
		t.Errorf("another spec: %d %s", a.code, a.body)
	}
	if a := s.applyShift(t, "rival"); a.code != http.StatusCreated {
		t.Fatalf("a second plan before any approval: %d %s", a.code, a.body)
	}
	if _, err := shifts.Approve(ctx, "sale", "0123"); !apierrors.IsConflict(err) {
		t.Errorf("another hash: got %v, want a conflict", err)
	}
	if _, err := s.client(ViewerGroup).TrafficShifts().Approve(ctx, "sale", made.Status.PlanHash); !apierrors.IsForbidden(err) {
		t.Errorf("a viewer: got %v, want it forbidden", err)
	}
	for range 2 {
		got, err := shifts.Approve(ctx, "sale", made.Status.PlanHash)
		if err != nil || got.Status.Phase != v1alpha1.ShiftScheduled || got.Status.ApprovedBy == "" || len(got.Status.History) != 2 {
			t.Fatalf("approved: %+v, %v", got, err)
		}
	}
	rival, _ := shifts.Get(ctx, "rival", metav1.GetOptions{})
	if _, err := shifts.Approve(ctx, "rival", rival.Status.PlanHash); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), `"sale" moves this service`) {
		t.Errorf("approving a second shift of the service: %v", err)
	}
	if a := s.applyShift(t, "third"); !a.says(http.StatusUnprocessableEntity, "spec.services[0].name", `"sale" moves this service`) {
		t.Errorf("creating a second shift of the service: %d %s", a.code, a.body)
	}
	if a := s.applyShift(t, "later", "start: 2037-11-12T02:00", "end: 2037-11-13T02:00"); a.code != http.StatusCreated {
		t.Errorf("a shift after the first one: %d %s", a.code, a.body)
	}
	if _, err := shifts.Decide(ctx, "sale", v1alpha1.ShiftResume, v1alpha1.ShiftDecision{}); !apierrors.IsInvalid(err) {
		t.Errorf("resuming a shift that has not begun: %v", err)
	}
	ended, err := shifts.Decide(ctx, "sale", v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{Reason: "called off"})
	if err != nil || ended.Status.Phase != v1alpha1.ShiftDone || !strings.Contains(ended.Status.Message, "called off") {
		t.Errorf("ended: %+v, %v", ended, err)
	}
}

func TestAnExtensionHoldsOnlyAfterItsOwnApproval(t *testing.T) {
	t.Parallel()
	s := withShifts(t, 5)
	shifts, ctx := s.client(AdminGroup).TrafficShifts(), t.Context()
	must := func(o *v1alpha1.TrafficShift, err error) *v1alpha1.TrafficShift {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	const end = "2037-11-12T06:00:00+01:00"
	s.applyShift(t, "sale")
	s.applyShift(t, "next", "start: 2037-11-13T00:00", "end: 2037-11-14T00:00")
	if _, err := shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{End: end}); !apierrors.IsInvalid(err) {
		t.Errorf("before the first approval: got %v, want it refused", err)
	}
	for _, name := range []string{"sale", "next"} {
		must(shifts.Approve(ctx, name, must(shifts.Get(ctx, name, metav1.GetOptions{})).Status.PlanHash))
	}
	for words, p := range map[string]v1alpha1.ShiftProposal{
		"must be after the present end": {End: "2037-11-11T00:00:00Z"},
		"must be a time as in":          {End: "tomorrow"},
		`"next" moves this service`:     {End: "2037-11-13T12:00:00Z"},
		"above the present peak, 90000": {End: end, Peaks: map[string]int64{"catalog": 5}},
		"a service in spec.services":    {Peaks: map[string]int64{"plain": 5}},
	} {
		if _, err := shifts.Extend(ctx, "sale", p); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), words) {
			t.Errorf("%+v: got %v, want %s", p, err, words)
		}
	}
	replaced := must(shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{End: end})).Status.Proposal
	o := must(shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{Peaks: map[string]int64{"catalog": 120000}}))
	if _, err := shifts.Approve(ctx, "sale", replaced.PlanHash); !apierrors.IsConflict(err) {
		t.Errorf("a replaced proposal: got %v, want a conflict", err)
	}
	if o := must(shifts.Approve(ctx, "sale", o.Status.PlanHash)); o.Status.Extension != nil {
		t.Errorf("repeating the first approval has extended the shift: %+v", o.Status.Extension)
	}
	must(shifts.Approve(ctx, "sale", o.Status.Proposal.PlanHash))
	o = must(shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{End: end}))
	for range 2 {
		must(shifts.Approve(ctx, "sale", o.Status.Proposal.PlanHash))
	}
	if a := s.applyShift(t, "sale"); a.code != http.StatusOK {
		t.Errorf("applying the old file: %d %s", a.code, a.body)
	}
	must(shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{Peaks: map[string]int64{"catalog": 500000}}))
	o = must(shifts.Extend(ctx, "sale", v1alpha1.ShiftProposal{}))
	if spec := o.SpecInForce(); spec.End != end || spec.Services[0].Peak != 120000 || o.Status.Proposal != nil || len(o.Status.History) != 4 {
		t.Errorf("after two extensions and a withdrawn one: %+v", o.Status)
	}
}
