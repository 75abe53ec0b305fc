package observer

import (
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/control/checkup"
)

// PodRanges returns the declared Kubernetes clusters, with the ranges that their agents last reported.
func (s *Observer) PodRanges() (all []checkup.Cluster) {
	reported := map[string][]string{}
	for _, id := range s.Feeds.IDs() {
		cluster, source, ok := model.SplitFeedID(id)
		log, held := s.Feeds.Get(id)
		if !ok || !held {
			continue
		}
		if record, ok := log.Get(model.KindSourceReport, source); ok {
			report, _ := model.DecodeSourceReport(record.Key, record.Value) // without a valid report, the ranges are unknown
			reported[cluster] = append(reported[cluster], report.GetPodRanges()...)
		}
	}
	for c := range s.Machine.View().Lookup().Clusters() {
		if c.Spec.Type != v1alpha1.ClusterKubernetes {
			continue
		}
		one := checkup.Cluster{Name: c.Name, Network: c.Spec.Network, Pods: checkup.Ranges(reported[c.Name])}
		if c.Spec.Allow != nil {
			one.Allowed = checkup.Ranges(c.Spec.Allow.Addresses)
		}
		all = append(all, one)
	}
	return all
}
