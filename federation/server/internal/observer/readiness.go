package observer

import (
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/entry"
	recoverysteps "pentad.dev/pentad/federation/internal/controllers/recovery/steps"
	"pentad.dev/pentad/federation/internal/readiness"
	"pentad.dev/pentad/federation/survey"
)

// trafficShare limits the load of surveying traffic: a result is reused for this many times as long as it took, but at most for trafficHolds.
const trafficShare, trafficHolds = 200, 30 * time.Second

// planChecker gathers what this server knows for the readiness of RecoveryPlans. It asks no other server.
type planChecker struct {
	observer *Observer
	env      contract.Env

	mu      sync.Mutex
	until   time.Time
	traffic readiness.Traffic
}

func (p *planChecker) check(v contract.View, plan *v1alpha1.RecoveryPlan) answers.Readiness {
	s, declared, heard := p.observer, v.Lookup(), p.env.Heard()
	return readiness.Check(readiness.Facts{
		Estate: recoveryEstate(v), Now: time.Now(), Leaderless: s.Leaderless() > 0, Voters: s.Voters(), Stores: s.Evidence(declared),
		Traffic: p.surveyTraffic(declared, heard), Heard: heard, ServicesOf: p.servicesOf, HasServices: p.hasServices,
		FailingStores: s.outageWatch.failingStores(),
		HasHook:       func(cluster, hook string) bool { return recoverysteps.HasHook(p.env.Feeds, cluster, hook) },
		Writers:       func(e *v1alpha1.Entry) map[string][]string { return entry.Writers(p.env, declared, e) },
		Overlapping:   func(moves []v1alpha1.PlannedMove) map[string][]string { return s.Targets.Workloads(moves).Overlapping },
		Targets: func(moves []v1alpha1.PlannedMove) ([]answers.TargetCell, func(cell, service string) bool) {
			workloads := s.Targets.Workloads(moves)
			cells := s.Targets.Look().With(workloads)
			return cells.Explain(moves, s.targetReports(declared, cells)), workloads.Grows
		},
	}, plan)
}

func (p *planChecker) hasServices() bool {
	exported := map[string]bool{}
	survey.Exported(p.env.Feeds, "", exported)
	return len(exported) > 0
}

func (p *planChecker) servicesOf(app *v1alpha1.Application) (services []string) {
	for _, a := range app.Status.Clusters {
		if report, ok := application.ReportOf(p.env.Feeds, a.Cluster, app.Name); ok {
			services = append(services, report.Services...)
		}
	}
	return services
}

func (p *planChecker) surveyTraffic(declared v1alpha1.Lookup, heard func(cluster string) bool) readiness.Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	if began := time.Now(); began.After(p.until) {
		loads, _ := p.observer.Loads.All()
		p.traffic = p.traffic.Next(began, loads, p.observer.Loads.Live(), survey.Callers(declared), func(names []string) catalog.Snapshot {
			return survey.Read(p.env.Feeds, func(cluster string) bool { return !heard(cluster) }, func(name string) bool {
				_, wanted := slices.BinarySearch(names, name)
				return wanted
			}).Snapshot()
		})
		p.until = time.Now().Add(min(trafficShare*time.Since(began), trafficHolds))
	}
	return p.traffic
}
