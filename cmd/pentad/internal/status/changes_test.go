package status

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/changecontrol"
)

func TestStatusNamesFreezesBrokenGlassAndWaitingApprovals(t *testing.T) {
	var out strings.Builder
	writeVerdict(&out, []page{seen("a", "leader", "a", func(s *server.Status) {
		s.Changes = changecontrol.Summary{
			Freezes:    []changecontrol.Freeze{{Name: "sale", Environments: []string{"production"}, End: "2099-01-01T00:00:00Z"}},
			BreakGlass: []v1alpha1.BrokenGlass{{User: "alice", Reason: "INC-42", Until: metav1.Unix(0, 0)}},
			Unarmed:    []string{"leave"},
			Waiting: []changecontrol.Pending{
				{Kind: "Recovery", Name: "out", Approval: v1alpha1.Approval{Action: "skip", Step: "go", By: "bob"}},
				{Kind: "Application", Name: "web", Approval: v1alpha1.Approval{Action: "approve", PlanHash: "7/9/0", Step: "2", By: "bob"}},
			},
		}
	})})
	for _, want := range []string{
		"change freeze sale holds production until 2099", "BREAK-GLASS by alice ended at 1970-01-01 00:00 UTC: INC-42",
		"recovery plan leave is NOT ARMED",
		"recovery out WAITS FOR A SECOND PERSON: bob", "`pentad recovery skip out --step go --reason TEXT`", "`pentad app approve web --release 7`",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
}
