package status

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/server"
)

func TestTheStatusBeginsWithTheUsersWhoCantWrite(t *testing.T) {
	since := time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC)
	lost := &answers.Outages{List: []answers.Outage{
		{Kind: "Unitization", Name: "users", Unit: "rz01", Shards: []answers.Shards{{To: 24}}, Since: since, Message: "hangzhou is silent", Remedy: "move them"},
		{Kind: "Store", Name: "db", Since: since, Message: "hangzhou is silent", Remedy: "move them"},
		{Kind: answers.KindService, Name: "orders", Unit: "rz01", Since: since, Message: "calls fail", Remedy: "look"},
	}}
	confirmed := &answers.Outages{List: []answers.Outage{
		{Kind: "Unitization", Name: "users", Message: "calls fail, and store db: silent", Remedy: "look"},
		{Kind: "Store", Name: "db", Unknown: true, Message: "silent", Remedy: "look"},
	}}
	two := &answers.Outages{List: []answers.Outage{
		{Kind: "Store", Name: "db", Since: since, Reason: answers.OutageTwoWriters, Message: "b is open", Remedy: "stop it"},
	}}
	const atRisk = "DATA AT RISK since 2030-01-01 03:00:00 UTC (45s ago):\n  - store db: b is open\n  => stop it\n"
	const named = "USERS CAN'T WRITE since 2030-01-01 03:00:00 UTC (45s ago):\n  - users, shards 0-24 (unit rz01): hangzhou is silent\n  => move them\n"
	of := func(raft consensus.Status, outages *answers.Outages) page {
		return page{server: &server.Status{Name: "a", Raft: raft, Outages: outages}}
	}
	deposed, follower, candidate := consensus.Status{State: "leader", Term: 1}, consensus.Status{Leader: "b", Term: 2}, consensus.Status{Term: 9}
	for name, c := range map[string]struct {
		pages []page
		want  string
	}{
		"a lost region":     {[]page{of(candidate, &answers.Outages{}), of(deposed, &answers.Outages{}), of(follower, lost)}, named},
		"calls confirm it":  {[]page{of(follower, confirmed)}, "calls fail, and store db: silent\n  => look\n"},
		"two writers":       {[]page{of(follower, two)}, atRisk},
		"all is well":       {[]page{of(follower, &answers.Outages{Unitizations: 1, Services: 2})}, "users: no outage: all shards are open, all services have ready instances\n"},
		"a vacant service":  {[]page{of(follower, &answers.Outages{Services: 2, Vacant: []string{"new"}})}, "\nservices without any instance: new\n"},
		"no reports":        {[]page{of(follower, &answers.Outages{Services: 2, CallsUnknown: "X"})}, "whether calls fail is unknown, because X\n"},
		"it can't tell":     {[]page{of(candidate, &answers.Outages{Unknown: "X"})}, "users: UNKNOWN, because server a can't tell: X\n"},
		"a released server": {[]page{of(follower, nil)}, "users: UNKNOWN, because server a is of an earlier version, which doesn't look for outages\n"},
	} {
		var out strings.Builder
		if writeOutages(&out, serverPages(c.pages).Outages(), since.Add(45*time.Second)); !strings.HasSuffix(out.String(), c.want) {
			t.Errorf("%s: got\n%swant\n%s", name, &out, c.want)
		}
	}
}
