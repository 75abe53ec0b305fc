package checks

import (
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/shift"
)

// Queries follows the results of each check's query in each cluster. The zero value has seen none. Only one goroutine
// at a time may use it.
type Queries struct {
	trials map[queryKey]*shift.QueryTrial
}

type queryKey struct {
	cluster string
	check   int
	text    string
}

// Judge adds a cluster's latest result, and returns the verdict for that cluster. The first result doesn't count,
// because its age is unknown. A change of check.Query starts a new history. every is the longest time between two rounds.
func (q *Queries) Judge(check v1alpha1.ShiftCheck, result shift.Result, now time.Time, every time.Duration) shift.Verdict {
	if q.trials == nil {
		q.trials = map[queryKey]*shift.QueryTrial{}
	}

	key := queryKey{cluster: result.Cluster, check: result.Check, text: check.Query}
	if q.trials[key] == nil {
		q.trials[key] = &shift.QueryTrial{}
	}

	return q.trials[key].Judge(check, result, now, every)
}
