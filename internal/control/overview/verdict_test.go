package overview

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/consensus"
)

func TestVotersCountOnlyWhileTheyConfirmEntries(t *testing.T) {
	busy := answers.Member{Behind: 500, Delay: time.Second}
	late := answers.Member{Behind: 1, Delay: 40 * time.Second}
	dead := answers.Member{Behind: 1, Delay: time.Minute, Heard: time.Minute}
	for _, c := range []struct {
		b, c         answers.Member
		writes, says string
	}{
		{busy, busy, "yes", "3 of 3 voters"},
		{busy, late, "yes", "NOT ONE more may be lost; missing: c (answers, but its log is 40s behind)"},
		{late, late, "unknown", "WRITES WAIT"},
		{dead, late, "unknown", "b (not heard for 1m0s), c (answers"},
		{dead, dead, "no", "NO WRITES"},
	} {
		c.b.Name, c.c.Name = "b", "c"
		leader := &Status{
			Name:    "a",
			Cluster: "one",
			Raft:    consensus.Status{State: "leader", Voters: []consensus.Member{{ID: "a"}, {ID: "b"}, {ID: "c"}}},
			Members: []answers.Member{c.b, c.c},
		}

		got := Servers{leader}.Verdicts()[0]
		if want := c.c.Delay != busy.Delay; got.Missing() != want {
			t.Errorf("%s: Missing is %v, want %v", got.Message, got.Missing(), want)
		}
		if got.Writes != c.writes || got.Stalled != (c.writes == "unknown") || !strings.Contains(got.Message, c.says) {
			t.Errorf("got %+v, want %s and %q", got, c.writes, c.says)
		}
	}
}
