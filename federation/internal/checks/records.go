package checks

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

// Record returns a record that makes agents run the queries of some checks at an interval. Unless the name is that of a
// TrafficShift, it must contain a slash.
func Record(name, uid string, checks []v1alpha1.ShiftCheck, every time.Duration) *modelpb.Shift {
	record := &modelpb.Shift{Name: name, Uid: uid, QueryIntervalMs: uint32(every.Milliseconds())}
	for i, check := range checks {
		if check.Query != "" {
			record.Queries = append(record.Queries, &modelpb.ShiftQuery{Check: uint32(i), Query: check.Query})
		}
	}

	return record
}

// Order returns the encoded Record, or nothing if no check has a query.
func Order(name, uid string, checks []v1alpha1.ShiftCheck, every time.Duration) []feed.Change {
	record := Record(name, uid, checks, every)
	if len(record.GetQueries()) == 0 {
		return nil
	}

	return []feed.Change{Encode(record)}
}

// Encode returns the change that puts a record into the intent.
func Encode(record *modelpb.Shift) feed.Change {
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: Shift %q cannot be encoded: %v", record.GetName(), err))
	}

	return feed.Change{Kind: model.KindShift, Key: record.GetName(), Value: value}
}

// Report returns the report of a cluster's agent about a record, or nil.
func Report(feeds *feed.Set, cluster, name, uid string) *modelpb.ShiftReport {
	log, ok := feeds.Get(model.ReportsFeed(cluster))
	if !ok {
		return nil
	}
	record, ok := log.Get(model.KindShiftReport, name)
	if !ok {
		return nil
	}
	report, err := model.DecodeShiftReport(name, record.Value)
	if err != nil || report.GetUid() != uid { // the feed has refused invalid records already
		return nil
	}
	return report
}

// Results returns the query results in a cluster's report, which may be nil.
func Results(cluster *v1alpha1.Cluster, report *modelpb.ShiftReport) []shift.Result {
	var all []shift.Result
	for _, result := range report.GetResults() {
		all = append(all, shift.Result{
			Cluster: cluster.Name,
			Center:  cluster.Spec.Center,
			Check:   int(result.GetCheck()),
			Round:   report.GetRound(),
			Value:   result.GetValue(),
			Error:   result.GetError(),
		})
	}

	return all
}
