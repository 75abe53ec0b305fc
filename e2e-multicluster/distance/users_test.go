//go:build linux && e2e

package distance

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/unitization/guard"
)

// outcome counts the writes to one unit.
type outcome struct {
	acknowledged, failed int
	// noPermit counts the writes that met NO_PERMIT, even if a retry succeeded.
	noPermit int
}

// outcome returns what the client of a region has seen of its own unit.
func (e *estate) outcome(region string, since record.Time) (o outcome) {
	e.collect()
	for _, w := range e.writes {
		if w.Start < since || w.Client != center(region) || regions[w.Shard] != region {
			continue
		}

		if w.OK() {
			o.acknowledged++
		} else {
			o.failed++
		}
		if w.Reason == string(guard.NoPermit) {
			o.noPermit++
		}
	}
	return o
}

// collect reads the clients' new records.
func (e *estate) collect() {
	readers, err := e.records.Readers()
	e.must(err)

	for _, reader := range readers {
		requests, lines, err := reader.Next()
		e.must(err)
		e.writes = append(e.writes, slices.DeleteFunc(requests, func(r record.Request) bool { return r.WriteID == "" })...)
		e.stalls = append(e.stalls, slices.DeleteFunc(lines, func(l record.Line) bool { return l.What != record.Stalled })...)
	}
}

// keptPermits checks that the units of some regions have taken writes, and never lacked a permit. A few writes may fail
// nevertheless, because the sample's stores replicate over the same links.
func (e *estate) keptPermits(since record.Time, healthy ...string) {
	e.Helper()
	time.Sleep(sample.DefaultDeadline) // the writes in flight end

	for _, region := range healthy {
		got := e.outcome(region, since)
		e.Logf("unit in %s: %+v", region, got)
		if got.noPermit > 0 || got.acknowledged <= got.failed {
			e.Errorf("unit in %s: want most writes acknowledged, and none without a permit; the machine stalled for up to %s",
				region, e.longestStall(since))
		}
	}
}

func (e *estate) longestStall(since record.Time) (longest time.Duration) {
	for _, stall := range e.stalls {
		if stall.End > since {
			longest = max(longest, stall.End.Sub(stall.At))
		}
	}
	return longest
}

// settle ends all faults, and waits until a region leads and no write has failed for some seconds.
func (e *estate) settle(leader string) {
	e.Helper()
	e.shape(netns.Link{}, regions...)

	const calm = 6 * time.Second
	e.eventually("the estate settles", 2*time.Minute, func() error {
		if !e.leads(leader) {
			return errors.Join(errors.New("another server leads"), e.api[leader].TransferLeadership(e.Context(), center(leader)))
		}

		since := record.Now()
		time.Sleep(calm) // the period in which no write may fail
		for _, region := range regions {
			if got := e.outcome(region, since); got.failed > 0 || got.acknowledged == 0 || !e.leads(leader) {
				return fmt.Errorf("unit in %s: %+v", region, got)
			}
		}
		return nil
	})
}
