package console

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// testApp is an Application with the reports of its clusters.
type testApp struct {
	*v1alpha1.Application
	clusters []answers.ApplicationCluster
}

func readyApp(name string) testApp {
	a := testApp{Application: &v1alpha1.Application{ObjectMeta: metav1.ObjectMeta{Name: name}}}
	s := &a.Status
	s.Phase, s.Release.Number, s.LastGood.Number, s.PreviousGood.Number = v1alpha1.ApplicationRolledOut, 7, 7, 5
	s.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue}}
	for _, center := range fixtureServers {
		a.clusters = append(a.clusters, answers.ApplicationCluster{Cluster: center + "-1", Center: center, State: "Ready", Release: 7, Ordered: 7, Ready: 12, Wanted: 12})
	}
	return a
}

func waitingApp(name string) testApp {
	a := readyApp(name)
	s := &a.Status
	s.Phase, s.Release.Number, s.Conditions, s.Message = v1alpha1.ApplicationRollingOut, 8, nil, "release 8, step 2 of 3, AwaitingApproval"
	s.Rollout = &v1alpha1.RolloutState{Step: 1, Activity: "AwaitingApproval", Since: metav1.NewTime(fixtureNow), Steps: []v1alpha1.PlannedStep{
		{Clusters: []string{"sz-a-1"}, RolloutStep: v1alpha1.RolloutStep{Traffic: []int32{5, 50}, Soak: &metav1.Duration{Duration: 5 * time.Minute}}},
		{Clusters: []string{"sh-a-1", "sh-b-1"}, RolloutStep: v1alpha1.RolloutStep{Approval: true}},
		{Clusters: []string{"hz-a-1", "hz-b-1"}, RolloutStep: v1alpha1.RolloutStep{Approval: true}},
	}}
	a.Spec.Rollout.Checks = []v1alpha1.ShiftCheck{{MaxMeanLatency: &metav1.Duration{Duration: time.Second}}}
	a.clusters[4].Canary, a.clusters[4].Weight = 8, 50
	return a
}

func (f *fixture) putApps(all ...testApp) {
	var list answers.Applications
	for _, a := range all {
		s := a.Status
		one := answers.Application{Name: a.Name, Phase: string(s.Phase), Message: s.Message, Release: s.Release.Number, LastGood: s.LastGood.Number, Clusters: a.clusters}
		list.Applications = append(list.Applications, one)
		f.answer("/v1/applications/"+a.Name, answers.OneApplication{Application: one})
		f.put(a.Application)
	}
	f.answer("/v1/applications", list)
}

// shownAt returns what the confirmation at a path will post as shown.
func (f *fixture) shownAt(path string, want ...string) string {
	f.t.Helper()
	page := f.see(path, append(want, `name="shown"`)...)
	return html.UnescapeString(regexp.MustCompile(`name="shown" value="([^"]*)"`).FindStringSubmatch(page)[1])
}

func TestApplicationsInEachState(t *testing.T) {
	f := newFixture(t)
	f.putApps()
	f.golden("applications-empty", "/applications")
	f.putApps(readyApp("assets"))
	f.see("/applications", "All applications are ready")

	all := []testApp{readyApp("assets"), waitingApp("orders"), readyApp("search")}
	for _, a := range all {
		a.clusters[0].State, a.clusters[1].State = answers.ApplicationUnknown, answers.ApplicationUnknown
	}
	all[2].clusters[2].State, all[2].clusters[2].Ready = "Failed", 3
	f.putApps(all...)
	f.kill("hz-a", "hz-b")
	f.see("/applications", "stalled: 1 of 3", "assets #7 Unknown 3/5 Unknown Unknown #7", "Waits for approval", "servers are missing")
	f.see("/applications/orders", "Approve Pause Roll back", "was 12/12", "/orders/approve")
	f.see("/applications?show=rollouts", "sz-a-1 orders #8")
	f.golden("applications-failing", "/applications")
	f.golden("applications-one", "/applications/orders")

	f.kill("hz-a", "hz-b", "sh-a")
	if page := f.see("/applications/orders", "No quorum", "Step 2"); strings.Count(page, `class="action" disabled`) != 3 {
		t.Errorf("want three disabled buttons: %s", page)
	}
	f.save("applications-no-quorum", "/applications/orders")
}

func TestAnApplicationIsGoodOnlyOnEvidence(t *testing.T) {
	for name, change := range map[string]func(*testApp){
		"a new spec":       func(a *testApp) { a.Generation++ },
		"no condition":     func(a *testApp) { a.Status.Conditions = nil },
		"no cluster":       func(a *testApp) { a.clusters = nil },
		"a silent cluster": func(a *testApp) { a.clusters[3].State = answers.ApplicationUnknown },
		"a newer state":    func(a *testApp) { a.clusters[3].State = "Other" },
		"a Bad release":    func(a *testApp) { a.Status.Failure = "a check has failed" },
	} {
		a := readyApp("a")
		if change(&a); newAppRow(a.Application, answers.Application{Clusters: a.clusters}).tone == good {
			t.Errorf("good with %s", name)
		}
	}
}

func TestTheMatrixOfALargeEstateStaysSmall(t *testing.T) {
	f := newFixture(t)
	f.console.source.pace.poll = 2 * time.Second
	var clusters []answers.ApplicationCluster
	for i := range 300 {
		clusters = append(clusters, answers.ApplicationCluster{
			Cluster: fmt.Sprintf("k8s-%03d", i), Center: fmt.Sprintf("dc-%02d", i%15), State: "Ready", Release: 7, Problems: []string{hostile[:400]},
		})
	}
	clusters[17].State = "Failed"
	var all []testApp
	for i := range 1000 {
		a := readyApp(fmt.Sprintf("app-%03d", i))
		if i >= 950 {
			a.clusters, a.Status.Message = clusters, hostile
		}
		all = append(all, a)
	}
	f.putApps(all...)
	f.seeSmall("applications-huge", "/applications", "50 of 1,000", "app-950 #7 Failed 299/300", "19/20 Failed", "1–10 of 15", `<script>alert("x")`)
	f.seeSmall("applications-center", "/applications?center=dc-02&column=99999", "11–20 of 20", "k8s-287")
	f.seeSmall("applications-one-huge", "/applications/app-999", "Ready pods k8s-017", "1–50 of 300", `<script>alert("x")`)
	f.see("/applications?center=%3Cscript%3E&column=-1", "Nothing matches")
}

func TestAnApprovalIsOnlyForTheStepInView(t *testing.T) {
	const path = "/applications/orders/approve"
	f, a := newFixture(t), waitingApp("orders")
	f.putApps(a)
	shown := f.shownAt(path, "Step 2 may give release #8", "pentad app approve orders --release 8")
	f.save("applications-approve", path)
	a.Status.Rollout.Step++
	f.putApps(a)
	if got := f.post(path, "shown", shown); got.Code != http.StatusConflict || len(f.written()) > 0 {
		t.Errorf("an approval of the earlier step got %d, and wrote %q", got.Code, f.written())
	}
	f.post(path, "shown", f.shownAt(path, "Step 3 may"))
	if got := f.written(); len(got) != 1 || !strings.Contains(got[0], path) || !strings.Contains(got[0], `"release":"8"`) {
		t.Errorf("wrote %q", got)
	}
}

func TestARollbackNamesTheReleaseThatReturns(t *testing.T) {
	f, first := newFixture(t), waitingApp("first")
	first.Status.LastGood.Number = 0
	f.putApps(readyApp("assets"), waitingApp("orders"), first)
	f.see("/applications/assets/rollback", "#7 is marked Bad, and all clusters return to release #5")
	f.see("/applications/orders/rollback", "#8 is marked Bad, and all clusters return to release #7")
	f.see("/applications/first/rollback", "keep what they have")
	f.see("/applications/assets/pause", "does not apply")
}
