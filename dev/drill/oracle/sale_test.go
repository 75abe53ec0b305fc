package oracle_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

func period(from, to float64) oracle.Period { return oracle.Period{From: at(from), To: at(to)} }

// saleStory describes a sale of 90 s with 200 calls a second. Half of the calls of the center "old" move to "new". The center "kept" is
// overloaded from 35 s to 55 s, and "old" is dead from 60 s to 80 s.
type saleStory struct {
	// away has the fraction of old's calls that go to new, from each time on.
	away map[float64]float64
	// drops has the fraction of the calls of each importance that is dropped while old is dead.
	drops [5]float64
	// spill is the fraction of kept's calls that go to new meanwhile.
	spill float64
}

func goodSale() saleStory {
	return saleStory{
		away:  map[float64]float64{0: 0, 5: 0.0125, 13: 0.25, 16: 0.5, 23: 0, 29: 0.5, 83: 0},
		drops: [5]float64{4: 1}, spill: 0.625,
	}
}

// history returns the records of the story. Data planes choose at random, as real ones do.
func (story saleStory) history(seed uint64) oracle.History {
	goal := oracle.Shares{"old": 0.4, "kept": 0.2, "new": 0.4}
	h := oracle.History{Sale: &oracle.SaleHistory{
		Service: "catalog", Peak: 200, Safe: 20, Capacity: 25, WarmUp: 2 * time.Second, Shards: 2, Elastic: "rz02.new",
		Callers: oracle.Shares{"old": 0.8, "kept": 0.2}, Goal: goal,
		Versions: []oracle.ShiftVersion{
			{At: at(4), Phase: "Preparing"},
			{At: at(5), Phase: "Ramping", Step: 1, Shares: oracle.Shares{"old": 0.79, "kept": 0.2, "new": 0.01}},
			{At: at(13), Phase: "Ramping", Step: 2, Shares: oracle.Shares{"old": 0.6, "kept": 0.2, "new": 0.2}},
			{At: at(16), Phase: "Ramping", Step: 3, Shares: goal},
			{At: at(23), Phase: "RolledBack", Step: 4},
			{At: at(29), Phase: "Ramping", Step: 5, Shares: goal},
			{At: at(84), Phase: "Done", Step: 6},
		},
		Calm: []oracle.Period{period(0, 17), period(82, 90)}, Ramps: []oracle.Period{period(4, 17), period(28, 31)},
		Reached: []oracle.Period{period(16, 20), period(31, 35)}, BadRelease: period(20, 28), Overload: period(35, 55), Overloaded: "kept",
		Disaster: period(60, 80), Relief: period(65, 70), Back: period(85, 90),
	}, Expectations: []oracle.Expectation{{Met: true}}}
	for center, n := range map[string]int{"old": 9, "kept": 3, "new": 5} {
		h.Lives = append(h.Lives, oracle.Life{Process: center, Start: at(-5)})
		for i := range n {
			r := oracle.Registration{At: at(-5), Service: "catalog", Center: center, Instance: fmt.Sprint(center, i), Process: center, Ready: true}
			if center == "new" && i > 0 {
				r.At = at(10)
			}
			h.Registrations = append(h.Registrations, r)
		}
		if life := &h.Lives[len(h.Lives)-1]; center == "old" {
			life.Signal, life.End, life.Killed = at(60), at(60), true
			h.Lives = append(h.Lives, oracle.Life{Process: center, Start: at(79)})
		}
	}
	h.Requests = make([]record.Request, 0, 20_000)
	random := rand.New(rand.NewPCG(seed, 0))
	for n := range 90 * 200 {
		h.Requests = append(h.Requests, story.calls(n, random)...)
	}
	for second := range 90 {
		write := record.Write{WriteID: fmt.Sprint(second), Shard: second % 4, Cell: "rz01.kept"}
		if write.Shard < 2 && second > 4 && second < 83 {
			write.Cell = "rz02.new"
		}
		h.Requests = append(h.Requests, record.Request{Service: "orders", Start: at(float64(second)), End: at(float64(second) + 0.1), Write: write})
	}
	return h
}

// calls returns the n-th regular call, and a call of the crowd during the overload.
func (story saleStory) calls(n int, random *rand.Rand) []record.Request {
	t, since := float64(n)/200, 0.0
	for from := range story.away {
		if from <= t {
			since = max(since, from)
		}
	}
	r := record.Request{Service: "catalog", Client: "old", Start: at(t), End: at(t + 0.08), Sale: record.Sale{Importance: 1 + n/5%4}}
	away, dead := story.away[since], 60 <= t && t < 80
	switch {
	case dead:
		r.Client, away = "kept", story.spill
	case n%5 == 0:
		r.Client, away = "kept", 0
	}
	if r.Center = r.Client; random.Float64() < away {
		r.Center = "new"
	}
	switch {
	case dead && random.Float64() < story.drops[r.Importance]:
		r.Center, r.Code, r.Cause = "", "Unavailable", record.CauseDropped
	case r.Center == "new" && 20 <= t && t < 28:
		r.Code, r.Cause = "Internal", record.CauseAnswer
	}
	if t < 35 || t >= 55 || n%5 > 1 {
		return []record.Request{r}
	}
	crowd := record.Request{Service: "catalog", Client: "kept", Center: "kept", Start: r.Start, End: r.End}
	if crowd.Sale = (record.Sale{Importance: 1, Way: record.WayDirect}); n%10 > 4 {
		crowd.Importance, crowd.Code, crowd.Cause = 4, "ResourceExhausted", record.CauseOverloaded
	}
	return []record.Request{r, crowd}
}

// fail lets the first calls of an importance fail that begin at a time or later.
func fail(h *oracle.History, from float64, importance, count int, cause string) {
	for i := range h.Requests {
		if r := &h.Requests[i]; count > 0 && r.Start >= at(from) && r.Importance == importance && r.OK() {
			r.Code, r.Cause = "Unavailable", cause
			count--
		}
	}
}

func brokenRules(v oracle.Verdict) (rules []string) {
	for _, f := range v.Findings {
		if !f.Pass && !f.Speed {
			rules = append(rules, f.Rule)
		}
	}
	return rules
}

func TestAGoodSalePassesWhateverTheDataPlanesChoose(t *testing.T) {
	for seed := range uint64(5) {
		if v := oracle.Judge(goodSale().history(seed), oracle.DefaultBounds()); !v.Pass || !v.Fast {
			t.Errorf("seed %d: %+v", seed, v.Findings)
		}
	}
}

func TestEachBrokenPromiseOfASaleIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		story func(*saleStory)
		plant func(*oracle.History)
		// want is the only rule that is broken. It is empty if the verdict is yes.
		want string
	}{
		"a call fails while the center joins": {
			plant: func(h *oracle.History) { fail(h, 2, 3, 1, record.CauseNoEndpoints) }, want: oracle.RuleCalm,
		},
		"a write finds no instance while the center leaves": {
			plant: func(h *oracle.History) { h.Requests[len(h.Requests)-1].Code = "Unavailable" }, want: oracle.RuleCalm,
		},
		"a call is refused without overload": {
			plant: func(h *oracle.History) { fail(h, 2, 4, 1, record.CauseOverloaded) }, want: oracle.RuleCalm,
		},
		"a call is refused after a stall": {plant: func(h *oracle.History) {
			fail(h, 2, 4, 1, record.CauseOverloaded)
			h.Sale.Stalls = []oracle.Period{period(1.8, 1.9)}
		}},
		"a stall explains no missing endpoint": {plant: func(h *oracle.History) {
			fail(h, 2, 4, 1, record.CauseNoEndpoints)
			h.Sale.Stalls = []oracle.Period{period(1, 2)}
		}, want: oracle.RuleCalm},
		"a step is committed before its instances are warm": {
			plant: func(h *oracle.History) { h.Sale.Versions[2].At = at(11.5) }, want: oracle.RuleInstancesFirst,
		},
		"a center is relieved after the machine froze": {plant: func(h *oracle.History) {
			h.Sale.Versions[2].At, h.Sale.Stalls = at(11.5), []oracle.Period{period(8, 9.5)}
		}},
		"calls arrive before the step that the API shows": {
			story: func(s *saleStory) { s.away[7] = 0.25 }, want: oracle.RuleInstancesFirst,
		},
		"the resumed shift stops half way": {story: func(s *saleStory) { s.away[29] = 0.25 }, want: oracle.RuleShares},
		"a shard doesn't move":             {plant: func(h *oracle.History) { h.Sale.Shards++ }, want: oracle.RuleShares},
		"no check goes bad":                {plant: func(h *oracle.History) { h.Sale.Versions[4].Phase = "InForce" }, want: oracle.RuleRollback},
		"a check goes bad too early":       {plant: func(h *oracle.History) { h.Sale.Versions[4].At = at(19) }, want: oracle.RuleRollback},
		"the rollback leaves weights": {
			plant: func(h *oracle.History) { h.Sale.Versions[4].Shares = oracle.Shares{"new": 0.1} }, want: oracle.RuleRollback,
		},
		"data planes go back in two steps": {
			story: func(s *saleStory) { s.away[23], s.away[25] = 0.2, 0 }, want: oracle.RuleRollback,
		},
		"data planes keep a rest of the weights": {story: func(s *saleStory) { s.away[23] = 0.5 }, want: oracle.RuleRollback},
		"one important call of 1,000 is refused": {plant: func(h *oracle.History) { fail(h, 40, 1, 1, record.CauseOverloaded) }},
		"two important calls of 1,000 are refused": {
			plant: func(h *oracle.History) { fail(h, 40, 1, 2, record.CauseOverloaded) }, want: oracle.RuleOverload,
		},
		"important calls are refused after a short stall": {plant: func(h *oracle.History) {
			fail(h, 40, 1, 5, record.CauseOverloaded)
			h.Sale.Stalls = []oracle.Period{period(39.8, 39.9), period(39.8, 39.9), period(39.81, 39.91)}
		}, want: oracle.RuleOverload},
		"important calls time out after a long stall": {plant: func(h *oracle.History) {
			fail(h, 40, 1, 5, record.CauseDeadline)
			h.Sale.Stalls = []oracle.Period{period(39.5, 40)}
		}},
		"a call is dropped while there is room": {
			plant: func(h *oracle.History) { fail(h, 57, 4, 1, record.CauseDropped) }, want: oracle.RuleDrops,
		},
		"importance 1 is dropped": {plant: func(h *oracle.History) { fail(h, 75, 1, 1, record.CauseDropped) }, want: oracle.RuleDrops},
		"importance 3 is dropped before all of importance 4": {
			story: func(s *saleStory) { s.drops = [5]float64{3: 0.5, 4: 0.5} }, want: oracle.RuleDrops,
		},
		"importance 3 is dropped after all of importance 4": {story: func(s *saleStory) { s.drops[3] = 0.2 }},
		"too little is dropped":                             {story: func(s *saleStory) { s.drops[4] = 0.1 }, want: oracle.RuleRelief},
		"too much is dropped":                               {story: func(s *saleStory) { s.drops[3] = 1 }, want: oracle.RuleRelief},
		"no weight moves after the death":                   {story: func(s *saleStory) { s.spill = 0.2 }, want: oracle.RuleRelief},
		"important calls fail although the load fits": {
			plant: func(h *oracle.History) { fail(h, 66, 1, 1, record.CauseUnreachable) }, want: oracle.RuleRelief,
		},
		"weights stay after the end": {story: func(s *saleStory) { s.away[83] = 0.0125 }, want: oracle.RuleBack},
		"shards stay after the end": {
			plant: func(h *oracle.History) { h.Requests[len(h.Requests)-1].Cell = "rz02.new" }, want: oracle.RuleBack,
		},
		"a server crashes": {
			plant: func(h *oracle.History) { h.Lives = append(h.Lives, oracle.Life{Process: "server", Unexpected: true}) }, want: oracle.RuleNoCrash,
		},
		"the shift never ends": {plant: func(h *oracle.History) { h.Sale.Versions[6].Phase = "Returning" }, want: oracle.RuleBack},
		"the overload is too small for any refusal": {plant: func(h *oracle.History) {
			h.Requests = slices.DeleteFunc(h.Requests, func(r record.Request) bool { return r.Way == record.WayDirect })
		}, want: oracle.RuleSeen},
	} {
		t.Run(name, func(t *testing.T) {
			story := goodSale()
			if c.story != nil {
				c.story(&story)
			}
			h := story.history(1)
			if c.plant != nil {
				c.plant(&h)
			}
			v := oracle.Judge(h, oracle.DefaultBounds())
			if got, want := brokenRules(v), slices.DeleteFunc([]string{c.want}, func(s string) bool { return s == "" }); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q: %+v", got, want, v.Findings)
			}
		})
	}
}

func TestTwoWritersForAMovedShardAreFoundInASale(t *testing.T) {
	h := goodSale().history(1)
	if h.Units = units(); !oracle.Judge(h, oracle.DefaultBounds()).Pass {
		t.Fatal("a good sale with good units does not pass")
	}
	late := h.Units.Admitted[0]
	late.At = at(100)
	h.Units.Admitted = append(h.Units.Admitted, late)
	if got := brokenRules(oracle.Judge(h, oracle.DefaultBounds())); !slices.Equal(got, []string{oracle.RuleGuards}) {
		t.Errorf("got %q, want %q", got, oracle.RuleGuards)
	}
}

func TestASlowSaleBreaksNoPromise(t *testing.T) {
	bounds := oracle.DefaultBounds()
	bounds.Rollback, bounds.Relief = time.Second, time.Second
	if v := oracle.Judge(goodSale().history(1), bounds); !v.Pass || v.Fast {
		t.Errorf("got pass %t and fast %t, want only pass", v.Pass, v.Fast)
	}
}

func TestASaleThatNeverBeganKeepsNoPromise(t *testing.T) {
	v := oracle.Judge(oracle.History{Sale: &oracle.SaleHistory{Safe: 1, Peak: 1}}, oracle.DefaultBounds())
	if got := brokenRules(v); len(got) != 8 || slices.Contains(got, oracle.RuleDrops) {
		t.Errorf("got %q, want all rules but those of drops, crashes and steps", got)
	}
}
