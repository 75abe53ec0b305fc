// Package stores combines the findings of keepers into the state of a Store: its precheck, and the measurements of its switchovers. See
// DESIGN.md.
package stores

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// silentAfter is how long an agent may be silent before its findings are outdated.
	silentAfter = 5 * time.Second
	// survivorSilentAfter replaces silentAfter for the members that should survive a Disaster. The server of their agent may have died too, and
	// the agent needs some seconds to find another one.
	survivorSilentAfter = 15 * time.Second
	// staleAfter is how long findings are current while their agent is heard.
	staleAfter = 3 * model.StoreFindingsRefresh
)

// Evidence is everything that one server knows about a Store at one time. Nothing that it points to may be changed.
type Evidence struct {
	// Store has the members in force.
	Store *v1alpha1.Store
	// Members are in the order of the spec.
	Members []Member
	// Elastic is the elastic member while it has not joined, or nil.
	Elastic *Member
	// Moves are the switchovers of the store that have begun, the oldest first.
	Moves []Move
	// Now is the time by the server's clock.
	Now time.Time
}

// Member is what a server knows about one member of a store.
type Member struct {
	v1alpha1.StoreMember
	// Findings is the last record from the member's cluster, or nil. Age is the time since the server received it.
	Findings *modelpb.StoreFindings
	Age      time.Duration
	// WebhookMoves is what the member's webhook has measured. Such a member has no Findings.
	WebhookMoves []*modelpb.StoreMove
	// Heard says that the server has heard the cluster's agent since its own start. Silence is the time since then.
	Heard   bool
	Silence time.Duration
	// AgentAhead is how far the agent's clock is ahead of the server's. It is nil until several records have arrived.
	AgentAhead *time.Duration
	// Detached is the time span of the writes that a standby may lack because it has no contact with an open primary.
	Detached time.Duration
	// StandbyLags has the lags of the other members, by center, from the last time that this member was a working primary.
	StandbyLags map[string]answers.StoreLag

	// neverFollowed says that the contact ended before this server's first record, so Detached may be too short.
	neverFollowed bool
	// survives is set in the precheck of a Disaster, for all members except the old primary.
	survives bool
	// keeperOverdue is how much longer than a permit the keeper has not answered its agent, or has run no server.
	keeperOverdue time.Duration
}

// Move is a switchover, with its plan for one store.
type Move struct {
	*v1alpha1.Switchover
	v1alpha1.PlannedStore
}

// reached returns when the switchover entered a phase.
func (m Move) reached(phase v1alpha1.SwitchoverPhase) (time.Time, bool) {
	i := slices.IndexFunc(m.Status.History, func(h v1alpha1.PhaseTime) bool { return h.Phase == phase })
	if i < 0 {
		return time.Time{}, false
	}
	return m.Status.History[i].Time.Time, true
}

func (m Move) began() time.Time {
	at, _ := m.reached(v1alpha1.PhaseApproved)
	return at
}

// changedPrimary reports whether the switchover made another member the primary.
func (m Move) changedPrimary() bool {
	_, opened := m.reached(v1alpha1.PhaseOpened)
	return opened && m.Primary != m.ToPrimary
}

// member returns the member in a center. It is empty if the spec has none there.
func (e Evidence) member(center string) Member {
	if i := slices.IndexFunc(e.Members, func(m Member) bool { return m.Center == center }); i >= 0 {
		return e.Members[i]
	}
	return Member{}
}

// outdated returns why the member's findings can't be used, and what to do. Both are empty if the findings are current.
func (m Member) outdated() (why, remedy string) {
	const seeAgent = "check the agent: see `pentad status`"
	patience := silentAfter
	if m.survives {
		patience = survivorSilentAfter
	}
	switch {
	case m.Heard && m.Silence > patience:
		return fmt.Sprintf("the agent of cluster %s has been silent for %s", m.Cluster, m.Silence.Round(time.Second)), seeAgent
	case !m.Heard:
		return fmt.Sprintf("this server has no reports from the agent of cluster %s", m.Cluster), seeAgent
	case m.Findings == nil:
		return fmt.Sprintf("the agent of cluster %s has reported no findings yet", m.Cluster),
			"wait a few seconds, then see the agent's log; an agent of level 4 drives stores only if its configuration has listen.grpc"
	case m.Findings.GetError() != "":
		return "the agent gets no findings from the keeper: " + printable(m.Findings.GetError()), "check `pentad keeper` on the member's machine"
	case m.Age > staleAfter:
		return fmt.Sprintf("the last findings are %s old", m.Age.Round(time.Second)), "see the log of the agent of cluster " + m.Cluster
	}
	return "", ""
}

func (m Member) current() bool {
	why, _ := m.outdated()
	return why == ""
}

// state returns one of the states of answers.StoreMember.
func (m Member) state() string {
	switch {
	case !m.current():
		return answers.MemberUnknown
	case isRed(m.Findings, fence.CheckServer), isRed(m.Findings, fence.CheckProcess):
		return answers.MemberDown
	case m.Findings.GetOpen():
		return answers.MemberOpen
	}
	return answers.MemberClosed
}

// up reports whether the member's keeper and database answer.
func (m Member) up() bool {
	state := m.state()
	return state == answers.MemberOpen || state == answers.MemberClosed
}

// lag returns how far the member is behind. A driver that can't reach the primary may report no lag, so the time without a source counts too.
func (m Member) lag() answers.StoreLag {
	lag := m.reportedLag()
	lag.Age = max(lag.Age, m.Detached.Truncate(time.Second))
	return lag
}

func (m Member) reportedLag() answers.StoreLag {
	return answers.StoreLag{Age: time.Duration(m.Findings.GetLagMs()) * time.Millisecond, Bytes: m.Findings.GetLagBytes()}
}

// seesPrimaryOpen reports whether a standby's last look found its primary accepting writes.
func (m Member) seesPrimaryOpen() bool { return m.up() && isGreen(m.Findings, fence.CheckPrimary) }

func isRed(f *modelpb.StoreFindings, name string) bool {
	return slices.ContainsFunc(f.GetChecks(), func(c *modelpb.StoreCheck) bool {
		return c.GetName() == name && c.GetLight() == modelpb.StoreLight_STORE_LIGHT_RED
	})
}

// printable replaces the control characters in a keeper's text, because kubectl prints conditions, events and errors as they are.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
}
