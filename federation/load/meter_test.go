package load

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var toShanghai = Target{Center: "sh-a"}

// Data planes report at any phase, with other intervals than the step, and a little late each time.
func TestSteadyCallsGiveASteadyRate(t *testing.T) {
	const step, perSecond = 5 * time.Second, 1000
	for seed := range uint64(200) {
		random, m := rand.New(rand.NewPCG(seed, 0)), newMeter(step)
		type report struct {
			at time.Duration
			Period
		}
		var reports []report
		planes := 1 + random.IntN(5)
		for range planes {
			every := step * time.Duration(1+random.IntN(4))
			for at := time.Duration(random.Int64N(int64(every))); at < 5*time.Minute; {
				covers := every + time.Duration(random.IntN(50))*time.Millisecond
				at += covers
				reports = append(reports, report{at, Period{Covers: covers, Every: every}})
			}
		}
		slices.SortFunc(reports, func(a, b report) int { return int(a.at - b.at) })
		var rate float64
		for now := step; now < 4*time.Minute; now += step {
			for ; reports[0].at < now; reports = reports[1:] {
				r := reports[0]
				m.add("orders", toShanghai, Counts{Issued: uint64(perSecond * r.Covers.Seconds())}, r.at, r.Period)
			}
			if c, changed := m.changes(now)["orders"]; changed {
				rate = c.rows[toShanghai].rate.Issued
			}
			if want := float64(planes * perSecond); now > time.Minute && math.Abs(rate-want) > 0.02*want {
				t.Fatalf("seed %d: at %s the rate is %.0f, want %.0f", seed, now, rate, want)
			}
		}
	}
}

func TestAReportAfterAnOutageIsDividedByTheTimeThatItCovers(t *testing.T) {
	m := newMeter(time.Second)
	m.add("orders", toShanghai, Counts{Issued: 6000}, time.Minute, Period{Covers: time.Minute, Every: time.Second})
	if got := m.changes(61 * time.Second)["orders"].rows[toShanghai]; got.totals.Issued != 6000 || math.Abs(got.rate.Issued-100) > 1e-6 {
		t.Errorf("got %+v, want 6000 calls and 100 a second", got)
	}
	if got := m.changes(62 * time.Second)["orders"].rows[toShanghai]; got.totals.Issued != 6000 || got.rate != (Rate{}) {
		t.Errorf("a step later: got %+v, want 6000 calls and no rate", got)
	}
}

func TestWithoutCallsNothingChangesUntilTheServiceIsForgotten(t *testing.T) {
	m := newMeter(time.Second)
	m.add("orders", toShanghai, Counts{Issued: 1}, 0, Period{Every: time.Second})
	m.changes(time.Second)
	m.changes(2 * time.Second)
	for now := 3 * time.Second; now <= idleFor; now += time.Second {
		m.add("orders", toShanghai, Counts{}, now, Period{Every: time.Second})
		if got := m.changes(now); len(got) > 0 {
			t.Fatalf("at %s: got the changes %v", now, got)
		}
	}
	if got, changed := m.changes(idleFor + time.Second)["orders"]; !changed || len(got.rows) > 0 || len(m.services) > 0 {
		t.Errorf("got %v, and the meter keeps %v", got, m.services)
	}
}

func TestTheRateStaysWhenTheIntervalChanges(t *testing.T) {
	const step = 5 * time.Second
	m, every, due, rate := newMeter(step), step, 2*time.Second, 0.0
	for now := time.Second; now < time.Minute; now += time.Second {
		if now%step == 0 {
			if c, changed := m.changes(now)["orders"]; changed {
				rate = c.rows[toShanghai].rate.Issued
			}
			if now > step && math.Abs(rate-100) > 1e-6 {
				t.Errorf("at %s the rate is %.0f, want 100", now, rate)
			}
		}
		if now == due {
			next := map[time.Duration]time.Duration{17 * time.Second: time.Second, 33 * time.Second: step}[now]
			m.add("orders", toShanghai, Counts{Issued: uint64(100 * every.Seconds())}, now, Period{Covers: every, Every: every, Next: next})
			every = cmp.Or(next, every)
			due += every
		}
	}
}
