package loadtest

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/internal/control/changecontrol"
)

// releasesEvery is how often a watch reads the reports about all Applications.
const releasesEvery = 5 * time.Second

// watch collects what one server knows about one test.
type watch struct {
	env       contract.Env
	heartbeat atomic.Pointer[time.Time]
	// used is guarded by the controller's lock.
	used time.Time

	mu sync.Mutex
	// last and plan are from revision.
	last     seen
	plan     plan
	revision uint64
	// phase was first seen at the revision phaseAt.
	phase      v1alpha1.LoadTestPhase
	phaseAt    uint64
	follower   *survey.Follower
	releases   map[string]string
	releasesAt time.Time
	calls      callHistory
	results    [v1alpha1.MaxShiftChecks]latestResults
	queries    checks.Queries
}

func (w *watch) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.follower != nil {
		w.follower.Close()
		w.follower = nil
	}
}

// look returns what the server knows now. Callers must not change what the result refers to.
func (w *watch) look(v contract.View, o *v1alpha1.LoadTest) seen {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if v.Revision() < w.revision || v.Revision() == w.revision && now.Sub(w.last.at) < lookEvery {
		return w.last
	}
	if v.Revision() != w.revision {
		w.revision, w.plan = v.Revision(), makePlan(v.Lookup(), &o.Spec)
	}
	if o.Status.Phase != w.phase {
		w.phase, w.phaseAt, w.last.inForce = o.Status.Phase, w.revision, false
	}
	s := seen{
		at: now, moving: moving(v, now), planChanged: w.plan.hash != o.Status.PlanHash, warnings: w.plan.warnings,
		// A relay that starts later doesn't close a running test.
		inForce: w.phase == v1alpha1.LoadTestRunning && w.last.inForce || w.env.Loads.InForce(w.phaseAt),
	}
	if f := changecontrol.Frozen(v.Lookup(), o, now); f != nil {
		s.freeze = f.Name
	}
	w.addServices(&s, v.Lookup(), o.Status.Chain)
	w.addRoutes(&s, v.Lookup(), o.Status.Chain)
	w.addGuards(&s, o)
	w.addChecks(&s, v.Lookup(), o)
	w.last = s
	return s
}

func (w *watch) addServices(s *seen, lookup v1alpha1.Lookup, chain []string) {
	if w.follower == nil {
		wanted := map[string]bool{}
		for _, name := range chain {
			wanted[name] = true
		}
		w.follower = survey.Follow(w.env.Feeds, wanted)
	}
	if s.at.Sub(w.releasesAt) >= releasesEvery {
		w.releases, w.releasesAt = trafficshift.Releases(lookup, w.env.Feeds), s.at
	}
	exported, loads := w.follower.Update(w.env.Silent()), map[string]load.Load{}
	for _, name := range chain {
		var ready map[string]int
		if found, ok := exported.Service(name); ok {
			ready = readyIn(found)
		}
		loads[name] = w.env.Loads.Service(name)
		service := describe(lookup, name, ready, loads[name])
		service.Release = w.releases[name]
		if u := w.plan.units[name]; u != nil {
			service.Unitization = u.Name
		}
		if service.Ready == 0 {
			s.unserved = cmp.Or(s.unserved, "service "+name+" has no ready instance: see `pentad service show "+name+"`")
		}
		s.services = append(s.services, service)
	}
	w.calls.note(loads, s.at)
}

func (w *watch) addRoutes(s *seen, lookup v1alpha1.Lookup, chain []string) {
	if w.env.Problems == nil {
		return
	}
	var warning string
	if s.unrouted, warning = judgeRoutes(chain, survey.NewServing(w.env.Problems(), lookup)); warning != "" {
		s.warnings = append(slices.Clip(s.warnings), warning)
	}
}

func (w *watch) addGuards(s *seen, o *v1alpha1.LoadTest) {
	guards, unknown := w.env.Guards()
	for _, service := range s.services {
		if u := w.plan.units[service.Name]; u != nil && u.Spec.Guard {
			unable, unconfirmed := judgeGuards(service, u, string(o.UID), guards)
			s.unable, s.unconfirmed = cmp.Or(s.unable, unable), cmp.Or(s.unconfirmed, unknown, unconfirmed)
		}
	}
}

func (w *watch) addChecks(s *seen, lookup v1alpha1.Lookup, o *v1alpha1.LoadTest) {
	for cluster := range lookup.Clusters() {
		if !slices.ContainsFunc(s.services, func(t answers.TestedService) bool { return t.Centers[cluster.Spec.Center].Ready > 0 }) {
			continue
		}
		report := checks.Report(w.env.Feeds, cluster.Name, queriesKey(o), string(o.UID))
		for _, r := range checks.Results(cluster, report) {
			if i := r.Check; i < v1alpha1.MaxShiftChecks {
				if w.results[i] == nil {
					w.results[i] = latestResults{}
				}
				w.results[i][cluster.Name] = r
			}
		}
	}
	for i, check := range o.Spec.Checks {
		if check.Query != "" {
			s.checks = append(s.checks, w.results[i].judge(&w.queries, check, s.at))
		} else {
			s.checks = append(s.checks, w.calls.judge(check))
		}
	}
}
