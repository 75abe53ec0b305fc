package report

import (
	"encoding/xml"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

var (
	bounds = Bounds{ErrorPercent: 1, MeanMillis: 250}
	chain  = []Service{{Name: "shop", Calls: []string{"orders"}}, {Name: "orders", Calls: []string{"stock", "shop"}}, {Name: "stock", Policy: "stock"}}
)

// estate is a fluid model of the chain. One service carries limit marked calls a second, and sheds or queues the rest. Each service has
// 100 real calls a second, two busy instances in hz-a and six idle ones in sh-a.
type estate struct {
	narrow         int
	limit          float64
	sheds, untimed bool
	queue          float64
	totals         [3]answers.CallSums
}

func (e *estate) second(load float64) *answers.LoadTest {
	served, shed := min(e.limit, load+e.queue), 0.0
	if e.queue += load - served; e.sheds {
		shed, e.queue = e.queue, 0
	}
	state := &answers.LoadTest{}
	for i, s := range chain {
		rate, latency, total := answers.CallSums{Issued: served, Succeeded: served}, 0.005*float64(3-i), &e.totals[i]
		if i <= e.narrow {
			rate.Issued, latency = load, latency+e.queue/e.limit
		}
		if i < e.narrow {
			total.Failed += shed
		} else if i == e.narrow {
			total.Shed += shed
		}
		total.Issued, total.Succeeded = total.Issued+rate.Issued, total.Succeeded+served
		if i == 0 || !e.untimed {
			total.LatencyCalls, total.LatencySeconds = total.LatencyCalls+served, total.LatencySeconds+served*latency
		}
		l := answers.TestedLoad{Ready: 2, Marked: *total, MarkedRate: rate, RealRate: answers.CallSums{Issued: 100, Succeeded: 100}}
		centers := map[string]answers.TestedLoad{"hz-a": l, "sh-a": {Ready: 6}}
		l.Ready = 8
		state.Services = append(state.Services, answers.TestedService{Name: s.Name, Release: `shop/7"#`, TestedLoad: l, Centers: centers})
	}
	return state
}

// test rises from 100 to at most 3,000 requests a second. disturb may change each window.
func (e estate) test(rise float64, disturb func(*Window)) *Report {
	run := Run{Name: "rehearsal", At: time.Date(2037, 10, 20, 18, 0, 0, 0, time.UTC), Bounds: bounds, Chain: chain}
	for load := 100.0; load < 3000 && !Enough(run.Steps); load *= rise {
		w := Window{Planned: load, Entries: []string{"shop"}}
		for range 60 {
			w.Samples = append(w.Samples, e.second(load))
		}
		if w.Samples = w.Samples[30:]; disturb != nil {
			disturb(&w)
		}
		run.Steps = append(run.Steps, bounds.Judge(w))
	}
	return Analyze(run)
}

func TestTheLimitIsWithin15PercentAndNoCallerIsBlamed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := estate{
			narrow: rapid.IntRange(0, 2).Draw(t, "narrow"), limit: rapid.Float64Range(110, 2000).Draw(t, "limit"),
			sheds: rapid.Bool().Draw(t, "sheds"), untimed: rapid.Bool().Draw(t, "untimed"),
		}
		external := rapid.Bool().Draw(t, "external")
		r := e.test(1.1, func(w *Window) {
			if external {
				w.Planned = 0
			}
		})
		if r.Verdict != Measured || math.Abs(r.Limit/e.limit-1) > 0.15 {
			t.Fatalf("want a limit near %.0f:\n%s", e.limit, r.Text())
		}
		if r.Bottleneck == "" && e.untimed && !e.sheds && r.FailsAt < 1.011*e.limit {
			return // the queue grows too slowly to be seen without latencies
		}
		if r.Bottleneck != chain[e.narrow].Name {
			t.Fatalf("want the bottleneck %s:\n%s", chain[e.narrow].Name, r.Text())
		}
		for i, c := range r.Capacities {
			got, want := float64(c.Capacity.CallsPerInstance), (e.limit+100)/2
			if got > want || got < 0.85*want || (c.Verdict == Measured) != (i == e.narrow) {
				t.Fatalf("%s: got %s %v, want up to %v", c.Service, c.Verdict, got, want)
			}
		}
	})
}

func TestNothingIsMeasuredWithoutEvidence(t *testing.T) {
	above := func(load float64, change func(*Window)) func(*Window) {
		return func(w *Window) {
			if w.Planned > load {
				change(w)
			}
		}
	}
	for _, c := range []struct {
		why         string
		want        Verdict
		limit, rise float64
		disturb     func(*Window)
	}{
		{"no limit was reached", AtLeast, 9000, 1.1, nil},
		{"no step was good", Unknown, 50, 1.1, nil},
		{"it is below 800", AtLeast, 500, 2, nil},
		{"couldn't keep the rate", AtLeast, 500, 1.1, above(500, func(w *Window) { w.Sent = &Sent{LateMillis: 300} })},
		{"a relay is silent", AtLeast, 500, 1.1, above(500, func(w *Window) { w.Samples[3].Services[2].Unknown = "a relay is silent" })},
		{"the leader changed", Unknown, 500, 1.1, func(w *Window) { w.Samples[3].Server = "other" }},
		{"all commands have joined", Unknown, 500, 1.1, func(w *Window) { w.Planned *= 2 }},
		{"payments fell", AtLeast, 9000, 2, above(1000, func(w *Window) { w.BadCheck = "payments fell" })},
		{"fewer instances", AtLeast, 500, 1.1, above(500, func(w *Window) {
			for _, s := range w.Samples {
				s.Services[0].Ready--
			}
		})},
	} {
		r := estate{limit: c.limit, sheds: true}.test(c.rise, c.disturb)
		if text := r.Text(); r.Verdict != c.want || !strings.Contains(r.Why, c.why) || strings.Contains(text, ", measured:") ||
			c.want == Unknown && (r.Bottleneck != "" || strings.Contains(text, "callsPerInstance")) {
			t.Errorf("want %q because %q:\n%s", c.want, c.why, text)
		}
	}
	if r := Analyze(Run{Bounds: bounds, Chain: chain}); r.Verdict != Unknown || strings.Contains(r.SVG(), "NaN") {
		t.Errorf("without steps:\n%s%s", r.Text(), r.SVG())
	}
}

func TestAShortDisturbanceIsNoLimit(t *testing.T) {
	r := estate{narrow: 2, limit: 500, sheds: true}.test(1.1, func(w *Window) {
		if int(w.Planned) == 121 {
			w.Samples[29].Services[0].Marked.Failed += 500
		}
	})
	if r.Steps[2].Result != Bad || r.Limit < 450 || r.Bottleneck != "stock" {
		t.Error(r.Text())
	}
}

func TestTheBottleneckIsFoundIfTheGeneratorSawErrorsFirst(t *testing.T) {
	r := estate{narrow: 2, limit: 510, sheds: true}.test(1.1, func(w *Window) {
		if w.Planned > 500 {
			w.Sent = &Sent{Quality: Quality{ErrorPercent: 3}}
		}
	})
	if r.Verdict != Measured || r.FailsAt > 510 || r.Bottleneck != "stock" {
		t.Error(r.Text())
	}
}

func TestCallsThatHangCountAgainstTheBoundForLatency(t *testing.T) {
	for hanging, want := range map[float64]Result{24: Good, 26: Bad} {
		e := estate{limit: 500}
		w := Window{Planned: 100, Entries: []string{"shop"}, Samples: []*answers.LoadTest{e.second(100), e.second(100)}}
		w.Samples[1].Services[0].Marked.Succeeded -= hanging
		if got := bounds.Judge(w); got.Result != want {
			t.Errorf("%v of 100 calls hang: got %s, want %s", hanging, got, want)
		}
	}
}

func TestTwoDisturbancesAtASteadyLoadAreNoLimit(t *testing.T) {
	good, bad := Step{Load: 99, Result: Good}, Step{Load: 100, Peak: 101, Result: Bad}
	if r := Analyze(Run{Bounds: bounds, Steps: []Step{{Load: 100, Result: Good}, bad, good, bad, good}}); r.Verdict != AtLeast {
		t.Error(r.Text())
	}
}

func TestCallsThatTheStopRefusesProveNoLimit(t *testing.T) {
	for failed, want := range map[float64]bool{10: false, 60: true} {
		e := estate{limit: 500}
		w := Window{Planned: 100, BadCheck: "payments fell", Samples: []*answers.LoadTest{e.second(100), e.second(100)}}
		w.Samples[1].Services[0].Marked.Failed += failed
		if got := bounds.Judge(w).Lasting; got != want {
			t.Errorf("%v calls fail: got lasting %v, want %v", failed, got, want)
		}
	}
}

func TestWhoIsNotTheBottleneck(t *testing.T) {
	timed := func(millis, errors float64) Point {
		return Point{Marked: 100, Quality: Quality{Ended: 3000, Timed: millis > 0, MeanMillis: millis, ErrorPercent: errors}}
	}
	good := Step{Services: map[string]Point{"shop": timed(15, 0), "orders": timed(10, 0)}}
	for name, c := range map[string]struct {
		shop, orders Point
		want         string
	}{
		"a callee whose calls a slow caller cancels":    {timed(900, 20), timed(11, 15), "shop"},
		"a caller that sheds because its callee slows":  {timed(105, 20), timed(100, 0), "orders"},
		"a caller whose callee has no latency":          {timed(900, 0), timed(0, 0), ""},
		"any service if the gateway refuses the excess": {timed(15, 0), timed(10, 0), ""},
	} {
		bad := Step{Services: map[string]Point{"shop": c.shop, "orders": c.orders}, Sent: &Sent{Quality: Quality{ErrorPercent: 20}}}
		if got, why := (Run{Bounds: bounds, Chain: chain}).bottleneck(good, bad); got != c.want {
			t.Errorf("%s: got %q (%s), want %q", name, got, why, c.want)
		}
	}
}

func TestThePrintedCapacityFitsIntoAPolicy(t *testing.T) {
	_, text, _ := strings.Cut(estate{narrow: 2, limit: 500}.test(1.1, nil).Text(), "# stock")
	policy := &v1alpha1.ServicePolicy{Spec: v1alpha1.ServicePolicySpec{Service: "stock"}}
	policy.Name = "stock"
	if err := yaml.UnmarshalStrict([]byte("#"+text), &policy.Spec); err != nil {
		t.Fatal(err)
	}
	if errs := v1alpha1.Validate(policy); len(errs) > 0 || policy.Spec.Capacity.Measured.Release != `shop/7"#` {
		t.Errorf("%s: %v", text, errs)
	}
}

func TestTheChartIsXMLAndMarksTheBottleneck(t *testing.T) {
	r := estate{narrow: 2, limit: 500, sheds: true, untimed: true}.test(1.1, nil)
	r.Name = "<b>&"
	var chart struct {
		Texts []string `xml:"text"`
	}
	if err := xml.Unmarshal([]byte(r.SVG()), &chart); err != nil {
		t.Fatal(err)
	}
	for want, times := range map[string]int{"<b>&": 1, "stock: the first bottleneck": 1, "not reported": 2} {
		if got := strings.Count(strings.Join(chart.Texts, "\n"), want); got != times {
			t.Errorf("%q appears %d times, want %d", want, got, times)
		}
	}
}
