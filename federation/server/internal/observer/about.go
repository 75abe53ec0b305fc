package observer

import (
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/outage"
	"pentad.dev/pentad/federation/whereis"
)

// About says what the answers of this server rest on.
func (s *Observer) About(declared v1alpha1.Lookup) answers.About {
	held := map[string]bool{}
	for _, h := range s.Hearing().GetClusters() {
		held[h.GetCluster()] = true
	}
	about := answers.About{Server: s.Name, Revision: s.Machine.Revision(), Leaderless: s.Leaderless() > 0}
	for c := range declared.Clusters() {
		if !held[c.Name] {
			about.Unknown = append(about.Unknown, c.Name)
		}
	}
	return about
}

// Knowledge returns what answers rest on, except the catalog.
func (s *Observer) Knowledge(declared v1alpha1.Lookup) whereis.Knowledge {
	known := whereis.Knowledge{Declared: declared, Clusters: map[string]whereis.Hearing{}, Serving: s.Serving()}
	for _, h := range s.Hearing().GetClusters() {
		known.Clusters[h.GetCluster()] = whereis.Hearing{
			Heard: h.GetHeard(), Age: time.Duration(h.GetAgeMs()) * time.Millisecond, Failures: s.sourceFailures(h.GetCluster()),
		}
	}
	outages := s.Outages(declared)
	known.Failing, known.Vacant = outage.Problems(declared, outages), map[string]bool{}
	for _, name := range outages.Vacant {
		known.Vacant[name] = true
	}
	return known
}
