package stores

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

func history(moves ...Move) edit { return func(e *Evidence) { e.Moves = moves } }

func reports(center string, moves ...*modelpb.StoreMove) edit {
	return at(center, func(m *Member) { m.Findings.Moves = moves })
}

// part returns a member's part in a switchover that began n minutes after the start.
func part(switchover string, n int) *modelpb.StoreMove {
	ended := start.Add(time.Duration(n)*time.Minute + time.Second)
	return &modelpb.StoreMove{Switchover: switchover, SwitchoverUid: "uid-" + switchover, EndedUnixMs: ended.UnixMilli()}
}

func lossIn(switchover string, n int, token, transactions uint64) *modelpb.StoreMove {
	m := part(switchover, n)
	m.Loss = &modelpb.StoreLoss{Token: token, Transactions: transactions, Saved: "/saved", Compared: true}
	return m
}

func pauseIn(switchover string, n int, d time.Duration) *modelpb.StoreMove {
	m := part(switchover, n)
	m.LastCommitUnixUs, m.OpenedUnixUs = start.UnixMicro(), start.Add(d).UnixMicro()
	return m
}

// summary describes the moves of a store, the oldest first. It names an unknown loss only if the store is asynchronous.
func summary(e Evidence) string {
	withUnknown := e.Store.Spec.Replication == v1alpha1.ReplicationAsynchronous
	var all []string
	for _, m := range slices.Backward(Moves(e)) {
		text := m.Switchover
		if m.WithoutWrites != nil {
			text += " paused " + m.WithoutWrites.String()
		}
		if m.Loss != nil {
			text += fmt.Sprint(" lost ", m.Loss.Transactions)
			if !m.Loss.Exact() {
				text += " or more"
			}
		}
		if m.Estimate != nil {
			text += " estimated " + m.Estimate.Age.String()
		} else if m.LossUnknown && withUnknown {
			text += " unknown"
		}
		for _, l := range m.OtherLosses {
			text += fmt.Sprint(" removed ", l.Transactions, " at ", l.Member)
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestWhatEachSwitchoverCost(t *testing.T) {
	const planned, disaster = v1alpha1.SwitchoverPlanned, v1alpha1.SwitchoverDisaster
	stopped := func(name, from, to string, n int, last v1alpha1.SwitchoverPhase) Move {
		return moving(name, disaster, from, to, n, v1alpha1.PhaseApproved, v1alpha1.PhaseFencing, last)
	}
	ab, bc, ca, again := done("ab", disaster, "a", "b", 10), done("bc", planned, "b", "c", 20), done("ca", planned, "c", "a", 30), done("again", disaster, "a", "b", 40)
	dropped := done("x", disaster, "a", "a", 5)
	dropped.Spec.WithoutStandby = []string{"db"}
	frozen := moving("ab", disaster, "a", "b", 10, v1alpha1.PhaseApproved, v1alpha1.PhaseFrozen)
	for name, c := range map[string]struct {
		edits []edit
		want  string
	}{
		"a planned move proves nothing by itself": {[]edit{history(bc), asynchronous}, "bc unknown"},
		"a planned move loses nothing": {[]edit{history(bc), reports("b", lossIn("bc", 20, 11, 0)), reports("c", pauseIn("bc", 20, time.Second))},
			"bc paused 1s lost 0"},
		"only the opened member knows the pause": {[]edit{history(bc), reports("a", pauseIn("bc", 20, time.Second))}, "bc"},
		"an abort opens the old primary":         {[]edit{history(stopped("x", "a", "b", 5, v1alpha1.PhaseAborted)), reports("a", pauseIn("x", 5, time.Second))}, "x paused 1s"},
		"commits waited in vain":                 {[]edit{history(dropped), reports("a", pauseIn("x", 5, time.Second))}, "x"},
		"opened before it closed":                {[]edit{history(bc), reports("c", pauseIn("bc", 20, -time.Second))}, "bc"},
		"back after a later switchover":          {[]edit{history(ab, bc), reports("a", lossIn("bc", 20, 0, 7))}, "ab lost 7, bc"},
		"the primary twice": {[]edit{history(ab, bc, ca, again), reports("a", lossIn("bc", 20, 0, 7), lossIn("again", 40, 32, 3))},
			"ab lost 7, bc, ca, again lost 3"},
		"an interrupted rewind": {[]edit{history(ab, bc), reports("a", lossIn("ab", 10, 0, 7), lossIn("bc", 20, 0, 0))}, "ab lost 7, bc"},
		"an aborted one took nothing": {[]edit{history(stopped("x", "a", "b", 5, v1alpha1.PhaseAborted), ab), reports("a", lossIn("ab", 10, 0, 7))},
			"x, ab lost 7"},
		"a superseded one took nothing": {[]edit{history(stopped("x", "a", "c", 5, v1alpha1.PhaseSuperseded), ab), reports("a", lossIn("ab", 10, 0, 7))},
			"x, ab lost 7"},
		"the primary stayed":         {[]edit{history(done("x", disaster, "a", "a", 5), ab), reports("a", lossIn("ab", 10, 0, 7))}, "x, ab lost 7"},
		"the cause was deleted":      {[]edit{history(bc, ca, again), reports("a", lossIn("bc", 20, 0, 7))}, "bc removed 7 at a, ca, again"},
		"all earlier were deleted":   {[]edit{history(again), reports("a", lossIn("ab", 10, 0, 7))}, "ab removed 7 at a, again"},
		"the later one was deleted":  {[]edit{history(ab), reports("a", lossIn("bc", 20, 0, 7))}, "ab lost 7, bc"},
		"a standby was ahead":        {[]edit{history(ab), reports("c", lossIn("ab", 10, 0, 2))}, "ab removed 2 at c"},
		"the estimate":               {[]edit{history(ab), asynchronous, wasBehind("b", 2*time.Second)}, "ab estimated 2s"},
		"the count ends it":          {[]edit{history(ab), asynchronous, wasBehind("b", 2*time.Second), reports("a", lossIn("ab", 10, 0, 7))}, "ab lost 7"},
		"no estimate if synchronous": {[]edit{history(ab), wasBehind("b", 2*time.Second)}, "ab"},
		"no estimate after an abort": {[]edit{history(stopped("x", "a", "b", 5, v1alpha1.PhaseAborted)), asynchronous, wasBehind("b", time.Second)}, "x"},
		"a new server in time":       {[]edit{history(frozen), asynchronous, behind("b", 9*time.Second)}, "ab estimated 9s"},
		"a new server too late":      {[]edit{history(ab), asynchronous}, "ab unknown"},
		"lags of a later time":       {[]edit{history(ab, bc, ca), asynchronous, wasBehind("b", time.Second)}, "ab unknown, bc unknown, ca unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := summary(evidence(c.edits...)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNothingIsLostOnlyOnProof(t *testing.T) {
	ab, bc := done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10), done("bc", v1alpha1.SwitchoverPlanned, "b", "c", 20)
	uncounted, released := lossIn("bc", 20, 0, 0), lossIn("ab", 10, 0, 0)
	uncounted.Loss.Uncounted, released.Loss.Compared = "the log is gone", false
	remembered := done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10)
	remembered.Status.Measured = []v1alpha1.MeasuredStore{{Store: "db", Lost: &v1alpha1.LostWrites{Transactions: 7}}}
	recorded := done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10)
	recorded.Status.Measured = []v1alpha1.MeasuredStore{{Store: "db", Lost: &v1alpha1.LostWrites{}}}
	errant := lossIn("ab", 10, 0, 0)
	errant.Loss.Uncounted = "an errant member was promoted"
	for name, c := range map[string]struct {
		edits []edit
		want  string
	}{
		"a zero only in the status":    {[]edit{history(recorded)}, "ab lost 0 or more"},
		"that zero with its proof":     {[]edit{history(recorded), reports("a", lossIn("ab", 10, 0, 0))}, "ab lost 0"},
		"a zero after an unknown loss": {[]edit{history(ab, bc), reports("a", errant, lossIn("bc", 20, 0, 0))}, "ab lost 0 or more, bc"},
		"a standby without its token": {[]edit{history(ab), reports("a", lossIn("ab", 10, 3, 0)), reports("c", lossIn("ab", 10, 0, 2))},
			"ab lost 0 or more removed 2 at c"},
		"an earlier primary returns": {[]edit{history(ab, bc), reports("a", lossIn("bc", 20, 0, 7)), reports("b", lossIn("bc", 20, 12, 0))},
			"ab lost 7, bc lost 0"},
		"a proof":                        {[]edit{history(ab), reports("a", lossIn("ab", 10, 0, 0))}, "ab lost 0"},
		"a count after a zero":           {[]edit{history(ab, bc), reports("a", lossIn("ab", 10, 0, 0), lossIn("bc", 20, 0, 7))}, "ab lost 7, bc"},
		"an unknown loss after a zero":   {[]edit{history(ab, bc), reports("a", lossIn("ab", 10, 0, 0), uncounted)}, "ab lost 0 or more, bc"},
		"the first report was forgotten": {[]edit{history(remembered, bc), reports("a", lossIn("bc", 20, 0, 0))}, "ab lost 7, bc"},
		"a zero of a released keeper":    {[]edit{history(ab), reports("a", released)}, "ab lost 0 or more"},
		"a standby was ahead": {[]edit{history(ab), reports("a", lossIn("ab", 10, 3, 0)), reports("c", lossIn("ab", 10, 3, 2))},
			"ab lost 0 or more removed 2 at c"},
	} {
		if got := summary(evidence(c.edits...)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := Measure(evidence(history(ab), withEtcd), ab); !got.LossUnknown {
		t.Errorf("etcd, before its old primary follows: got %+v, want an unknown loss", got)
	}
	for _, m := range []Move{ab, bc} {
		if got := Measure(evidence(history(m)), m); !got.LossUnknown || got.Loss != nil || Measured(got).Lost != nil {
			t.Errorf("%s of a Synchronous store, before its old primary follows: got %+v, want an unknown loss", m.Spec.Mode, got)
		}
	}
}

func TestTheStatusKeepsWhatKeepersHaveForgotten(t *testing.T) {
	for want, edits := range map[string][]edit{
		"ab paused 1s lost 7": {reports("a", lossIn("ab", 10, 0, 7)), reports("b", pauseIn("ab", 10, time.Second))},
		"ab estimated 2s":     {wasBehind("b", 2*time.Second)},
	} {
		ab := done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10)
		ab.Status.Measured = []v1alpha1.MeasuredStore{Measured(Measure(evidence(append(edits, history(ab), asynchronous)...), ab))}
		if got := summary(evidence(history(ab), asynchronous, wasBehind("b", time.Hour))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPartsAreInTheOrderOfTheSteps(t *testing.T) {
	with := func(actions ...string) *modelpb.StoreMove {
		m := part("ab", 10)
		for _, action := range actions {
			m.Parts = append(m.Parts, &modelpb.StorePart{Action: action, Name: "all", TookUs: 1500})
		}
		return m
	}
	ab := done("ab", v1alpha1.SwitchoverPlanned, "a", "b", 10)
	var got []string
	for _, p := range Measure(evidence(history(ab), reports("a", with("Fence", "Follow")), reports("b", with("Fence", "Promote", "Open"))), ab).Parts {
		got = append(got, fmt.Sprint(p.Step, " ", p.Member, " ", p.Took))
	}
	if want := []string{"Fence a 1.5ms", "Fence b 1.5ms", "Promote b 1.5ms", "Open b 1.5ms", "Follow a 1.5ms"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The record's validation puts no limit on points in time and on counts.
func TestAbsurdNumbersStillGiveAnAnswer(t *testing.T) {
	ab := done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10)
	for _, n := range []int64{math.MinInt64, -1, math.MaxInt64 / 1000, math.MaxInt64} {
		absurd := func(name string) *modelpb.StoreMove {
			m := lossIn(name, 10, 0, math.MaxUint64)
			m.EndedUnixMs, m.LastCommitUnixUs, m.OpenedUnixUs, m.Loss.FirstUnixUs, m.Loss.LastUnixUs = n, 1, n, n, n
			return m
		}
		e := evidence(history(ab), reports("a", absurd("ab")), reports("b", absurd("ab"), absurd("gone")),
			at("a", func(m *Member) { m.Findings.ReportedUnixMs = n }))
		if _, err := json.Marshal(answers.Store{Members: State(e).Members, Moves: Moves(e)}); err != nil {
			t.Errorf("%d: %v", n, err)
		}
		if got := Measured(Measure(e, ab)); got.WithoutWrites != nil || got.Lost.Transactions != math.MaxInt64 {
			t.Errorf("%d: got the pause %v and the loss %+v", n, got.WithoutWrites, got.Lost)
		}
	}
}
