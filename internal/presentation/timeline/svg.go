package timeline

import (
	"cmp"
	_ "embed"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"time"
)

// CSS is the style sheet for charts. It follows the color-scheme of the page.
//
//go:embed timeline.css
var CSS string

// The width of a chart and the ends of its axis, in SVG units, for pictures that share the axis.
const Width, Left, Right = 1180.0, 170.0, 1150.0

const (
	barHeight = 20.0
	leastBar  = 3.0 // so that a short pause stays visible
	letter    = 7.2 // a generous width of a Latin letter
	colours   = 8
)

// SVG returns the chart as an svg element for an HTML page. All texts in it are escaped.
func (c Chart) SVG(words Words) string {
	c.End = max(c.End, time.Millisecond)
	p := &painter{Chart: c, words: words}
	shards, stores := c.rows(c.Shards), c.rows(c.Stores)
	for _, row := range slices.Concat(shards, stores) {
		for _, b := range row.Bars {
			if b.Kind == owned {
				p.owners = append(p.owners, b.Text)
			}
		}
	}
	slices.Sort(p.owners)
	p.owners = slices.Compact(p.owners)
	p.marks()
	top := p.y
	p.section(words.Steps, c.Steps, 6)
	p.section(words.Shards, shards, 17)
	p.section(words.Stores, stores, 17)
	p.axis(top)
	bottom := p.y
	p.legend()
	var behind strings.Builder
	for _, r := range p.rules {
		fmt.Fprintf(&behind, `<path class="tl-%s" d="M%.1f %gV%g"/>`, r.class, r.x, r.top, bottom)
	}
	return fmt.Sprintf(`<svg class="tl" viewBox="0 0 %g %g" role="img" aria-label="%s">%s%s</svg>`, Width, p.y, escape(words.Title), &behind, &p.b)
}

// painter draws from the top down. y is the lower edge of what it has drawn.
type painter struct {
	Chart
	words  Words
	owners []string
	rules  []rule
	b      strings.Builder
	y      float64
}

// rule is a vertical line behind the rows.
type rule struct {
	class  string
	x, top float64
}

func (p *painter) x(at time.Duration) float64 {
	return Left + (Right-Left)*float64(min(max(at, 0), p.End+p.Margin))/float64(p.End+p.Margin)
}

func (p *painter) text(class string, x, y float64, text string) {
	fmt.Fprintf(&p.b, `<text class="tl-%s" x="%.1f" y="%g">%s</text>`, class, x, y, escape(text))
}

func (p *painter) rect(b Bar, x, width, height float64) {
	class := string(b.Kind)
	if b.Kind == owned {
		class = fmt.Sprint("center", slices.Index(p.owners, b.Text)%colours)
	}
	fmt.Fprintf(&p.b, `<rect class="tl-%s" x="%.1f" y="%g" width="%.1f" height="%g" rx="2"/>`, escape(class), x, p.y, width, height)
}

// marks puts each label into the first lane that has room.
func (p *painter) marks() {
	var ends []float64
	for _, m := range slices.SortedStableFunc(slices.Values(p.Marks), func(a, b Mark) int { return cmp.Compare(a.At, b.At) }) {
		text, x := clip(m.Text, 260), p.x(m.At)
		from, class, anchor := x, "note", x+4
		if x+extent(text) > Width {
			from, class, anchor = x-extent(text), "note tl-end", x-4
		}
		lane := slices.IndexFunc(ends, func(end float64) bool { return end < from })
		if lane < 0 {
			lane, ends = len(ends), append(ends, 0)
		}
		ends[lane] = from + extent(text) + 4
		p.text(class, anchor, float64(16*lane+14), text)
		p.rules = append(p.rules, rule{"mark", x, float64(16*lane + 4)})
	}
	p.y = float64(16*len(ends) + 4)
}

// section draws rows below a heading, with a gap above each.
func (p *painter) section(heading string, rows []Row, gap float64) {
	if len(rows) == 0 {
		return
	}
	p.text("heading", 0, p.y+18, heading)
	p.y += 26 - gap
	for _, line := range p.fold(rows) {
		var labels []string
		for _, row := range line {
			labels = append(labels, row.Label)
		}
		more := ""
		if len(line) > 1 {
			more = fmt.Sprintf(" +%d", len(line)-1)
		}
		p.y += gap
		fmt.Fprintf(&p.b, "\n<g><title>%s</title>", escape(strings.Join(labels, ", ")))
		p.text("label", 0, p.y+14, clip(labels[0], Left-4-extent(more))+more)
		p.b.WriteString(`</g>`)
		// Pauses come last, because a short one is drawn over its neighbour.
		for _, pauses := range []bool{false, true} {
			for _, b := range line[0].Bars {
				if b.pause() == pauses {
					p.bar(b, len(line[0].Bars) == 1 && !pauses && b.Kind != owned)
				}
			}
		}
		p.pauses(line[0].Bars)
		p.y += barHeight
	}
	p.y += 10
}

func (b Bar) pause() bool { return b.Kind == closed || b.Kind == silent }

// bar draws a bar. A step that is alone in its row also shows its duration, beside the bar if necessary.
func (p *painter) bar(b Bar, alone bool) {
	x, text, took := p.x(b.From), b.Text, Format(b.To-b.From)
	width := max(p.x(b.To)-x, leastBar)
	if b.Kind == closed {
		text = p.words.Closed
	} else if long := text + ": " + p.words.Silent; b.Kind == silent && extent(long) <= width {
		text = long
	}
	fmt.Fprintf(&p.b, `<g><title>%s</title>`, escape(strings.TrimSpace(text+" · "+took+"\n"+b.Detail)))
	p.rect(b, x, width, barHeight)
	if alone {
		text += " · " + took
	}
	switch fits := extent(text) <= width; {
	case fits && b.Kind == closed:
		p.text("inverse tl-middle", x+width/2, p.y+14, text)
	case fits:
		p.text("inside tl-middle", x+width/2, p.y+14, text)
	case alone && x+width+extent(text) < Width:
		p.text("note", x+width+5, p.y+14, text)
	case alone:
		p.text("note tl-end", x-5, p.y+14, text)
	case b.Kind != owned && !b.pause():
		p.text("note tl-middle", x+width/2, p.y-4, text)
	}
	p.b.WriteString(`</g>`)
}

// pauses writes the length of each pause above it. Adjacent bars without writes are one pause.
func (p *painter) pauses(bars []Bar) {
	var took time.Duration
	var free float64
	for i, b := range bars {
		if !b.pause() {
			took = 0
			continue
		}
		took += b.To - b.From
		text := Format(took)
		if i == len(bars)-1 {
			text = "≥ " + text
		} else if bars[i+1].pause() {
			continue
		}
		if x := p.x(b.To - took/2); x-extent(text)/2 > free {
			p.text("pause tl-middle", x, p.y-3, text)
			free = x + extent(text)/3 // this font is smaller
		}
	}
}

func (p *painter) axis(top float64) {
	step := (p.End / 10).Truncate(24*time.Hour) + 24*time.Hour
	for _, unit := range []time.Duration{time.Millisecond, 100 * time.Millisecond, time.Second, time.Minute, time.Hour} {
		for _, n := range []time.Duration{1, 2, 5, 10, 20} {
			if n*unit >= p.End/12 {
				step = min(step, n*unit)
			}
		}
	}
	for i := range p.End/step + 1 {
		p.rules = slices.Insert(p.rules, 0, rule{"grid", p.x(i * step), top + 14})
		p.text("note tl-middle", p.x(i*step), p.y+14, Format(i*step))
	}
}

func (p *painter) legend() {
	var keys []Bar
	for _, owner := range p.owners {
		keys = append(keys, Bar{Kind: owned, Text: owner})
	}
	keys = append(keys, Bar{Kind: closed, Text: p.words.Closed})
	if len(p.Outages) > 0 {
		keys = append(keys, Bar{Kind: silent, Text: p.words.Silent})
	}
	p.y += 30
	x := Left
	for _, key := range keys {
		if x+extent(key.Text) > Right {
			x, p.y = Left, p.y+20
		}
		p.rect(key, x, 12, 12)
		p.text("note", x+17, p.y+10, key.Text)
		x += extent(key.Text) + 34
	}
	p.y += 18
}

// extent estimates the width of a text. Chinese, Japanese and Korean characters count twice.
func extent(text string) (width float64) {
	for _, r := range text {
		if width += letter; r >= 0x2e80 {
			width += letter
		}
	}
	return width
}

// clip shortens a text in the middle, because the end of a label has its shards.
func clip(text string, width float64) string {
	all := []rune(text)
	for keep := min(len(all), int(width/letter)) / 2; keep > 0 && extent(text) > width; keep-- {
		text = string(all[:keep]) + "…" + string(all[len(all)-keep:])
	}
	return text
}

// escape also replaces the characters that XML forbids.
func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder never fails
	return b.String()
}
