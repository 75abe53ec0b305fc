package stores

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

// precheck returns the precheck of a switchover from a to another member.
func precheck(e Evidence, mode v1alpha1.SwitchoverMode, to string) answers.StorePrecheck {
	return Prechecks(moving("next", mode, "a", to, 100).Switchover, []Evidence{e})[0]
}

func TestTheStandingPrecheckFindsEachProblemByName(t *testing.T) {
	findings := func(center string, change func(*modelpb.StoreFindings)) edit {
		return at(center, func(m *Member) { change(m.Findings) })
	}
	agentsAhead := func(all ...time.Duration) edit {
		return func(e *Evidence) {
			for i := range all {
				e.Members[i].AgentAhead = &all[i]
			}
		}
	}
	limit := func(e *Evidence) { e.Store.Spec.LossLimit = &metav1.Duration{Duration: time.Second} }
	never := func(e *Evidence) { e.Moves = nil }
	for name, c := range map[string]struct {
		edits      []edit
		want, says string
	}{
		"healthy":         {nil, "", "3 of 3 members are ready"},
		"a full disk":     {[]edit{fails("b", "disk")}, "Red b disk", "it is wrong"},
		"a silent agent":  {[]edit{dead("c")}, "Red c findings, Yellow members", "the agent of cluster c-vm has been silent for 1m0s"},
		"never heard":     {[]edit{at("c", func(m *Member) { m.Heard = false })}, "Red c findings, Yellow members", "has no reports from the agent"},
		"no findings":     {[]edit{at("c", func(m *Member) { m.Findings = nil })}, "Red c findings, Yellow members", "no findings yet"},
		"stale findings":  {[]edit{at("c", func(m *Member) { m.Age = time.Minute })}, "Red c findings, Yellow members", "are 1m0s old"},
		"a dead keeper":   {[]edit{findings("c", func(f *modelpb.StoreFindings) { f.Error = "refused" })}, "Red c findings, Yellow members", "keeper: refused"},
		"a dead database": {[]edit{fails("c", "server")}, "Red c server, Yellow members", "2 of 3 members are ready, and a commit needs 2"},
		"no process":      {[]edit{fails("c", "process")}, "Red c process, Yellow members", ""},
		"too few":         {[]edit{dead("b"), fails("c", "server")}, "Red members, Red b findings, Red c server", "1 of 3 members are ready"},
		"all must acknowledge": {[]edit{dead("c"), func(e *Evidence) { e.Store.Spec.Acknowledgements = 2 }},
			"Red members, Red c findings", "a commit needs 3"},
		"another version": {[]edit{findings("b", func(f *modelpb.StoreFindings) { f.Version = "16" })},
			"Red b version, Yellow members", "it runs version 16, but the primary a runs 15"},
		"another database":            {[]edit{findings("b", func(f *modelpb.StoreFindings) { f.Lineage = "two" })}, "Red b lineage, Yellow members", "the database two"},
		"no lineage":                  {[]edit{findings("b", func(f *modelpb.StoreFindings) { f.Lineage = "" })}, "", ""},
		"one folder":                  {[]edit{findings("b", func(f *modelpb.StoreFindings) { f.Instance = "at c" })}, "Red instances", "the members b, c are one server"},
		"two writers":                 {[]edit{opened("c")}, "Red writers", "the members a, c all accept writes"},
		"a quorum is open everywhere": {[]edit{opened("c"), withEtcd}, "", ""},
		"at the limit":                {[]edit{behind("b", 30*time.Second)}, "", "it is 30s behind (512 bytes), and the limit is 30s"},
		"beyond the limit":            {[]edit{limit, behind("b", 1001*time.Millisecond)}, "Red b lossLimit", "1.001s behind"},
		"a keeper's clock":            {[]edit{findings("b", func(f *modelpb.StoreFindings) { f.ClockAheadMs = 3000 })}, "Yellow clocks", "the clock of b is about 3s ahead"},
		"an agent's clock":            {[]edit{agentsAhead(0, 0, -time.Minute)}, "Yellow clocks", "1m0s ahead of the clock of c"},
		"absurd clocks":               {[]edit{agentsAhead(math.MaxInt64, 0, math.MinInt64)}, "Yellow clocks", "the clock of a"},
		"the server's clock":          {[]edit{agentsAhead(time.Hour, time.Hour, time.Hour)}, "", ""},
		"never drilled":               {[]edit{never}, "Yellow drill", "no switchover has moved the primary yet"},
		"an old drill":                {[]edit{func(e *Evidence) { e.Now = e.Now.Add(100 * day) }}, "Yellow drill", "on 2030-01-01, 100 days ago"},
		"an aborted drill": {[]edit{func(e *Evidence) {
			e.Moves = []Move{moving("x", v1alpha1.SwitchoverDrill, "a", "b", 1, v1alpha1.PhaseApproved, v1alpha1.PhaseAborted)}
		}}, "Yellow drill", ""},
		"a deleted drill": {[]edit{never, reports("b", lossIn("gone", 1, 0, 0))}, "", "switchover gone last moved the primary"},
	} {
		t.Run(name, func(t *testing.T) {
			state := State(evidence(c.edits...))
			if got := notGreen(t, state.Checks); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if !slices.ContainsFunc(state.Checks, func(found answers.StoreCheck) bool { return strings.Contains(found.Finding, c.says) }) {
				t.Errorf("no check says %q: %+v", c.says, state.Checks)
			}
			if passes := Condition(state).Status == metav1.ConditionTrue; passes == strings.Contains(c.want, "Red") || passes == (state.Light == answers.Red) {
				t.Errorf("the light is %s, and the condition is %+v", state.Light, Condition(state))
			}
		})
	}
}

func TestOnlyWhatMattersForAMoveFromAToBIsRed(t *testing.T) {
	// The primary is dead, and both standbys have noticed.
	lost := []edit{dead("a"), fails("b", "role"), fails("b", "lag"), fails("c", "role"), behind("b", time.Hour)}
	const noticed = "Yellow a findings, Yellow b role, Yellow b lag, Yellow c role"
	noPermit := func(e *Evidence) { e.Store.Spec.HoldsPermit = false }
	upToDate := func(e *Evidence) { asynchronous(e); wasBehind("b", 0)(e) }
	const planned, disaster = v1alpha1.SwitchoverPlanned, v1alpha1.SwitchoverDisaster
	for name, c := range map[string]struct {
		mode  v1alpha1.SwitchoverMode
		edits []edit
		want  string
	}{
		"planned, healthy":                {planned, nil, ""},
		"planned, a dead old primary":     {planned, []edit{dead("a")}, "Red a findings, Yellow members"},
		"a drill is like a planned move":  {v1alpha1.SwitchoverDrill, []edit{fails("a", "privileges")}, "Red a privileges"},
		"planned, the target's source":    {planned, []edit{fails("b", "role")}, "Red b role"},
		"planned, the target is behind":   {planned, []edit{behind("b", time.Hour)}, "Red b lossLimit"},
		"planned, another is behind":      {planned, []edit{behind("c", time.Hour)}, "Yellow c lossLimit"},
		"planned, another is dead":        {planned, []edit{dead("c")}, "Yellow members, Yellow c findings"},
		"planned, another is open":        {planned, []edit{opened("c")}, "Red writers"},
		"planned, a needed one is dead":   {planned, []edit{dead("c"), func(e *Evidence) { e.Store.Spec.Acknowledgements = 2 }}, "Red members, Yellow c findings"},
		"disaster, a broken old primary":  {disaster, []edit{fails("a", "disk")}, "Yellow a disk"},
		"disaster, no loss":               {disaster, append(lost, wasBehind("b", time.Hour)), "Yellow members, " + noticed + ", Yellow b lossLimit"},
		"disaster, the lag has grown":     {disaster, append(lost, asynchronous, wasBehind("b", time.Second)), noticed},
		"disaster, the old lag is lost":   {disaster, append(lost, asynchronous), noticed + ", Yellow b lossLimit"},
		"disaster, the lag was too large": {disaster, append(lost, asynchronous, wasBehind("b", time.Minute)), "Red b lossLimit, " + noticed},
		"disaster, the primary writes on": {disaster, []edit{asynchronous, wasBehind("b", 0), behind("b", time.Hour)}, "Red b lossLimit"},
		"disaster, the target's disk":     {disaster, []edit{upToDate, dead("a"), fails("b", "disk")}, "Red b disk, Yellow a findings"},
		"disaster, a dead target":         {disaster, []edit{asynchronous, dead("b")}, "Red b findings"},
		"disaster, agents reconnect":      {disaster, []edit{dead("a"), silentFor("b", 10*time.Second), silentFor("c", 10*time.Second)}, "Yellow members, Yellow a findings"},
		"disaster, no majority":           {disaster, []edit{dead("a"), dead("c")}, "Red members, Yellow a findings, Yellow c findings"},
		"disaster, only the target":       {disaster, []edit{upToDate, dead("a"), dead("c")}, "Yellow a findings, Yellow c findings"},
		"disaster, no second writer":      {disaster, []edit{upToDate, silentFor("a", 10*time.Second), opened("b")}, "Yellow a findings"},
		"disaster, 0 may mean unknown":    {disaster, []edit{asynchronous, dead("a")}, "Yellow a findings, Yellow b lossLimit"},
		"disaster, commits didn't wait":   {disaster, []edit{fails("a", "replication"), dead("a")}, "Yellow members, Yellow a findings, Yellow b lossLimit, Yellow a guarantee"},
		"disaster, no proof":              {disaster, []edit{upToDate, noPermit, dead("a")}, "Yellow a findings, Yellow a proof"},
		"disaster, another database": {disaster, []edit{upToDate, dead("a"), at("b", func(m *Member) { m.Findings.Lineage = "two" })},
			"Red b lineage, Yellow a findings"},
	} {
		t.Run(name, func(t *testing.T) {
			p := precheck(evidence(c.edits...), c.mode, "b")
			if got := notGreen(t, p.Checks); got != c.want || (p.Light == answers.Red) != strings.Contains(c.want, "Red") {
				t.Errorf("got %s with %q, want %q", p.Light, got, c.want)
			}
		})
	}
}

func TestAPrimaryThatStaysIsTheTargetOfADisaster(t *testing.T) {
	if got := notGreen(t, precheck(evidence(fails("a", "disk")), v1alpha1.SwitchoverDisaster, "a").Checks); got != "Red a disk" {
		t.Errorf("got %q", got)
	}
}

func TestNoStateOfADeadOldPrimaryStopsADisaster(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	deaths := []edit{
		dead("a"), fails("a", "server"), at("a", func(m *Member) { m.Heard = false }), at("a", func(m *Member) { m.Findings = nil }),
		at("a", func(m *Member) { m.Findings.Error = "refused" }), at("a", func(m *Member) { m.Age = time.Hour }),
	}
	effects := []edit{
		asynchronous, func(e *Evidence) { e.Store.Spec.HoldsPermit = false }, wasBehind("b", time.Second), behind("b", day), behind("c", day),
		fails("a", "disk"), fails("a", "fence"), fails("b", "role"), fails("b", "lag"), fails("b", "replication"), fails("c", "role"),
		fails("b", "order"), fails("b", "permit"), silentFor("b", 10*time.Second), at("a", func(m *Member) { m.Findings.Open = false }),
	}
	for range 1000 {
		edits := slices.DeleteFunc(slices.Clone(effects), func(edit) bool { return random.IntN(2) == 0 })
		e := evidence(append(edits, deaths[random.IntN(len(deaths))])...)
		if p := precheck(e, v1alpha1.SwitchoverDisaster, "b"); p.Light == answers.Red {
			t.Fatalf("the precheck is red: %q", Red(p.Checks))
		}
	}
}

func TestStoresWithWebhooksOrOutsideThePlanHaveNoPrecheck(t *testing.T) {
	hooked, other := evidence(dead("b")), evidence(dead("b"))
	for i := range hooked.Members {
		hooked.Store.Spec.Members[i].Postgres, hooked.Members[i].Postgres, hooked.Members[i].Findings = nil, nil, nil
	}
	other.Store.Name = "other"
	if got := Prechecks(moving("next", v1alpha1.SwitchoverPlanned, "a", "b", 9).Switchover, []Evidence{hooked, other}); got != nil {
		t.Errorf("got %+v", got)
	}
	if got := State(hooked); got.Light != "" || got.Checks != nil || got.Members[0] != (answers.StoreMember{Center: "a", Cluster: "a-vm", Role: answers.RolePrimary}) {
		t.Errorf("got %+v", got)
	}
}

func TestAKeepersTextCannotChangeATerminal(t *testing.T) {
	e := evidence(at("b", func(m *Member) {
		m.Findings.Checks[0] = &modelpb.StoreCheck{Name: "di\nsk", Light: modelpb.StoreLight_STORE_LIGHT_RED, Finding: "\x1b[2Jfull", Remedy: "add\rspace"}
	}))
	if got, want := Condition(State(e)).Message, "check di sk of member b:  [2Jfull (add space)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTroublesNameTheMemberAndWhatItDoes(t *testing.T) {
	move := moving("x", v1alpha1.SwitchoverPlanned, "a", "b", 9, v1alpha1.PhaseApproved, v1alpha1.PhaseCatchingUp)
	e := evidence(at("b", func(m *Member) { m.Findings.Doing = "CatchUp: 1 of 8 MB" }), opened("c"))
	got := Troubles(e, move, func(member string) string { return map[string]string{"b": "ordered to CatchUp"}[member] })
	if len(got) != 2 || got[0] != "store db, member b: ordered to CatchUp; its keeper works on CatchUp: 1 of 8 MB" ||
		!strings.HasPrefix(got[1], "store db, member c: it accepts writes although no order opened it, so it was probably promoted by hand") {
		t.Errorf("got %q", got)
	}
	nothing := func(string) string { return "" }
	want := []string{"store db, member a: the agent of cluster a-vm has been silent for 1m0s", "store db, member c: its database doesn't answer"}
	if got := Troubles(evidence(dead("a"), opened("b"), fails("c", "server")), done("x", v1alpha1.SwitchoverDisaster, "a", "b", 9), nothing); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheWayOutDependsOnTheCommit(t *testing.T) {
	s := moving("x", v1alpha1.SwitchoverDisaster, "a", "b", 9, v1alpha1.PhaseFencing).Switchover
	before, after := WayOut(s, true), WayOut(s, false)
	if !strings.HasPrefix(before, "The state is safe") || !strings.Contains(before, "pentad switchover abort x") || strings.Contains(before, "supersedes") {
		t.Errorf("before the commit: %q", before)
	}
	if !strings.HasPrefix(after, "The state is safe") || !strings.Contains(after, "supersedes: x") || strings.Contains(after, "abort") {
		t.Errorf("after the commit: %q", after)
	}
	s.Spec.OldPrimaries = []v1alpha1.OldPrimary{{Store: "db", Fact: v1alpha1.OldPrimaryBreakGlass}}
	if got := WayOut(s, false); strings.Contains(got, "safe") {
		t.Errorf("after BreakGlass: %q", got)
	}
	if s.Status.Phase = v1alpha1.PhaseDone; WayOut(s, false) != "" {
		t.Error("an ended switchover has a way out")
	}
}

func TestTheChecksOfPlannedMovesNeverRefuseADisaster(t *testing.T) {
	for _, name := range []string{"errant", "conflicts", "archive", "unlogged", "slots", "connections", "events", "filters", "maintenance"} {
		e := evidence(fails("b", name))
		if got, want := notGreen(t, precheck(e, v1alpha1.SwitchoverPlanned, "b").Checks), "Red b "+name; got != want {
			t.Errorf("planned: got %q, want %q", got, want)
		}
		if got, want := notGreen(t, precheck(e, v1alpha1.SwitchoverDisaster, "b").Checks), "Yellow b "+name; got != want {
			t.Errorf("disaster: got %q, want %q", got, want)
		}
	}
}

func TestAnErrantTransactionAtAnyMemberRefusesAPlannedMove(t *testing.T) {
	if got, want := notGreen(t, precheck(evidence(fails("c", "errant")), v1alpha1.SwitchoverPlanned, "b").Checks), "Red c errant"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSettingsThatDifferAreNamedWithMembersAndValues(t *testing.T) {
	limit := func(center, value string) edit {
		return at(center, func(m *Member) {
			m.Findings.Settings = []*modelpb.StoreSetting{{Name: "max_connections", Value: value}, {Name: "wal_level", Value: "replica"}}
		})
	}
	e := evidence(limit("a", "100"), limit("b", "200"))
	planned := precheck(e, v1alpha1.SwitchoverPlanned, "b").Checks
	if got, want := notGreen(t, planned), "Red b equalSettings, Yellow c equalSettings"; got != want {
		t.Errorf("planned: got %q, want %q", got, want)
	}
	if got, want := planned[0].Finding, `max_connections is "200" at b, but "100" at the primary a`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if p := precheck(e, v1alpha1.SwitchoverDisaster, "b"); p.Light != answers.Yellow {
		t.Errorf("disaster: got %q", notGreen(t, p.Checks))
	}
	if got := notGreen(t, State(evidence(limit("a", "100"), limit("b", "100"), limit("c", "100"))).Checks); got != "" {
		t.Errorf("with equal settings: got %q", got)
	}
}

func TestStrayWritesAtAThirdMemberRefuseOnlyAPlannedMove(t *testing.T) {
	for mode, want := range map[v1alpha1.SwitchoverMode]string{v1alpha1.SwitchoverPlanned: "Red c stray", v1alpha1.SwitchoverDisaster: "Yellow c stray"} {
		if got := notGreen(t, precheck(evidence(fails("c", "stray")), mode, "b").Checks); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", mode, got, want)
		}
	}
}
