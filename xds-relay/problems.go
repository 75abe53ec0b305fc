package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/process/beat"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// problemsInterval is how often a relay looks for problems.
const problemsInterval = 2 * time.Second

// problemReasons are the reasons of problems, the worst first.
var problemReasons = []string{v1alpha1.ReasonNotServed, v1alpha1.ReasonPartlyServed, v1alpha1.ReasonDataPlaneRejects}

func newProblemsGauge() *prometheus.GaugeVec {
	gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "pentad_xds_problems", Help: "Things that the relay can't give its data planes, by reason: NotServed, PartlyServed or DataPlaneRejects.",
	}, []string{"reason"})
	for _, reason := range problemReasons {
		gauge.WithLabelValues(reason)
	}
	return gauge
}

// reportProblems writes the relay's problems to its log, its metrics and the servers until ctx ends. It also tells the servers where guards run,
// and how far data planes follow spec.gatewayTLS.
func (r *Relay) reportProblems(ctx context.Context) error {
	ticker := beat.Every(problemsInterval)
	defer ticker.Stop()
	var logged []load.Problem
	var gateways gatewayWatch
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if r.ready() != nil {
			continue // an empty report would say that everything is served
		}
		all, counts := r.problems(), map[string]float64{}
		for _, p := range all {
			counts[p.Reason]++
		}
		for _, reason := range problemReasons {
			r.problemsGauge.WithLabelValues(reason).Set(counts[reason])
		}
		worst := all[:min(len(all), load.MaxProblems)]
		logChanges(r.log, logged, worst, all)
		logged = worst
		if err := errors.Join(r.loads.writer.SetProblems(all), r.loads.writer.SetGuarded(r.permits.guarded.list()),
			r.loads.writer.SetGuards(r.permits.abilities.list()), r.loads.writer.SetGatewayReport(gateways.look(r))); err != nil {
			r.log.Error("can't write the relay's problems into the load feed, so the servers keep older ones", "error", err)
		}
	}
}

// logChanges logs the worst problems that are new, and the logged ones that have ended.
func logChanges(log *slog.Logger, logged, worst, all []load.Problem) {
	for _, p := range logged {
		if !slices.Contains(all, p) {
			log.Info("a problem of data planes has ended", "service", p.Service, "reason", p.Reason, "problem", p.Message)
		}
	}
	for _, p := range worst {
		if !slices.Contains(logged, p) {
			log.Warn("data planes don't get all that they should", "service", p.Service, "reason", p.Reason, "problem", p.Message)
		}
	}
}

// problems returns all that the relay can't give its data planes, the worst first.
func (r *Relay) problems() []load.Problem {
	all := slices.Concat(r.pipeline.problems(), rejectedPolicies(r.xds.RejectedPolicies()))
	if refused := r.xds.Refusals(); len(refused) > 0 {
		r.pipeline.catalog.Read(func(c *catalog.Catalog) { all = append(all, refusals(refused, c)...) })
	}
	for _, u := range r.cache.Status() {
		for _, problem := range u.Problems {
			all = append(all, load.Problem{Reason: v1alpha1.ReasonPartlyServed, Message: "upstream " + u.Name + ": " + problem})
		}
	}
	slices.SortFunc(all, func(a, b load.Problem) int {
		return cmp.Or(slices.Index(problemReasons, a.Reason)-slices.Index(problemReasons, b.Reason),
			cmp.Compare(a.Service, b.Service), cmp.Compare(a.Message, b.Message))
	})
	return slices.Compact(all) // most concern every view
}

// problems returns the records that can't be read, and what each view lacks.
func (p *pipeline) problems() (all []load.Problem) {
	p.catalog.Read(func(c *catalog.Catalog) {
		for _, r := range c.Rejected() {
			all = append(all, load.Problem{Reason: v1alpha1.ReasonPartlyServed, Message: fmt.Sprintf("feed %s: %s %q: %s", r.Feed, r.Kind, r.Key, r.Reason)})
		}
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.renditions {
		if r.missed != nil {
			continue // catchUp uses the renderer
		}
		for _, problem := range r.renderer.Problems() {
			if !p.omissions.Load() {
				problem.LoadTestRefused, problem.IgnoredShift = false, ""
			}
			all = append(all, load.Problem(problem))
		}
	}
	return all
}

func rejectedPolicies(rejected []serve.RejectedPolicy) (all []load.Problem) {
	for _, p := range rejected {
		reason, which := v1alpha1.ReasonDataPlaneRejects, "some"
		if p.All {
			reason, which = v1alpha1.ReasonPartlyServed, "all"
		}
		all = append(all, load.Problem{Service: p.Service, Reason: reason, Message: fmt.Sprintf(
			"%s data planes of the view %s call it without its policy, which %.64q has rejected: %.300q", which, p.View, p.By[0].Node, p.By[0].Reason)})
	}
	return all
}

// refusals returns the first refusal of each service, and the first that concerns no single service. So the number of problems doesn't
// grow with the data planes.
func refusals(refused []serve.Refusal, services render.Services) (all []load.Problem) {
	seen := map[string]bool{}
	add := func(service string, r serve.Refusal) {
		if _, ok := services.Service(service); !ok {
			service = ""
		}
		if !seen[service] {
			seen[service] = true
			all = append(all, load.Problem{Service: service, Reason: v1alpha1.ReasonDataPlaneRejects, Message: fmt.Sprintf(
				"data plane %.64q has not accepted its %s, and keeps what it had (`pentad relay clients` lists all): %.300q", r.Node, r.Type, r.Message)})
		}
	}
	for _, r := range refused {
		if len(r.Names) == 0 {
			add("", r)
		}
		for _, name := range r.Names {
			add(render.ServiceOf(name), r)
		}
	}
	return all
}
