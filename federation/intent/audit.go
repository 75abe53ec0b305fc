package intent

import (
	"cmp"
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/foundation/audit"
)

// Trail returns the newest records of the audit trail. The caller must not append to it.
func (f *FSM) Trail() audit.Trail {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.trail
}

// auditCommand appends the record of an accepted command with an actor.
func (e *entry) auditCommand(command *intentpb.Command) {
	r := recordOf(command)
	r.User, r.Groups, r.Impersonated = e.actor.GetUser(), e.actor.GetGroups(), e.actor.GetImpersonated()
	r.Reason, r.Diff = cmp.Or(r.Reason, e.actor.GetReason()), audit.Cut(cmp.Or(r.Diff, command.GetDiff()), audit.MaxDiff)
	// The states before and after both count, so the commands that begin and end a break-glass are marked too.
	for _, s := range []*state{&e.f.state, &e.state} {
		if glass := changecontrol.Glass(s.view().Lookup(), r.User, e.at); glass != nil {
			r.BreakGlass = glass.Reason
		}
	}
	e.appendRecord(r)
}

// auditRestore appends the first record of a new incarnation. Below the trail's level, older builds must still read the snapshot.
func (e *entry) auditRestore(server string) {
	if e.state.members.level >= audit.Level {
		e.appendRecord(audit.Record{Verb: audit.Restore, Kind: "Server", Name: server, Diff: fmt.Sprintf(
			"incarnation: %d -> %d\nrevision: %d -> %d", e.f.state.incarnation, e.state.incarnation, e.f.state.revision, e.state.revision)})
	}
}

func (e *entry) appendRecord(r audit.Record) {
	r.Incarnation, r.Revision, r.Time = e.state.incarnation, e.state.revision, e.at.UTC()
	e.state.trail = e.state.trail.Append(r)
}

// recordOf says what a command does. Every replica must get the same words, so a change here needs a new level.
func recordOf(command *intentpb.Command) audit.Record {
	expires := func(ms int64) string { return "expires: " + time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_Act:
		return audit.Record{Verb: o.Act.GetAction(), Kind: o.Act.GetKind(), Name: o.Act.GetName(), Diff: audit.Parameters(o.Act.GetBody())}
	case *intentpb.Command_Approve:
		return audit.Record{Verb: "approve", Kind: v1alpha1.KindSwitchover, Name: o.Approve.GetSwitchover(),
			Diff: fmt.Sprintf("planHash: %s\nignorePrecheck: %t", o.Approve.GetPlanHash(), o.Approve.GetIgnorePrecheck())}
	case *intentpb.Command_Abort:
		return audit.Record{Verb: "abort", Kind: v1alpha1.KindSwitchover, Name: o.Abort.GetSwitchover(), Reason: o.Abort.GetReason()}
	case *intentpb.Command_DecideShift:
		return audit.Record{Verb: o.DecideShift.GetAction(), Kind: v1alpha1.KindTrafficShift, Name: o.DecideShift.GetShift()}
	case *intentpb.Command_SetServer:
		server := o.SetServer.GetServer()
		return audit.Record{Verb: "update", Kind: "Server", Name: server.GetName(), Diff: fmt.Sprintf("voter: %t", server.GetVoter())}
	case *intentpb.Command_RemoveServer:
		return audit.Record{Verb: "remove", Kind: "Server", Name: o.RemoveServer.GetName()}
	case *intentpb.Command_CreateToken:
		return audit.Record{Verb: "create", Kind: "JoinToken", Name: TokenName(o.CreateToken.GetToken()),
			Diff: "for: server\n" + expires(o.CreateToken.GetExpiresAtUnixMs())}
	case *intentpb.Command_CreateInvitation:
		i := o.CreateInvitation.GetInvitation()
		return audit.Record{Verb: "create", Kind: "JoinToken", Name: TokenName(i.GetToken()),
			Diff: fmt.Sprintf("for: %s\n%s\nhosts: %s", i.GetIdentity(), expires(i.GetExpiresAtUnixMs()), i.GetHosts())}
	case *intentpb.Command_RevokeToken:
		return audit.Record{Verb: "revoke", Kind: "JoinToken", Name: TokenName(o.RevokeToken.GetToken())}
	case *intentpb.Command_SetRevocation:
		r := audit.Record{Verb: "reinstate", Kind: "Identity", Name: o.SetRevocation.GetIdentity(), Reason: o.SetRevocation.GetReason()}
		if o.SetRevocation.GetRevoked() {
			r.Verb = "revoke"
		}
		return r
	}
	// Create, update, delete and all other operations go by the name of their field.
	m := command.ProtoReflect()
	kind, name := subject(command)
	return audit.Record{Verb: string(m.WhichOneof(m.Descriptor().Oneofs().ByName("operation")).Name()), Kind: kind, Name: name}
}
