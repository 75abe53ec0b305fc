package doctor

import (
	"fmt"
	"strings"
	"testing"

	"pentad.dev/pentad/internal/control/checkup"
)

func TestTheFirstUpgradedServerNamesTheTriggersThatTheNextLevelDisarms(t *testing.T) {
	old, upgraded := &asked{}, &asked{}
	old.status.Knows, upgraded.status.Knows = 5, 6
	upgraded.checkup.Unproven = []checkup.Unproven{{Store: "db", Triggers: []string{"hz", "hz-a"}, Pending: true}}

	r := &report{}
	r.proofs([]*asked{old, upgraded})

	got := fmt.Sprint(r.Findings)
	if strings.Count(got, "from level 6 on, it would only propose") != 2 || !strings.Contains(got, "plan hz-a") {
		t.Errorf("got %s, want a warning for each trigger", got)
	}
}
