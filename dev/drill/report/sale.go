package report

import (
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

// Sale contains the report's figures about a sale. Each series has one value for each second of the drill.
type Sale struct {
	Service string `json:"service"`
	// Rehearsal is the report of `pentad load-test run`.
	Rehearsal string `json:"rehearsal,omitempty"`
	// Plan is the output of `pentad shift explain` before the approval.
	Plan    string       `json:"plan"`
	Centers []SaleCenter `json:"centers"`
	// Importances has the results of the calls of importance 1 to 4.
	Importances [4]Importance `json:"importances"`
	// StalledMS is the time for which some client or workload did not run, because the machine was busy.
	StalledMS float64 `json:"stalledMS"`
}

// SaleCenter is the load of a center, in calls a second.
type SaleCenter struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	// Load counts the calls that arrived. Safe is the declared safe load of the registered instances that ran, and Capacity the highest
	// load that they could answer.
	Load     []int `json:"load"`
	Safe     []int `json:"safe"`
	Capacity []int `json:"capacity"`
}

// Importance counts the calls of one importance by their result.
type Importance struct {
	Answered []int `json:"answered"`
	// Dropped counts the calls that data planes dropped by plan, and Refused those that the limit of an instance refused.
	Dropped []int `json:"dropped"`
	Refused []int `json:"refused"`
	Failed  []int `json:"failed"`
}

// Totals returns the sums of the series: answered, dropped, refused and failed calls.
func (i Importance) Totals() (totals [4]int) {
	for column, series := range [][]int{i.Answered, i.Dropped, i.Refused, i.Failed} {
		for _, n := range series {
			totals[column] += n
		}
	}
	return totals
}

func (b builder) sale() *Sale {
	if b.History.Sale == nil {
		return nil
	}
	records := oracle.NewSale(b.History)
	out := &Sale{Service: records.Service, Rehearsal: b.Rehearsal, Plan: b.Plan, StalledMS: millis(records.Stalled(oracle.Period{From: b.Began, To: b.Ended}))}
	for _, c := range b.Centers {
		out.Centers = append(out.Centers, SaleCenter{Name: c.Name, Region: c.Region})
	}
	for from := b.Began; from.Add(time.Second) <= b.Ended; from = from.Add(time.Second) {
		second := oracle.Period{From: from, To: from.Add(time.Second)}
		arrivals, safe := records.Arrivals(second), records.SafeLoads(from.Add(time.Second/2), 0)
		for i := range out.Centers {
			c := &out.Centers[i]
			c.Load, c.Safe = append(c.Load, arrivals[c.Name]), append(c.Safe, safe[c.Name])
			c.Capacity = append(c.Capacity, safe[c.Name]/records.Safe*records.Capacity)
		}
		out.count(records.Calls(second))
	}
	return out
}

// count appends the results of one second.
func (s *Sale) count(calls []record.Request) {
	for i := range s.Importances {
		var answered, dropped, refused, failed int
		for _, r := range calls {
			switch {
			case r.Importance != i+1:
			case r.OK():
				answered++
			case r.Cause == record.CauseDropped:
				dropped++
			case r.Cause == record.CauseOverloaded:
				refused++
			default:
				failed++
			}
		}
		of := &s.Importances[i]
		of.Answered, of.Dropped = append(of.Answered, answered), append(of.Dropped, dropped)
		of.Refused, of.Failed = append(of.Refused, refused), append(of.Failed, failed)
	}
}

// text writes the results of all calls as a table.
func (s *Sale) text(b *strings.Builder) {
	if s == nil {
		return
	}
	fmt.Fprintf(b, "\n  %-26s %9s %16s %17s %7s\n", "calls of "+s.Service, "answered", "dropped by plan", "refused by limit", "failed")
	for i, importance := range s.Importances {
		n := importance.Totals()
		fmt.Fprintf(b, "  importance %-15d %9d %16d %17d %7d\n", i+1, n[0], n[1], n[2], n[3])
	}
	fmt.Fprintf(b, "  the machine stalled a client or a workload for %.1f s\n", s.StalledMS/1000)
}
