package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/registry"
)

func TestARedPrecheckStopsAnApprovalUnlessItIsIgnored(t *testing.T) {
	t.Parallel()
	ignored := &buffer{}
	s := serve(t, newAuthority(t), newEstate(t, 1).members[0], func(c *Config) {
		c.Precheck = registry.Precheck{
			Red: func(*v1alpha1.Switchover) (red []string) {
				for i := range 12 {
					red = append(red, fmt.Sprintf("disk %d is full", i))
				}
				return red
			},
			Ignored: func(_ context.Context, s *v1alpha1.Switchover, user string, red []string) {
				fmt.Fprintf(ignored, "%s approved %s: %s.", user, s.Name, red[0])
			},
		}
	})
	c, ctx := s.client(AdminGroup), t.Context()
	unitized(t, c)
	made, err := c.Switchovers().Create(ctx, evacuation(t), metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	path, body := decision(made.Name, "approve", "planHash", made.Status.PlanHash)
	for _, query := range []string{"", "?dryRun=All"} {
		const refused = http.StatusUnprocessableEntity
		if a := s.do(t, admins(), "POST", path+query, asJSON, body); !a.says(refused, "status.storePlan", "disk 0 is full") ||
			!a.says(refused, "status.storePlan", "2 more checks are red") || !a.says(refused, "ignorePrecheck", "--ignore-precheck") {
			t.Errorf("query %q: got %d %s, want a refusal that names the checks and the way out", query, a.code, a.body)
		}
	}
	if _, err := c.Switchovers().ApproveIgnoringPrecheck(ctx, made.Name, "abc"); !apierrors.IsConflict(err) {
		t.Errorf("ignoring the precheck of another plan: %v, want a conflict", err)
	}
	approved, err := c.Switchovers().ApproveIgnoringPrecheck(ctx, made.Name, made.Status.PlanHash)
	if err != nil || approved.Status.Phase != v1alpha1.PhaseApproved {
		t.Fatalf("ignoring the precheck: %+v, %v", approved, err)
	}
	// A client repeats an approval whose answer was lost.
	if _, err := c.Switchovers().Approve(ctx, made.Name, made.Status.PlanHash); err != nil {
		t.Errorf("the repeated approval: %v", err)
	}
	if _, err := c.Switchovers().Abort(ctx, made.Name, ""); err != nil {
		t.Errorf("the abort: %v", err)
	}
	if got, want := ignored.String(), "tester approved "+made.Name+": disk 0 is full."; got != want {
		t.Errorf("got the reports %q, want %q", got, want)
	}
	const annotation = `"pentad.dev/ignored-checks":"disk 0 is full; disk 1`
	for deadline := time.Now().Add(time.Minute); !strings.Contains(s.audit.String(), annotation); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the audit log lacks %s", annotation)
		}
	}
}
