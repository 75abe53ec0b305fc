package runner

import (
	"testing"
	"time"
)

func TestTheStagesOfAProgram(t *testing.T) {
	const s = time.Second
	lease := limit{end: 10 * s, notice: 4 * s}

	for name, c := range map[string]struct {
		from  stage
		facts facts
		work  work
		want  stage
	}{
		"it may run":                           {running, facts{now: 5 * s, limit: lease}, work{}, running},
		"a freeze stops an idle program":       {running, facts{frozen: true}, work{}, terminated},
		"a freeze waits for writes":            {draining, facts{now: time.Hour, frozen: true}, work{writes: true}, draining},
		"a freeze waits briefly for reads":     {draining, facts{now: s, frozen: true}, work{requests: true}, draining},
		"a freeze ends long reads":             {draining, facts{now: readsEndWithin, frozen: true}, work{requests: true}, terminated},
		"a freeze doesn't outlast the lease":   {draining, facts{now: 6 * s, limit: lease, frozen: true}, work{writes: true}, terminated},
		"an abort keeps a draining program":    {draining, facts{}, work{}, running},
		"an abort doesn't take SIGTERM back":   {terminated, facts{}, work{}, terminated},
		"a standby waits for nothing":          {running, facts{standby: true}, work{writes: true}, terminated},
		"a lost lease waits for nothing":       {running, facts{lost: "refused"}, work{writes: true}, terminated},
		"a stop waits for callers":             {running, facts{leaving: true}, work{callers: true}, draining},
		"a stop goes on when they have left":   {draining, facts{leaving: true}, work{}, terminated},
		"SIGKILL follows after the timeout":    {terminated, facts{now: time.Minute, standby: true}, work{}, killed},
		"SIGKILL comes before the lease's end": {terminated, facts{now: 9 * s, limit: lease}, work{}, killed},
	} {
		stop := stopping{timeout: time.Minute, stage: c.from}
		for stop.advance(c.facts, c.work) {
		}
		if stop.stage != c.want {
			t.Errorf("%s: got stage %d, want %d", name, stop.stage, c.want)
		}
	}
}

func TestTheKernelsTimerFiresBetweenSIGKILLAndTheEnd(t *testing.T) {
	l := limit{end: time.Hour, notice: leaseNotice}
	if at := l.timer(); !l.killDue(at-time.Millisecond) || at >= l.end {
		t.Errorf("it fires at %s", at)
	}
	if never := (limit{}); never.timer() != 0 || never.earlier(l) != l || l.earlier(never) != l {
		t.Error("the zero limit must never end")
	}
}
