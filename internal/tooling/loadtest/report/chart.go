package report

import (
	"cmp"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

const (
	plotWidth, plotHeight = 380.0, 100.0
	headHeight, rowHeight = 110, 180
	blue, red, green      = "#1f62b4", "#c62828", "#2e7d32"
)

// SVG returns a chart of latency and errors against load, with a row for each service.
func (r *Report) SVG() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="940" height="%[1]d" viewBox="0 0 940 %[1]d" role="img" font-family="sans-serif" font-size="12" fill="#222">`+
		`<title>Latency and errors against load</title><rect width="100%%" height="100%%" fill="#fff"/>`, headHeight+rowHeight*len(r.Chain))
	label(&b, 20, 28, `font-size="18" font-weight="bold"`, "Load test "+r.Name)
	label(&b, 20, 52, `font-size="14"`, fmt.Sprintf("Limit: %s. First bottleneck: %s.", r.limit(), cmp.Or(r.Bottleneck, string(Unknown))))
	label(&b, 20, 74, `fill="#555"`, "Green line: the highest good load. Dashed line: the bound of a good step. Hollow point: a step with an unknown result.")
	for i, s := range r.Chain {
		top, title, color := float64(headHeight+i*rowHeight), s.Name, blue
		if s.Name == r.Bottleneck {
			title, color = title+": the first bottleneck", red
		}
		label(&b, 20, top, `font-size="14" font-weight="bold" fill="`+color+`"`, title)
		plot{s.Name, "mean latency, ms", color, r.Bounds.MeanMillis, func(p Point) (float64, bool) { return p.MeanMillis, p.Timed }}.draw(&b, r, 65, top+26)
		plot{s.Name, "failed or shed, %", color, r.Bounds.ErrorPercent, func(p Point) (float64, bool) { return p.ErrorPercent, p.Ended > 0 }}.draw(&b, r, 530, top+26)
	}
	return b.String() + "</svg>\n"
}

// plot is one figure of one service.
type plot struct {
	service, title, color string
	bound                 float64
	value                 func(Point) (value float64, known bool)
}

func (p plot) draw(b *strings.Builder, r *Report, left, top float64) {
	maxLoad, maxValue := 1.0, p.bound
	for _, s := range r.Steps {
		value, _ := p.value(s.Services[p.service])
		maxLoad, maxValue = max(maxLoad, s.Load), max(maxValue, value)
	}
	maxLoad, maxValue = roundUp(maxLoad), roundUp(maxValue)
	x := func(load float64) float64 { return left + plotWidth*load/maxLoad }
	y := func(value float64) float64 { return top + plotHeight*(1-value/maxValue) }

	label(b, left, top-8, "", p.title)
	label(b, left+plotWidth, y(0)+31, `text-anchor="end" fill="#555"`, "marked requests/s")
	for part := 0.0; part <= 1; part += 0.25 {
		fmt.Fprintf(b, `<path d="M%g %.1fh%g" stroke="#e2e2e2"/>`, left, y(part*maxValue), plotWidth)
		label(b, left-6, y(part*maxValue)+4, `text-anchor="end" fill="#555"`, fmt.Sprintf("%.7g", part*maxValue))
		label(b, x(part*maxLoad), y(0)+16, `text-anchor="middle" fill="#555"`, fmt.Sprintf("%.7g", part*maxLoad))
	}
	fmt.Fprintf(b, `<path d="M%g %.1fh%g" stroke="#777" stroke-dasharray="4"/>`, left, y(p.bound), plotWidth)
	if r.Limit > 0 {
		fmt.Fprintf(b, `<path d="M%.1f %gv%g" stroke="%s"/>`, x(r.Limit), top, plotHeight, green)
	}
	var line, dots strings.Builder
	for _, s := range slices.SortedStableFunc(slices.Values(r.Steps), func(a, b Step) int { return cmp.Compare(a.Load, b.Load) }) {
		if value, known := p.value(s.Services[p.service]); known {
			fill := p.color
			if s.Result == Unclear {
				fill = "#fff"
			}
			fmt.Fprintf(&line, "%.1f,%.1f ", x(s.Load), y(value))
			fmt.Fprintf(&dots, `<circle cx="%.1f" cy="%.1f" r="2.5" fill="%s"/>`, x(s.Load), y(value), fill)
		}
	}
	if line.Len() == 0 {
		label(b, left+plotWidth/2, top+plotHeight*2/3, `text-anchor="middle"`, "not reported")
	}
	fmt.Fprintf(b, `<g stroke="%s" stroke-width="1.5"><polyline points="%s" fill="none"/>%s</g>`+"\n", p.color, &line, &dots)
}

// roundUp returns the end of an axis whose quarters are round numbers.
func roundUp(value float64) float64 {
	unit := 2 * math.Pow(10, math.Floor(math.Log10(value/2)))
	return unit * math.Ceil(value/unit)
}

func label(b *strings.Builder, x, y float64, attributes, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(text))
}
