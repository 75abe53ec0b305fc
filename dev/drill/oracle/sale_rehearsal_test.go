package oracle_test

import (
	"slices"
	"testing"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

// rehearsed returns a good sale with a load test. The center "kept" answers 75 calls a second and gets 40 real ones, so the limit is 35.
func rehearsed() oracle.History {
	h := goodSale().history(1)
	h.Units, h.Sale.Rehearsal = units(), &oracle.Rehearsal{
		Center: "kept", Shards: 2, During: period(17, 20), Limit: 33, PerInstance: 24, Bottleneck: "catalog",
		Shadowed: map[int]int{0: 50, 1: 49}, Unmarked: 99,
	}
	return h
}

func TestEachBrokenPromiseOfALoadTestIsFound(t *testing.T) {
	if got := brokenRules(oracle.Judge(rehearsed(), oracle.DefaultBounds())); len(got) > 0 {
		t.Fatalf("a good load test breaks %q", got)
	}
	for name, c := range map[string]struct {
		want  string
		plant func(*oracle.History)
	}{
		"the limit is too low":          {oracle.RuleLimit, func(h *oracle.History) { h.Sale.Rehearsal.Limit = 29 }},
		"the limit is too high":         {oracle.RuleLimit, func(h *oracle.History) { h.Sale.Rehearsal.Limit = 41 }},
		"the limit is a lower bound":    {oracle.RuleLimit, func(h *oracle.History) { h.Sale.Rehearsal.Unmeasured = "no limit was reached" }},
		"the capacity lacks real calls": {oracle.RuleLimit, func(h *oracle.History) { h.Sale.Rehearsal.PerInstance = 11 }},
		"the caller is blamed":          {oracle.RuleBottleneck, func(h *oracle.History) { h.Sale.Rehearsal.Bottleneck = "orders" }},
		"a shard has no shadow rows":    {oracle.RuleTestRows, func(h *oracle.History) { delete(h.Sale.Rehearsal.Shadowed, 1) }},
		"nothing lost its mark":         {oracle.RuleTestRows, func(h *oracle.History) { h.Sale.Rehearsal.Unmarked = 0 }},
		"a coupon is in a real store":   {oracle.RuleTestRows, func(h *oracle.History) { h.Units.Stored[0].ID = oracle.TestWrite + "99-coupon" }},
		"an important call is shed":     {oracle.RuleUnharmed, func(h *oracle.History) { fail(h, 18, 1, 1, record.CauseOverloaded) }},
		"a real order fails":            {oracle.RuleUnharmed, func(h *oracle.History) { fail(h, 18, 0, 1, record.CauseAnswer) }},
		"stalls excuse a third of the orders": {oracle.RuleUnharmed, func(h *oracle.History) {
			fail(h, 18, 0, 1, record.CauseDeadline)
			h.Sale.Stalls = []oracle.Period{period(17.5, 18)}
		}},
	} {
		h := rehearsed()
		c.plant(&h)
		if got := brokenRules(oracle.Judge(h, oracle.DefaultBounds())); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnUntimedDrillForgivesAMissedLimitButNoTestRow(t *testing.T) {
	h, bounds := rehearsed(), oracle.DefaultBounds()
	bounds.Untimed, h.Sale.Rehearsal.Limit, h.Units.Stored[0].ID = true, 20, oracle.TestWrite+"99"
	if got := brokenRules(oracle.Judge(h, bounds)); !slices.Equal(got, []string{oracle.RuleTestRows}) {
		t.Errorf("got %q, want %q", got, oracle.RuleTestRows)
	}
}
