package reason

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Released builds send, store or match the texts in this file, so the texts are part of the protocol. Never reword one, and add none:
// a new reason gets a field.

// LoadTestRefusedText is part of a relay's problem if the routes leave out the load test.
const LoadTestRefusedText = "the calls of the load test are refused"

// ShiftIgnoredText is part of a relay's problem if the routes leave out a shift.
func ShiftIgnoredText(name string) string { return "TrafficShift " + name + " is ignored" }

var shiftIgnored = regexp.MustCompile(ShiftIgnoredText(`(\S+)`))

// OfRelayProblem returns what a relay's routes leave out. From level 6, relays also send this in fields.
func OfRelayProblem(message string) (loadTestRefused bool, ignoredShift string) {
	if found := shiftIgnored.FindStringSubmatch(message); found != nil {
		ignoredShift = found[1]
	}
	return strings.Contains(message, LoadTestRefusedText), ignoredShift
}

// Texts in the statuses of Switchovers and Recoveries. UnservedText begins a message, and the others are whole messages.
const (
	UnservedText     = "calls fail: "
	MovesChangedText = "it waits for an approval of the changed moves"
	AsPlannedText    = "all steps are done"
)

// OfStatus returns the code of a Switchover, a Recovery or a step of one.
func OfStatus(message string) Code {
	switch {
	case strings.HasPrefix(message, UnservedText):
		return Unserved
	case message == MovesChangedText:
		return MovesChanged
	case message == AsPlannedText:
		return AsPlanned
	}
	return None
}

// Approvers returns how a status names the two people who made a decision.
func Approvers(first, second string) string { return first + " and " + second }

// IsSecondApprover reports whether a user is the second person in a result of Approvers.
func IsSecondApprover(both, user string) bool { return strings.HasSuffix(both, Approvers("", user)) }

// Texts in the status of a TrafficShift. ShiftWaitsText begins the message, and ShiftImpairedText comes before a service's name.
const (
	ShiftWaitsText    = "waits: "
	ShiftImpairedText = "data planes lack a part of the configuration of "
)

// OfShift returns whether a shift waits, and how many of its services are impaired.
func OfShift(message string) (waits bool, impaired int) {
	return strings.HasPrefix(message, ShiftWaitsText), strings.Count(message, ShiftImpairedText)
}

// CheckNotTriedText ends the explanation of a shift's check.
const CheckNotTriedText = "no agent has tried the query yet: if this stays, configure a Prometheus for the agents"

// OfShiftCheck returns the code of a check in the explanation of a shift.
func OfShiftCheck(why string) Code {
	if strings.HasSuffix(why, CheckNotTriedText) {
		return CheckNotTried
	}
	return None
}

// CheckFailedText comes before RolloutCheck in an Application's status.failure.
const CheckFailedText = "a check has failed: "

// RolloutCheck returns how an Application's status names a check.
func RolloutCheck(index int) string { return fmt.Sprintf("spec.rollout.checks[%d]", index) }

// OfRolloutCheck returns the code of a check, from an Application's status.failure and status.message.
func OfRolloutCheck(index int, failure, message string) Code {
	switch {
	case strings.Contains(failure, CheckFailedText+RolloutCheck(index)):
		return CheckFailed
	case strings.Contains(message, RolloutCheck(index)):
		return CheckHolds
	}
	return None
}

// Texts that begin a cluster's failure in a server's status.
const (
	SourceFailedText = "source "
	NoPermitsText    = "permits:"
)

// OfClusterFailure returns the code of a cluster's failure.
func OfClusterFailure(failure string) Code {
	switch {
	case strings.HasPrefix(failure, SourceFailedText):
		return SourceFailed
	case strings.HasPrefix(failure, NoPermitsText):
		return NoPermits
	}
	return None
}

// Parts of the errors with which Raft servers refuse each other.
const (
	WrongServerText  = "the call was for"
	WrongClusterText = "belongs to cluster"
	PeerSaysText     = "it says:"
)

// OfConnection returns the code of a connection's error in a checkup. The literals match errors of the network and of TLS.
func OfConnection(message string) Code {
	has := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(message, text) })
	}

	switch {
	case has("connection refused"):
		return ConnectionRefused
	case has("x509", "certificate"):
		return BadCertificate
	case has("lookup "):
		return UnknownHost
	case has(WrongServerText, PeerSaysText, WrongClusterText, "clock"):
		return PeerRefused
	}
	return None
}

var advisedCommand = regexp.MustCompile(
	"`pentad (recovery start|recovery approve|recovery explain|switchover explain) ([a-z0-9][a-z0-9.-]*)")

// AdvisedCommand returns the command that an outage's remedy quotes, such as "recovery start", and its argument. Both may be empty.
func AdvisedCommand(remedy string) (command, name string) {
	if found := advisedCommand.FindStringSubmatch(remedy); found != nil {
		return found[1], found[2]
	}
	return "", ""
}

// IsOrderUnknown reports whether a server has refused the parameter order of /v1/services. Only older builds do that.
func IsOrderUnknown(err error) bool {
	return strings.HasPrefix(err.Error(), "order: there is no such parameter")
}

// UpgradeManifestText ends a refusal by the admission policy that the manifest installs in a member cluster.
const UpgradeManifestText = "apply the manifest that `pentad cluster upgrade` prints"

// IsManifestOutdated reports whether an error is that refusal. An admission policy can't define a code of its own.
func IsManifestOutdated(err error) bool { return strings.Contains(err.Error(), UpgradeManifestText) }

// MaintenanceText begins the finding with which a keeper confirms a maintenance.
func MaintenanceText(since time.Time) string {
	return "it is in maintenance since " + since.UTC().Format(time.RFC3339)
}

// ConfirmsMaintenance reports whether a keeper's finding is about the maintenance that began at since.
func ConfirmsMaintenance(finding string, since time.Time) bool {
	return strings.HasPrefix(finding, MaintenanceText(since))
}

// Reasons why a member of a store is errant. Keepers store them on disk, and compare them as a whole.
const (
	MariaDBResetText = "has had its binlog reset while it was the primary, so its replicas may lack transactions"
	MariaDBTornText  = "has crashed as the primary without sync_binlog = 1 and innodb_flush_log_at_trx_commit = 1, " +
		"so its binlog and its tables may differ"
	MySQLResetText = "has had its binlog reset or replaced, so its GTIDs don't describe its data"
	MySQLTornText  = "has crashed without sync_binlog = 1 and innodb_flush_log_at_trx_commit = 1, so its binlog and its tables may differ"
)
