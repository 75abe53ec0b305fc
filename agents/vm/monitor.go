package vm

import (
	"context"
	"fmt"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// quickest is the first pause after a hard failure. The pause doubles, up to the interval of the check.
const quickest = 20 * time.Millisecond

// verdict is the new result of a monitor: whether its instance is healthy.
type verdict struct {
	of      *monitor
	healthy bool
	// why is the last failure of an unhealthy instance.
	why error
}

// monitor checks one instance.
type monitor struct {
	check   Check
	service string
	target  string
	// known says that the instance was checked before the agent's last start. healthy is its state from then, which holds until a
	// threshold is reached.
	known, healthy bool
	// slots limits how many checks of the source run at once.
	slots *slots
	stop  context.CancelFunc
	// why is the failure in the last verdict. Only the receiver of the verdicts uses it.
	why error
}

// run checks the instance until ctx ends, beginning at once, and sends its first verdict and each change. The first check decides
// alone, as in Envoy: the thresholds prevent flapping, and a new instance must not wait for them.
func (m *monitor) run(ctx context.Context, send func(verdict)) {
	p := newProbe(m.check, m.target)
	defer p.close()
	judge := judge{check: m.check, heard: m.known, healthy: m.healthy}
	for {
		ok, err := m.ask(ctx, p)
		if !ok {
			return
		}
		if isShortage(err) {
			m.slots.noteShortage(err)
		} else if judge.add(err) {
			send(verdict{m, judge.healthy, err})
		}
		if m.slots.scarce() {
			p.close()
		}
		pause := time.NewTimer(judge.pause(err))
		select {
		case <-ctx.Done():
		case <-pause.C:
		case <-p.lost():
		}
		pause.Stop()
	}
}

// ask runs one check. If ok is false, ctx has ended and the result means nothing.
func (m *monitor) ask(ctx context.Context, p probe) (ok bool, err error) {
	if !m.slots.take(ctx, m.service) {
		return false, nil
	}
	defer m.slots.give(m.service)
	bounded, cancel := context.WithTimeoutCause(ctx, m.check.Timeout, fmt.Errorf("no answer within %s", m.check.Timeout))
	defer cancel()
	err = p.ask(bounded)
	if ctx.Err() != nil {
		return false, nil
	}
	if err != nil && bounded.Err() != nil {
		err = fmt.Errorf("%s: %w", m.target, context.Cause(bounded))
	}
	return true, err
}

// judge turns the results of checks into verdicts. It is pure except for the jitter.
type judge struct {
	check Check
	heard bool
	// answered says that there was a result since the start. The first result is always sent, because it has the current error.
	answered bool
	healthy  bool
	// against counts how many results in a row contradicted the verdict.
	against int
	// hardFailures counts the hard failures in a row.
	hardFailures int
}

// add adds one result, and reports whether the verdict must be sent.
func (j *judge) add(err error) bool {
	ok, first := err == nil, !j.answered
	j.answered = true
	if !j.heard {
		j.heard, j.healthy = true, ok
		return true
	}
	if ok == j.healthy {
		j.against = 0
		return first
	}
	j.against++
	threshold := j.check.Unhealthy
	if ok {
		threshold = j.check.Healthy
	}
	if j.against < threshold {
		return first
	}
	j.against, j.healthy = 0, ok
	return true
}

// pause returns the time until the next check. After a hard failure it is short, and then doubles. So the death of a process is
// known within some tens of milliseconds, whatever the interval is, and a process that comes back soon is found soon.
func (j *judge) pause(err error) time.Duration {
	interval := backoff.Jitter(j.check.Interval, 0.9, 1.1)
	if !hard(err) && !isShortage(err) {
		j.hardFailures = 0
		return interval
	}
	j.hardFailures++
	return backoff.After(j.hardFailures-1, quickest, interval)
}
