package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// The names of the checks that servers make. Package fence names the checks of drivers.
const (
	checkFindings  = "findings"      // the member's findings are current
	checkVersion   = "version"       // the member has the primary's major version
	checkLineage   = "lineage"       // the member is a copy of the primary's database
	checkInstances = "instances"     // each member is another server
	checkWriters   = "writers"       // at most one member is open
	checkMembers   = "members"       // enough members are up for a fence and for the acknowledgements
	checkGuarantee = "guarantee"     // a Synchronous store has each acknowledged write on a majority
	checkClocks    = "clocks"        // the members' clocks agree
	checkEqual     = "equalSettings" // the settings that must agree are the same at all members
	checkDrill     = "drill"         // the primary has moved recently
	checkElastic   = "elastic"       // an elastic member that has not joined follows the primary
	checkProof     = "proof"         // a Disaster can prove that the old primary is closed
	checkFailover  = "failover"      // an automatic failover would run if the primary failed now
)

const (
	// maxClockSpread is the largest difference between the members' clocks that is green.
	maxClockSpread = time.Second
	day            = 24 * time.Hour
	// drillEvery is the highest age of the last move that is green.
	drillEvery = 90 * day
)

var lights = map[modelpb.StoreLight]string{
	modelpb.StoreLight_STORE_LIGHT_GREEN: answers.Green, modelpb.StoreLight_STORE_LIGHT_YELLOW: answers.Yellow,
	modelpb.StoreLight_STORE_LIGHT_RED: answers.Red,
}

var worstFirst = []string{answers.Red, answers.Yellow, answers.Green}

// checker makes the checks of one store.
type checker struct {
	Evidence
	// primary is the member with which the others are compared. Its findings may be outdated.
	primary Member
	// disaster says that the checks are for a Disaster.
	disaster bool
	// move is the switchover that the checks are for. It is zero while none is chosen.
	move Move
}

func check(member, name, light, finding, remedy string) answers.StoreCheck {
	return answers.StoreCheck{Member: member, Name: name, Light: light, Finding: finding, Remedy: remedy}
}

// ofMember returns a member's own checks, and those that compare it with the primary.
func (c checker) ofMember(m Member) (all []answers.StoreCheck) {
	if why, remedy := m.outdated(); why != "" {
		return []answers.StoreCheck{check(m.Center, checkFindings, answers.Red, why, remedy)}
	}
	for _, own := range m.Findings.GetChecks() {
		all = append(all, check(m.Center, printable(own.GetName()), lights[own.GetLight()], printable(own.GetFinding()), printable(own.GetRemedy())))
	}
	return slices.Concat(all, c.maintenanceChecks(m), c.differences(m), c.equalSettings(m), c.unknownLogins(m))
}

// differences returns a red check for each reason why a member can't copy from the primary.
func (c checker) differences(m Member) (all []answers.StoreCheck) {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	if own, primary := m.Findings.GetVersion(), c.primary.Findings.GetVersion(); differ(own, primary) {
		all = append(all, check(m.Center, checkVersion, answers.Red,
			fmt.Sprintf("it runs version %s, but the primary %s runs %s", printable(own), c.primary.Center, printable(primary)),
			"run the same major version at all members"))
	}
	if own, primary := m.Findings.GetLineage(), c.primary.Findings.GetLineage(); differ(own, primary) {
		all = append(all, check(m.Center, checkLineage, answers.Red,
			fmt.Sprintf("it is a copy of the database %s, but the primary %s has the database %s", printable(own), c.primary.Center, printable(primary)),
			"check the keeper's data folder, or make the member again from a copy of the primary"))
	}
	return all
}

// equalSettings names each setting whose value differs between the primary and a member. It says nothing if neither reports settings, because
// some drivers have none.
func (c checker) equalSettings(m Member) []answers.StoreCheck {
	own, primary := m.Findings.GetSettings(), c.primary.Findings.GetSettings()
	if m.Center == c.primary.Center || !m.up() || !c.primary.up() || len(own)+len(primary) == 0 {
		return nil
	}
	var differ []string
	compared := 0
	for _, s := range own {
		i := slices.IndexFunc(primary, func(p *modelpb.StoreSetting) bool { return p.GetName() == s.GetName() })
		if i < 0 {
			continue
		}
		compared++
		if want := primary[i].GetValue(); s.GetValue() != want {
			differ = append(differ, fmt.Sprintf("%s is %.100q at %s, but %.100q at the primary %s", printable(s.GetName()), s.GetValue(), m.Center, want, c.primary.Center))
		}
	}
	switch missing := max(len(own), len(primary)) - compared; {
	case len(differ) > 0:
		return []answers.StoreCheck{check(m.Center, checkEqual, answers.Red, strings.Join(differ, "; "),
			"give each setting the same value at all members, and restart those whose value needs it")}
	case missing > 0:
		return []answers.StoreCheck{check(m.Center, checkEqual, answers.Yellow,
			fmt.Sprintf("%d settings can't be compared with the primary %s, because only one of the two members reports them", missing, c.primary.Center),
			"run the same version of Pentad in the keepers and agents of both")}
	}
	return []answers.StoreCheck{check(m.Center, checkEqual, answers.Green, fmt.Sprintf("%d settings have the primary's values", compared), "")}
}

// lossLimit compares a standby's lag with spec.lossLimit. verb says when the lag was measured.
func (c checker) lossLimit(member string, lag answers.StoreLag, verb string) answers.StoreCheck {
	limit := c.Store.Spec.LossLimitOrDefault()
	finding := fmt.Sprintf("it %s %s behind (%d bytes), and the limit is %s", verb, lag.Age, lag.Bytes, limit)
	if c.member(member).Detached > 0 && lag.Age >= time.Second {
		light := answers.Yellow
		if lag.Age > limit {
			light = answers.Red
		}
		return check(member, answers.CheckLossLimit, light,
			fmt.Sprintf("it counts as %s behind, because it lost contact while the primary was open, and the limit is %s", lag.Age, limit),
			"read its checks role and lag, and repair its connection to the primary, or choose another target")
	}
	if lag.Age <= limit {
		return check(member, answers.CheckLossLimit, answers.Green, finding, "")
	}
	return check(member, answers.CheckLossLimit, answers.Red, finding, "let it catch up, choose another target, or raise spec.lossLimit")
}

// ofStore returns the checks that are about no single member.
func (c checker) ofStore() []answers.StoreCheck {
	return slices.Concat(c.instances(), c.writers(), c.enoughMembers(), c.degraded(), c.clocks(), c.drill(), c.elastic())
}

// centers returns the centers of the members that match.
func (c checker) centers(match func(Member) bool) (names []string) {
	for _, m := range c.Members {
		if match(m) {
			names = append(names, m.Center)
		}
	}
	return names
}

func (c checker) instances() (all []answers.StoreCheck) {
	for _, m := range c.Members {
		instance := m.Findings.GetInstance()
		same := c.centers(func(other Member) bool { return other.current() && other.Findings.GetInstance() == instance })
		if instance != "" && len(same) > 1 && same[0] == m.Center {
			all = append(all, check("", checkInstances, answers.Red,
				fmt.Sprintf("the members %s are one server, or share a data folder", strings.Join(same, ", ")),
				"give each member its own server and data folder: correct the Store's addresses, or the keepers' configurations"))
		}
	}
	return all
}

func (c checker) writers() []answers.StoreCheck {
	open := c.centers(func(m Member) bool { return m.state() == answers.MemberOpen })
	if len(open) < 2 || c.Store.Spec.Driver() == v1alpha1.DriverQuorum { // each member of a quorum passes writes on to its leader
		return c.rivals()
	}
	return []answers.StoreCheck{check("", checkWriters, answers.Red,
		fmt.Sprintf("the members %s all accept writes, but only %s is the primary", strings.Join(open, ", "), c.primary.Center),
		"stop the clients of the other members, save what they wrote there, and make these members standbys again")}
}

// clocks compares the keepers' clocks. Safety doesn't depend on them, so the check is never red.
func (c checker) clocks() []answers.StoreCheck {
	members := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return !m.current() })
	if len(members) < 2 {
		return nil
	}
	agentsKnown := !slices.ContainsFunc(members, func(m Member) bool { return m.AgentAhead == nil })
	ahead := func(m Member) time.Duration {
		keeper := time.Duration(m.Findings.GetClockAheadMs()) * time.Millisecond
		if agentsKnown {
			return keeper + min(max(*m.AgentAhead, -100*365*day), 100*365*day) // so that differences can't overflow
		}
		return keeper
	}
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(ahead(a), ahead(b)) })
	slow, fast := members[0], members[len(members)-1]
	if spread := ahead(fast) - ahead(slow); spread > maxClockSpread {
		return []answers.StoreCheck{check("", checkClocks, answers.Yellow,
			fmt.Sprintf("the clock of %s is about %s ahead of the clock of %s", fast.Center, spread.Round(100*time.Millisecond), slow.Center),
			"synchronize the clocks: lags and the time without writes are wrong by that much")}
	}
	return []answers.StoreCheck{check("", checkClocks, answers.Green, "the members' clocks differ by at most "+maxClockSpread.String(), "")}
}

// drill checks the age of the last move. The keepers also remember the moves of Switchovers that were deleted.
func (c checker) drill() []answers.StoreCheck {
	var last time.Time
	name, known := "", map[string]bool{}
	for _, m := range c.Moves {
		known[string(m.UID)] = true
		if m.changedPrimary() {
			last, name = m.began(), m.Name
		}
	}
	for _, member := range c.Members {
		for _, m := range member.Findings.GetMoves() {
			if at := time.UnixMilli(m.GetEndedUnixMs()); !known[m.GetSwitchoverUid()] && m.GetLoss() != nil && at.After(last) {
				last, name = at, printable(m.GetSwitchover())
			}
		}
	}
	const remedy = "move it with a Switchover of mode Drill"
	if last.IsZero() {
		return []answers.StoreCheck{check("", checkDrill, answers.Yellow, "no switchover has moved the primary yet", remedy)}
	}
	finding := fmt.Sprintf("switchover %s last moved the primary, on %s", name, last.UTC().Format(time.DateOnly))
	if age := c.Now.Sub(last); age > drillEvery {
		return []answers.StoreCheck{check("", checkDrill, answers.Yellow, fmt.Sprintf("%s, %d days ago", finding, age/day), remedy)}
	}
	return []answers.StoreCheck{check("", checkDrill, answers.Green, finding, "")}
}

// sorted puts the worst checks first, and keeps their order otherwise.
func sorted(checks []answers.StoreCheck) []answers.StoreCheck {
	slices.SortStableFunc(checks, func(a, b answers.StoreCheck) int {
		return slices.Index(worstFirst, a.Light) - slices.Index(worstFirst, b.Light)
	})
	return checks
}

// worst returns the worst light of some checks. Without checks, it is green.
func worst(checks []answers.StoreCheck) string {
	for _, light := range worstFirst {
		if slices.ContainsFunc(checks, func(c answers.StoreCheck) bool { return c.Light == light }) {
			return light
		}
	}
	return answers.Green
}

// Red describes each red check in a line, with its member and its remedy.
func Red(checks []answers.StoreCheck) (lines []string) {
	for _, c := range checks {
		if c.Light != answers.Red {
			continue
		}
		line := "check " + c.Name
		if c.Member != "" {
			line += " of member " + c.Member
		}
		line += ": " + c.Finding
		if c.Remedy != "" {
			line += " (" + c.Remedy + ")"
		}
		lines = append(lines, line)
	}
	return lines
}
