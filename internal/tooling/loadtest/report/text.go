package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"
)

func (q Quality) describe() string {
	text := fmt.Sprintf("%.1f %% errors", q.ErrorPercent)
	if q.Timed {
		text += fmt.Sprintf(", a mean latency of %.0f ms", q.MeanMillis)
	}
	if q.Backlog >= fewestCalls/2 {
		text += fmt.Sprintf(", %.0f more calls waiting", q.Backlog)
	}
	return text
}

// String describes a step in one line.
func (s Step) String() string {
	text := fmt.Sprintf("%.0f requests/s: %s", s.Load, s.Result)
	if s.Why != "" {
		text += ": " + s.Why
	}
	if s.Sent != nil && s.Sent.Error != "" {
		text += fmt.Sprintf(" (most frequent error: %q)", s.Sent.Error)
	}
	return text
}

func (r *Report) limit() string {
	switch r.Verdict {
	case Measured:
		return fmt.Sprintf("%.0f requests/s on top of the real traffic; %.0f failed", r.Limit, r.FailsAt)
	case AtLeast:
		return fmt.Sprintf("at least %.0f requests/s on top of the real traffic", r.Limit)
	}
	return string(Unknown)
}

// Text returns the report for a terminal.
func (r *Report) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s ended: %s\nlimit       %s\n", r.Name, r.End, r.limit())
	if r.Why != "" {
		fmt.Fprintf(&b, "            %s\n", r.Why)
	}
	fmt.Fprintf(&b, "bottleneck  %s: %s\n", cmp.Or(r.Bottleneck, string(Unknown)), r.Evidence)
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "WARNING     %s\n", warning)
	}
	if len(r.Steps) > 0 {
		r.writeSteps(&b)
	}
	if r.Verdict != Unknown {
		for _, c := range r.Capacities {
			c.write(&b)
		}
	}
	return b.String()
}

func (r *Report) writeSteps(b *strings.Builder) {
	table := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nrequests\n  LOAD\tERRORS\tMEAN\tP50\tP99\tRESULT\n")
	for _, s := range r.Steps {
		seen := "-\t-\t-\t-"
		if s.Sent != nil && s.Sent.Timed {
			seen = fmt.Sprintf("%s\t%.1f ms\t%.1f ms", s.Sent.cells(), s.Sent.P50Millis, s.Sent.P99Millis)
		}
		fmt.Fprintf(table, "  %.0f\t%s\t%s\n", s.Load, seen, s.Result)
	}
	for _, service := range r.Chain {
		fmt.Fprintf(table, "\n%s\n  LOAD\tERRORS\tMEAN\tMARKED/S\tREAL/S\tREADY\n", service.Name)
		for _, s := range r.Steps {
			p := s.Services[service.Name]
			fmt.Fprintf(table, "  %.0f\t%s\t%.0f\t%.0f\t%d\n", s.Load, p.cells(), p.Marked, p.Real, p.Ready)
		}
	}
	_ = table.Flush() // a Builder never fails
}

func (q Quality) cells() string {
	switch {
	case q.Ended == 0:
		return "-\t-"
	case !q.Timed:
		return fmt.Sprintf("%.1f %%\t-", q.ErrorPercent)
	}
	return fmt.Sprintf("%.1f %%\t%.1f ms", q.ErrorPercent, q.MeanMillis)
}

// write prints YAML for the policy's spec. JSON is valid YAML, and quotes the release.
func (c Capacity) write(b *strings.Builder) {
	fmt.Fprintf(b, "\n# %s, %s: %s\n", c.Service, c.Verdict, c.Basis)
	if c.Capacity == nil {
		return
	}
	policy := "a new ServicePolicy"
	if c.Policy != "" {
		policy = "the ServicePolicy " + c.Policy
	}
	measured, _ := json.Marshal(c.Capacity.Measured) // it has only strings, a number and a time
	fmt.Fprintf(b, "capacity:   # in the spec of %s\n  callsPerInstance: %d\n  measured: %s\n", policy, c.Capacity.CallsPerInstance, measured)
}
