package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/control/overview"
)

func TestSettingsForADistanceAreJudgedTogether(t *testing.T) {
	const ms = time.Millisecond
	usual := overview.Timing{ElectionTimeout: 500 * ms, RoundTrip: 100 * ms}
	half := overview.Timing{ElectionTimeout: 500 * ms, RoundTrip: 300 * ms}
	far := overview.Timing{ElectionTimeout: time.Second, RoundTrip: 300 * ms, LeastPermit: 7600 * ms}
	short := far
	short.ShortPermits = []overview.ShortPermit{{Unitization: "users", Duration: 5 * time.Second}}

	for name, c := range map[string]struct {
		a, b overview.Timing
		trip time.Duration
		want string
	}{
		"near":                  {usual, usual, 30 * ms, ""},
		"far":                   {usual, usual, 230 * ms, "at least 10s, then set roundTrip: 300ms and electionTimeout: 1s"},
		"only roundTrip raised": {half, half, 230 * ms, "electionTimeout is only 500ms"},
		"permits forgotten":     {short, short, 230 * ms, "users has permits of 5s"},
		"one server forgotten":  {far, usual, 30 * ms, "electionTimeout and roundTrip differ"},
		"advice followed":       {far, far, 230 * ms, ""},
		"an older server":       {far, overview.Timing{}, 230 * ms, ""},
		"too far":               {usual, usual, 2 * time.Second, "but the limit is 1m0s"},
	} {
		a := &asked{
			status:  overview.Status{Timing: c.a},
			checkup: checkup.Server{RoundTrip: c.a.RoundTrip, Routes: []checkup.Route{{RoundTrip: c.trip}}},
		}

		var r report
		r.latency([]*asked{a})
		r.timeouts(overview.Servers{&a.status, {Timing: c.b}})
		if got := fmt.Sprint(r.Findings); (r.Result == warning) != (c.want != "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}

func TestStalledCommitsFail(t *testing.T) {
	var r report
	r.quorum(Summary{Verdicts: []overview.Verdict{{Writes: "unknown", Stalled: true}}})
	if r.Result != failed {
		t.Errorf("got %+v, want a failure", r)
	}
}
