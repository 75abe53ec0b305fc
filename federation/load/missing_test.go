package load

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
)

func TestUnknownLoadNamesTheDataPlanesThatReportToNoRelay(t *testing.T) {
	var many []string
	for i := range 2 * maxUnmatched {
		many = append(many, fmt.Sprintf("envoy-%03d", i))
	}
	for name, c := range map[string]struct {
		served, elsewhere []string
		want              string
	}{
		"one reports to another relay": {[]string{"mosn", "envoy"}, []string{"envoy"}, `must: reports are missing from "mosn"`},
		"many":                         {many, nil, `from "envoy-000", "envoy-001", "envoy-002", and others`},
		"the other list is cut":        {[]string{"a", "envoy-150"}, many, `from "a"`},
		"a name that is no plain text": {[]string{"a\n\xff"}, nil, `from "a\n"`},
		"an older relay":               {nil, nil, "90 % must"},
	} {
		s := newSums()
		s.apply(FeedID("vm/one", 1), batchOf(Status{Center: "a", DataPlanes: 3, Reporting: 1, Unmatched: &Unmatched{Served: c.served}}, nil, true))
		s.apply(FeedID("vm/two", 1), batchOf(Status{Center: "b", Reporting: 1, Unmatched: &Unmatched{Reporting: c.elsewhere}}, nil, true))
		if got := s.unknown(func(feed.ID) time.Duration { return 0 }); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want it to end with %q", name, got, c.want)
		}
	}
}
