package drill

import (
	"math"
	"time"

	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
	"pentad.dev/pentad/internal/presentation/timeline"
)

// chartOutage records that a region is out of contact from now until chartReturn.
func (d *Drill) chartOutage(region, how string) {
	o := timeline.Outage{From: record.Now().Sub(d.began), To: math.MaxInt64}
	for _, p := range d.site.Estate().Places() {
		if p.Region == region {
			o.Centers = append(o.Centers, p.Center)
		}
	}
	d.chart.Outages = append(d.chart.Outages, o)
	d.chart.Marks = append(d.chart.Marks, timeline.Mark{At: o.From, Text: region + " " + how})
}

// chartReturn ends the outages.
func (d *Drill) chartReturn() {
	for i, o := range d.chart.Outages {
		d.chart.Outages[i].To = min(o.To, record.Now().Sub(d.began))
	}
}

// beganAt returns the beginning of the drill by the wall clock, which the servers use.
func (d *Drill) beganAt() time.Time { return time.Now().Add(-record.Now().Sub(d.began)) }

// timeline completes the chart of the story about units with the first owners and the steps.
func (d *Drill) timeline(in report.Input) *timeline.Chart {
	c, seen := d.chart, map[string]bool{}
	c.End, c.Stores = in.Ended.Sub(d.began), nil // the stores follow their shards
	for _, m := range in.History.Units.Maps {
		if seen[m.Unitization] {
			continue
		}
		seen[m.Unitization] = true
		for _, r := range m.Ranges {
			c.Shards = append(c.Shards, timeline.Change{Name: m.Unitization, First: r.From, Last: r.To, Centers: recoveryreport.Centers(r.Cells)})
		}
	}
	steps := timeline.Row{Label: "drill"}
	for _, s := range in.Steps {
		bar := timeline.Bar{From: s.From.Sub(d.began), To: s.To.Sub(d.began), Kind: timeline.Done, Text: s.Name, Detail: s.What}
		for _, e := range in.History.Expectations {
			if e.Step == s.Name && !e.Met {
				bar.Kind = timeline.Failed
			}
		}
		steps.Bars = append(steps.Bars, bar)
	}
	c.Steps = []timeline.Row{steps}
	return &c
}
