package stores

import (
	"fmt"
	"strings"
	"testing"
)

func TestAStoreServesOnlyWithAnOpenPrimaryAndEnoughStandbys(t *testing.T) {
	closed := at("a", func(m *Member) { m.Findings.Open = false })
	for name, c := range map[string]struct {
		edits      []edit
		want, says string
	}{
		"healthy":                 {nil, "", ""},
		"one standby is down":     {[]edit{fails("b", "server")}, "", ""},
		"the primary is down":     {[]edit{fails("a", "server")}, "PrimaryFails false", "move db --to b --mode Disaster`"},
		"with a standby":          {[]edit{fails("a", "server"), dead("b")}, "PrimaryFails false", "--to c --mode Disaster --without-standby --accept-data-loss"},
		"the primary is closed":   {[]edit{closed, asynchronous}, "PrimaryFails false", "Disaster --accept-data-loss"},
		"the primary is silent":   {[]edit{dead("a")}, "PrimaryFails true", "no current findings"},
		"a read-only default":     {[]edit{fails("a", "writes")}, "PrimaryFails false", "refuses writes: it is wrong"},
		"no standby follows":      {[]edit{fails("b", "server"), fails("c", "role")}, "TooFewStandbys false", "b or c"},
		"a standby may follow":    {[]edit{fails("b", "server"), dead("c")}, "TooFewStandbys true", "--without-standby"},
		"standbys hang":           {[]edit{fails("a", "commits")}, "TooFewStandbys false", "commits hang"},
		"the primary confirms it": {[]edit{fails("a", "commits"), dead("b"), dead("c")}, "TooFewStandbys false", "b or c"},
		"logins hang":             {[]edit{fails("a", "connections")}, "PrimaryFails true", "--mode Disaster"},
		"commits wait for none":   {[]edit{dead("b"), dead("c"), asynchronous}, "", ""},
		"etcd has other members":  {[]edit{withEtcd, dead("a"), opened("b"), opened("c")}, "", ""},
	} {
		o, got := Outage(evidence(c.edits...)), ""
		if o != nil {
			got = fmt.Sprint(o.Reason, " ", o.Unknown)
		}
		if got != c.want || !strings.Contains(fmt.Sprint(o), c.says) {
			t.Errorf("%s: got %+v, want %s with %q", name, o, c.want, c.says)
		}
	}
}
