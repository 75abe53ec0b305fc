package shifts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"
	"unicode"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// defaultInterval applies to a shift without an interval, and minInterval is the shortest interval between rounds of queries.
	defaultInterval, minInterval = 10 * time.Second, 100 * time.Millisecond
	// refreshEvery is how often the limits are computed, and a report that could not be written is tried again.
	refreshEvery = time.Second
)

// Reporter keeps a ShiftReport for each running shift. Only Limits may be nil. Its functions are called from several goroutines.
type Reporter struct {
	Running *Running
	// Query runs a round of queries. It returns no results if the agent has no Prometheus.
	Query func(context.Context, []*modelpb.ShiftQuery) []*modelpb.QueryResult
	// Limits returns why autoscalers can't reach the load that a shift plans.
	Limits func(*modelpb.Shift) []*modelpb.ScalingLimit
	// Report writes the report about a shift. Nil deletes it.
	Report func(shift string, report *modelpb.ShiftReport) error
	Log    *slog.Logger
}

// worker is the goroutine that reports about one shift.
type worker struct {
	uid  string
	stop func()
}

// Run reports until ctx ends. The last reports then stay in the feed, until the agent's next run begins the feed again.
func (r *Reporter) Run(ctx context.Context) error {
	workers := map[string]worker{}
	for {
		select {
		case <-ctx.Done():
			for _, w := range workers {
				w.stop()
			}
			return nil
		case <-r.Running.changed:
		}
		all, _ := r.Running.All() // they are known after the first change
		for name, w := range workers {
			if shift, runs := all[name]; !runs || shift.GetUid() != w.uid {
				w.stop()
				delete(workers, name)
				r.write(name, nil)
			}
		}
		for name, shift := range all {
			if _, has := workers[name]; !has {
				workers[name] = r.start(ctx, name, shift.GetUid())
			}
		}
	}
}

func (r *Reporter) start(ctx context.Context, name, uid string) worker {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.follow(ctx, name, uid)
	}()
	return worker{uid: uid, stop: func() { cancel(); <-done }}
}

// follow runs the queries of one shift and writes its report, until ctx or the shift ends.
func (r *Reporter) follow(ctx context.Context, name, uid string) {
	// Rounds count from the clock, so that a restarted agent doesn't repeat a number.
	round := uint64(time.Now().UnixNano())
	var results []*modelpb.QueryResult
	var due time.Time
	for {
		all, _ := r.Running.All()
		shift, runs := all[name]
		if !runs || shift.GetUid() != uid {
			return
		}
		if now := time.Now(); !now.Before(due) {
			due = now.Add(max(cmp.Or(time.Duration(shift.GetQueryIntervalMs())*time.Millisecond, defaultInterval), minInterval))
			if results = r.Query(ctx, head(shift.GetQueries())); len(results) > 0 {
				round++
			}
		}
		if ctx.Err() != nil {
			return // the errors of cancelled queries say nothing about the center
		}
		r.write(name, r.compose(shift, round, results))
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(time.Until(due), refreshEvery)):
		}
	}
}

// compose returns a report within the limits of the record, or nil if there is nothing to report.
func (r *Reporter) compose(shift *modelpb.Shift, round uint64, results []*modelpb.QueryResult) *modelpb.ShiftReport {
	report := &modelpb.ShiftReport{Shift: shift.GetName(), Uid: shift.GetUid(), Round: round}
	for _, result := range results {
		report.Results = append(report.Results, &modelpb.QueryResult{Check: result.GetCheck(), Value: result.GetValue(), Error: line(result.GetError())})
	}
	if r.Limits != nil {
		for _, limit := range head(r.Limits(shift)) {
			report.Limits = append(report.Limits, &modelpb.ScalingLimit{Service: limit.GetService(), Message: line(limit.GetMessage())})
		}
	}
	if len(report.Results)+len(report.Limits) == 0 {
		return nil
	}
	return report
}

func (r *Reporter) write(name string, report *modelpb.ShiftReport) {
	if err := r.Report(name, report); err != nil && !errors.Is(err, feed.ErrNotWriter) {
		r.Log.Error("can't write the report about a shift", "shift", name, "error", err)
	}
}

// head returns as many items as a report may have.
func head[T any](items []T) []T { return items[:min(len(items), model.MaxShiftReportItems)] }

// line shortens a text for a report, and replaces control characters: a part of it may come from Prometheus, and terminals show it.
func line(text string) string {
	text = strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, text)
	return strings.ToValidUTF8(text[:min(len(text), model.MaxShiftReportText)], "")
}
