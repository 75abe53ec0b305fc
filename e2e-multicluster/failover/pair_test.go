//go:build linux && e2e

package failover

import (
	"errors"
	"fmt"
	"os"
	"time"
)

// pair is a system with its machines and its writer.
type pair struct {
	*lab
	system  system
	writer  *writer
	row     *row
	primary string
	// steps are the rest of the setup.
	steps []step
	// first is the index of the last write before the event. checked counts the writes that earlier events have checked.
	first, checked int
}

// advance takes the steps of the setup, until one fails.
func (p *pair) advance() error {
	for ; len(p.steps) > 0; p.steps = p.steps[1:] {
		if err := p.steps[0](); err != nil {
			return err
		}
	}
	return nil
}

func (p *pair) protected() error {
	return errors.Join(p.system.protects(p.primary), p.synchronous(p.primary))
}

// awaitWrite waits until the primary has accepted a write that was sent at least that long after now.
func (p *pair) awaitWrite(after time.Duration) {
	from := time.Now().Add(after)
	patience.MustSucceed(p, "writes continue", func() error { return p.writer.writing(p.primary, from) })
}

// begin waits until the pair is whole and has taken writes for some time, and then marks the start of an event.
func (p *pair) begin(after time.Duration) {
	patience.MustSucceed(p, "the standby can take over", p.protected)
	p.halveSegment()
	p.awaitWrite(after)
	p.first = len(p.writer.acknowledged()) - 1
}

// halveSegment makes the primary's WAL end in the middle of a segment, as it does on average. A standby that connects streams
// from the start of that segment, so the place decides much of a pause.
func (p *pair) halveSegment() {
	p.must(p.holds(database(p.primary), "postgres", "SELECT pg_switch_wal() IS NOT NULL"))
	p.must(p.holds(database(p.primary), "postgres", "SELECT pg_logical_emit_message(true, 'bench', repeat('x', 8 << 20)) IS NOT NULL"))
}

// judge waits until the standby has taken over, and checks its writes. It returns the longest pause since begin, and its end.
func (p *pair) judge() (time.Duration, time.Time) {
	p.primary = other(p.primary)

	began := p.writer.acknowledged()[p.first].answered
	patience.MustSucceed(p, "the standby takes over", func() error { return p.writer.writing(p.primary, began) })
	_, resumed := longestPause(p.writer.acknowledged()[p.first:])
	p.awaitWrite(max(0, calm-time.Since(resumed)))

	writes := p.writer.acknowledged()
	if twoWriters(writes[p.first:], p.primary) {
		p.Errorf("%s: the old primary accepted a write after the new one", p.row.distance)
	}

	lost := p.writer.lost(p.primary, writes[p.checked:])
	p.checked = len(writes)
	p.row.lost += lost
	if lost > 0 && isPentad(p.row.system) {
		p.Errorf("%s: the new primary lacks %d acknowledged writes", p.row.distance, lost)
	}

	return longestPause(writes[p.first:])
}

func (p *pair) record(pause time.Duration, end time.Time) {
	r := p.row
	r.pauses = append(r.pauses, pause)
	fmt.Printf("%s %s, %s, %s, %d of %d: %.3f s\n",
		end.UTC().Format("15:04:05.000"), r.system, r.event, r.distance, len(r.pauses), *repetitions, pause.Seconds())

	if system, ok := p.system.(*pentad); ok && os.Getenv(logsVariable) != "" {
		system.explain()
	}
}
