package intent

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/switchover"
)

const take, renew, release = leasepb.Action_ACTION_TAKE, leasepb.Action_ACTION_RENEW, leasepb.Action_ACTION_RELEASE

// leaseChange returns a command of a run that has read the present lease.
func (e *estate) leaseChange(action leasepb.Action, cell, job, session string) *intentpb.Command {
	old, _ := e.Lease(cell, job)
	c := e.command()
	c.ProposedAtUnixMs += int64(e.index)
	c.Operation = &intentpb.Command_ChangeLease{ChangeLease: &leasepb.Request{
		Action: action, Cell: cell, Job: job, Session: session, Instance: "vm1", Version: old.GetVersion(),
	}}
	return c
}

func (e *estate) refusesLease(c *intentpb.Command, want string) {
	e.t.Helper()
	if r := e.do(c); r.OK || !strings.Contains(r.Errors().ToAggregate().Error(), want) {
		e.t.Errorf("got %v, want a refusal with %q", r.Errors(), want)
	}
}

// atLevel returns an estate with units, whose only server knows a level.
func atLevel(t *testing.T, level uint32) *estate {
	e := withUnits(t, Config{})
	s := aServer("s1", 1)
	s.Level = level
	e.must(e.transition(&intentpb.SetServer{Server: s}))
	e.must(e.transition(&intentpb.RaiseLevel{Level: level}))
	return e
}

func TestLeasesSurviveASnapshotAndTakeNoRevision(t *testing.T) {
	e := atLevel(t, joblease.Level)
	revision := e.Revision()
	e.must(e.leaseChange(take, "rz02.sh-a", "report", "one"))
	e.must(e.leaseChange(take, "rz01.hz-a", "report", "two"))
	e.must(e.leaseChange(take, "rz01.hz-b", "mail", "three"))
	e.must(e.leaseChange(release, "rz01.hz-b", "mail", "three"))
	if e.Revision() != revision {
		t.Errorf("the revision went from %d to %d", revision, e.Revision())
	}

	before := e.Leases()
	saved := save(e.FSM)
	e.FSM = mustNew(Config{})
	if err := e.Restore(bytes.NewReader(saved)); err != nil {
		t.Fatal(err)
	}

	after := e.Leases()
	if len(after) != 3 {
		t.Fatalf("restored %v, want %v", after, before)
	}
	for i := range before {
		if !proto.Equal(after[i], before[i]) {
			t.Errorf("restored %v, want %v", after[i], before[i])
		}
	}
	e.must(e.leaseChange(renew, "rz01.hz-a", "report", "two"))
}

func TestLeasesAreRefusedBelowTheirLevel(t *testing.T) {
	e := atLevel(t, joblease.Level-1)
	command := e.leaseChange(take, "rz01.hz-a", "report", "one")
	if err := e.Check(encode(command)); err == nil || !strings.Contains(err.Error(), "level 6") {
		t.Errorf("before the proposal: got %v, want a refusal for level 6", err)
	}
	e.refusesLease(command, "level 6")
}

func TestALeaseFollowsTheOwnershipOfItsUnit(t *testing.T) {
	e := atLevel(t, joblease.Level)
	e.relay("hz-a")
	e.refusesLease(e.leaseChange(take, "rz01.sh-a", "report", "standby"), "cell rz01.sh-a takes no writes")
	e.must(e.leaseChange(take, "rz01.hz-a", "report", "old"))

	e.add(evacuation("out", "hangzhou"))
	e.drive("out", switchover.PhaseFrozen)
	e.must(e.leaseChange(renew, "rz01.hz-a", "report", "old")) // the run needs time to stop
	e.refusesLease(e.leaseChange(take, "rz01.hz-a", "mail", "late"), "takes no writes")

	e.drive("out", switchover.PhaseDone)
	e.refusesLease(e.leaseChange(renew, "rz01.hz-a", "report", "old"), "takes no writes")
	if _, active := e.Lease("rz01.sh-a", "report"); active {
		t.Error("the holder's cell still counts as active")
	}
	e.must(e.leaseChange(release, "rz01.hz-a", "report", "old"))
	e.must(e.leaseChange(take, "rz01.sh-a", "report", "new"))
}

func TestAUnitAtItsLimitForgetsTheJobThatWasIdleLongest(t *testing.T) {
	e := atLevel(t, joblease.Level)
	for i := range joblease.MaxPerUnit {
		e.must(e.leaseChange(take, "rz01.hz-a", fmt.Sprint("job", i), "run"))
	}
	e.refusesLease(e.leaseChange(take, "rz01.hz-a", "more", "run"), "which is the limit")
	e.must(e.leaseChange(take, "rz02.sh-a", "more", "run"))

	e.must(e.leaseChange(release, "rz01.hz-a", "job7", "run"))
	e.must(e.leaseChange(release, "rz01.hz-a", "job3", "run"))
	e.must(e.leaseChange(take, "rz01.hz-a", "more", "run"))

	first, _ := e.Lease("rz01.hz-a", "job7")
	second, _ := e.Lease("rz01.hz-a", "job3")
	if first != nil || second == nil {
		t.Errorf("got %v and %v, want only the second", first, second)
	}
}
