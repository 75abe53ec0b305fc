package console

import (
	"errors"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/internal/foundation/audit"
)

func TestChangesShowChangeControlAlsoWithoutTheRightToTheTrail(t *testing.T) {
	f, glass := newFixture(t), v1alpha1.BrokenGlass{User: "bob", Reason: "INC-42"}
	glass.At.Time, glass.Until.Time = fixtureNow, fixtureNow.Add(time.Hour)
	f.status = func(s *overview.Status) {
		s.Changes.BreakGlass = []v1alpha1.BrokenGlass{glass}
		s.Changes.Freezes = []changecontrol.Freeze{{Name: "sale", Environments: []string{"production"}, End: "2026-11-12T00:00:00Z"}}
		s.Changes.Waiting = []changecontrol.Pending{{Kind: "Recovery", Name: "leave-1", Approval: v1alpha1.Approval{Action: "approve", By: "alice"}}}
	}
	trail := audit.Trail{}.Append(audit.Record{Time: fixtureNow, User: "bob", Verb: "update", Kind: "Center", Name: "hz-a", BreakGlass: "INC-42", Diff: hostile})
	f.answer("/v1/audit", answers.Audit{Level: audit.Level, Oldest: 1, Lines: trail.Lines(), More: true, CopyError: "disk full"})
	f.see("/changes", "Somebody has broken the glass", "sale holds production", "/recovery/runs/leave-1", "update Center/hz-a", "after=1", "disk full")
	f.save("changes", "/changes")
	f.answer("/v1/audit", apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role")))
	f.see("/changes", "needs a role in the Estate", "alice has approved")
}

func TestTheReportHasTheHeadOfTheTrail(t *testing.T) {
	f, r := newRecoveryFixture(t)
	f.put(r)
	for head, want := range map[string]string{"7:abc": "verify --head 7:abc", "": "unknown: the trail is empty"} {
		f.answer("/v1/audit", answers.Audit{Head: head})
		if got := f.request("GET", testRun+"/report", nil).Body.String(); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
