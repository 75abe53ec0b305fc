package checks

import (
	"encoding/json"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

func TestShedCallsNeitherEndNorFail(t *testing.T) {
	got := Calls(load.Counts{Issued: 20, Succeeded: 10, Failed: 2, Shed: 5, Latency: load.Mean{Count: 11, Sum: 3}})

	if want := (shift.Calls{Issued: 20, Ended: 12, Failed: 2, Timed: 11, Seconds: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOnlyQueriesAreOrdered(t *testing.T) {
	checks := []v1alpha1.ShiftCheck{{}, {Query: "up"}}

	if got := Order("a/b", "1", checks[:1], time.Second); got != nil {
		t.Errorf("without a query: got %v, want no order", got)
	}
	if got := Record("a/b", "1", checks, time.Second).GetQueries(); len(got) != 1 || got[0].GetCheck() != 1 {
		t.Errorf("got %v, want the query of check 1", got)
	}
}

func TestEachClusterCheckAndQueryHasItsOwnHistory(t *testing.T) {
	var check v1alpha1.ShiftCheck
	if err := json.Unmarshal([]byte(`{"query": "up", "min": 1}`), &check); err != nil {
		t.Fatal(err)
	}

	var queries Queries
	now := time.Now()
	queries.Judge(check, shift.Result{Cluster: "a", Round: 1, Value: 1}, now, time.Second)

	for _, c := range []struct {
		cluster string
		check   int
		query   string
		want    shift.Answer
	}{
		{"a", 0, "up", shift.Good},
		{"b", 0, "up", shift.Unknown},
		{"a", 1, "up", shift.Unknown},
		{"a", 0, "min(up)", shift.Unknown},
	} {
		check.Query = c.query
		result := shift.Result{Cluster: c.cluster, Check: c.check, Round: 2, Value: 1}

		if got := queries.Judge(check, result, now, time.Second); got.Is != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
