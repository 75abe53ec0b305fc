package catalog

import (
	"maps"
	"slices"

	"pentad.dev/pentad/federation/application"
)

// declareCanaries reads the weights of an application, and marks the services that have endpoints of its canaries.
func (c *Catalog) declareCanaries(app string, value []byte, touched changes) error {
	old := c.intent.canaries[app].message
	changed, err := declare(c.intent.canaries, app, value, application.DecodeWeights)
	if !changed {
		return err
	}
	now := c.intent.canaries[app].message
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(now)) {
		if cl := c.clusters[name]; cl != nil && old[name] != now[name] {
			cl.touchCanary(app, touched)
		}
	}
	return nil
}

func (cl *cluster) touchCanary(app string, touched changes) {
	for _, src := range cl.sources {
		for service, con := range src.services {
			if slices.ContainsFunc(con.slices, func(s namedSlice) bool { return slices.Contains(s.message.canaries, app) }) {
				touched.addEndpoints(service)
			}
		}
	}
}

// weighCanaries gives a cluster the percentages of the canaries in one of its slices.
func (in *intent) weighCanaries(cl *ClusterEndpoints, slice *Slice) {
	for _, app := range slice.canaries {
		if cl.Canaries == nil {
			cl.Canaries = map[string]int32{}
		}
		cl.Canaries[app] = in.canaries[app].message[cl.Cluster]
	}
}
