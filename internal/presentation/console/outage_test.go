package console

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

func TestEveryScreenSaysThatUsersCannotWrite(t *testing.T) {
	f := newFixture(t)
	f.putEstate(1, 1)
	f.putShift(testShift(v1alpha1.ShiftInForce, fixtureServers...), 35)
	f.kill("hz-a", "hz-b")
	f.alsoInStatus(func(s *overview.Status) {
		s.Outages.List = []answers.Outage{silentUnit("users", "rz01", 0, "run `pentad recovery start leave-hz --mode Disaster`")}
	})
	for _, s := range screens() {
		f.see(s.path, "Users of rz01 can't write", "start the recovery plan leave-hz")
	}
	f.save("sale-outage", "/sale")

	f.alsoInStatus(func(s *overview.Status) { s.Outages.List = nil })
	f.see("/", "All users can write")
	if page := f.get("/sale"); strings.Contains(page, `id="alarm"`) {
		t.Errorf("the alarm outlasts the outage: %s", textOf(page))
	}
}

func TestASaleDoesNotVouchForLostCenters(t *testing.T) {
	f := newFixture(t)
	f.putEstate(1, 1)
	f.putShift(testShift(v1alpha1.ShiftInForce, "hz-a", "sh-a"), 0)
	f.kill("hz-a", "hz-b")
	f.see("/sale", "verdict warn", "No contact with hz-a. The other centers", "hz-a No contact 6,000")
	f.kill()
	f.see("/sale", "verdict good")
}

func TestTheOverviewListsAWaitingShiftAndDatesItsMessage(t *testing.T) {
	f := newFixture(t)
	f.putShift(testShift(v1alpha1.ShiftPlanned), 0)
	f.see("/", "Traffic shift eleven Planned")
	f.putShift(testShift(v1alpha1.ShiftInForce), 0)
	f.alsoInStatus(func(s *overview.Status) {
		s.Shifts = []overview.ShiftStatus{{Name: "eleven", Phase: v1alpha1.ShiftInForce, Message: "step 4"}}
	})
	f.see("/", "eleven InForce 0 s ago: step 4")
}

func TestRefusedCredentialsAreNotShownAsDeadServers(t *testing.T) {
	f := newFixture(t)
	f.kill("hz-a")
	f.answer("/pentad/status", apierrors.NewUnauthorized("the certificate is revoked"))
	f.see("/", "refuse this console's credentials", "the certificate is revoked", "Get a valid kubeconfig")
	f.see("/sale/eleven/approve", "Not available The servers refuse")
	f.locked(func() { delete(f.answers, "/pentad/status") })
	f.see("/", "Quorum, but")
}

func TestAConsoleThatFallsBackToTheMinoritySaysSo(t *testing.T) {
	f := newFixture(t)
	f.putEstate(1, 1)
	f.alsoInStatus(func(s *overview.Status) {
		if s.Raft.Leader == "" {
			s.Revision -= 50
			s.Outages.List = []answers.Outage{{Kind: v1alpha1.KindUnitization, Name: "users", Unit: "rz01", Unknown: true, Reason: answers.OutageNoLeader}}
		}
	})
	f.see("/recovery/runs/out", "Not found")
	f.kill("sh-a", "sh-b", "sz-a")
	f.see("/", "This server lacks changes", "check from another region")
	f.see("/recovery/runs/out", "Not available It may exist")
	f.kill()
	if page := f.see("/", "Quorum Server"); strings.Contains(page, "lacks changes") {
		t.Errorf("the warning outlasts the cut: %s", textOf(page))
	}
}
