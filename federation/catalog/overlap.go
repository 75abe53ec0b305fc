package catalog

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
)

// ranges are sorted and disjoint.
type ranges []netip.Prefix

// newRanges sorts prefixes, and removes those within others. It changes the list.
func newRanges(all []netip.Prefix) ranges {
	slices.SortFunc(all, netip.Prefix.Compare)
	kept := all[:0]
	for _, r := range all {
		if len(kept) == 0 || !kept[len(kept)-1].Overlaps(r) {
			kept = append(kept, r)
		}
	}
	return kept
}

func (r ranges) contains(address netip.Addr) bool {
	at, found := slices.BinarySearchFunc(r, address, func(p netip.Prefix, a netip.Addr) int { return p.Addr().Compare(a) })
	return found || at > 0 && r[at-1].Contains(address)
}

// intersect returns the addresses that are in both r and o.
func (r ranges) intersect(o ranges) (both ranges) {
	for len(r) > 0 && len(o) > 0 {
		switch {
		case r[0].Overlaps(o[0]):
			if r[0].Bits() < o[0].Bits() {
				r, o = o, r
			}
			both, r = append(both, r[0]), r[1:]
		case r[0].Addr().Less(o[0].Addr()):
			r = r[1:]
		default:
			o = o[1:]
		}
	}
	return both
}

// overlap has the pod ranges that a cluster shares with another one in its network.
type overlap struct {
	other  string
	shared ranges
	// yields is true if the other cluster was declared first.
	yields bool
}

// podRanges returns the ranges that a cluster reports, as far as its spec.allow has them.
func (cl *cluster) podRanges(b *Bounds) ranges {
	var all []netip.Prefix
	for _, src := range cl.sources {
		all = append(all, src.podRanges...)
	}
	if b.allow == nil {
		return newRanges(all)
	}
	return newRanges(all).intersect(newRanges(slices.Clone(b.ranges)))
}

// findOverlaps compares the pod ranges of all clusters, and marks the services of those whose ambiguous ranges change.
func (c *Catalog) findOverlaps(touched changes) {
	type claim struct {
		*cluster
		bounds *Bounds
		pods   ranges
	}
	var claims []claim
	for name, cl := range c.clusters {
		cl.overlaps = nil
		if declared := c.intent.clusters[name].message; declared != nil && (cl.kept || !c.intent.expired(name)) {
			if pods := cl.podRanges(declared.bounds); len(pods) > 0 {
				claims = append(claims, claim{cl, declared.bounds, pods})
			}
		}
	}
	slices.SortFunc(claims, func(a, b claim) int {
		return cmp.Or(cmp.Compare(a.bounds.since, b.bounds.since), cmp.Compare(a.name, b.name))
	})
	for i, older := range claims {
		for _, younger := range claims[i+1:] {
			if older.bounds.network != younger.bounds.network {
				continue
			}
			if shared := older.pods.intersect(younger.pods); len(shared) > 0 {
				older.overlaps = append(older.overlaps, overlap{younger.name, shared, false})
				younger.overlaps = append(younger.overlaps, overlap{older.name, shared, true})
			}
		}
	}
	for _, cl := range c.clusters {
		if now := c.ambiguousIn(cl); !slices.Equal(now, cl.ambiguous) {
			cl.ambiguous = now
			cl.touch(touched)
		}
	}
}

// ambiguousIn returns the ranges in which the holder's callers may reach another pod than the one that a cluster means.
func (c *Catalog) ambiguousIn(cl *cluster) ranges {
	if network := c.network(); cl.kept || network != nil && *network != c.intent.bounds(cl.name).network {
		return nil // the callers, or the gateways that they use, are in that cluster
	}
	var all []netip.Prefix
	for _, o := range cl.overlaps {
		if o.yields || o.other == c.own {
			all = append(all, o.shared...)
		}
	}
	return newRanges(all)
}

// outside returns the slice without the endpoints in some ranges.
func (s *Slice) outside(r ranges) *Slice {
	if len(r) == 0 {
		return s
	}
	return s.only(func(i int) bool { return !r.contains(s.endpoints[i].ip()) })
}

// Ambiguous reports whether the catalog leaves out the export's endpoint at an address, because a pod of another cluster may have it too.
func (e *Export) Ambiguous(address netip.Addr) bool { return e.ambiguous.contains(address) }

// Overlaps describes, by cluster, the pod ranges that it shares with others in its network.
func (c *Catalog) Overlaps() map[string][]string {
	all := map[string][]string{}
	for _, cl := range c.clusters {
		for _, o := range first(cl.overlaps) {
			var names []string
			for _, r := range first(o.shared) {
				names = append(names, r.String())
			}
			callers := o.other
			if o.yields {
				callers = "other clusters"
			}
			all[cl.name] = append(all[cl.name], fmt.Sprintf("cluster %s uses the pod ranges %s too, so callers in %s don't use the endpoints of %s "+
				"in them: give one of the two other ranges, or another spec.network", o.other, listed(names, len(o.shared)), callers, cl.name))
		}
	}
	return all
}
