package orders

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/keeper/link"
)

const (
	// findingsEvery is the longest time between two calls for findings, and findingsTimeout limits each call.
	findingsEvery   = 2 * time.Second
	findingsTimeout = 5 * time.Second
	// urgentEvery and urgentTimeout replace them for a store with automatic failover.
	urgentEvery   = 500 * time.Millisecond
	urgentTimeout = 3 * time.Second
	// findingsPause is the shortest time between two calls, so that quick steps share one call.
	findingsPause = 250 * time.Millisecond
	// noticeable is the change of a lag or of a clock's offset that is written at once.
	noticeable = time.Second
)

// findings copies the findings of a member's keeper into the feed of reports.
type findings struct {
	store, member string
	fetch         func(context.Context) (link.Findings, error)
	report        func(string, *modelpb.StoreFindings) error
	log           *slog.Logger
	wake          chan struct{}
	urgent        atomic.Bool
	timings       timings

	// last is the last answer of the keeper. written is the record in the feed, and writtenAt the time of that write. Only run uses them.
	last, written *modelpb.StoreFindings
	writtenAt     time.Time
}

// refresh schedules a call for findings. It never blocks.
func (f *findings) refresh() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// run asks the keeper until ctx ends.
func (f *findings) run(ctx context.Context) {
	for {
		f.update(ctx)
		every, _ := f.pace()
		select {
		case <-ctx.Done():
			return
		case <-time.After(findingsPause):
		}
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		case <-time.After(every - findingsPause - rand.N(findingsPause)): // the jitter spreads the members of a cluster
		}
	}
}

func (f *findings) pace() (every, timeout time.Duration) {
	if f.urgent.Load() {
		return urgentEvery, urgentTimeout
	}
	return findingsEvery, findingsTimeout
}

// update asks the keeper once, and writes the record if it has news or is getting old.
func (f *findings) update(ctx context.Context) {
	_, timeout := f.pace()
	call, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := f.fetch(call)
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	if err == nil {
		f.last = findingsRecord(found)
		f.timings.addTo(f.last)
	}
	record := &modelpb.StoreFindings{Store: f.store, Member: f.member, ReportedUnixMs: now.UnixMilli()}
	if f.last != nil {
		proto.Merge(record, f.last)
	}
	if err != nil {
		record.Error = clip(err.Error(), model.MaxStoreText)
	}
	if f.written != nil && now.Sub(f.writtenAt) < model.StoreFindingsRefresh-findingsEvery && !hasNews(record, f.written) {
		return
	}
	if err := f.report(f.store, record); err != nil {
		f.log.Debug("can't write the findings of a store's member", "error", err)
		return
	}
	f.written, f.writtenAt = record, now
}

// hasNews reports whether a record differs from the last one in more than its numbers. The texts of checks contain numbers that always change.
func hasNews(a, b *modelpb.StoreFindings) bool {
	moved := func(x, y int64) bool { return max(x-y, y-x) >= noticeable.Milliseconds() }
	return a.Error != b.Error || a.Open != b.Open || a.Doing != b.Doing ||
		a.Version != b.Version || a.Lineage != b.Lineage || a.Instance != b.Instance ||
		moved(int64(a.LagMs), int64(b.LagMs)) || moved(a.ClockAheadMs, b.ClockAheadMs) ||
		!slices.EqualFunc(a.Checks, b.Checks, func(x, y *modelpb.StoreCheck) bool { return x.Name == y.Name && x.Light == y.Light }) ||
		!slices.EqualFunc(a.Settings, b.Settings, func(x, y *modelpb.StoreSetting) bool { return proto.Equal(x, y) }) ||
		!slices.EqualFunc(a.Moves, b.Moves, func(x, y *modelpb.StoreMove) bool { return proto.Equal(x, y) })
}
