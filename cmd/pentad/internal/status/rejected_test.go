package status

import (
	"strings"
	"testing"

	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/serve"
)

func TestStatusNamesResourceDataPlaneAndReasonOfARejectedPolicy(t *testing.T) {
	var out strings.Builder
	err := showStatus(&out, []page{{name: "r1", relay: &relay.Status{Name: "r1", Rejected: []serve.RejectedPolicy{{
		Service: "orders", View: "grpc", All: true,
		By: []*serve.Rejection{{Type: serve.RouteType, Name: "orders:grpc", Node: "web-1", Identity: "web", Reason: "too\nlong"}},
	}}}}})
	want := "service orders: left out for all streams in the view grpc of relay r1\n      web-1 (web) refused the routes orders:grpc: too long\n"
	if err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, &out, want)
	}
}
