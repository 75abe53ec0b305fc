package stores

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/recovery"
)

func pair(e *Evidence) { e.Members, e.Store.Spec.Members = e.Members[:2], e.Store.Spec.Members[:2] }

func alone(e *Evidence) {
	e.Store.Status.Token, e.Store.Status.Degraded, e.Store.Status.WithoutStandby = "7", "switchover x opened it without a standby", true
}

func TestTheChecksOfAStoreWithTooFewMembersNameTheWayOut(t *testing.T) {
	disaster := func(withoutStandby ...string) *v1alpha1.Switchover {
		s := moving("next", v1alpha1.SwitchoverDisaster, "a", "b", 100).Switchover
		s.Spec.WithoutStandby = withoutStandby
		return s
	}
	for name, c := range map[string]struct {
		edits      []edit
		switchover *v1alpha1.Switchover
		want, says string
	}{
		"a healthy pair":      {[]edit{pair}, nil, "Yellow members", "writes stop when any one fails"},
		"the standby is down": {[]edit{pair, dead("b")}, nil, "Red members, Red b findings", "`pentad store move db --to a --mode Disaster --without-standby`"},
		"the primary is down": {[]edit{pair, dead("a")}, nil, "Red members, Red a findings", "`pentad store move db --to b --mode Disaster --without-standby`"},
		"it runs alone":       {[]edit{pair, alone, dead("b")}, nil, "Red b findings, Yellow guarantee", "commits wait for no standby"},
		"it ran alone":        {[]edit{pair, alone, dead("a")}, nil, "Red members, Red a findings, Yellow guarantee", "--without-standby --accept-data-loss`"},
		"a Disaster":          {[]edit{pair, dead("a")}, disaster(), "Red members, Yellow a findings", "`pentad switchover redo next --without-standby db`"},
		"the choice is made":  {[]edit{pair, dead("a")}, disaster("db"), "Yellow members, Yellow a findings", "only the primary has the writes"},
		"it isn't needed":     {[]edit{dead("a"), wasBehind("b", 0)}, disaster("db"), "Yellow members, Yellow a findings", "needn't give up its guarantee"},
		"two of three are gone": {[]edit{dead("a"), dead("c")}, disaster(), "Red members, Yellow a findings, Yellow c findings",
			"--without-standby db --accept-data-loss`"},
		"the survivor has forgotten writes": {[]edit{pair, dead("a"), wasBehind("b", 0), fails("b", "replication")}, disaster("db"),
			"Yellow members, Yellow a findings, Yellow b replication, Yellow b lossLimit", "the loss is unknown, because the check replication fails at b"},
		"a second Disaster": {[]edit{pair, alone, dead("a")}, disaster("db"), "Yellow members, Yellow guarantee, Yellow a findings, Yellow b lossLimit",
			"a Disaster may lose acknowledged writes"},
	} {
		t.Run(name, func(t *testing.T) {
			e := evidence(c.edits...)
			checks := State(e).Checks
			if c.switchover != nil {
				checks = Prechecks(c.switchover, []Evidence{e})[0].Checks
			}
			if got := notGreen(t, checks); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			var text string
			for _, found := range checks {
				text += found.Finding + " -> " + found.Remedy + "\n"
			}
			if !strings.Contains(text, c.says) {
				t.Errorf("no check says %q:\n%s", c.says, text)
			}
		})
	}
}

func TestTheWayOutOfARecoveryIsAnotherRecovery(t *testing.T) {
	const start = "pentad recovery start leave --mode Disaster --accept-data-loss"
	const want = "`" + start + " --without-standby db`"
	e, draft := evidence(pair, dead("a")), moving("", v1alpha1.SwitchoverDisaster, "a", "b", 100).Switchover
	owned := moving("x", v1alpha1.SwitchoverDisaster, "a", "b", 9, v1alpha1.PhaseApproved, v1alpha1.PhaseFencing)
	owned.Annotations = map[string]string{recovery.CommandAnnotation: start}
	draft.Annotations = owned.Annotations
	for _, got := range []string{strings.Join(Red(Prechecks(draft, []Evidence{e})[0].Checks), "; "), Stalled(e, owned)} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestAStalledSwitchoverNamesTheWayOut(t *testing.T) {
	move := moving("x", v1alpha1.SwitchoverDisaster, "a", "b", 9, v1alpha1.PhaseApproved, v1alpha1.PhaseFencing)
	if got, want := Stalled(evidence(pair, dead("a")), move), "`pentad switchover redo x --without-standby db`"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Stalled(evidence(dead("a")), move); got != "" {
		t.Errorf("with a majority: got %q", got)
	}
}

func TestADegradedStoreWaitsOnlyForStandbysThatFollowClosely(t *testing.T) {
	following := func(e *Evidence) {
		for _, m := range e.Members {
			for _, name := range []string{"order", "role"} {
				m.Findings.Checks = append(m.Findings.Checks, &modelpb.StoreCheck{Name: name, Light: modelpb.StoreLight_STORE_LIGHT_GREEN})
			}
		}
	}
	took := func(steps ...string) edit {
		move := part("ab", 10)
		for _, step := range steps {
			move.Parts = append(move.Parts, &modelpb.StorePart{Action: step, Name: "store the token"})
		}
		return reports("b", move)
	}
	neverMoved := func(e *Evidence) { e.Store.Status.Token = "" }
	for name, c := range map[string]struct {
		edits []edit
		want  bool
	}{
		"it follows":            {[]edit{pair}, true},
		"one of two is enough":  {[]edit{dead("c")}, true},
		"all before a move":     {[]edit{dead("c"), neverMoved}, false},
		"it is down":            {[]edit{pair, dead("b")}, false},
		"it is only fenced":     {[]edit{pair, took("Fence")}, false},
		"it follows since":      {[]edit{pair, took("Fence", "Follow")}, true},
		"it is behind":          {[]edit{pair, behind("b", time.Minute)}, false},
		"it doesn't stream":     {[]edit{pair, fails("b", "role")}, false},
		"it hasn't rejoined":    {[]edit{pair, fails("b", "order")}, false},
		"it is in maintenance":  {[]edit{pair, fails("b", "maintenance")}, false},
		"the primary is silent": {[]edit{pair, dead("a")}, false},
	} {
		if got := CaughtUp(evidence(append([]edit{following, alone}, c.edits...)...)); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
