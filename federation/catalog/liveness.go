package catalog

import (
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// SetSilent sets whether a cluster is silent, which the holder decides. Until the first call, a cluster is live.
// SetSilent returns the names of the services whose merged form changed, sorted.
func (c *Catalog) SetSilent(name string, silent bool) []string {
	cl := c.clusterOf(name)
	if cl.silent == silent {
		return nil
	}
	cl.silent = silent
	return c.remergeCluster(cl)
}

// Keep marks the holder's own cluster, whose endpoints are at most demoted and never withdrawn. Endpoints in other networks
// are left out from then on. It returns the names of the services whose merged form changed, sorted.
func (c *Catalog) Keep(name string) []string {
	cl, touched, network := c.clusterOf(name), changes{}, c.network()
	cl.kept, c.own, c.routing.stale, c.rangesChanged = true, name, true, true
	cl.touch(touched)
	c.touchNetwork(network, touched)
	return c.remerge(touched)
}

// Expired reports whether the quorum has decided that a cluster is expired. Its endpoints are withdrawn only while it
// is also silent.
func (c *Catalog) Expired(name string) bool { return c.intent.expired(name) }

// Withdrawn returns the clusters whose endpoints are withdrawn, in no particular order.
func (c *Catalog) Withdrawn() (names []string) {
	for name := range c.intent.livenesses {
		if cl := c.clusters[name]; cl != nil && c.withdrawn(cl) {
			names = append(names, name)
		}
	}
	return names
}

// Complete says whether the catalog has all that a cluster exports, so that what it lacks was withdrawn. Of a cluster that is silent, or
// was never heard, that isn't certain, unless it has expired or isn't declared.
func (c *Catalog) Complete(name string) bool {
	cl := c.clusters[name]
	if cl != nil && len(cl.sources) > 0 && !cl.silent {
		return true
	}
	return c.intent.clusters[name].message == nil || c.intent.expired(name)
}

func (c *Catalog) remergeCluster(cl *cluster) []string {
	touched := changes{}
	cl.touch(touched)
	return c.remerge(touched)
}

// withdrawn reports whether a cluster's endpoints are withdrawn: the quorum has decided that the cluster is expired,
// and this holder doesn't hear it either. A holder that hears the cluster has newer information than the decision. So
// endpoints are always demoted before they are withdrawn, and a cluster that returns is used again at once, with or
// without a quorum.
func (c *Catalog) withdrawn(cl *cluster) bool {
	expired := c.intent.expired(cl.name)
	switch {
	case c.broken.has(breakExpired):
		return false
	case c.broken.has(breakSilent):
		return cl.silent
	case c.broken.has(breakHeard):
		return expired && !cl.kept
	case c.broken.has(breakOwn):
		return expired && cl.silent
	}
	return expired && cl.silent && !cl.kept
}

func (in *intent) expired(cluster string) bool {
	return in.livenesses[cluster].message.GetState() == modelpb.LivenessState_LIVENESS_STATE_EXPIRED
}

// declareLiveness sets the quorum's decision about a cluster, or removes it if value is nil. If it returns an error,
// nothing has changed.
func (c *Catalog) declareLiveness(name string, value []byte, touched changes) error {
	changed, err := declare(c.intent.livenesses, name, value, model.DecodeLiveness)
	c.rangesChanged = c.rangesChanged || changed
	if cl := c.clusters[name]; changed && cl != nil && !c.broken.has(breakLiveness) {
		cl.touch(touched)
	}
	return err
}
