package store

import (
	"io"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
)

// writeWaterfall draws which process has worked when, from the freeze until the store opened. Then it writes what was lost.
func writeWaterfall(out io.Writer, m answers.StoreMove) {
	var whole time.Duration
	width := 0
	for _, s := range m.Waterfall {
		width = max(width, len(spanLabel(s)))
		if !s.Beside {
			whole = max(whole, s.Start+s.Took)
		}
	}

	if m.WithoutWrites == nil {
		plain.Line(out, "  without writes: not measured")
	} else {
		plain.Line(out, "  without writes: %s, from the database's log", brief(*m.WithoutWrites))
	}
	plain.Line(out, "  from the freeze until it opened: %s; writes waited for #, and - ran beside that", brief(whole))

	steps := memberSteps(m.Parts)
	for _, s := range m.Waterfall {
		text := s.Does
		for _, step := range steps {
			if s.Process == answers.ProcessKeeper && step.member == s.Member && step.step == s.Does && len(step.parts) > 0 {
				text += ": " + strings.Join(step.parts, ", ")
			}
		}
		plain.Line(out, "  %-*s %8s  |%s|  %s", width, spanLabel(s), brief(s.Took), spanBar(s, whole), text)
	}
	writeLosses(out, m)
}

func spanLabel(s answers.StoreSpan) string { return strings.TrimSpace(s.Process + " " + s.Member) }

// spanBar draws a span on an axis from 0 to whole. A step that goes on after that ends in an arrow.
func spanBar(s answers.StoreSpan, whole time.Duration) string {
	column := func(at time.Duration) int {
		return int(min(max(float64(at)/float64(max(whole, 1)), 0), 1)*pauseWidth + 0.5)
	}
	from := min(column(s.Start), pauseWidth-1)
	to := max(column(s.Start+s.Took), from+1)

	bar := strings.Repeat("#", to-from)
	if s.Beside {
		bar = strings.Repeat("-", to-from)
	}
	if s.Start+s.Took > whole {
		bar = bar[1:] + ">"
	}
	return strings.Repeat(" ", from) + bar + strings.Repeat(" ", pauseWidth-to)
}
