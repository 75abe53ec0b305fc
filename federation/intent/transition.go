package intent

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

// transition carries out a typed command. Such a command has preconditions on several objects, which an update of one
// object couldn't check (rule 9). If the command is about a switchover, the result contains the switchover after the
// command.
func (e *entry) transition(command *intentpb.Command) Result {
	errs := e.decide(command)
	e.adoptStores()
	if command.GetSetLiveness() != nil && len(errs) == 0 {
		e.statusUpdates = e.withLiveness()
	}
	if e.state.members.hasConditions() && !e.f.state.members.hasConditions() {
		e.statusUpdates = append(e.statusUpdates, e.withReady()...)
	}
	result := e.finish(errs, nil, nil)
	if name := switchoverOf(command); result.OK && name != "" {
		result.Current, _ = e.state.get(v1alpha1.KindSwitchover, name)
	}
	return result
}

// decide carries out a typed command, mostly by events for the ownership.
func (e *entry) decide(command *intentpb.Command) field.ErrorList {
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_Approve:
		return e.approve(o.Approve)
	case *intentpb.Command_Abort:
		return e.advance(switchover.Abort{
			Name: o.Abort.GetSwitchover(), UID: o.Abort.GetUid(), Reason: o.Abort.GetReason(),
		})
	case *intentpb.Command_Freeze:
		return e.advance(switchover.Freeze{Name: o.Freeze.GetSwitchover(), UID: o.Freeze.GetUid()})
	case *intentpb.Command_AckFreeze:
		return e.ackFreeze(o.AckFreeze)
	case *intentpb.Command_WaitedOut:
		return e.advance(switchover.WaitedOut{
			Name: o.WaitedOut.GetSwitchover(), UID: o.WaitedOut.GetUid(), Freeze: o.WaitedOut.GetFreeze(),
		})
	case *intentpb.Command_StoreReports:
		return e.storeReports(o.StoreReports)
	case *intentpb.Command_Commit:
		return e.advance(switchover.Commit{Name: o.Commit.GetSwitchover(), UID: o.Commit.GetUid()})
	case *intentpb.Command_Converged:
		e.converged = o.Converged
		return e.advance(switchover.Converged{
			Name: o.Converged.GetSwitchover(), UID: o.Converged.GetUid(), Message: o.Converged.GetMessage(),
		})
	case *intentpb.Command_OpenSession:
		return e.openSession(o.OpenSession.GetSession())
	case *intentpb.Command_CloseSession:
		return e.advance(switchover.CloseSession{ID: o.CloseSession.GetId()})
	case *intentpb.Command_RemoveSession:
		return e.advance(switchover.RemoveSession{ID: o.RemoveSession.GetId()})
	case *intentpb.Command_Reconcile:
		return e.reconcile(o.Reconcile)
	case *intentpb.Command_Resync:
		return e.advance(switchover.Resync{Store: o.Resync.GetStore(), Token: o.Resync.GetToken()})
	case *intentpb.Command_SetConditions:
		return e.setConditions(o.SetConditions)
	case *intentpb.Command_SetMeasured:
		return e.setMeasured(o.SetMeasured.GetMeasurements())
	}
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_SetLiveness:
		return e.setLiveness(o.SetLiveness)
	case *intentpb.Command_CreateInvitation:
		return e.createInvitation(o.CreateInvitation.GetInvitation())
	case *intentpb.Command_NoteCertificate:
		return e.noteCertificate(o.NoteCertificate)
	case *intentpb.Command_UseCertificate:
		return e.useCertificate(o.UseCertificate)
	case *intentpb.Command_SetRevocation:
		return e.setRevocation(o.SetRevocation)
	}
	return e.member(command)
}

// approve makes the plan again from the present state. The state machine of switchovers compares it with the approved
// plan, because an approval counts only for the plan that the approver saw (rule 22 of ownership).
func (e *entry) approve(a *intentpb.Approve) field.ErrorList {
	o, ok := find[*v1alpha1.Switchover](e.state.objects, v1alpha1.KindSwitchover, a.GetSwitchover())
	if !ok {
		return field.ErrorList{notFound(field.NewPath("metadata", "name"), a.GetSwitchover(), "there is no such switchover")}
	}
	if o.Spec.DryRun {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "dryRun"), true,
			"a dry run moves nothing and cannot be approved: create another Switchover without it")}
	}
	if errs := e.validateDeadline(o); len(errs) > 0 {
		return errs
	}
	var plan switchover.Plan
	s := e.state.ownership.Switchovers[o.Name]
	if s != nil && (s.Phase != switchover.PhasePlanned || e.f.config.broken.has(brokenStalePlan)) {
		plan = s.Plan // the switchover is approved already, or has ended: advance returns that error
	} else {
		var problems []switchover.Problem
		r := request(o)
		r.HashTerms = s != nil && s.Plan.Terms != "" // a plan from before the level rose keeps its hash
		plan, problems = switchover.MakePlan(world(e.state.objects, e.state.members.level), e.state.ownership, r)
		if len(problems) > 0 {
			return fieldErrors(problems)
		}
	}
	return e.approvePlan(o, a, plan)
}

func (e *entry) ackFreeze(a *intentpb.AckFreeze) field.ErrorList {
	acks := make([]switchover.AckFreeze, 0, len(a.GetAcks()))
	for _, ack := range a.GetAcks() {
		acks = append(acks, switchover.AckFreeze{Session: ack.GetSession(), Freeze: ack.GetFreeze()})
	}
	return e.advance(switchover.AckFreezes{Acks: acks})
}

func (e *entry) storeReports(r *intentpb.StoreReports) field.ErrorList {
	e.observe(r.GetObservations())

	for i, report := range r.GetReports() {
		event := switchover.StoreReported{
			Store: report.GetStore(), Member: report.GetMember(), UID: report.GetSwitchoverUid(),
			Report: switchover.Report{
				Step: int(report.GetStep()), Token: report.GetToken(),
				Position: switchover.Position{Epoch: report.GetPositionEpoch(), Index: report.GetPositionIndex()},
				Primary:  report.GetPrimary(), Before: report.GetBefore(),
			},
		}
		e.reports = append(e.reports, event)
		if errs := e.advance(event); len(errs) > 0 {
			return within("reports", i, errs)
		}
	}
	return nil
}

// within adds the position in a batch to the fields of errors.
func within(batch string, i int, errs field.ErrorList) field.ErrorList {
	for _, err := range errs {
		err.Field = field.NewPath(batch).Index(i).String() + "." + err.Field
	}
	return errs
}

// openSession checks that a session's cluster is declared, and is in the session's center. The center decides which
// sessions a freeze waits for (rule 4 of ownership).
func (e *entry) openSession(m *intentpb.Session) field.ErrorList {
	path := field.NewPath("session")
	cluster, ok := find[*v1alpha1.Cluster](e.state.objects, v1alpha1.KindCluster, m.GetCluster())
	if !ok {
		return field.ErrorList{notFound(path.Child("cluster"), m.GetCluster(), "must be the name of a declared Cluster")}
	}
	if center := cluster.Spec.Center; center != m.GetCenter() {
		return field.ErrorList{field.Invalid(path.Child("center"), m.GetCenter(),
			fmt.Sprintf("must be %q, the center of cluster %q", center, cluster.Name))}
	}
	s := switchover.Session{
		ID: m.GetId(), Name: m.GetName(), Cluster: m.GetCluster(), Center: m.GetCenter(), Holder: switchover.Relay,
	}
	if m.GetHolder() == intentpb.Holder_HOLDER_AGENT {
		s.Holder = switchover.Agent
	}
	return e.advance(switchover.OpenSession{Session: s})
}

func notFound(path *field.Path, value, want string) *field.Error {
	err := field.NotFound(path, value)
	err.Detail = want
	return err
}

// switchoverOf returns the switchover that a typed command is about. It is empty if there is none, or more than one.
func switchoverOf(command *intentpb.Command) string {
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_Approve:
		return o.Approve.GetSwitchover()
	case *intentpb.Command_Abort:
		return o.Abort.GetSwitchover()
	case *intentpb.Command_Freeze:
		return o.Freeze.GetSwitchover()
	case *intentpb.Command_WaitedOut:
		return o.WaitedOut.GetSwitchover()
	case *intentpb.Command_Commit:
		return o.Commit.GetSwitchover()
	case *intentpb.Command_Converged:
		return o.Converged.GetSwitchover()
	}
	return ""
}

func proposedAt(command *intentpb.Command) time.Time {
	return time.UnixMilli(command.GetProposedAtUnixMs()).UTC()
}
