package logring

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheNewestWholeLinesStay(t *testing.T) {
	var r Ring
	for i := range 200_000 {
		fmt.Fprintln(&r, "line", i)
	}
	fmt.Fprintln(&r, "long", strings.Repeat("x", 2*MaxSize))
	got := r.String()
	if len(got) > MaxSize || len(got) < MaxSize-20 || !strings.HasPrefix(got, "line ") || !strings.HasSuffix(got, "line 199999\nlong (cut)\n") {
		t.Errorf("got %d bytes, from %.20q to %q", len(got), got, got[len(got)-30:])
	}
}
