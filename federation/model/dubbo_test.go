package model

import (
	"bytes"
	"strings"
	"testing"
)

func TestDubbosSettingsNeedTheirLevel(t *testing.T) {
	s := endpoints()
	s.Dubbo = "protocol=dubbo&retries=0"
	for level, want := range map[uint32]bool{3: false, 4: false, 5: true} {
		if got, err := Trim(level, KindEndpointSlice, must(t, s)); err != nil || bytes.Contains(got, []byte(s.Dubbo)) != want {
			t.Errorf("level %d: got %q and %v", level, got, err)
		}
	}
}

func TestBadSettingsOfDubboAreRefused(t *testing.T) {
	for _, settings := range []string{"retries=0", "protocol=a\nb", "protocol=" + strings.Repeat("x", MaxDubboSettings)} {
		s := endpoints()
		s.Dubbo = settings
		one(t, "dubbo: ", ValidateEndpointSlice(s).ToAggregate())
	}
}
