package orders

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

// findingsRig runs findings against a keeper whose answer the test edits. It needs a bubble of synctest.
type findingsRig struct {
	*findings
	mu      sync.Mutex
	answer  link.Findings
	err     error
	records []*modelpb.StoreFindings
}

func newFindingsRig(t *testing.T) *findingsRig {
	r := &findingsRig{}
	r.answer.Checks = []fence.Check{{Name: fence.CheckSessions, Light: fence.Green}}
	r.findings = &findings{
		store: "db", member: "hz-a", log: quiet, wake: make(chan struct{}, 1),
		fetch: func(context.Context) (link.Findings, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.answer.LagBytes++
			r.answer.Checks[0].Finding = fmt.Sprint(r.answer.LagBytes, " sessions")
			return r.answer, r.err
		},
		report: func(_ string, f *modelpb.StoreFindings) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.records = append(r.records, f)
			return nil
		},
	}
	go r.run(t.Context())
	return r
}

// after edits the keeper's answer, and returns the records that are written in the following time.
func (r *findingsRig) after(edit func(), wait time.Duration) []*modelpb.StoreFindings {
	synctest.Wait()
	r.mu.Lock()
	edit()
	r.records = nil
	r.mu.Unlock()
	time.Sleep(wait)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.records
}

func TestAnIdleMemberWritesItsFindingsSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records := newFindingsRig(t).after(func() {}, 10*model.StoreFindingsRefresh)
		if n := len(records); n < 10 || n > 13 {
			t.Fatalf("got %d records, want 10 to 13", n)
		}
		for i, record := range records[1:] {
			if gap := record.ReportedUnixMs - records[i].ReportedUnixMs; gap > model.StoreFindingsRefresh.Milliseconds() {
				t.Errorf("got a gap of %d ms, want at most %s", gap, model.StoreFindingsRefresh)
			}
		}
	})
}

func TestNewsAreWrittenAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFindingsRig(t)
		for _, c := range []struct {
			want string
			edit func()
		}{
			{"120 of 800 MB", func() { r.answer.Doing = "Follow: copy, 120 of 800 MB" }},
			{"STORE_LIGHT_RED", func() { r.answer.Checks[0].Light = fence.Red }},
			{"5000", func() { r.answer.Lag = 5 * time.Second }},
			{"-2900", func() { r.answer.ClockAhead, r.answer.RoundTrip = -3*time.Second, 200*time.Millisecond }},
			{"evacuate", func() { r.answer.Moves = []fence.Move{{Switchover: "evacuate"}} }},
			{"connection refused", func() { r.err = errors.New("connection refused") }},
		} {
			records := r.after(func() { c.edit(); r.refresh() }, findingsPause)
			if len(records) != 1 || !strings.Contains(records[0].String(), c.want) {
				t.Fatalf("got %v, want one record with %q", records, c.want)
			}
			if r.err != nil && len(records[0].Moves) != 1 {
				t.Errorf("got %v, want the last findings beside the error", records[0])
			}
		}
	})
}

func TestOversizedFindingsBecomeAValidRecordThatKeepsTheWorst(t *testing.T) {
	long := "\x1b[2J\xff" + strings.Repeat("é", model.MaxStoreText)
	f := link.Findings{Doing: long, ClockAhead: math.MinInt64}
	f.Version, f.Lineage, f.Instance, f.Lag = long, long, long, -1
	for range 100 {
		f.Checks = append(f.Checks, fence.Check{Light: fence.Green, Finding: long, Remedy: long})
		f.Moves = append(f.Moves, fence.Move{
			Switchover: long, UID: long, Parts: append(make([]fence.Part, 100), fence.Part{Name: long, Took: math.MaxInt64}),
			Pause: &fence.Pause{}, Loss: &fence.Loss{Uncounted: long, Saved: long},
		})
	}
	f.Checks = append(f.Checks, fence.Check{Name: "disk", Light: "Purple"})
	record := findingsRecord(f)
	record.Store, record.Member = "db", "hz-a"
	value, err := model.Encode(record)
	check(t, err, model.Check(model.KindStoreFindings, "db", value))
	if got := record.Checks[0]; got.Name != "disk" || got.Light != modelpb.StoreLight_STORE_LIGHT_RED {
		t.Errorf("got the first check %.80v, want disk in red", got)
	}
	if strings.Contains(record.Doing, "\x1b") || record.Moves[0].OpenedUnixUs != 0 {
		t.Errorf("got %.20q and the time %d, want no control character and no time", record.Doing, record.Moves[0].OpenedUnixUs)
	}
}

func TestSettingsFitTheRecordAndStillDiffer(t *testing.T) {
	long := strings.Repeat("x", model.MaxStoreText)
	var found link.Findings
	found.Settings = map[string]string{"a": long + "1", "b": long + "2", "c": "on"}
	for i := range model.MaxStoreSettings {
		found.Settings[strings.Repeat("z", i+1)] = ""
	}
	record := findingsRecord(found)
	record.Store, record.Member = "db", "a"
	value, err := model.Encode(record)
	if err == nil {
		record, err = model.DecodeStoreFindings("db", value)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := record.GetSettings(); got[0].GetValue() == got[1].GetValue() || got[2].GetName() != "c" || got[2].GetValue() != "on" {
		t.Errorf("got %v", got[:3])
	}
}
