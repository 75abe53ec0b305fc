// Package registries combines the reports of agents into the state of a Registry: for `pentad registry list`, and for the conditions that the
// leader writes.
package registries

import (
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Report returns the last report of a cluster's agent about a Registry, or nil if there is no valid one.
func Report(feeds *feed.Set, cluster, name string) *modelpb.RegistryReport {
	log, ok := feeds.Get(model.ReportsFeed(cluster))
	if !ok {
		return nil
	}
	record, ok := log.Get(model.KindRegistryReport, name)
	if !ok {
		return nil
	}
	report, _ := model.DecodeRegistryReport(record.Key, record.Value)
	return report
}

// State returns the state of a Registry. It uses only the reports of the clusters that the Registry names. heard reports whether a
// cluster's agent is heard now.
func State(r *v1alpha1.Registry, feeds *feed.Set, heard func(cluster string) bool) answers.Registry {
	found := answers.Registry{Name: r.Name, Type: string(r.Spec.Type), Generation: r.Generation, Addresses: r.Spec.Addresses}
	reportOf := func(cluster string) *modelpb.RegistryReport {
		if report := Report(feeds, cluster, r.Name); report.GetUid() == string(r.UID) {
			return report
		}
		return nil
	}
	// stateOf returns the reported state and error, unless they may be outdated.
	stateOf := func(cluster string, report *modelpb.RegistryReport, state, err string) (string, string) {
		switch {
		case !heard(cluster):
			return answers.RegistrySilent, "the cluster's agent isn't heard: see `pentad status`"
		case report == nil || report.GetGeneration() < r.Generation:
			return answers.RegistryWaiting, ""
		}
		return state, err
	}
	if r.Spec.Import != nil {
		for _, c := range r.Spec.Import.Clusters {
			report := reportOf(c.Name)
			said := report.GetImport()
			i := answers.RegistryImport{
				Cluster: c.Name, Services: int(said.GetServices()), Instances: int(said.GetInstances()),
				LeftOut: int(said.GetLeftOut()), Reasons: said.GetReasons(), Collisions: said.GetCollisions(),
			}
			i.State, i.Error = stateOf(c.Name, report, model.ImportStateName(said), said.GetError())
			found.Imports = append(found.Imports, i)
		}
	}
	if r.Spec.Export != nil {
		cluster := r.Spec.Export.Cluster
		report := reportOf(cluster)
		said := report.GetExport()
		found.Export = &answers.RegistryExport{
			Cluster: cluster, Entries: int(said.GetEntries()), Pending: int(said.GetPending()),
			Removal: int(said.GetRemoval()), RemovalCode: said.GetRemovalCode(),
		}
		found.Export.State, found.Export.Error = stateOf(cluster, report, model.ExportStateName(said), said.GetError())
	}
	return found
}
