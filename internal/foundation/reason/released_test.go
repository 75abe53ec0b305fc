package reason

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// The literals in this file are those of the released builds. If a test fails, restore the text in released.go.

var since = time.Date(2026, 11, 11, 8, 0, 0, 0, time.FixedZone("", 8*60*60))

func TestReleasedBuildsFindTheirTexts(t *testing.T) {
	const torn = "without sync_binlog = 1 and innodb_flush_log_at_trx_commit = 1, so its binlog and its tables may differ"

	for _, c := range []struct{ got, want string }{
		{LoadTestRefusedText, "the calls of the load test are refused"},
		{ShiftIgnoredText("sale"), "TrafficShift sale is ignored"},
		{UnservedText, "calls fail: "},
		{MovesChangedText, "it waits for an approval of the changed moves"},
		{AsPlannedText, "all steps are done"},
		{Approvers("alice", "bob"), "alice and bob"},
		{ShiftWaitsText, "waits: "},
		{ShiftImpairedText, "data planes lack a part of the configuration of "},
		{CheckNotTriedText, "no agent has tried the query yet: if this stays, configure a Prometheus for the agents"},
		{CheckFailedText, "a check has failed: "},
		{RolloutCheck(1), "spec.rollout.checks[1]"},
		{SourceFailedText, "source "},
		{NoPermitsText, "permits:"},
		{WrongServerText, "the call was for"},
		{WrongClusterText, "belongs to cluster"},
		{PeerSaysText, "it says:"},
		{UpgradeManifestText, "apply the manifest that `pentad cluster upgrade` prints"},
		{MaintenanceText(since), "it is in maintenance since 2026-11-11T00:00:00Z"},
		{MariaDBResetText, "has had its binlog reset while it was the primary, so its replicas may lack transactions"},
		{MariaDBTornText, "has crashed as the primary " + torn},
		{MySQLResetText, "has had its binlog reset or replaced, so its GTIDs don't describe its data"},
		{MySQLTornText, "has crashed " + torn},
	} {
		if c.got != c.want {
			t.Errorf("got %q, but released builds need %q", c.got, c.want)
		}
	}
}

func TestMessagesOfReleasedBuildsGiveTheirCodes(t *testing.T) {
	pair := func(a, b any) string { return fmt.Sprintf("%v/%v", a, b) }

	for i, c := range []struct{ got, want any }{
		{pair(OfRelayProblem("TrafficShift sale-2 is ignored, and the calls of the load test are refused, because")), "true/sale-2"},
		{pair(OfRelayProblem("importance is ignored and no calls are dropped")), "false/"},
		{OfStatus("calls fail: cell a has no instance"), Unserved},
		{OfStatus("it waits for an approval of the changed moves"), MovesChanged},
		{OfStatus("all steps are done"), AsPlanned},
		{OfStatus("the run has ended, but step a failed"), None},
		{IsSecondApprover("alice and bob", "bob"), true},
		{IsSecondApprover("alice and bob", "alice"), false},
		{pair(OfShift("waits: no calls")), "true/0"},
		{pair(OfShift("the checks are good; data planes lack a part of the configuration of orders: x")), "false/1"},
		{OfShiftCheck("in a, which gains load, " + CheckNotTriedText), CheckNotTried},
		{OfShiftCheck("in a: timeout"), None},
		{OfRolloutCheck(1, "a check has failed: spec.rollout.checks[1]: errors", ""), CheckFailed},
		{OfRolloutCheck(1, "", "spec.rollout.checks[1]: no calls"), CheckHolds},
		{OfRolloutCheck(1, "a check has failed: spec.rollout.checks[10]: errors", ""), None},
		{OfClusterFailure("source vms: refused"), SourceFailed},
		{OfClusterFailure("permits: a relay or the agent gets none"), NoPermits},
		{OfClusterFailure("store a, member b: down"), None},
		{OfConnection("connect: connection refused"), ConnectionRefused},
		{OfConnection("remote error: tls: bad certificate"), BadCertificate},
		{OfConnection("lookup a: no such host"), UnknownHost},
		{OfConnection("the call was for a, but b answered"), PeerRefused},
		{OfConnection("i/o timeout"), None},
		{pair(AdvisedCommand("to move them, run `pentad recovery start leave-hz --mode Disaster`")), "recovery start/leave-hz"},
		{pair(AdvisedCommand("see the agent's log")), "/"},
		{IsOrderUnknown(errors.New("order: there is no such parameter, only name")), true},
		{IsManifestOutdated(errors.New("denied: apply the manifest that `pentad cluster upgrade` prints")), true},
		{ConfirmsMaintenance("it is in maintenance since 2026-11-11T00:00:00Z", since), true},
		{ConfirmsMaintenance("it is in maintenance since 2026-11-10T00:00:00Z", since), false},
	} {
		if c.got != c.want {
			t.Errorf("case %d: got %v, want %v", i, c.got, c.want)
		}
	}
}
