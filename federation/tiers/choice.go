package tiers

import (
	"cmp"
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Choice says which instances of a service some calls are for. The zero value chooses the usual ones: those in no lane, and of these only
// the ones in the policy's split, unless they can be reached worse than the others.
type Choice struct {
	// Lane chooses the instances of a lane.
	Lane string
	// Labels chooses the instances in no lane that have all these labels.
	Labels map[string]string
	// Center sends the calls to this center, from where they fail over like those of its own callers. If the center doesn't export the
	// service, no instance is chosen.
	Center string
}

// Reach says how well some endpoints can be reached. Lower is better.
type Reach int

const (
	// ReachReady means that there are ready endpoints in a live cluster.
	ReachReady Reach = iota
	// ReachDrained means that there are ready endpoints, but in a drained center.
	ReachDrained
	// ReachSilent means that there are ready endpoints, but only in silent clusters.
	ReachSilent
	// ReachUnhealthy means that all endpoints are unhealthy.
	ReachUnhealthy
	// ReachNone means that no endpoint accepts new calls.
	ReachNone
)

// Reach returns how well the best of the tiers can be reached.
func (f From) Reach(tiers []*Tier) Reach {
	arranged, state := f.Arrange(tiers)
	switch {
	case len(arranged) == 0:
		return ReachNone
	case state != modelpb.EndpointState_ENDPOINT_STATE_READY:
		return ReachUnhealthy
	case arranged[0][0].Silent:
		return ReachSilent
	case arranged[0][0].Drained:
		return ReachDrained
	}
	return ReachReady
}

// Tiers is Chosen for the usual instances.
func (f From) Tiers(s *catalog.Service, port string) []*Tier { return f.Chosen(s, port, Choice{}) }

// Chosen sorts the chosen endpoints of a service by preference: live ones, those of drained centers, silent ones, each by tier. An address
// in several clusters counts once, in the most preferred one. Endpoints outside all tiers are omitted, and so are empty tiers.
func (f From) Chosen(s *catalog.Service, port string, c Choice) []*Tier {
	failover := defaultFailover()
	if s.Policy != nil && len(s.Policy.Failover) > 0 && !f.Broken.has(BreakFailover) {
		failover = s.Policy.Failover
	}
	if c.Center != "" {
		i := slices.IndexFunc(s.Clusters, func(in catalog.ClusterEndpoints) bool { return in.Center == c.Center })
		if i < 0 {
			return nil
		}
		f.Center, f.Region = c.Center, s.Clusters[i].Region
		// A weight doesn't open a center that the order of failover leaves out.
		if slices.ContainsFunc(failover, func(t v1alpha1.FailoverTier) bool { return f.holds(t, f.Center, f.Region) }) {
			failover = slices.Concat([]v1alpha1.FailoverTier{{Scope: v1alpha1.ScopeCenter}}, failover)
		}
	}
	all := f.sorted(s, port, failover, func(e catalog.Endpoint) bool { return Lane(e) == c.Lane && HasLabels(e, c.Labels) })
	if c.Lane != "" || len(c.Labels) > 0 || s.Policy == nil || len(s.Policy.Split) == 0 {
		return all
	}
	var selectors []map[string]string
	for _, subset := range s.Policy.Split {
		if subset.Share() > 0 {
			selectors = append(selectors, subset.Selector())
		}
	}
	split := f.sorted(s, port, failover, func(e catalog.Endpoint) bool {
		return Lane(e) == "" && slices.ContainsFunc(selectors, func(labels map[string]string) bool { return HasLabels(e, labels) })
	})
	if f.Reach(split) > f.Reach(all) {
		return all
	}
	return split
}

// Lane returns the lane of an endpoint, or an empty string.
func Lane(e catalog.Endpoint) string { return e.Details.GetLabels()[v1alpha1.LabelLane] }

// HasLabels reports whether an endpoint has all these labels.
func HasLabels(e catalog.Endpoint, labels map[string]string) bool {
	for key, want := range labels {
		got := e.Details.GetLabels()[key]
		if key == v1alpha1.LabelVersion {
			got = cmp.Or(got, e.Details.GetLabels()[v1alpha1.LabelAppVersion])
		}
		if got != want {
			return false
		}
	}
	return true
}

// Lanes returns the lanes in which a service has endpoints, sorted.
func Lanes(s *catalog.Service) []string {
	var lanes map[string]bool
	for _, c := range s.Clusters {
		for _, slice := range slices.Concat(c.Slices, c.Remote) {
			for e := range slice.Whole() {
				if lane := Lane(e); lane != "" {
					if lanes == nil {
						lanes = map[string]bool{}
					}
					lanes[lane] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(lanes))
}
