package catalog

import (
	"net/netip"
	"slices"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// marks are the properties that endpoints get from their source. Most have the zero value.
type marks struct {
	side Side
	lost bool
}

// marked returns the slice with other marks. The result shares the endpoints with the slice.
func (s *Slice) marked(m marks) *Slice {
	if s == nil || s.marks == m {
		return s
	}
	with := *s
	with.marks = m
	return &with
}

// putReport reads the record by which a source's own feed says that its registry doesn't answer, or which ranges its pods have. A nil
// value removes the record.
func (c *Catalog) putReport(src *source, key string, value []byte, touched changes) error {
	if key != src.name {
		return nil
	}
	lost := false
	var pods []netip.Prefix
	if value != nil {
		report, err := model.DecodeSourceReport(key, value)
		if err != nil {
			return err
		}
		lost = report.GetState() == modelpb.SourceState_SOURCE_STATE_LOST
		for _, text := range report.GetPodRanges() {
			pods = append(pods, netip.MustParsePrefix(text)) // DecodeSourceReport has checked it
		}
	}
	if now := newRanges(pods); !slices.Equal(now, src.podRanges) {
		src.podRanges, c.rangesChanged = now, true
	}
	if src.lost != lost {
		src.lost = lost
		src.touchEndpoints(touched)
	}
	return nil
}

// touchEndpoints marks the endpoints of all services of a feed as changed.
func (src *source) touchEndpoints(touched changes) {
	for service := range src.services {
		touched.addEndpoints(service)
	}
}

// Lost reports whether some of the cluster's endpoints are lost, and whether all are.
func (c *ClusterEndpoints) Lost() (some, all bool) {
	all = true
	for _, list := range [][]*Slice{c.Slices, c.Remote} {
		for _, s := range list {
			some, all = some || s.lost, all && s.lost
		}
	}
	return some, some && all
}

// listener is an address and a port in a network or a cluster.
type listener struct {
	in string
	at netip.AddrPort
}

// unmarkShared removes the marks of endpoints that another source names too. An endpoint stays inside a registry only if no other source in
// its network names it. It stays lost only if no live source of its cluster names it. unmarkShared changes the list.
func unmarkShared(clusters []ClusterEndpoints) {
	sides, live := map[listener]Side{}, map[listener]bool{}
	for _, c := range clusters {
		for _, s := range c.Slices {
			for e, ports := range s.Whole() {
				for _, port := range ports {
					at := netip.AddrPortFrom(e.Address, port)
					if side, named := sides[listener{c.Network, at}]; named && side != s.side {
						sides[listener{c.Network, at}] = Outside
					} else {
						sides[listener{c.Network, at}] = s.side
					}
					if !s.lost {
						live[listener{c.Cluster, at}] = true
					}
				}
			}
		}
	}
	for i, c := range clusters {
		var split []*Slice
		for _, s := range c.Slices {
			split = append(split, s.splitBy(func(address netip.Addr, ports []uint16) marks {
				m := s.marks
				for _, port := range ports {
					at := netip.AddrPortFrom(address, port)
					m.side, m.lost = min(m.side, sides[listener{c.Network, at}]), m.lost && !live[listener{c.Cluster, at}]
				}
				return m
			})...)
		}
		clusters[i].Slices = split
	}
}

// splitBy returns one slice for each value that marksOf gives to the endpoints of a marked slice.
func (s *Slice) splitBy(marksOf func(netip.Addr, []uint16) marks) (parts []*Slice) {
	if s.marks == (marks{}) {
		return []*Slice{s}
	}
	each := make([]marks, 0, s.Len())
	for e, ports := range s.Whole() {
		each = append(each, marksOf(e.Address, ports))
	}
	for _, m := range each {
		if !slices.ContainsFunc(parts, func(part *Slice) bool { return part.marks == m }) {
			parts = append(parts, s.only(func(i int) bool { return each[i] == m }).marked(m))
		}
	}
	return parts
}
