package store

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/storestate"
	"pentad.dev/pentad/unitization/fence"
)

// pauseWidth is the length of the bar for the time without writes.
const pauseWidth = 30

// memberStep is one step of one member, with its parts.
type memberStep struct {
	member, step string
	took         time.Duration
	parts        []string
}

// memberSteps groups the parts of a move by step and member.
func memberSteps(parts []answers.StorePart) (steps []memberStep) {
	for _, p := range parts {
		i := slices.IndexFunc(steps, func(s memberStep) bool { return s.member == p.Member && s.step == p.Step })
		if i < 0 {
			i, steps = len(steps), append(steps, memberStep{member: p.Member, step: p.Step})
		}
		steps[i].took += p.Took
		if p.Took >= time.Millisecond/2 { // shorter parts would show as 0s
			steps[i].parts = append(steps[i].parts, p.Name+" "+brief(p.Took))
		}
	}
	return steps
}

// slowestSteps returns, for each step that writes wait for, the index of the member that took longest. A Follow runs beside these steps.
func slowestSteps(m answers.StoreMove, steps []memberStep) map[string]int {
	slowest := map[string]int{}
	for i, s := range steps {
		// An old primary that comes back after a Disaster may run its steps long after the store has opened.
		late := m.Mode == string(v1alpha1.SwitchoverDisaster) && s.member == m.From && m.From != m.To
		if other, ok := slowest[s.step]; s.step != fence.Follow.String() && !late && (!ok || s.took > steps[other].took) {
			slowest[s.step] = i
		}
	}
	return slowest
}

// writeMove draws the time without writes, with a bar for each step that writes waited for. Then it writes what was lost.
func writeMove(out io.Writer, m answers.StoreMove) {
	steps := memberSteps(m.Parts)
	slowest, members := slowestSteps(m, steps), len("writes")
	var sum, whole time.Duration
	for i, s := range steps {
		members = max(members, len(s.member))
		if at, ok := slowest[s.step]; ok && at == i {
			sum += s.took
		}
	}
	if m.WithoutWrites != nil {
		whole = *m.WithoutWrites
	}
	row := func(label string, took time.Duration, drawn bool, text string) {
		bar := ""
		if scale := max(whole, sum); drawn && took > 0 {
			bar = strings.Repeat("#", max(1, int(float64(took)/float64(scale)*pauseWidth+0.5)))
		}
		plain.Line(out, "  %-*s %8s  %-*s  %s", len("Promote ")+members, label, brief(took), pauseWidth, bar, text)
	}
	if m.WithoutWrites == nil {
		plain.Line(out, "  without writes: not measured")
	} else {
		row("without writes", whole, true, "from the database's log")
	}
	for i, s := range steps {
		at, ok := slowest[s.step]
		row(fmt.Sprintf("%-7s %s", s.step, s.member), s.took, ok && at == i, strings.Join(s.parts, ", "))
	}
	if whole > sum && sum > 0 {
		row("other", whole-sum, true, "before and between the steps")
	}
	writeLosses(out, m)
}

func writeLosses(out io.Writer, m answers.StoreMove) {
	if m.By != "" {
		plain.Line(out, "  measured by: the store's webhooks")
	}
	if lost := storestate.Lost(m); lost != "" {
		plain.Line(out, "  lost: %s", lost)
	}
	for _, l := range m.OtherLosses {
		plain.Line(out, "  removed at %s when it followed: %s", l.Member, storestate.DescribeLoss(l))
	}
}
