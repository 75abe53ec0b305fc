// Package timeline draws which center owned which shards, when they took no writes, and the steps that ran meanwhile.
//
// The SVG has no styles, scripts, ids or links, so a page with a strict Content Security Policy can contain any number of charts. The page
// must include [CSS]. The caller provides all words.
package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Chart is a timeline from 0 to End. All its times count from that 0.
type Chart struct {
	End time.Duration
	// Margin extends the axis beyond End, to show owners that opened at the last moment. It extends no pause.
	Margin time.Duration
	// Shards and Stores may be in any order. Of two changes at the same time, the later element counts.
	Shards, Stores []Change
	Outages        []Outage
	Steps          []Row
	Marks          []Mark
}

// Change gives the owner of a range of shards, or of a store, until the next change.
type Change struct {
	At time.Duration
	// Name is the Unitization or the store. First and Last are the range, or 0 for a store.
	Name        string
	First, Last int
	Centers     []string
	// Closed says that the owner takes no writes.
	Closed bool
}

// Outage is a time in which centers were out of contact.
type Outage struct {
	From, To time.Duration
	Centers  []string
}

// Row is a line of bars, in the order of time.
type Row struct {
	Label string
	Bars  []Bar
}

// Bar is a period. Text is shown if there is room, and Detail in the tooltip.
type Bar struct {
	From, To     time.Duration
	Kind         Kind
	Text, Detail string
}

// Kind decides the colour of a bar. Its CSS class is "tl-" and the kind.
type Kind string

// The kinds of steps.
const (
	Done    Kind = "done"
	Running Kind = "running"
	Failed  Kind = "failed"
	Skipped Kind = "skipped"
)

const (
	owned  Kind = "owned"
	closed Kind = "closed"
	silent Kind = "silent"
)

// Mark is a moment, drawn as a line across all rows.
type Mark struct {
	At   time.Duration
	Text string
}

// Words are the texts that don't come from the data.
type Words struct {
	// Title is for screen readers. Shards, Stores and Steps are headings. Closed and Silent are in the legend.
	Title, Shards, Stores, Steps, Closed, Silent string
}

// rows returns a row for each range that no change divides.
func (c Chart) rows(changes []Change) (rows []Row) {
	byName := map[string][]Change{}
	for _, change := range slices.SortedStableFunc(slices.Values(changes), func(a, b Change) int { return cmp.Compare(a.At, b.At) }) {
		byName[change.Name] = append(byName[change.Name], change)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		var cuts []int
		for _, change := range byName[name] {
			cuts = append(cuts, change.First, change.Last+1)
		}
		slices.Sort(cuts)
		cuts = slices.Compact(cuts)
		for i, next := range cuts[1:] {
			first, label := cuts[i], name
			if next > first+1 {
				label = fmt.Sprintf("%s %d–%d", name, first, next-1)
			} else if cuts[len(cuts)-1] > 1 {
				label = fmt.Sprintf("%s %d", name, first)
			}
			own := slices.DeleteFunc(slices.Clone(byName[name]), func(o Change) bool { return first < o.First || first > o.Last })
			rows = append(rows, Row{label, c.bars(own)})
		}
	}
	return rows
}

// bars returns the bars for the ordered changes of one row.
func (c Chart) bars(changes []Change) (bars []Bar) {
	times := []time.Duration{c.End, c.End + c.Margin}
	for _, change := range changes {
		times = append(times, change.At)
	}
	for _, o := range c.Outages {
		times = append(times, o.From, o.To)
	}
	slices.Sort(times)
	for i, to := range times[1:] {
		from := max(times[i], 0)
		for len(changes) > 1 && changes[1].At <= from {
			changes = changes[1:]
		}
		if from >= to || to > c.End+c.Margin || len(changes) == 0 || changes[0].At > from {
			continue
		}
		bar := Bar{From: from, To: to, Kind: owned, Text: strings.Join(changes[0].Centers, ", ")}
		if changes[0].Closed {
			bar.Kind, bar.Text = closed, ""
		} else if !slices.ContainsFunc(changes[0].Centers, func(center string) bool { return c.inContact(center, min(from, c.End-1)) }) {
			bar.Kind = silent
		}
		if from >= c.End && bar.pause() {
			break
		}
		if n := len(bars) - 1; n >= 0 && bars[n].Kind == bar.Kind && bars[n].Text == bar.Text {
			bars[n].To = to
		} else {
			bars = append(bars, bar)
		}
	}
	return bars
}

func (c Chart) inContact(center string, at time.Duration) bool {
	return !slices.ContainsFunc(c.Outages, func(o Outage) bool { return o.From <= at && at < o.To && slices.Contains(o.Centers, center) })
}

// mostRows is the number of rows in a section above which similar rows share a line.
const mostRows = 12

// fold returns the lines of a section. The first row of a line is drawn. It has the longest pauses, so folding never makes one look shorter.
func (c Chart) fold(rows []Row) (lines [][]Row) {
	similar := func(a, b Bar) bool {
		return a.Kind == b.Kind && a.Text == b.Text && max((a.From-b.From).Abs(), (a.To-b.To).Abs()) <= c.End/20
	}
	for _, row := range rows {
		i := slices.IndexFunc(lines, func(line []Row) bool { return slices.EqualFunc(line[0].Bars, row.Bars, similar) })
		if i < 0 || len(rows) <= mostRows {
			lines = append(lines, []Row{row})
		} else {
			lines[i] = append(lines[i], row)
		}
	}
	for _, line := range lines {
		slices.SortStableFunc(line, func(a, b Row) int { return cmp.Compare(b.busy(), a.busy()) })
	}
	return lines
}

// busy returns the time that a row spends in pauses or steps.
func (r Row) busy() (sum time.Duration) {
	for _, b := range r.Bars {
		if b.Kind != owned {
			sum += b.To - b.From
		}
	}
	return sum
}

// Format writes a duration briefly. Only 0 is written as "0 s".
func Format(d time.Duration) string {
	two := func(large, small time.Duration, largeUnit, smallUnit string) string {
		d = d.Round(small)
		return strings.TrimSuffix(fmt.Sprintf("%d %s %d %s", d/large, largeUnit, d%large/small, smallUnit), " 0 "+smallUnit)
	}
	switch {
	case d >= time.Hour:
		return two(time.Hour, time.Minute, "h", "min")
	case d >= 3*time.Minute:
		return two(time.Minute, time.Second, "min", "s")
	case d > 0 && d < time.Second:
		return fmt.Sprintf("%d ms", max(1, d.Milliseconds()))
	}
	return fmt.Sprintf("%.3g s", d.Seconds())
}
