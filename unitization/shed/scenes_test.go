package shed

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
)

// promise is what must hold in a scene. The figures are percentages.
type promise struct {
	scene
	// first is the least share of importance 1 that is answered, and all the least share of all requests.
	first, all float64
	// median is the highest median latency of importance 1.
	median time.Duration
}

// At 160 % of its capacity, a center can answer 62.5 % of all requests.
var (
	littleIsImportant = promise{scene{name: "160 % load, importance 1 is 16 % of capacity", load: 1.6, first: 0.16}, 99.9, 60, 150 * time.Millisecond}
	muchIsImportant   = promise{scene{name: "160 % load, importance 1 is 80 % of capacity", load: 1.6, first: 0.8}, 99.9, 60, 200 * time.Millisecond}
	costlyIsImportant = promise{scene{name: "160 % load, importance 1 costs 4 times as much", load: 1.6, first: 0.6, firstCosts: 4}, 99.5, 42, 400 * time.Millisecond}
	slowDependency    = promise{scene{name: "a dependency is 15 times slower", load: 0.6, first: 0.3, slowDependency: 15}, 98, 95, 400 * time.Millisecond}

	promises = []promise{
		littleIsImportant, muchIsImportant, costlyIsImportant, slowDependency,
		{scene{name: "160 % load from the start", load: 1.6, first: 0.8, cold: true}, 99.9, 60, 250 * time.Millisecond},
		{scene{name: "80 % load, and half of the workers are lost", load: 0.8, first: 0.4, lostWorkers: 2}, 99.8, 60, 250 * time.Millisecond},
		{scene{name: "80 % load, and work takes twice as long", load: 0.8, first: 0.4, slowWork: 2}, 99.5, 58, 250 * time.Millisecond},
		{scene{name: "85 % load", load: 0.85, first: 0.4}, 99.9, 99.5, 100 * time.Millisecond},
		{scene{name: "importance 1 is 130 % of capacity", load: 1.6, first: 1.3}, 75, 60, 700 * time.Millisecond},
	}
)

// check returns an error for each part of the promise that an outcome breaks.
func (p promise) check(o *outcome) error {
	var errs []error
	atLeast := func(what string, t tally, want float64) {
		if got := t.answeredPercent(); !(got >= want) {
			errs = append(errs, fmt.Errorf("%.2f %% of %s were answered, want %v %%", got, what, want))
		}
	}
	atLeast("the requests of importance 1", o.first, p.first)
	atLeast("all requests", o.all, p.all)
	atLeast("the requests after the scene", o.after, 99)
	if got := o.latency(0.5); got > p.median {
		errs = append(errs, fmt.Errorf("importance 1 has a median latency of %s, want at most %s", got, p.median))
	}
	return errors.Join(errs...)
}

func (o *outcome) String() string {
	return fmt.Sprintf("answered %.2f %% of importance 1 (p50 %s, p99 %s), %.1f %% of all, %.1f %% afterwards; refused %.1f %%",
		o.first.answeredPercent(), o.latency(0.5), o.latency(0.99), o.all.answeredPercent(), o.after.answeredPercent(), o.all.refusedPercent())
}

func seeds() int {
	if suite.Soak() {
		return 20
	}
	return 1
}

func TestSimulatedCentersKeepThePromise(t *testing.T) {
	suite.SingleThreaded(t)
	for _, p := range promises {
		t.Run(p.name, func(t *testing.T) {
			got := simulate(p.scene, &faults{}, seeds())
			t.Log("with the limit:", got)
			if err := p.check(got); err != nil {
				t.Error(err)
			}
			if suite.Soak() {
				t.Log("without it:", simulate(p.scene, nil, 1))
			}
		})
	}
}

func TestWithoutTheLimitASimulatedCenterCollapses(t *testing.T) {
	suite.SingleThreaded(t)
	got := simulate(muchIsImportant.scene, nil, 1)
	if got.first.answeredPercent() > 20 || got.after.answeredPercent() > 20 {
		t.Errorf("%s: the scene is no overload, so it proves nothing about the limit", got)
	}
}

func TestPlantedViolationsBreakThePromise(t *testing.T) {
	suite.Planted(t)
	for name, tt := range map[string]struct {
		faults  faults
		promise promise
	}{
		"rule 1: shares of the limit":      {faults{shares: true}, muchIsImportant},
		"rule 1: in the order of arrival":  {faults{arrivalOrder: true}, muchIsImportant},
		"rule 2: no look after a cut":      {faults{noLook: true}, slowDependency},
		"rule 3: one latency for all work": {faults{oneMethod: true}, costlyIsImportant},
	} {
		err := tt.promise.check(simulate(tt.promise.scene, &tt.faults, 1))
		if err == nil {
			t.Errorf("%s: the simulation did not find it", name)
		}
		t.Logf("%s: %v", name, err)
	}
}
