package kubernetes

import (
	"bytes"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// podRanges returns the ranges of all Nodes, sorted. Two halves of a range become one, so a large cluster has only a few.
func podRanges(nodes []*corev1.Node) (texts []string) {
	var all, merged []netip.Prefix
	for _, n := range nodes {
		for _, text := range n.Spec.PodCIDRs {
			if r, err := netip.ParsePrefix(text); err == nil {
				all = append(all, r.Masked())
			}
		}
	}
	slices.SortFunc(all, netip.Prefix.Compare)
	double := func(r netip.Prefix) netip.Prefix { return netip.PrefixFrom(r.Addr(), r.Bits()-1).Masked() }
	for _, r := range all {
		if len(merged) > 0 && merged[len(merged)-1].Overlaps(r) {
			continue
		}
		for len(merged) > 0 && r.Bits() > 0 && double(merged[len(merged)-1]) == double(r) {
			merged, r = merged[:len(merged)-1], double(r)
		}
		merged = append(merged, r)
	}
	for _, r := range merged[:min(len(merged), model.MaxPodRanges)] {
		texts = append(texts, r.String())
	}
	return texts
}

// updateRanges returns the record with the pod ranges, if it differs.
func (t *translator) updateRanges(nodes []*corev1.Node) []feed.Change {
	var value []byte
	if ranges := podRanges(nodes); len(ranges) > 0 {
		value, _ = model.Encode(&modelpb.SourceReport{Source: t.source, PodRanges: ranges}) // the texts are valid UTF-8
	}
	if bytes.Equal(value, t.ranges) {
		return nil
	}
	t.ranges = value
	return []feed.Change{{Kind: model.KindSourceReport, Key: t.source, Value: value}}
}
