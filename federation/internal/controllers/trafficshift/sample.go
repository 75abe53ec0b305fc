package trafficshift

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/unitization/shift"
)

// maxServices limits the services of one shift, including those that its services call.
const maxServices = 300

// sampler collects what a server knows about the services of shifts.
type sampler struct {
	cfg contract.Env
	// follower is nil while there is no shift.
	follower *survey.Follower
	// policies and callers are those of the declared objects at revision.
	revision uint64
	policies map[string]*v1alpha1.ServicePolicySpec
	callers  []tiers.From
	// places keeps the last result of placesOf for each service.
	places map[string]places
}

func (s *sampler) close() {
	if s.follower != nil {
		s.follower.Close()
	}
	*s = sampler{cfg: s.cfg}
}

// Subject is what a sample is about: a TrafficShift, or a scale step of a Recovery.
type Subject struct {
	// Name and UID are those of its Shift record.
	Name, UID string
	Services  []v1alpha1.ShiftService
	Moves     []v1alpha1.PlannedMove
}

// Sample returns one sample, in which Others has only the ownership. It reads all feeds.
func Sample(env contract.Env, view contract.View, of Subject) shift.Sample {
	s := sampler{cfg: env}
	defer s.close()

	sample := s.sampleServices(view, []Subject{of})[0]
	s.addReports(&sample, view.Lookup(), of)

	return sample
}

// sample returns a sample for each shift.
func (s *sampler) sample(view contract.View, live []*v1alpha1.TrafficShift) []shift.Sample {
	subjects := make([]Subject, len(live))
	for i, o := range live {
		subjects[i] = Subject{Name: o.Name, UID: string(o.UID), Services: o.Spec.Services, Moves: o.Status.Plan}
	}

	all := s.sampleServices(view, subjects)
	for i, o := range live {
		all[i].Others = s.others(view, o)
		if o.Status.Phase.Running() || o.Status.TriesQueries {
			s.addReports(&all[i], view.Lookup(), subjects[i])
		}
	}

	return all
}

// sampleServices returns a sample of the instances and the load for each subject.
func (s *sampler) sampleServices(view contract.View, live []Subject) (all []shift.Sample) {
	if len(live) == 0 {
		s.close()
		return nil
	}
	s.readDeclared(view)
	names, wanted := make([][]string, len(live)), map[string]bool{}
	for i, o := range live {
		names[i] = s.withCallees(o.Services)
		for _, name := range names[i] {
			wanted[name] = true
		}
	}
	if s.follower == nil || !s.follower.Follows(wanted) {
		if s.follower != nil {
			s.follower.Close()
		}
		s.follower, s.places = survey.Follow(s.cfg.Feeds, wanted), map[string]places{}
	}
	services := s.follower.Update(s.cfg.Silent())
	var problems map[string][]survey.Problem
	if s.cfg.Problems != nil {
		problems = survey.NewServing(s.cfg.Problems(), view.Lookup()).ByService()
	}
	for i, o := range live {
		sample := shift.Sample{
			Now: time.Now(), Revision: view.Revision(), InForce: s.cfg.Loads.InForce, Others: shift.Others{Ownership: view.Ownership()},
			Services: map[string]*shift.Service{}, WarmUp: map[string]time.Duration{}, Calls: map[string]map[string]shift.Calls{},
		}
		for _, name := range names[i] {
			service, _ := services.Service(name)
			s.addService(&sample, o, name, service)
			addProblems(sample.Services[name], o.Name, problems[name])
		}
		all = append(all, sample)
	}
	return all
}

func (s *sampler) readDeclared(view contract.View) {
	if s.policies != nil && s.revision == view.Revision() {
		return
	}
	s.revision, s.policies = view.Revision(), map[string]*v1alpha1.ServicePolicySpec{}
	for p := range view.Lookup().Policies() {
		s.policies[p.Spec.Service] = &p.Spec
	}
	if callers := survey.Callers(view.Lookup()); !slices.Equal(callers, s.callers) {
		s.callers = callers
		clear(s.places)
	}
}

// withCallees returns some services and those that they call, the nearest first.
func (s *sampler) withCallees(services []v1alpha1.ShiftService) (names []string) {
	for _, service := range services {
		names = append(names, service.Name)
	}
	for i := 0; i < len(names); i++ {
		if policy := s.policies[names[i]]; policy != nil {
			for _, callee := range policy.Calls {
				if len(names) < maxServices && !slices.Contains(names, callee) {
					names = append(names, callee)
				}
			}
		}
	}
	return names
}

// addService adds one service to a sample. exported is nil if no cluster exports it.
func (s *sampler) addService(sample *shift.Sample, o Subject, name string, exported *catalog.Service) {
	at, ok := s.places[name]
	if !ok || at.of != exported {
		at = placesOf(exported, s.callers)
		s.places[name] = at
	}
	reported := s.cfg.Loads.Service(name)
	service := &shift.Service{
		Unknown: reported.Why, Silence: reported.Silence, Demand: shift.Amounts{}, Centers: maps.Clone(at.centers), Usual: at.usual,
	}
	if policy := s.policies[name]; policy != nil {
		service.Importance, service.Calls = policy.Importance, policy.Calls
		if policy.Capacity != nil {
			service.PerInstance, sample.WarmUp[name] = float64(policy.Capacity.CallsPerInstance), policy.Capacity.WarmAfter()
		}
	}
	if exported != nil && exported.Units != nil {
		if m := sample.Ownership.Maps[exported.Units.Unitization]; m != nil {
			service.Owners = shift.Owners(exported.Units.Unitization, m, nil)
			service.Moved = shift.Owners(exported.Units.Unitization, m, o.Moves)
		}
	}
	arriving := map[string]load.Rate{}
	for key, rate := range reported.Rates {
		service.Demand[key.From] += rate.Demand()
		arriving[key.Center] = arriving[key.Center].Add(rate)
	}
	for name, c := range service.Centers {
		c.Arriving, c.Succeeding = arriving[name].Issued, arriving[name].Succeeded
		c.Unfinished = c.Arriving - c.Succeeding - arriving[name].Failed - arriving[name].Shed
		c.Utilisation, _ = arriving[name].Utilisation.Value()
		service.Centers[name] = c
	}
	totals, calls := map[string]load.Counts{}, map[string]shift.Calls{}
	for key, total := range reported.Totals {
		// Whole milliseconds give the same sum in any order, so the totals change only with new calls.
		total.Latency.Sum = math.Round(1000 * total.Latency.Sum)
		totals[key.Center] = totals[key.Center].Add(total)
	}
	for center, c := range totals {
		c.Latency.Sum /= 1000
		calls[center] = checks.Calls(c)
	}
	sample.Services[name], sample.Calls[name] = service, calls
}

// addProblems adds the worst problems that relays have with a service.
func addProblems(service *shift.Service, shiftName string, problems []survey.Problem) {
	for _, p := range problems {
		if p.Reason == v1alpha1.ReasonNotServed || p.IgnoredShift != "" && p.IgnoredShift == shiftName {
			service.Unserved = cmp.Or(service.Unserved, p.Detail())
		} else {
			service.Impaired = cmp.Or(service.Impaired, p.Detail())
		}
	}
}

// addReports adds what the agents report about a subject.
func (s *sampler) addReports(sample *shift.Sample, declared v1alpha1.Lookup, o Subject) {
	for cluster := range declared.Clusters() {
		report, center := checks.Report(s.cfg.Feeds, cluster.Name, o.Name, o.UID), cluster.Spec.Center
		sample.Results = append(sample.Results, checks.Results(cluster, report)...)
		for _, limit := range report.GetLimits() {
			if service := sample.Services[limit.GetService()]; service != nil {
				c := service.Centers[center]
				c.Limit = limit.GetMessage()
				service.Centers[center] = c
			}
		}
	}
}

// others returns what other shifts and switchovers mean for a shift.
func (s *sampler) others(view contract.View, o *v1alpha1.TrafficShift) shift.Others {
	found := shift.Others{Ownership: view.Ownership(), Shift: Rival(view.Lookup(), o), Stores: s.stores(view, o)}
	for other := range view.Lookup().Switchovers() {
		urgent := other.Status.Phase == v1alpha1.PhasePlanned && other.Spec.Mode == v1alpha1.SwitchoverDisaster && !other.Spec.DryRun &&
			time.Now().Before(view.Deadline(other))
		if other.Name != o.Status.Shards.Switchover && (urgent || other.Status.Phase.Running()) {
			found.Switchover = other.Name
		}
	}
	if plan, why := nextPlan(view, o); why != "" {
		found.Unmovable = why
	} else if len(plan) > 0 && s.cfg.Obstacle != nil { // the shift approves its own switchovers, so the API's precheck doesn't see them
		found.Unmovable = s.cfg.Obstacle(plan)
	}
	return found
}
