package model

import (
	"net/netip"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// PodRangesLevel is the level of the estate from which records have SourceReport.pod_ranges and ServiceDetails.port_is_named.
const PodRangesLevel = 5

// MaxPodRanges limits the ranges of one cluster. Kubernetes supports 5,000 Nodes, and each has at most one range of each IP family.
const MaxPodRanges = 10_000

func validatePodRanges(path *field.Path, ranges []string) field.ErrorList {
	if len(ranges) > MaxPodRanges {
		return field.ErrorList{field.TooMany(path, len(ranges), MaxPodRanges)}
	}
	for i, text := range ranges {
		if r, err := netip.ParsePrefix(text); err != nil || r != r.Masked() {
			return field.ErrorList{field.Invalid(path.Index(i), text, "must be a range of addresses, like 10.1.0.0/16")}
		}
	}
	return nil
}

// trimKubernetes removes what needs PodRangesLevel.
func trimKubernetes(kind string, value []byte) ([]byte, error) {
	switch kind {
	case KindSourceReport:
		return trim(kind, value, func(r *modelpb.SourceReport) bool { return len(r.GetPodRanges()) == 0 })
	case KindService:
		return trim(kind, value, func(s *modelpb.Service) bool {
			if s.Details != nil {
				s.Details.PortIsNamed = false
			}
			return true
		})
	}
	return value, nil
}
