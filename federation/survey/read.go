package survey

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// Read returns a catalog of the services for which wanted returns true, from the present content of the
// feeds. silent reports whether no server hears a cluster.
func Read(feeds *feed.Set, silent, wanted func(name string) bool) *catalog.Catalog {
	return read(feeds, silent, wanted, func(string) bool { return true })
}

// ReadNamed is like Read for a list of services. It doesn't decode the policies of other services.
func ReadNamed(feeds *feed.Set, declared v1alpha1.Lookup, silent func(cluster string) bool, names ...string) *catalog.Catalog {
	services, policies := map[string]bool{}, map[string]bool{}
	for _, name := range names {
		services[name] = true
		if policy, ok := declared.PolicyOf(name); ok {
			policies[policy] = true
		}
	}
	return read(feeds, silent, func(name string) bool { return services[name] }, func(name string) bool { return policies[name] })
}

func read(feeds *feed.Set, silent, wanted, wantedPolicy func(name string) bool) *catalog.Catalog {
	c := catalog.New()
	for _, id := range feeds.IDs() {
		cluster, source, ofCluster := model.SplitFeedID(id)
		log, ok := feeds.Get(id)
		if !ok || source == model.ReportsSource || !ofCluster && id != feed.IntentID {
			continue
		}
		records, at := log.Picture()
		records = slices.DeleteFunc(slices.Clone(records), func(r *feed.Record) bool {
			return ofCluster && unwanted(r, wanted) || r.Kind == v1alpha1.KindServicePolicy && !wantedPolicy(r.Key)
		})
		c.Apply(id, feed.Batch{Reset: true, To: at, Records: records})
		if silent(cluster) {
			c.SetSilent(cluster, true)
		}
	}
	return c
}

// Exported adds the services that a cluster exports to a set. An empty name stands for all clusters.
func Exported(feeds *feed.Set, cluster string, to map[string]bool) {
	for _, id := range feeds.IDs() {
		of, source, ok := model.SplitFeedID(id)
		log, held := feeds.Get(id)
		if !ok || !held || source == model.ReportsSource || cluster != "" && of != cluster {
			continue
		}
		for r := range log.All() {
			if r.Kind == model.KindService {
				to[r.Key] = true
			}
		}
	}
}

// IsExported reports whether any cluster exports a service. It looks up one key in each feed.
func IsExported(feeds *feed.Set, service string) bool {
	return slices.ContainsFunc(feeds.IDs(), func(id feed.ID) bool {
		log, ok := feeds.Get(id)
		if ok {
			_, ok = log.Get(model.KindService, service)
		}
		return ok
	})
}

// unwanted reports whether a record of a cluster's feed concerns no wanted service. The report that a source is lost concerns all.
func unwanted(r *feed.Record, wanted func(service string) bool) bool {
	switch r.Kind {
	case model.KindSourceReport:
		return false
	case model.KindEndpointSlice:
		service, _, _ := model.SplitSliceKey(r.Key)
		return !wanted(service)
	}
	return !wanted(r.Key)
}
