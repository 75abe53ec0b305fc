package console

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/presentation/interpret"
)

const (
	// chartWidth and chartHeight are the size of a chart in its own units. CSS stretches it.
	chartWidth, chartHeight = 900, 300
	// chartCenters limits the centers that get a chart.
	chartCenters = 6
	// chartGap is the distance from which two samples are not joined. Servers take one every 5 s.
	chartGap = 9 * time.Second
	// A chart covers chartSpan. While the history is shorter, it grows in steps of chartStep.
	chartSpan, chartStep = 15 * time.Minute, 3 * time.Minute
)

// loadChart is the load and the safe load of one center, or of all together if center is empty.
type loadChart struct {
	center   string
	from, to time.Time
	top      float64
	// runs has the known samples. Between two runs, the load is unknown.
	runs [][]loadPoint
}

type loadPoint struct {
	at         time.Time
	load, safe float64
}

// saleHistory draws the sum of a service's centers, and some of them alone, because the sum hides an overloaded one.
func saleHistory(v *view, s answers.ShiftService) templ.Component {
	found, err := read(v, "history "+s.Name, func(ctx context.Context, c *client.Client) (*answers.EstateLoad, error) { return c.Load(ctx, s.Name) })
	if err != nil {
		return failure(v, err)
	}
	charts := []loadChart{newLoadChart(found.History[s.Name], "", v.Now)}
	for _, c := range firstOf(sortedByTone(s.Centers, saleCenterTone), chartCenters) {
		charts = append(charts, newLoadChart(found.History[s.Name], c.Name, v.Now))
	}
	slices.SortFunc(charts, func(a, b loadChart) int { return strings.Compare(a.center, b.center) })
	return saleCharts(v, s, charts)
}

func newLoadChart(samples []answers.LoadSample, center string, now time.Time) loadChart {
	c, span := loadChart{center: center, to: now, top: 10}, chartStep
	if n := len(samples); n > 0 {
		if now.Sub(samples[n-1].Time) < 2*chartGap { // the next sample is on its way, or the server's clock is ahead
			c.to = samples[n-1].Time
		}
		span = min(chartSpan, max(0, c.to.Sub(samples[0].Time)).Truncate(chartStep)+chartStep)
	}
	c.from = c.to.Add(-span)
	var last time.Time
	for _, sample := range samples {
		if !sample.Known || sample.Time.Before(c.from) || sample.Time.After(c.to) {
			last = time.Time{}
			continue
		}
		p := loadPoint{at: sample.Time}
		for _, l := range sample.Centers {
			if center == "" || l.Center == center {
				p.load, p.safe = p.load+l.Calls, p.safe+l.Safe
			}
		}
		if p.at.Sub(last).Abs() >= chartGap {
			c.runs = append(c.runs, nil)
		}
		c.runs[len(c.runs)-1] = append(c.runs[len(c.runs)-1], p)
		last, c.top = p.at, max(c.top, p.load, p.safe)
	}
	unit := 2 * math.Pow(10, math.Floor(math.Log10(c.top/4))) // so that half of the top is a round number too
	c.top = math.Ceil(1.05*c.top/unit) * unit
	return c
}

func (c loadChart) x(at time.Time) int { return int(chartWidth * at.Sub(c.from) / c.to.Sub(c.from)) }

func (c loadChart) y(rate float64) int { return int(math.Round(chartHeight * (1 - rate/c.top))) }

// chartPaths has the data of SVG paths. over marks the samples above the safe load.
type chartPaths struct{ gaps, area, load, safe, over string }

func (c loadChart) paths() (d chartPaths) {
	end := 0
	gapUntil := func(x int) {
		if x > end {
			d.gaps += fmt.Sprintf("M%d 0H%dV%dH%[1]dZ", end, x, chartHeight)
		}
	}
	for _, run := range c.runs {
		var load, safe, over strings.Builder
		for _, p := range run {
			fmt.Fprintf(&load, " %d,%d", c.x(p.at), c.y(p.load))
			fmt.Fprintf(&safe, " %d,%d", c.x(p.at), c.y(p.safe))
			if interpret.Exceeds(p.load, p.safe) {
				fmt.Fprintf(&over, "M%d %dV%d", c.x(p.at), c.y(p.load), c.y(p.safe))
			}
		}
		gapUntil(c.x(run[0].at))
		end = c.x(run[len(run)-1].at)
		d.load += "M" + load.String() + "h0" // h0 makes a single sample a dot
		d.safe += "M" + safe.String() + "h0"
		d.area += fmt.Sprintf("M%sV%dH%dZ", &load, chartHeight, c.x(run[0].at))
		d.over += over.String()
	}
	gapUntil(chartWidth)
	return d
}

// minute returns the sample with the least room in the minute before end, or nil. whole is false if that minute has a gap.
func (c loadChart) minute(end time.Time) (worst *loadPoint, whole bool) {
	start := end.Add(-time.Minute)
	for _, run := range c.runs {
		whole = whole || run[0].at.Sub(start) < chartGap && !run[len(run)-1].at.Before(end)
		for i, p := range run {
			if p.at.After(start) && !p.at.After(end) && (worst == nil || p.safe-p.load < worst.safe-worst.load) {
				worst = &run[i]
			}
		}
	}
	return worst, whole
}

// saleSum returns the present load and safe load of one center, or of all together if center is empty.
func saleSum(s answers.ShiftService, center string) (sum answers.ShiftCenter) {
	for _, c := range s.Centers {
		if center == "" || c.Name == center {
			sum.Load, sum.Safe = sum.Load+c.Load, sum.Safe+c.Safe
		}
	}
	return sum
}
