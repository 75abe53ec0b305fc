package outage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/fence"
)

func TestAPrimaryInASilentCenterTakesWritesWhileItsStandbySeesItOpen(t *testing.T) {
	sees := &modelpb.StoreCheck{Name: fence.CheckPrimary, Light: modelpb.StoreLight_STORE_LIGHT_GREEN}
	astray := &modelpb.StoreCheck{Name: fence.CheckRole, Light: modelpb.StoreLight_STORE_LIGHT_RED}

	for name, c := range map[string]struct {
		checks  []*modelpb.StoreCheck
		silence time.Duration
		guard   bool
		// want has each outage, and whether it is unknown.
		want string
	}{
		"the standby sees it":        {checks: []*modelpb.StoreCheck{sees}, want: "users true"},
		"guards take no promises":    {checks: []*modelpb.StoreCheck{sees}, guard: true, want: "users false"},
		"the standby doesn't see it": {want: "users false; db false"},
		"the standby doesn't follow": {checks: []*modelpb.StoreCheck{sees, astray}, want: "users false; db false"},
		"the standby is silent too":  {checks: []*modelpb.StoreCheck{sees}, silence: time.Minute, want: "users false; db false"},
	} {
		e := newEstate()
		e.freeze(time.Minute, "a1", "a2")
		e.users.Spec.Guard = c.guard

		members := e.db.Spec.Members
		for i := range members {
			members[i].Webhook, members[i].Postgres = nil, &v1alpha1.DatabaseDriver{}
		}
		e.facts.Stores[0].Members = []stores.Member{
			{StoreMember: members[0], Heard: true, Silence: time.Minute},
			{StoreMember: members[1], Heard: true, Silence: c.silence, Findings: &modelpb.StoreFindings{Checks: c.checks}},
		}

		var got []string
		for _, o := range new(Watcher).Look(e.facts).List {
			got = append(got, fmt.Sprint(o.Name, " ", o.Unknown))
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
