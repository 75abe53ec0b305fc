package model

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Whatever is taken without a closer look is valid.
func FuzzPlainEndpointsAreValid(f *testing.F) {
	f.Add("10.0.0.1", "orders-0", "hz-a-1", "node-7.example", uint32(80), uint32(1), int32(0))
	f.Add("fd00::7", "", "A_b.c", "node", uint32(65535), uint32(65535), int32(2))
	f.Add("::ffff:10.0.0.1", "a.b", "-", ".", uint32(0), uint32(65536), int32(3))
	f.Add("fe80::1%eth0", "a-", "a..b", "a.-b", uint32(65536), uint32(0), int32(-1))
	f.Fuzz(func(t *testing.T, address, hostname, zone, node string, port, weight uint32, state int32) {
		e := &modelpb.Endpoint{
			Address: address, Ports: []uint32{port}, Weight: weight, State: modelpb.EndpointState(state),
			Details: &modelpb.EndpointDetails{Hostname: hostname, Zone: zone, Node: node},
		}
		at, err := netip.ParseAddr(address)
		if err != nil || !plain(e, at, 1) {
			return
		}
		if errs := validateEndpoint(field.NewPath("endpoint"), e, 1); len(errs) > 0 {
			t.Errorf("%v is taken: %v", e, errs.ToAggregate())
		}
	})
}

// Names that are random, but nearly right, are taken without a closer look only if they are valid.
func TestNamesTakenWithoutACloserLookAreValid(t *testing.T) {
	random, taken := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		text := make([]byte, random.IntN(6))
		for i := range text {
			text[i] = "ab1-.A_/"[random.IntN(8)]
		}
		name := string(text)
		if random.IntN(4) == 0 {
			name += strings.Repeat("a", 57+random.IntN(4))
		}
		labels := dnsLabels(name)
		if labels == 0 {
			continue
		}
		taken++
		d := &modelpb.EndpointDetails{Zone: name, Node: name}
		if labels == 1 {
			d.Hostname = name
		}
		if errs := ValidateEndpointDetails(field.NewPath("details"), d); len(errs) > 0 {
			t.Fatalf("%q is taken for %d labels: %v", name, labels, errs.ToAggregate())
		}
	}
	if taken < 1000 {
		t.Errorf("only %d names were taken", taken)
	}
}

func TestLabelsTakenWithoutACloserLookAreValid(t *testing.T) {
	random, taken := rand.New(rand.NewPCG(3, 4)), 0
	draw := func() string {
		text := make([]byte, random.IntN(6))
		for i := range text {
			text[i] = "aab1-.A_/"[random.IntN(9)]
		}
		return string(text) + strings.Repeat("a", max(0, random.IntN(64)-58)*12)
	}
	for range 20_000 {
		key, value := draw(), draw()
		if got, want := IsLabelValue(value), len(validation.IsValidLabelValue(value)) == 0; got != want {
			t.Fatalf("IsLabelValue(%q) = %v, want %v", value, got, want)
		}
		if labels := (map[string]string{key: value}); plainLabels(labels) {
			taken++
			if errs := validateLabels(field.NewPath("labels"), labels, MaxEndpointLabels); len(errs) > 0 {
				t.Fatalf("%v is taken: %v", labels, errs.ToAggregate())
			}
		}
	}
	if taken < 1000 {
		t.Errorf("only %d labels were taken", taken)
	}
}
