package store

import (
	"fmt"
	"io"
	"slices"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/unitization/fence"
)

// detailedStores is the most stores of a switchover that are shown with green checks and with pictures.
const detailedStores = 5

// WritePrecheck writes the precheck of a switchover's stores. Of the green checks, it writes only the lags and the
// sessions that would be ended.
func WritePrecheck(out io.Writer, all []answers.StorePrecheck) {
	green := 0
	for _, p := range all {
		if p.Light == answers.Green && len(all) > detailedStores {
			green++
			continue
		}
		shown := slices.DeleteFunc(slices.Clone(p.Checks), func(c answers.StoreCheck) bool {
			return c.Light == answers.Green && (len(all) > detailedStores || c.Name != answers.CheckLossLimit && c.Name != fence.CheckSessions)
		})
		fmt.Fprintln(out)
		plain.Line(out, "precheck of store %s: %s", p.Store, p.Light)
		writeChecks(out, shown)
		if hidden := len(p.Checks) - len(shown); hidden == 1 {
			plain.Line(out, "  1 more check is green: see `pentad store show %s`", p.Store)
		} else if hidden > 1 {
			plain.Line(out, "  %d more checks are green: see `pentad store show %s`", hidden, p.Store)
		}
	}
	if green > 0 {
		fmt.Fprintf(out, "\nprecheck: all checks of %d stores are green\n", green)
	}
}

// RedStores returns the stores whose precheck is red.
func RedStores(all []answers.StorePrecheck) (names []string) {
	for _, p := range all {
		if p.Light == answers.Red {
			names = append(names, p.Store)
		}
	}
	return names
}

// WriteMeasured writes what a switchover has cost its stores so far.
func WriteMeasured(out io.Writer, moves []answers.StoreMove) {
	for i, m := range moves {
		detailed := len(moves) <= detailedStores
		if detailed || i == 0 {
			fmt.Fprintln(out)
		}
		if detailed {
			plain.Line(out, "store %s, %s -> %s:", m.Store, m.From, m.To)
			if len(m.Waterfall) > 0 {
				writeWaterfall(out, m)
			} else {
				writeMove(out, m)
			}
			continue
		}
		pause := "not measured"
		if m.WithoutWrites != nil {
			pause = brief(*m.WithoutWrites)
		}
		plain.Line(out, "store %s, %s -> %s, without writes: %s", m.Store, m.From, m.To, pause)
		writeLosses(out, m)
	}
}
