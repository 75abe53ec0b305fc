package shift

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/interpret"
)

// barWidth is the length of a bar at the safe load.
const barWidth = 10

// writeShift writes the plan of a shift. Its texts may come from agents and operators.
func writeShift(out io.Writer, s *answers.Shift) error {
	b := &bytes.Buffer{}
	line := func(label, text string) {
		if text != "" {
			fmt.Fprintf(b, "%-8s %s\n", label, strings.Map(plain.Printed, text))
		}
	}
	fmt.Fprintf(b, "%s: %s, plan %s\n", s.Name, s.Phase, s.PlanHash)
	writeShiftWarnings(b, s)
	line("runs", strings.TrimSpace(fmt.Sprintf("from %s until %s %s", cmp.Or(s.Start, "its approval"), s.End, s.TimeZone)))
	if s.Phase != string(v1alpha1.ShiftPlanned) {
		end, _ := time.Parse(time.RFC3339, s.End)
		line("last", s.Since.In(end.Location()).Format("Jan 2 15:04:05 ")+s.Message)
	}
	line("waits", s.Waits)
	for _, move := range s.Moves {
		line("moves", move)
	}
	for _, check := range s.Checks {
		line("check", fmt.Sprintf("%s: %s (%s)", check.Check, check.Answer, check.Why))
	}
	for _, service := range s.Services {
		fmt.Fprintln(b)
		writeShiftService(b, service, s.Hold)
	}
	if len(s.Problems) > 0 {
		fmt.Fprintln(b, "\nThe shift can't reach its goal until this changes:")
	}
	for _, problem := range s.Problems {
		fmt.Fprintf(b, "  - %s: %s\n", problem.Field, strings.Map(plain.Printed, problem.Message))
	}
	if s.Phase == string(v1alpha1.ShiftPlanned) {
		fmt.Fprintf(b, "\nAutoscalers get the planned load at the start. To approve: pentad shift approve %s --plan-hash %s\n", s.Name, s.PlanHash)
	}
	_, err := b.WriteTo(out)
	return err
}

func writeShiftWarnings(out io.Writer, s *answers.Shift) {
	for _, warning := range s.Warnings {
		fmt.Fprintf(out, "WARNING  %s\n", strings.Map(plain.Printed, warning))
	}
}

func writeShiftService(b *bytes.Buffer, s answers.ShiftService, hold string) {
	title := fmt.Sprintf("%s: %s calls/s now, %s at the peak", s.Name, grouped(s.Demand), grouped(s.Peak))
	if s.Unknown != "" {
		title = fmt.Sprintf("%s: the load is unknown now, %s calls/s at the peak", s.Name, grouped(s.Peak))
	}
	if s.Called {
		title += " (estimated: a service of the shift calls it)"
	}
	if s.Dropped != "" {
		title += "; drops " + s.Dropped
	}
	fmt.Fprintln(b, title)
	if s.Capacity != "" {
		fmt.Fprintln(b, "  capacity:", s.Capacity)
	}
	var rows [][]string
	for _, c := range s.Centers {
		instances := strconv.Itoa(c.Ready)
		if c.Ready < c.Needed {
			instances += fmt.Sprintf(" of %d", c.Needed)
		}
		if c.Warm < c.Ready {
			instances += fmt.Sprintf(", %d warm", c.Warm)
		}
		if c.Limit != "" {
			instances += ": " + c.Limit
		}
		rows = append(rows, []string{
			"  " + c.Name, fmt.Sprintf("%.3g -> %.3g %%", 100*c.Share, 100*c.Goal), grouped(c.Load), grouped(c.AtPeak), grouped(c.Safe),
			bar(c.AtPeak, c.Safe), instances,
		})
	}
	_ = plain.Table(b, []string{"  CENTER", "SHARE", "CALLS/S", "AT THE PEAK", "SAFE", "PEAK OF SAFE", "INSTANCES"}, rows) // a buffer doesn't fail
	writeShiftSteps(b, s, hold)
	var deaths []string
	for _, d := range s.Deaths {
		text := d.Region + ": nothing"
		if interpret.Sheds(d) {
			text = fmt.Sprintf("%s: lacks %s calls/s, drops %s", d.Region, grouped(d.Lacking), d.Dropped)
		}
		if d.Unshed > 0 {
			text += fmt.Sprintf("; %s calls/s too many are protected, and left to the guards", grouped(d.Unshed))
		}
		deaths = append(deaths, text)
	}
	if len(deaths) > 0 {
		fmt.Fprintf(b, "  shed at the peak if a region dies:\n    %s\n", strings.Join(deaths, "\n    "))
	}
}

// writeShiftSteps writes the load of each center at the peak, for each remaining step.
func writeShiftSteps(b *bytes.Buffer, s answers.ShiftService, hold string) {
	if len(s.Steps) == 0 {
		return
	}
	fmt.Fprintf(b, "  calls/s at the peak in the %d steps to come, each watched for %s (! waits for instances):\n", len(s.Steps), hold)
	titles := []string{"    STEP"}
	for _, c := range s.Centers {
		titles = append(titles, c.Name)
	}
	var rows [][]string
	for _, i := range interpret.ShownSteps(s) {
		row := []string{"    " + strconv.Itoa(i+1)}
		for _, c := range s.Centers {
			load, waits := interpret.StepLoad(s, i, c)
			cell := grouped(load)
			if waits {
				cell += " !"
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	_ = plain.Table(b, titles, rows)
}

// bar draws a load beside its safe load, such as [#######...] 70 %.
func bar(load, safe float64) string {
	if safe == 0 {
		return "no warm instance"
	}
	filled := int(math.Round(barWidth * min(1, load/safe)))
	return fmt.Sprintf("[%s%s] %.0f %%", strings.Repeat("#", filled), strings.Repeat(".", barWidth-filled), 100*load/safe)
}

// grouped returns a rounded number with commas, such as 24,000.
func grouped(n float64) string {
	text := strconv.FormatFloat(math.Max(0, n), 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
