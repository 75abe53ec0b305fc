package application

import (
	"fmt"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/unitization/shift"
)

// queryEvery is the longest time between two rounds of an agent's queries.
const queryEvery = 15 * time.Second

// checker judges the soaks of one application. It remembers the present one only. A new leader collects its own evidence.
type checker struct {
	loads    contract.Loads
	since    time.Time
	services map[string]*serviceCalls
	queries  checks.Queries
	// plan is the latest placement.
	plan placement.Plan
}

func newChecker(env contract.Env) *checker { return &checker{loads: env.Loads} }

// judge applies the checks to the clusters of a soak that began at since. If it returns neither good nor bad, evidence is missing.
func (c *checker) judge(app *v1alpha1.Application, clusters []string, reports map[string]application.Report, since, now time.Time) (good, bad bool, why string) {
	if c.services == nil || !c.since.Equal(since) {
		c.since, c.services, c.queries = since, map[string]*serviceCalls{}, checks.Queries{}
	}
	s := newSubject(app, clusters, reports)
	if len(s.assignments) == 0 {
		return false, false, "no cluster of the step has reported"
	}
	for _, name := range s.services {
		if c.services[name] == nil || now.Sub(since) <= checks.ReportLag {
			c.services[name] = &serviceCalls{last: c.loads.Service(name), each: map[load.Track]*shift.Trial{}}
		} else {
			c.services[name].count(c.loads.Service(name), s, now)
		}
	}
	verdict := shift.Verdict{Is: shift.Good}
	for i, check := range slices.Backward(app.Spec.Rollout.Checks) {
		var of shift.Verdict
		if check.Query != "" {
			of = c.judgeQuery(app, i, s, reports, now)
		} else if of = c.judgeCalls(check, s); of.Is != shift.Bad && !c.expectsCalls(app.Status.Rollout) {
			of = uncalled
		}
		verdict = shift.Worst(checks.About(reason.RolloutCheck(i), of), verdict)
	}
	return verdict.Is == shift.Good, verdict.Is == shift.Bad, verdict.Why
}

// uncalled replaces a verdict for which idle clusters can't have data.
var uncalled = shift.Verdict{Is: shift.Good, Why: "no calls are expected"}

// expectsCalls reports whether a cluster of the present step should get calls. Silent ones count, so that a standby doesn't pass for them.
func (c *checker) expectsCalls(at *v1alpha1.RolloutState) bool {
	return at == nil || len(c.plan.Idle) == 0 || int(at.Step) >= len(at.Steps) || slices.ContainsFunc(at.Steps[at.Step].Clusters, func(name string) bool {
		_, placed := c.plan.Scales[name]
		return placed && !c.plan.Idle[name]
	})
}

// subject is what a soak judges.
type subject struct {
	assignments []v1alpha1.Assignment
	services    []string
	// changed are the tracks under test, and control those that run another release.
	changed, control []load.Track
	// idle is true while the canaries get no calls on purpose, and a later percentage will give them some.
	idle bool
}

func newSubject(app *v1alpha1.Application, clusters []string, reports map[string]application.Report) (s subject) {
	if r := app.Status.Rollout; r != nil && int(r.Step) < len(r.Steps) {
		traffic := r.Steps[r.Step].Traffic
		s.idle = int(r.Stage)+1 < len(traffic) && traffic[r.Stage] == 0
	}
	for _, a := range app.Status.Clusters {
		judged := slices.Contains(clusters, a.Cluster)
		if judged {
			s.assignments, s.services = append(s.assignments, a), append(s.services, reports[a.Cluster].Services...)
			s.changed = append(s.changed, load.Track{Cluster: a.Cluster, Canary: a.Canary != nil})
			s.idle = s.idle && a.Canary != nil
		}
		switch stable := (load.Track{Cluster: a.Cluster}); {
		case a.Run == nil || judged && a.Canary == nil:
		case a.Run.Digest != app.Status.Release.Digest:
			s.control = append(s.control, stable)
		case judged: // after the last percentage, both tracks run the new release
			s.changed = append(s.changed, stable)
		}
	}
	slices.Sort(s.services)
	s.services = slices.Compact(s.services)
	return s
}

func (c *checker) judgeQuery(app *v1alpha1.Application, check int, s subject, reports map[string]application.Report, now time.Time) shift.Verdict {
	var all []shift.Verdict
	spareIdle := !c.expectsCalls(app.Status.Rollout) || slices.ContainsFunc(s.assignments, func(a v1alpha1.Assignment) bool { return !c.plan.Idle[a.Cluster] })
	for _, a := range s.assignments {
		report, ordered := reports[a.Cluster], app.Spec.Rollout.Checks[check]
		ordered.Query = application.OrderOf(app, a).Queries[check]
		at := slices.IndexFunc(report.Results, func(r application.Result) bool { return r.Query == ordered.Query })
		if at < 0 {
			all = append(all, checks.Unknown("cluster %s has reported no result yet: its agent needs a Prometheus", a.Cluster))
			continue
		}
		found := report.Results[at]
		result := shift.Result{Cluster: a.Cluster, Check: check, Round: report.Round, Value: found.Value, Error: found.Error}
		if math.IsNaN(result.Value) || math.IsInf(result.Value, 0) {
			result.Error = fmt.Sprintf("the query gives %g", result.Value)
		}
		if result.Error != "" && spareIdle && c.plan.Idle[a.Cluster] { // a ratio of no calls is NaN or empty
			all = append(all, uncalled)
			continue
		}
		all = append(all, c.queries.Judge(ordered, result, now, queryEvery))
	}
	return shift.Worst(all...)
}

// judgeCalls judges each service that has had calls. Many applications also have a Service that no data plane calls.
func (c *checker) judgeCalls(check v1alpha1.ShiftCheck, s subject) shift.Verdict {
	if s.idle {
		return shift.Verdict{Is: shift.Good, Why: "not judged at 0 %"}
	}
	if len(s.services) == 0 {
		return checks.Unknown("the application has no Service whose calls could be judged: use a query")
	}
	var all []shift.Verdict
	for _, name := range s.services {
		for _, v := range c.services[name].judge(check, s.changed) {
			all = append(all, checks.About(name, v))
		}
	}
	if len(all) == 0 {
		return checks.Unknown("no call to the new release has been counted yet: reports of Envoy and gRPC libraries count "+
			"from %s into the soak; see `pentad service show %s`", checks.ReportLag, s.services[0])
	}
	return shift.Worst(all...)
}

// serviceCalls has the calls to one service during a soak.
type serviceCalls struct {
	last load.Load
	// together has the calls to all changed tracks, and each those to one of them.
	together shift.Trial
	each     map[load.Track]*shift.Trial
	// ended counts the calls in the whole estate, and lost those of them that found no endpoint.
	ended, lost uint64
}

// count adds the calls that were reported since the last load.
func (c *serviceCalls) count(latest load.Load, s subject, now time.Time) {
	added := func(tracks ...load.Track) shift.Calls {
		var n load.Counts
		for _, t := range tracks {
			n = n.Add(latest.Tracks[t].Sub(c.last.Tracks[t]))
		}
		return checks.Calls(n)
	}
	control := added(s.control...)
	c.together.Add(now, added(s.changed...), control)
	for _, t := range s.changed {
		if c.each[t] == nil {
			c.each[t] = &shift.Trial{}
		}
		c.each[t].Add(now, added(t), control)
	}
	unsent := func(k load.Key) bool { return k.Center == "" }
	c.ended += latest.Total(nil).Sub(c.last.Total(nil)).Ended()
	c.lost += latest.Total(unsent).Sub(c.last.Total(unsent)).Failed
	c.last = latest
}

// judge takes the tracks together, so that a standby cluster without calls holds nothing up. One bad track is still bad.
func (c *serviceCalls) judge(check v1alpha1.ShiftCheck, changed []load.Track) (all []shift.Verdict) {
	if !c.last.Known {
		all = append(all, checks.Unknown("the load is unknown: %s", c.last.Why))
	}
	if check.MaxErrorPercent != nil && 100*float64(c.lost) > check.MaxErrorPercent.Float()*float64(c.ended) {
		all = append(all, checks.Unknown("%d of %d calls found no endpoint", c.lost, c.ended))
	}
	for _, t := range changed {
		if trial := c.each[t]; trial != nil {
			if v := trial.Judge(check); v.Is == shift.Bad {
				all = append(all, checks.About("cluster "+t.Cluster, v))
			}
		}
	}
	if c.together.Called() {
		all = append(all, c.together.Judge(check))
	}
	return all
}
