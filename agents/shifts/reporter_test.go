package shifts

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// rig runs a Reporter on a simulated clock, and stores its reports.
type rig struct {
	*testing.T
	running *Running
	reports sync.Map
}

func withReporter(t *testing.T, reporter Reporter, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, running: NewRunning(quiet)}
		reporter.Running, reporter.Log = r.running, quiet
		reporter.Report = func(shift string, report *modelpb.ShiftReport) error {
			if report != nil {
				value, err := model.Encode(report)
				if err == nil {
					err = model.Check(model.KindShiftReport, shift, value)
				}
				if err != nil {
					t.Errorf("servers would refuse the report: %v", err)
				}
			}
			r.reports.Store(shift, report)
			return nil
		}
		go func() { _ = reporter.Run(t.Context()) }()
		test(r)
	})
}

// set makes these shifts the running ones.
func (r *rig) set(shifts ...*modelpb.Shift) {
	batch := feed.Batch{Reset: true, To: feed.Position{Incarnation: 1}}
	for _, shift := range shifts {
		batch.Records = append(batch.Records, record(r.T, shift))
	}
	r.running.Apply(batch)
}

// after returns the report about a shift after some time.
func (r *rig) after(d time.Duration, shift string) *modelpb.ShiftReport {
	time.Sleep(d)
	synctest.Wait()
	stored, _ := r.reports.Load(shift)
	report, _ := stored.(*modelpb.ShiftReport)
	return report
}

func checked(name, uid, query string) *modelpb.Shift {
	return &modelpb.Shift{Name: name, Uid: uid, QueryIntervalMs: 5000, Queries: []*modelpb.ShiftQuery{{Check: 2, Query: query}}}
}

// echo answers each query with its text as the error. It never answers the query "hang".
func echo(ctx context.Context, queries []*modelpb.ShiftQuery) (results []*modelpb.QueryResult) {
	for _, q := range queries {
		if q.GetQuery() == "hang" {
			<-ctx.Done()
		}
		results = append(results, &modelpb.QueryResult{Check: q.GetCheck(), Error: q.GetQuery()})
	}
	return results
}

func TestARoundIsReportedInEachIntervalUntilTheShiftEnds(t *testing.T) {
	withReporter(t, Reporter{Query: echo}, func(r *rig) {
		r.set(checked("sale", "1", "up"), checked("slow", "2", "hang"))
		first := r.after(0, "sale")
		if first.GetUid() != "1" || len(first.GetResults()) != 1 || first.GetResults()[0].GetCheck() != 2 {
			r.Fatalf("the first report is %v", first)
		}
		r.set(checked("sale", "1", "up")) // a step of the ramp writes the record again
		if got := r.after(4*time.Second, "sale").GetRound() - first.GetRound(); got != 0 {
			r.Errorf("%d more rounds within the interval, want 0", got)
		}
		if got := r.after(11*time.Second, "sale").GetRound() - first.GetRound(); got != 3 {
			r.Errorf("%d more rounds after three intervals, want 3", got)
		}
		r.set()
		if sale, slow := r.after(0, "sale"), r.after(0, "slow"); sale != nil || slow != nil {
			r.Errorf("after the end, the reports are %v and %v", sale, slow)
		}
	})
}

func TestANewShiftWithTheSameNameDoesNotGetTheOldResults(t *testing.T) {
	withReporter(t, Reporter{Query: echo}, func(r *rig) {
		r.set(checked("sale", "1", "up"))
		r.after(0, "sale")
		r.set(checked("sale", "2", "hang"))
		if got := r.after(time.Second, "sale"); got != nil {
			r.Errorf("got %v, want no report", got)
		}
	})
}

func TestLimitsAreReportedWithoutQueriesWhileTheyLast(t *testing.T) {
	var limited atomic.Bool
	limits := func(*modelpb.Shift) (all []*modelpb.ScalingLimit) {
		for i := 0; limited.Load() && i < 2*model.MaxShiftReportItems; i++ {
			all = append(all, &modelpb.ScalingLimit{Service: "catalog", Message: "\x1b[2J" + strings.Repeat("界", model.MaxShiftReportText)})
		}
		return all
	}
	withReporter(t, Reporter{Query: echo, Limits: limits}, func(r *rig) {
		limited.Store(true)
		r.set(&modelpb.Shift{Name: "sale"})
		if got := r.after(0, "sale").GetLimits(); len(got) != model.MaxShiftReportItems || !strings.HasPrefix(got[0].GetMessage(), " [2J界") {
			r.Errorf("got %d limits, want %d without control characters", len(got), model.MaxShiftReportItems)
		}
		limited.Store(false)
		if got := r.after(refreshEvery, "sale"); got != nil {
			r.Errorf("got %v, want no report", got)
		}
	})
}
