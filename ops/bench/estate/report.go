//go:build linux

package main

import (
	"fmt"
	"io"
	"math"
)

// figure is one result. Its name ends with the unit.
type figure struct {
	name  string
	value float64
}

// figures are the results of one size. All sizes have the same order, but a run that failed lacks the last ones.
type figures []figure

func (f *figures) add(name string, value float64) { *f = append(*f, figure{name, value}) }

// printTable prints a column for each size, and the ratio of the second to the first.
func printTable(w io.Writer, sizes []figures) {
	for i, first := range sizes[0] {
		fmt.Fprintf(w, "%-72s %9s", first.name, rounded(first.value))
		if len(sizes) > 1 && i < len(sizes[1]) {
			second := sizes[1][i].value
			fmt.Fprintf(w, " %9s", rounded(second))
			if first.value > 0 {
				fmt.Fprintf(w, " %7.1f times", second/first.value)
			}
		}
		fmt.Fprintln(w)
	}
}

func rounded(value float64) string {
	if math.Abs(value) >= 100 {
		return fmt.Sprintf("%.0f", value)
	}
	return fmt.Sprintf("%.3g", value)
}
