package agreement

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/process/suite"
)

func TestAStatusMustNameLongFailuresAndClearAfterThem(t *testing.T) {
	suite.SingleThreaded(t)
	shards := func(from, to int) answers.Outage {
		return answers.Outage{Kind: "Unitization", Name: "users", Shards: []answers.Shards{{From: from, To: to}}}
	}
	for name, c := range map[string]struct {
		failUntil, from, to int // calls fail from 10 s on; the outage is shown from and to
		outage              answers.Outage
		want                string
	}{
		"in time":         {50, 20, 55, shards(0, 9), ""},
		"as a service":    {50, 20, 55, answers.Outage{Kind: answers.KindService, Name: "orders"}, ""},
		"a short failure": {24, 0, 0, shards(0, 9), ""},
		"never":           {50, 0, 0, shards(0, 9), "didn't name them at 25s"},
		"too late":        {50, 27, 55, shards(0, 9), "didn't name them at 25s"},
		"cleared early":   {50, 20, 40, shards(0, 9), "didn't name them at 40s"},
		"other shards":    {50, 20, 55, shards(8, 9), "shard 7 of orders failed from 10s to 49s"},
		"another service": {50, 20, 55, answers.Outage{Kind: answers.KindService, Name: "carts"}, "didn't name"},
		"never cleared":   {50, 20, 90, shards(0, 9), "at 1m5s, the server in a still named users, shards 0-9"},
		"a false alarm":   {0, 20, 90, shards(0, 9), "at 35s, the server in a still named"},
	} {
		var calls []Call
		var looks []Look
		for s := range 90 {
			at := time.Duration(s) * time.Second
			calls = append(calls, Call{Target{Service: "orders", Unitization: "users", Shard: 7}, "a", "a", at, s < 10 || s >= c.failUntil})
			own := Look{Center: "a", At: at}
			if c.from <= s && s < c.to {
				own.List = []answers.Outage{c.outage}
			}
			looks = append(looks, own, Look{Center: "behind a cut", At: at})
		}
		if got := strings.Join(Judge(calls, looks).Violations, "; "); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if r := Judge(calls, nil); len(r.Violations) != r.Long {
			t.Errorf("%s: without looks: got %+v, want a violation for each long failure", name, r)
		}
	}
}
