package survey

import (
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// Read returns a catalog of the services for which wanted returns true, from the present content of the
// feeds. silent reports whether no server hears a cluster.
func Read(feeds *feed.Set, silent, wanted func(name string) bool) *catalog.Catalog {
	c := catalog.New()
	for _, id := range feeds.IDs() {
		cluster, source, ofCluster := model.SplitFeedID(id)
		log, ok := feeds.Get(id)
		if !ok || source == model.ReportsSource || !ofCluster && id != feed.IntentID {
			continue
		}
		records, at := log.Picture()
		if ofCluster {
			records = slices.DeleteFunc(slices.Clone(records), func(r *feed.Record) bool { return unwanted(r, wanted) })
		}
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
