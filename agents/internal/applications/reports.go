package applications

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/semaphore"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/backoff"
)

const (
	// queryEvery is the pause between an application's rounds of queries. roundsAtOnce limits the rounds of all applications.
	queryEvery, roundsAtOnce = 5 * time.Second, 8
	// problemBytes limits the texts of an Outcome's problems together. One broken webhook can fail every object of every application.
	problemBytes = 8 << 10
)

// reports composes the records of the feed of reports. It stores nothing, so a new process reports only what it has seen itself.
type reports struct {
	cfg      Config
	querying sync.WaitGroup
	slots    *semaphore.Weighted

	mu      sync.Mutex
	applied map[string]application.Report
	// waiting has the UID and Unknown of the orders that can't come into force.
	waiting map[string]application.Report
	checks  map[string]*check
}

// check has the latest results of an order's queries.
type check struct {
	order   *application.Order
	stop    func()
	round   uint64
	results []application.Result
}

func newReports(cfg Config) *reports {
	return &reports{cfg: cfg, slots: semaphore.NewWeighted(roundsAtOnce), applied: map[string]application.Report{}, checks: map[string]*check{}}
}

// Report publishes the Applier's report. Nil deletes it.
func (r *reports) Report(key string, report *application.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.applied, key)
	if report != nil {
		r.applied[key] = shortened(*report)
	}
	r.write(key)
}

func (r *reports) setWaiting(wanted *intent, reasons map[string]error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.waiting
	r.waiting = map[string]application.Report{}
	for key, err := range reasons {
		if order := wanted.order(key); order != nil {
			r.waiting[key] = application.Report{UID: order.UID, Unknown: line(err.Error())}
			r.write(key)
		}
	}
	for key := range before {
		r.write(key)
	}
}

// setQueries runs the queries of an order, which may be nil. It drops the results that were measured under another order.
func (r *reports) setQueries(ctx context.Context, key string, order *application.Order) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.checks[key]; c != nil {
		if c.order == order {
			return
		}
		c.stop()
		delete(r.checks, key)
		r.write(key)
	}
	if order != nil && len(order.Queries) > 0 {
		ctx, stop := context.WithCancel(ctx)
		c := &check{order: order, stop: stop, round: uint64(time.Now().UnixMicro())} // a restarted agent repeats no round
		r.checks[key] = c
		r.querying.Go(func() { r.query(ctx, key, c) })
	}
}

func (r *reports) query(ctx context.Context, key string, c *check) {
	var queries []*modelpb.ShiftQuery
	for _, i := range slices.Sorted(maps.Keys(c.order.Queries)) {
		queries = append(queries, &modelpb.ShiftQuery{Query: c.order.Queries[i]})
	}
	for r.slots.Acquire(ctx, 1) == nil {
		var results []application.Result
		for i, result := range r.cfg.Query(ctx, queries) {
			results = append(results, application.Result{Query: queries[i].GetQuery(), Value: result.GetValue(), Error: line(result.GetError())})
		}
		r.slots.Release(1)
		if ctx.Err() != nil {
			return // the errors of cancelled queries say nothing about the release
		}
		r.mu.Lock()
		c.round, c.results = c.round+1, results
		r.write(key)
		r.mu.Unlock()
		backoff.Sleep(ctx, queryEvery)
	}
}

// write writes the record of a key. The caller holds the lock.
func (r *reports) write(key string) {
	report, exists := r.applied[key]
	if w, waits := r.waiting[key]; waits {
		if report.UID != w.UID {
			report = w
		}
		report.Unknown, exists = w.Unknown, true
	}
	if c := r.checks[key]; c != nil && len(c.results) > 0 && c.order.Hash() == report.Order {
		report.Round, report.Results = c.round, c.results
	}
	var value []byte
	if exists {
		value = encodeReport(key, report)
	}
	if err := r.cfg.Write(key, value); err != nil {
		r.cfg.Log.Error("can't write the report about an application", "application", key, "error", err)
	}
}

// encodeReport replaces a report that servers would reject by the reason, so that the one before doesn't stay in the feed.
func encodeReport(key string, report application.Report) []byte {
	value, err := json.Marshal(report)
	if err == nil {
		_, err = application.DecodeReport(key, value)
	}
	if len(value) > feed.MaxValue {
		err = feed.ErrTooLarge
	}
	if err != nil {
		value, _ = json.Marshal(application.Report{UID: report.UID, Order: report.Order, Unknown: line("the agent can't send its report: " + err.Error())})
	}
	return value
}

// shortened returns a copy of a report whose texts are within their limits.
func shortened(report application.Report) application.Report {
	report.Unknown = line(report.Unknown)
	for _, outcome := range []**application.Outcome{&report.Run, &report.Canary, &report.Next, &report.Pull} {
		if *outcome == nil {
			continue
		}
		short, size := **outcome, 0
		short.Problems, short.Workloads = nil, slices.Clone(short.Workloads)
		for i, w := range short.Workloads {
			short.Workloads[i].Unreserved = line(w.Unreserved)
		}
		for _, p := range (*outcome).Problems {
			p.Object, p.Message = line(p.Object), line(p.Message)
			if size += len(p.Object) + len(p.Message); size <= problemBytes && len(short.Problems) < application.MaxProblems {
				short.Problems = append(short.Problems, p)
			}
		}
		short.Findings = slices.Clone(short.Findings)
		for i := range short.Findings {
			f := &short.Findings[i]
			f.Object, f.Message = line(f.Object), line(f.Message)
		}
		*outcome = &short
	}
	return report
}

// line shortens a text, and replaces control characters: it may come from a webhook, and terminals show it.
func line(text string) string {
	text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
	return strings.ToValidUTF8(text[:min(len(text), application.MaxText)], "")
}
