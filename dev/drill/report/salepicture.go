package report

import (
	"fmt"
	"html"
	"html/template"
	"io"
	"slices"
	"strings"
)

// The measures of a sale's picture, in SVG units.
const (
	saleLeft = 96.0
	// saleHead has room for the names of the steps, and for labelRows rows of events.
	saleHead    = 84.0
	labelRows   = 4
	letterWidth = 6.3
	// callHeight is the height of one call a second in the rows of centers. All rows have the same scale.
	callHeight       = 0.26
	importanceHeight = 36.0
	saleGap          = 10.0
	saleFoot         = 50.0
)

// saleStyle makes the picture a file of its own, for light and dark pages.
const saleStyle = `<style>
svg.sale{--bg:#fff;--text:#1c2430;--soft:#5b6675;--band:#eef1f5;--load:#79abe0;--ok:#c5d3cb;--dropped:#8a5cc2;--refused:#e09a12;--failed:#d13434;
font:11px system-ui,sans-serif}
@media (prefers-color-scheme:dark){svg.sale{--bg:#14181d;--text:#e3e8ee;--soft:#9aa6b4;--band:#1f262e;--load:#3f78b5;--ok:#3d4d45;--dropped:#b48be6;
--refused:#eab94a;--failed:#ff6b6b}}
.sale .paper{fill:var(--bg)}.sale .shade{fill:var(--band)}.sale text{fill:var(--soft)}.sale .strong{fill:var(--text);font-weight:600}
.sale .event{fill:var(--text)}.sale .load{fill:var(--load)}.sale .ok{fill:var(--ok)}.sale .dropped{fill:var(--dropped)}
.sale .refused{fill:var(--refused)}.sale .failed{fill:var(--failed)}.sale .line{fill:none;stroke:var(--text);stroke-width:1.2}
.sale .most{stroke-width:.8;stroke-dasharray:3 2}.sale .thin{fill:none;stroke:var(--soft);stroke-width:.6}.sale .dots{stroke-dasharray:1 3}
</style>`

// SaleSVG writes the picture of a sale: load and capacity of each center, and the results of the calls by importance. The report must
// have Figures.Sale.
func (r Report) SaleSVG(w io.Writer) error {
	_, err := io.WriteString(w, string(salePicture(r))+"\n")
	return err
}

func salePicture(r Report) template.HTML {
	p := salePainter{scale: (pictureWidth - saleLeft - rightMargin) / max(r.Seconds, 1), y: saleHead}
	for _, c := range r.Figures.Sale.Centers {
		p.center(c)
	}
	p.y += saleGap
	for i, importance := range r.Figures.Sale.Importances {
		p.importance(i+1, importance)
	}
	p.events(r.Marks)
	p.foot(r.Seconds)
	rows := p.b.String()

	p.b.Reset()
	fmt.Fprintf(&p.b, `<svg xmlns="http://www.w3.org/2000/svg" class="sale" viewBox="0 0 %g %.0f" role="img" `+
		`aria-label="Load and capacity of each center, and the results of calls by importance, over time">%s`+
		`<rect class="paper" width="100%%" height="100%%"/>`, pictureWidth, p.y+saleFoot, saleStyle)
	p.steps(r.Steps)
	return template.HTML(p.b.String() + rows + "</svg>") //nolint:gosec // every text in it went through html.EscapeString
}

type salePainter struct {
	b     strings.Builder
	scale float64
	// y is the bottom of the last row.
	y float64
}

func (p *salePainter) x(seconds float64) float64 { return saleLeft + seconds*p.scale }

func (p *salePainter) text(class string, x, y float64, text string) {
	fmt.Fprintf(&p.b, `<text class="%s" x="%.0f" y="%.0f">%s</text>`+"\n", class, x, y, html.EscapeString(text))
}

// stairs draws a series above the bottom of the last row, as one path. unit is the height of the value 1.
func (p *salePainter) stairs(class string, values []float64, unit float64) {
	if !slices.ContainsFunc(values, func(v float64) bool { return v > 0 }) {
		return
	}
	fmt.Fprintf(&p.b, `<path class="%s" d="M%g %.1f`, class, saleLeft, p.y)
	for i, v := range values {
		if i == 0 || v != values[i-1] {
			fmt.Fprintf(&p.b, "H%.1fV%.1f", p.x(float64(i)), p.y-v*unit)
		}
	}
	fmt.Fprintf(&p.b, `H%.1fV%.1f"/>`+"\n", p.x(float64(len(values))), p.y)
}

// sums adds series, second by second.
func sums(series ...[]int) []float64 {
	out := make([]float64, len(series[0]))
	for _, one := range series {
		for i, n := range one {
			out[i] += float64(n)
		}
	}
	return out
}

func (p *salePainter) center(c SaleCenter) {
	highest := slices.Max(slices.Concat(c.Load, c.Capacity, []int{100}))
	p.y += saleGap + float64(highest)*callHeight
	p.text("strong", 6, p.y-14, c.Name)
	p.text("", 6, p.y-2, c.Region)
	fmt.Fprintf(&p.b, `<path class="thin" d="M%g %.1fh4v%gH%g"/>`, saleLeft-4, p.y-100*callHeight, 100*callHeight, pictureWidth-rightMargin)
	p.text("", saleLeft-35, p.y-100*callHeight+4, "100/s")
	p.stairs("load", sums(c.Load), callHeight)
	p.stairs("line", sums(c.Safe), callHeight)
	p.stairs("line most", sums(c.Capacity), callHeight)
}

// importance draws the results of one importance as shares of its calls. The layers cover each other, the highest first. A share is at
// least two units high, so that a single failure is visible.
func (p *salePainter) importance(number int, of Importance) {
	p.y += saleGap/2 + importanceHeight
	p.text("strong", 6, p.y-importanceHeight/2+4, fmt.Sprint("importance ", number))
	layers := [][]int{of.Failed, of.Refused, of.Dropped, of.Answered}
	all := sums(layers...)
	for i, class := range slices.Backward([]string{"failed", "refused", "dropped", "ok"}) {
		shares := sums(layers[:i+1]...)
		for second, n := range shares {
			if shares[second] = 0; layers[i][second] > 0 {
				shares[second] = max(n/all[second], 2/importanceHeight)
			}
		}
		p.stairs(class, shares, importanceHeight)
	}
}

func (p *salePainter) steps(steps []Step) {
	for i, s := range steps {
		x, width := p.x(s.From), (s.To-s.From)*p.scale
		if i%2 == 1 {
			fmt.Fprintf(&p.b, `<rect class="shade" x="%.1f" width="%.1f" height="%.0f"/>`, x, width, p.y)
		}
		name := fmt.Sprint(s.Number, " ", s.Name)
		if float64(len(name))*(letterWidth+0.4) > width {
			name = fmt.Sprint(s.Number)
		}
		if float64(len(name))*letterWidth < width {
			p.text("strong", x+2, 13, name)
		}
	}
}

// events draws a tick for each step of the shift, and a line with a label for each event of the story. A label takes the first row
// that has room.
func (p *salePainter) events(marks []Mark) {
	p.text("", 6, saleHead+2, "shift's steps")
	var taken [labelRows]float64
	for _, m := range marks {
		x := p.x(m.At)
		switch m.Kind {
		case MarkStep:
			fmt.Fprintf(&p.b, `<path class="event" d="M%.1f %gl-3 -6h6z"><title>%s</title></path>`+"\n", x, saleHead+2,
				html.EscapeString(fmt.Sprintf("%.1f s: %s", m.At, m.Text)))
		case MarkStory:
			width := letterWidth * float64(len(m.Text))
			left := x + 3
			if left+width > pictureWidth {
				left = x - 3 - width
			}
			row := slices.IndexFunc(taken[:], func(end float64) bool { return end < min(x, left) })
			if row < 0 {
				row = slices.Index(taken[:], slices.Min(taken[:]))
			}
			y := 31 + 13*float64(row)
			taken[row] = max(x, left+width)
			fmt.Fprintf(&p.b, `<path class="thin dots" d="M%.1f %gV%.0f"/><path class="line" d="M%.1[1]f %[2]gv10"/>`, x, y-9, p.y)
			p.text("event", left, y, m.Text)
		}
	}
}

func (p *salePainter) foot(seconds float64) {
	for t := 0.0; p.x(t) < p.x(seconds)-16; t += 20 {
		fmt.Fprintf(&p.b, `<path class="thin" d="M%.1f %.0fv5"/>`, p.x(t), p.y)
		p.text("", p.x(t)-8, p.y+17, fmt.Sprintf("%.0f s", t))
	}
	x, y := saleLeft, p.y+38
	for _, key := range []struct{ class, means string }{
		{"load", "calls that arrive"}, {"line", "safe load"}, {"line most", "capacity"},
		{"ok", "answered"}, {"dropped", "dropped by plan"}, {"refused", "refused by the instance's limit"}, {"failed", "failed"},
	} {
		shape := "m0 -5h16v10h-16z"
		if strings.HasPrefix(key.class, "line") {
			shape = "h16"
		}
		fmt.Fprintf(&p.b, `<path class="%s" d="M%.0f %.0f%s"/>`, key.class, x, y-4, shape)
		p.text("", x+21, y, key.means)
		x += 44 + letterWidth*float64(len(key.means))
	}
}
