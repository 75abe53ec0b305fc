package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

func testShift(phase v1alpha1.ShiftPhase, centers ...string) answers.Shift {
	s := answers.ShiftService{Name: "catalog", Peak: 24000, Steps: []map[string]float64{{}}, Deaths: []answers.ShiftDeath{
		{Region: "hangzhou", Lacking: 6000, Dropped: "100 % of importance 4", Unshed: 2400}, {Region: "shenzhen"},
	}}
	for _, name := range centers {
		s.Steps[0][name] = 0.2
		s.Centers = append(s.Centers, answers.ShiftCenter{Name: name, Share: 0.2, Goal: 0.2, Load: 4000, AtPeak: 4800, Safe: 6000, Ready: 12, Warm: 12, Needed: 10})
	}
	return answers.Shift{
		Name: "eleven", Phase: string(phase), PlanHash: "abc", End: "2026-11-12T02:00:00+08:00", Hold: "5m0s", Message: "step 4", Services: []answers.ShiftService{s},
		Checks: []answers.ShiftCheck{{Check: "errors at most 1 %", Answer: "good", Why: "0 of 900 calls failed"}},
	}
}

// putShift also gives the shift a history of n samples, in which the load rises to its present value.
func (f *fixture) putShift(s answers.Shift, n int) {
	var history []answers.LoadSample
	for i := range n {
		sample := answers.LoadSample{Time: fixtureNow.Add(time.Duration(i+1-n) * 5 * time.Second), Known: i/5 != 2}
		for _, c := range s.Services[0].Centers {
			sample.Centers = append(sample.Centers, answers.CenterLoad{Center: c.Name, Calls: c.Load * float64(i+1) / float64(n), Safe: c.Safe})
		}
		history = append(history, sample)
	}
	f.answer("/v1/load", answers.EstateLoad{History: map[string][]answers.LoadSample{"catalog": history}})
	f.answer("/v1/shifts/"+s.Name, s)
	o := &v1alpha1.TrafficShift{ObjectMeta: metav1.ObjectMeta{Name: s.Name}}
	o.Status.Phase, o.Status.PlanHash, o.Status.Message = v1alpha1.ShiftPhase(s.Phase), s.PlanHash, s.Message
	o.Status.Services = []v1alpha1.ShiftedService{{Table: []v1alpha1.ShiftRow{{}}}}
	o.Status.History = []v1alpha1.ShiftEvent{{Time: metav1.NewMicroTime(fixtureNow), Phase: o.Status.Phase, Message: s.Message}}
	f.put(o)
}

func TestSaleInEachState(t *testing.T) {
	f := newFixture(t)
	f.golden("sale-empty", "/sale")
	show := func(change func(*answers.Shift), want ...string) {
		t.Helper()
		s := testShift(v1alpha1.ShiftInForce, fixtureServers...)
		change(&s)
		f.putShift(s, 35)
		f.see("/sale", want...)
	}
	show(func(s *answers.Shift) { s.Services[0].Centers[2].Load = 8000 }, "Above the safe load: catalog in sh-a", "with gaps")
	f.golden("sale-overloaded", "/sale/eleven")
	show(func(*answers.Shift) {}, "verdict good", "20,000 / 30,000")
	show(func(s *answers.Shift) { s.Checks[0].Answer = "unknown" }, "verdict unknown", "a check has no result")
	show(func(s *answers.Shift) { s.Checks[0].Answer = "bad" }, "verdict bad", "A check has failed")
	show(func(s *answers.Shift) {
		s.Services = append(s.Services, answers.ShiftService{Name: "cart", Dropped: "5 %"})
	}, "being dropped: cart")
	f.kill("hz-a", "hz-b")
	show(func(s *answers.Shift) { s.Services[0].Centers[0].Ready = 0 }, "instances that are not ready in hz-a.")
	show(func(s *answers.Shift) { s.Services[0].Unknown = "no reports" }, "load is unknown: catalog", "no reports", "hz-a Unknown 6,000", "All centers Unknown")
	f.kill("hz-a", "hz-b", "sh-a")
	show(func(s *answers.Shift) { s.Leaderless = true }, "No quorum", "whether the shift goes on", `class="action" disabled`)
	show(func(s *answers.Shift) { s.Phase = "Done" }, "0 of 1 shifts")
}

func TestTheVerdictOfASaleFollowsADecisionBeforeTheNextMeasurement(t *testing.T) {
	f, before := newFixture(t), testShift(v1alpha1.ShiftInForce)
	before.Since = fixtureNow.Add(-time.Minute)
	f.putShift(testShift(v1alpha1.ShiftRolledBack), 0)
	f.answer("/v1/shifts/eleven", before)
	f.see("/sale", "The shift was rolled back 1 min ago: step 4")
}

func TestAChartJoinsOnlyNeighboursThatAreKnown(t *testing.T) {
	var samples []answers.LoadSample
	for _, age := range []time.Duration{100, 95, 90, 85, 75, 70} { // 90 is unknown, 80 is missing, and the server has stopped sampling
		samples = append(samples, answers.LoadSample{Time: fixtureNow.Add(-age * time.Second), Known: age != 90, Centers: []answers.CenterLoad{{Calls: 6, Safe: 8}}})
	}
	c := newLoadChart(samples, "", fixtureNow)
	if got, want := c.paths().load, "M 400,150 425,150h0M 475,150h0M 525,150 550,150h0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := c.paths().gaps; strings.Count(got, "Z") != 4 || !strings.HasSuffix(got, "M550 0H900V300H550Z") {
		t.Errorf("want four gaps, the last until now; got %s", got)
	}
	if p, _ := c.minute(fixtureNow); p != nil {
		t.Errorf("the last minute has %v", p)
	}
	if p, whole := c.minute(fixtureNow.Add(-time.Minute)); p == nil || whole {
		t.Errorf("the minute with gaps has %v, %v", p, whole)
	}
}

func TestALargeSaleWithHostileTextStaysSmall(t *testing.T) {
	var centers []string
	for i := range 100 {
		centers = append(centers, fmt.Sprint("dc-", i))
	}
	f, s := newFixture(t), testShift(v1alpha1.ShiftRamping, centers...)
	s.Services[0].Steps, s.Services[0].Centers[99].Load, s.Services[0].Centers[99].Limit = slices.Repeat(s.Services[0].Steps, 100), 9000, hostile
	s.Message, s.Checks[0].Check, s.Warnings, s.Moves = hostile, hostile, []string{hostile}, []string{hostile}
	f.putShift(s, 180)
	f.seeSmall("sale-huge", "/sale", `<script>alert("x")`, "dc-99 9,000 / 6,000", "1–50 of 100")
}

func TestAShiftIsApprovedByTheHashInView(t *testing.T) {
	f := newFixture(t)
	f.putShift(testShift(v1alpha1.ShiftPlanned, "hz-a"), 0)
	f.see("/sale", "/sale/eleven/approve")
	f.see("/sale/eleven/approve", "--plan-hash abc", "If a region dies")
	if got := f.post("/sale/eleven/approve", "shown", "older"); got.Code != http.StatusConflict {
		t.Errorf("another hash got %d", got.Code)
	}
	f.post("/sale/eleven/approve", "shown", "abc")
	if got := f.written(); len(got) != 1 || !strings.Contains(got[0], `"planHash":"abc"`) {
		t.Errorf("wrote %q", got)
	}
}

func TestAShiftRollsBackWithoutMeasurementsAndByForceOnlyAfterwards(t *testing.T) {
	f := newFixture(t)
	f.putShift(testShift(v1alpha1.ShiftRamping), 0)
	f.answer("/v1/shifts/eleven", apierrors.NewInternalError(errNoAnswer))
	f.see("/sale/eleven", "/sale/eleven/rollback", "Unknown")
	f.see("/sale/eleven/force-rollback", "does not apply")
	f.post("/sale/eleven/rollback", "shown", "abc", "reason", "errors")
	f.putShift(testShift(v1alpha1.ShiftRolledBack), 0)
	f.post("/sale/eleven/force-rollback", "shown", "abc", "reason", "without the name")
	f.post("/sale/eleven/force-rollback", "shown", "abc", "reason", "now", "typed", "eleven")
	if got := f.written(); len(got) != 2 || !strings.Contains(got[0], `"reason":"errors"}`) || !strings.Contains(got[1], `"reason":"now","force":true`) {
		t.Errorf("wrote %q", got)
	}
}
