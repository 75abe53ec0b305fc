package service

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
)

// writeLoad writes the calls that a service gets. It writes nothing for an older server, which has no load.
func writeLoad(out io.Writer, s *answers.Service) error {
	switch {
	case s.Load == nil:
		return nil
	case !s.Load.Known && len(s.Load.Calls) > 0:
		fmt.Fprintf(out, "\nThe load is unknown, and may be higher than below: %s.\n", s.Load.Why)
	case !s.Load.Known:
		fmt.Fprintf(out, "\nThe load is unknown: %s.\n", s.Load.Why)
	case len(s.Load.Calls)+len(s.Load.Marked) == 0:
		fmt.Fprintln(out, "\nData planes report no recent calls.")
	}
	var planned [][]string
	for _, p := range s.Load.Planned {
		planned = append(planned, []string{p.From, strconv.Itoa(p.Importance), rateText(p.Dropped)})
	}
	if err := cmp.Or(writeCalls(out, "LOAD ON", s.Load.Calls), writeCalls(out, "LOAD TEST ON", s.Load.Marked)); err != nil {
		return err
	}
	return plain.Section(out, []string{"DROPPED AS PLANNED IN", "IMPORTANCE", "CALLS/S"}, planned)
}

func writeCalls(out io.Writer, title string, calls []answers.Calls) error {
	var rows [][]string
	for _, c := range calls {
		rows = append(rows, []string{
			cmp.Or(c.Center, "(dropped)"), c.Unit, c.From, rateText(c.Issued + c.Dropped), rateText(c.Failed), rateText(c.Shed),
			meanText(c.LatencySeconds, 1000, "%.1f ms"), meanText(c.Utilisation, 100, "%.0f%%"),
		})
	}
	return plain.Section(out, []string{title, "UNIT", "FROM", "CALLS/S", "FAILED/S", "SHED/S", "LATENCY", "UTILISATION"}, rows)
}

// rateText writes small rates with one decimal.
func rateText(rate float64) string {
	if rate > 0 && rate < 10 {
		return strconv.FormatFloat(max(rate, 0.1), 'f', 1, 64)
	}
	return strconv.FormatFloat(rate, 'f', 0, 64)
}

func meanText(mean *float64, factor float64, format string) string {
	if mean == nil {
		return ""
	}
	return fmt.Sprintf(format, *mean*factor)
}
