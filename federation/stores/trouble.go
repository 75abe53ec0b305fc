package stores

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Troubles describes the members of a store that have not finished their part in a switchover, one line for each member. unfinished returns
// what the member's agent reports about the order in force, or an empty string if nothing is left to do.
func Troubles(e Evidence, move Move, unfinished func(member string) string) (lines []string) {
	for _, m := range e.Members {
		parts := []string{printable(unfinished(m.Center))}
		if why, _ := m.outdated(); why != "" {
			parts = append(parts, why)
		} else {
			parts = append(parts, e.trouble(m, move)...)
		}
		if parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" }); len(parts) > 0 {
			lines = append(lines, fmt.Sprintf("store %s, member %s: %s", move.Store, m.Center, strings.Join(parts, "; ")))
		}
	}
	return lines
}

// trouble describes what the current findings of a member add to its agent's report.
func (e Evidence) trouble(m Member, move Move) (parts []string) {
	if doing := m.Findings.GetDoing(); doing != "" {
		parts = append(parts, "its keeper works on "+printable(doing))
	}
	_, opened := move.reached(v1alpha1.PhaseOpened)
	mayBeOpen := m.Center == move.Primary || m.Center == move.ToPrimary && opened || e.Store.Spec.Driver() == v1alpha1.DriverQuorum
	switch state := m.state(); {
	case state == answers.MemberDown:
		parts = append(parts, "its database doesn't answer")
	case state == answers.MemberOpen && !mayBeOpen:
		parts = append(parts, "it accepts writes although no order opened it, so it was probably promoted by hand: "+
			"stop its clients, and save what they wrote there")
	}
	return parts
}

// WayOut says why a running switchover with troubles is safe, and what an operator can do. canAbort is false past the commit.
func WayOut(s *v1alpha1.Switchover, canAbort bool) string {
	const repair = "It goes on by itself when the members are repaired. "
	supersede := "If a new primary is lost, create a Switchover with `mode: Disaster` and `supersedes: " + s.Name + "`."
	switch {
	case !s.Status.Phase.Running():
		return ""
	case canAbort:
		return "The state is safe: Pentad has opened no other primary, and has removed no write. " + repair +
			"To give the stores back to their old primaries, run `pentad switchover abort " + s.Name + "`."
	case slices.ContainsFunc(s.Spec.OldPrimaries, func(p v1alpha1.OldPrimary) bool { return p.Fact == v1alpha1.OldPrimaryBreakGlass }):
		return "Pentad opens only the new primaries, but BreakGlass may have left an old one open. " + repair + supersede
	}
	return "The state is safe: Pentad opens only the new primaries, and only after the old ones are closed. " + repair + supersede
}
