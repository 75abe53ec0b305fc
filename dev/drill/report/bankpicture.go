package report

import (
	"fmt"
	"html"
	"html/template"
	"io"
	"slices"
	"strings"
)

// The measures of a bank's picture, in SVG units.
const (
	bankLeft  = 250.0
	bankRight = 350.0
	bankBar   = 8.0
	bankRow   = 4 * bankBar
	// bankTicks is the highest number of ticks on an axis.
	bankTicks = 12
)

// bankStyle makes the picture a file of its own, for light and dark pages.
const bankStyle = `<style>
svg.bank{--bg:#fff;--text:#1c2430;--soft:#5b6675;--line:#d7dde5;--clients:#46505e;--log:#aab4c1;--fence:#d9822b;--catchup:#35a79c;--promote:#9466c9;
--open:#3d7fc4;font:11px system-ui,sans-serif}
@media (prefers-color-scheme:dark){svg.bank{--bg:#14181d;--text:#e3e8ee;--soft:#9aa6b4;--line:#323a44;--clients:#c9d1db;--log:#5b6675;--fence:#eaa04a;
--catchup:#46c2b5;--promote:#b48be6;--open:#5b9fe6}}
.bank .paper{fill:var(--bg)}.bank text{fill:var(--soft)}.bank .strong{fill:var(--text);font-weight:600}.bank .grid{stroke:var(--line)}
.bank .bar{stroke:var(--bg);stroke-width:.6}.bank .clients{fill:var(--clients)}.bank .log{fill:var(--log)}.bank .fence{fill:var(--fence)}
.bank .catchup{fill:var(--catchup)}.bank .promote{fill:var(--promote)}.bank .open{fill:var(--open)}
</style>`

// StoresSVG writes the picture of a story with real databases: the pauses and the parts of each switchover. The report must have
// Figures.Bank.
func (r Report) StoresSVG(w io.Writer) error {
	_, err := io.WriteString(w, string(bankPicture(r))+"\n")
	return err
}

func bankPicture(r Report) template.HTML {
	var p bankPainter
	p.panel("Planned switchovers", r.Figures.Bank.Moves, func(m StoreMove) bool { return !m.Disaster && m.Fault == "" })
	p.panel("Planned, with the leader killed", r.Figures.Bank.Moves, func(m StoreMove) bool { return m.Fault != "" })
	p.panel("Disasters", r.Figures.Bank.Moves, func(m StoreMove) bool { return m.Disaster })
	p.legend()
	head := fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" class="bank" viewBox="0 0 %g %.0f" role="img" `+
		`aria-label="The time without writes in each switchover, and the parts of its steps">%s<rect class="paper" width="100%%" height="100%%"/>`,
		pictureWidth, p.y, bankStyle)
	return template.HTML(head + p.b.String() + "</svg>") //nolint:gosec // every text in it went through html.EscapeString
}

type bankPainter struct {
	b strings.Builder
	// scale is the width of a millisecond in the current panel, and y the bottom of the last row.
	scale, y float64
}

func (p *bankPainter) text(class string, x, y float64, text string) {
	fmt.Fprintf(&p.b, `<text class="%s" x="%.0f" y="%.0f">%s</text>`+"\n", class, x, y, html.EscapeString(text))
}

func (p *bankPainter) bar(class string, x, y, width float64, title string) {
	if width > 0 {
		fmt.Fprintf(&p.b, `<rect class="bar %s" x="%.1f" y="%.0f" width="%.1f" height="%g"><title>%s</title></rect>`+"\n",
			html.EscapeString(class), x, y, width, bankBar, html.EscapeString(title))
	}
}

// panel draws the moves that belong to it, with a scale of its own.
func (p *bankPainter) panel(title string, all []StoreMove, belongs func(StoreMove) bool) {
	moves := slices.DeleteFunc(slices.Clone(all), func(m StoreMove) bool { return !belongs(m) })
	if len(moves) == 0 {
		return
	}
	longest := 100.0
	for _, m := range moves {
		longest = max(longest, m.ClientsMS, m.LogMS, m.OwnMS)
	}
	p.scale = (pictureWidth - bankLeft - bankRight) / longest
	p.y += 22
	p.text("strong", 6, p.y, title)
	every := 25.0
	for longest/every > bankTicks {
		every *= 2
		if every == 200 || every == 2000 {
			every *= 1.25
		}
	}
	for ms := 0.0; ms <= longest; ms += every {
		x := bankLeft + ms*p.scale
		fmt.Fprintf(&p.b, `<path class="grid" d="M%.1f %.0fv%.0f"/>`, x, p.y+4, bankRow*float64(len(moves)))
		p.text("", x-8, p.y, fmt.Sprintf("%g s", ms/1000))
	}
	p.y += bankBar
	for _, m := range moves {
		p.row(m)
	}
}

func (p *bankPainter) row(m StoreMove) {
	cells := m.Cells()
	p.text("strong", 6, p.y+10, m.Switchover)
	p.text("", 6, p.y+22, fmt.Sprintf("%s, %s to %s", m.Store, m.From, m.To))
	p.bar("clients", bankLeft, p.y, m.ClientsMS*p.scale, "clients: "+cells[1])
	p.bar("log", bankLeft, p.y+bankBar, m.LogMS*p.scale, "the database's log: "+cells[0])
	x := bankLeft
	for _, part := range m.Parts {
		// The members are fenced at the same time. The picture shows the old primary's fence, unless that member was out of reach.
		if !part.Own || part.Step == "Fence" && (part.Member == m.From) == m.Disaster {
			continue
		}
		p.bar(strings.ToLower(part.Step), x, p.y+2*bankBar, part.MS*p.scale, fmt.Sprintf("%s in %s, %s: %.0f ms", part.Step, part.Member, part.Name, part.MS))
		x += part.MS * p.scale
	}
	right := pictureWidth - bankRight + 10
	p.text("", right, p.y+10, fmt.Sprintf("clients %s, log %s", cells[1], cells[0]))
	if m.Disaster {
		p.text("", right, p.y+22, fmt.Sprintf("lost: %s reported, %s missing, %s acknowledged", cells[4], cells[5], cells[6]))
	}
	p.y += bankRow
}

func (p *bankPainter) legend() {
	p.y += 30
	x := 6.0
	for _, key := range []struct{ class, means string }{
		{"clients", "no writes for any client"}, {"log", "no commits in the log"},
		{"fence", "the database's work for Fence"}, {"catchup", "CatchUp"}, {"promote", "Promote"}, {"open", "Open"},
	} {
		p.bar(key.class, x, p.y-20, 16, key.means)
		p.text("", x+21, p.y-12, key.means)
		x += 44 + letterWidth*float64(len(key.means))
	}
}
