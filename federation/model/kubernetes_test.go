package model

import (
	"errors"
	"slices"
	"testing"

	"pentad.dev/pentad/federation/model/modelpb"
)

func TestPodRangesAndNamedPortsWaitForTheirLevel(t *testing.T) {
	ranges, _ := Encode(&modelpb.SourceReport{Source: "kubernetes", PodRanges: []string{"10.1.0.0/16"}})
	service, _ := Encode(&modelpb.Service{
		Name: "db.shop", Details: &modelpb.ServiceDetails{PortIsNamed: true},
		Ports: []*modelpb.Port{{Name: "tcp-5432", Number: 5432, Protocol: modelpb.Protocol_PROTOCOL_TCP}},
	})
	for level, want := range map[uint32]bool{3: false, 4: false, 5: true} {
		if got, err := Trim(level, KindSourceReport, ranges); err != nil || (got != nil) != want {
			t.Errorf("level %d: the ranges become %q, %v", level, got, err)
		}
		value, _ := Trim(level, KindService, service)
		if got, err := DecodeService("db.shop", value); err != nil || got.GetDetails().GetPortIsNamed() != want {
			t.Errorf("level %d: the service becomes %v, %v", level, got, err)
		}
	}
}

func TestBadPodRangesAreRefused(t *testing.T) {
	for _, ranges := range [][]string{{""}, {"10.1.0.0"}, {"10.1.0.1/16"}, slices.Repeat([]string{"10.1.0.0/16"}, MaxPodRanges+1)} {
		value, _ := Encode(&modelpb.SourceReport{Source: "kubernetes", PodRanges: ranges})
		if err := Check(KindSourceReport, "kubernetes", value); !errors.Is(err, ErrInvalid) {
			t.Errorf("%d times %q: got %v, want ErrInvalid", len(ranges), ranges[0], err)
		}
	}
}
