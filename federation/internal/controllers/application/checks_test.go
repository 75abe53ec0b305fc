package application

import (
	"maps"
	"math"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

type callsByTrack = map[load.Track]load.Counts

// soakRig soaks a step with a canary in cluster a, and none in b. Cluster ahead has the new release already, and behind has not.
type soakRig struct {
	*testing.T
	contract.Loads
	checker    *checker
	app        *v1alpha1.Application
	report     application.Report
	totals     callsByTrack
	lost       uint64
	unknown    string
	since, now time.Time
}

func newSoakRig(t *testing.T, check string) *soakRig {
	r := &soakRig{T: t, totals: callsByTrack{}, report: application.Report{Services: []string{"metrics", "orders"}}, since: time.Unix(1e9, 0)}
	r.checker, r.now = newChecker(contract.Env{Loads: r}), r.since
	if err := yaml.UnmarshalStrict([]byte(`{spec: {rollout: {checks: [`+check+`]}}, status: {release: {digest: new}, clusters: [
  {cluster: a, run: {digest: old}, canary: {digest: new}, query: true}, {cluster: b, run: {digest: new}, query: true},
  {cluster: ahead, run: {digest: new}}, {cluster: behind, run: {digest: old}}]}}`), &r.app); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *soakRig) Service(name string) load.Load {
	l := load.Load{Known: r.unknown == "", Why: r.unknown}
	if name == "orders" {
		l.Tracks, l.Totals = maps.Clone(r.totals), map[load.Key]load.Counts{{}: {Failed: r.lost}}
	}
	return l
}

// after reports the same calls each second, and checks the last verdict.
func (r *soakRig) after(seconds int, calls callsByTrack, want shift.Answer) {
	r.Helper()
	for left := seconds; left > 0; left-- {
		r.now = r.now.Add(time.Second)
		for track, n := range calls {
			r.totals[track] = r.totals[track].Add(n)
		}
		good, bad, why := r.checker.judge(r.app, []string{"a", "b"}, map[string]application.Report{"a": r.report, "b": r.report}, r.since, r.now)
		if left == 1 && (good != (want == shift.Good) || bad != (want == shift.Bad) || why == "") {
			r.Errorf("got good %t and bad %t (%s), want %s", good, bad, why, want)
		}
	}
}

// callsOf returns calls that take 10 ms, or a second if they fail.
func callsOf(succeeded, failed uint64) load.Counts {
	n := succeeded + failed
	return load.Counts{Issued: n, Succeeded: succeeded, Failed: failed, Latency: load.Mean{Sum: float64(succeeded)/100 + float64(failed), Count: float64(n)}}
}

func TestChecksJudgeOnlyTheCallsToTheNewRelease(t *testing.T) {
	canary, stable, b := load.Track{Cluster: "a", Canary: true}, load.Track{Cluster: "a"}, load.Track{Cluster: "b"}
	fine, failing, busy := callsOf(100, 0), callsOf(50, 50), callsOf(1e6, 0)
	for name, c := range map[string]struct {
		calls callsByTrack
		want  shift.Answer
	}{
		"a good canary":                    {callsByTrack{canary: fine, stable: failing}, shift.Good},
		"a small bad canary":               {callsByTrack{canary: failing, stable: busy}, shift.Bad},
		"a small bad cluster":              {callsByTrack{canary: busy, b: failing}, shift.Bad},
		"an earlier step is no excuse":     {callsByTrack{b: failing, {Cluster: "ahead"}: failing}, shift.Bad},
		"the old release fails as well":    {callsByTrack{b: failing, {Cluster: "behind"}: failing}, shift.Unknown},
		"only the stable track gets calls": {callsByTrack{stable: busy}, shift.Unknown},
		"too few calls":                    {callsByTrack{canary: callsOf(1, 0)}, shift.Unknown},
		"calls that never end":             {callsByTrack{canary: fine.Add(load.Counts{Issued: 100})}, shift.Unknown},
	} {
		for _, check := range []string{"{maxErrorPercent: 1}", "{maxMeanLatency: 50ms}"} {
			t.Run(name+" "+check, func(t *testing.T) { newSoakRig(t, check).after(20, c.calls, c.want) })
		}
	}
}

func TestEachSoakNeedsItsOwnEvidence(t *testing.T) {
	r := newSoakRig(t, "{maxErrorPercent: 1}")
	fine, failing := callsByTrack{{Cluster: "b"}: callsOf(100, 0)}, callsByTrack{{Cluster: "b"}: callsOf(50, 50)}
	r.after(10, failing, shift.Unknown) // late reports about the old pods
	r.after(5, fine, shift.Good)
	r.unknown = "a relay is silent"
	r.after(1, fine, shift.Unknown)
	r.unknown = ""
	r.after(600, fine, shift.Good)
	r.after(3, failing, shift.Bad) // less than 1 % of all calls
	r.since = r.now
	r.after(20, nil, shift.Unknown)
	r.after(5, fine, shift.Good)
	r.lost = 100
	r.after(1, fine, shift.Unknown)
}

func TestTheStableTrackIsJudgedOnceItRunsTheNewRelease(t *testing.T) {
	r := newSoakRig(t, "{maxErrorPercent: 1}")
	r.app.Status.Clusters[0].Run.Digest = "new"
	r.after(20, callsByTrack{{Cluster: "a", Canary: true}: callsOf(100, 0), {Cluster: "a"}: callsOf(50, 50)}, shift.Bad)
}

func TestZeroPercentNeedsNoCallsIfAnotherPercentageFollows(t *testing.T) {
	r := newSoakRig(t, "{maxErrorPercent: 1}")
	r.app.Status.Clusters = r.app.Status.Clusters[:1]
	for want, traffic := range map[shift.Answer][]int32{shift.Good: {0, 100}, shift.Unknown: {0}} {
		r.app.Status.Rollout = &v1alpha1.RolloutState{Steps: []v1alpha1.PlannedStep{{RolloutStep: v1alpha1.RolloutStep{Traffic: traffic}}}}
		r.after(20, nil, want)
	}
}

func TestAQueryNeedsFreshNumbers(t *testing.T) {
	r := newSoakRig(t, "{query: errors, max: 1}")
	round := func(query string, value float64, want shift.Answer) {
		t.Helper()
		r.report.Round++
		r.report.Results = []application.Result{{Query: query, Value: value}}
		r.after(1, nil, want)
	}
	round("errors", 0, shift.Unknown) // it may be older than the soak
	round("errors", 0, shift.Good)
	r.after(61, nil, shift.Unknown)
	round("another query", 0, shift.Unknown)
	round("errors", 0, shift.Good)
	round("errors", math.NaN(), shift.Unknown)
	round("errors", 2, shift.Unknown)
	r.after(5, nil, shift.Unknown)
	round("errors", 2, shift.Unknown)
	round("errors", 2, shift.Bad)
}

func TestIdleClustersNeedNoData(t *testing.T) {
	rig := func(check string, step ...string) *soakRig {
		r := newSoakRig(t, check)
		r.checker.plan.Idle = map[string]bool{"a": true, "b": true}
		r.checker.plan.Scales = map[string][]v1alpha1.Scale{"a": nil, "b": nil, "silent": nil}
		r.app.Status.Rollout = &v1alpha1.RolloutState{Steps: []v1alpha1.PlannedStep{{Clusters: step}}}
		r.report.Results = []application.Result{{Query: "errors", Value: math.NaN()}}
		return r
	}
	for _, check := range []string{"{maxErrorPercent: 1}", "{query: errors, max: 1}"} {
		rig(check, "a", "b", "left").after(20, nil, shift.Good)
		rig(check, "a", "b", "silent").after(20, nil, shift.Unknown)
	}
	rig("{maxErrorPercent: 1}", "a", "b").after(20, callsByTrack{{Cluster: "b"}: callsOf(50, 50)}, shift.Bad)
}
