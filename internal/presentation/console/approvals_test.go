package console

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestPagesSayThatAnApprovalWaitsForASecondPerson(t *testing.T) {
	f, r := newRecoveryFixture(t)
	r.Status.Approvals = []v1alpha1.Approval{{
		Action: "approve", PlanHash: r.Status.PlanHash, IgnorePrecheck: true, Waits: true, By: "alice", At: metav1.NewMicroTime(time.Now().AddDate(50, 0, 0)),
	}}
	f.put(r)
	for _, path := range []string{testRun, testRun + "/approve"} {
		f.see(path, "Waits for a second person", "alice has approved", "pentad recovery approve leave-1 --ignore-precheck")
	}
}
