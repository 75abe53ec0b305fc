package service

import (
	"fmt"
	"io"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
)

// writeCutovers writes how far the calls have moved away from each Registry with a cutover.
func writeCutovers(out io.Writer, s *answers.Service) error {
	for _, c := range s.Cutovers {
		fmt.Fprintf(out, "\n%-12s %d%% of the calls to port %s should go to instances outside Registry %s\n", "cutover:", c.Percent, c.Port, c.Registry)
		fmt.Fprintf(out, "%-12s %d of %d are ready inside, %d of %d outside\n", "instances:", c.Inside.Ready, c.Inside.Total, c.Outside.Ready, c.Outside.Total)
		var rows [][]string
		for _, r := range c.Results {
			rows = append(rows, []string{r.Center, r.Network, r.Cell, fmt.Sprintf("%v%%", r.Percent), r.Why})
		}
		if err := plain.Section(out, []string{"CALLERS IN", "NETWORK", "CELL", "GO OUTSIDE", "WHY"}, rows); err != nil {
			return err
		}
	}
	return nil
}
