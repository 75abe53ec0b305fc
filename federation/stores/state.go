package stores

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// State returns the members of a store and its precheck, without its moves.
func State(e Evidence) answers.Store {
	s := e.Store
	state := answers.Store{
		Name: s.Name, Driver: s.Spec.Driver(), Replication: string(s.Spec.Replication),
		State: string(s.Status.State), Primary: s.Status.Primary, Token: s.Status.Token, Switchover: s.Status.Switchover, Degraded: s.Status.Degraded,
	}
	if s.Spec.HasKeepers() {
		c := checker{Evidence: e, primary: e.member(s.Status.Primary)}
		state.Checks = sorted(slices.Concat(failoverCheck(s), c.redWhileHanging(c.standingChecks()), c.unseen()))
		state.Light = worst(state.Checks)
	}
	for _, m := range e.Members {
		member := answers.StoreMember{Center: m.Center, Cluster: m.Cluster, Role: answers.RoleStandby, Maintenance: e.maintenance(m)}
		if m.Center == s.Status.Primary {
			member.Role = answers.RolePrimary
		}
		if _, database := m.Driver(); database != nil {
			member.Address, member.State = database.Address, m.state()
			member.Light = worst(slices.DeleteFunc(slices.Clone(state.Checks), func(c answers.StoreCheck) bool { return c.Member != m.Center }))
		}
		if f := m.Findings; f != nil {
			member.Version, member.Doing, member.Reported = printable(f.GetVersion()), printable(f.GetDoing()), fromUnixMicro(1000*f.GetReportedUnixMs())
			member.Lag, member.LagBytes = m.lag().Age, m.lag().Bytes
		}
		state.Members = append(state.Members, member)
	}
	return state
}

// Condition returns the condition PrecheckPasses for a state, without a time. Its message stays the same while no check is red.
func Condition(state answers.Store) metav1.Condition {
	if red := Red(state.Checks); len(red) > 0 {
		return metav1.Condition{
			Type: v1alpha1.ConditionPrecheckPasses, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonCheckRed, Message: strings.Join(red, "; "),
		}
	}
	return metav1.Condition{
		Type: v1alpha1.ConditionPrecheckPasses, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonNoCheckRed,
		Message: "no check is red: `pentad store show " + state.Name + "` lists them all",
	}
}

// fromUnixMicro returns the zero time for an unset field, and for a time that JSON can't express.
func fromUnixMicro(us int64) time.Time {
	if at := time.UnixMicro(us).UTC(); us > 0 && at.Year() <= 9999 {
		return at
	}
	return time.Time{}
}
