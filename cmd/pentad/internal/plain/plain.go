// Package plain writes the plain text that commands print for people.
package plain

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/internal/foundation/printable"
)

// Table writes rows below their titles. A column without any value is left out, and lines end without spaces. Cells may contain
// text from anywhere: what can't be printed is replaced.
func Table(out io.Writer, titles []string, rows [][]string) error {
	widths := make([]int, len(titles))
	for _, row := range rows {
		for i, cell := range row {
			row[i] = strings.Map(Printed, cell)
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	for _, row := range append([][]string{titles}, rows...) {
		line := ""
		for i, cell := range row {
			if widths[i] > 0 {
				line += cell + strings.Repeat(" ", max(widths[i], len(titles[i]))-utf8.RuneCountInString(cell)+2)
			}
		}
		if _, err := fmt.Fprintln(out, strings.TrimRight(line, " ")); err != nil {
			return err
		}
	}
	return nil
}

// Printed returns what stands for a character in a line: control characters could end it, or change the terminal.
func Printed(r rune) rune { return printable.Rune(r) }

// Few lists names, but only some of a long list.
func Few(names []string, most int) string {
	return elide.List(names, most)
}

// Section writes a table after an empty line. Without rows it writes nothing.
func Section(out io.Writer, titles []string, rows [][]string) error {
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	return Table(out, titles, rows)
}

// Line writes one line, which may contain text from anywhere.
func Line(out io.Writer, format string, args ...any) {
	fmt.Fprintln(out, strings.TrimRight(strings.Map(Printed, fmt.Sprintf(format, args...)), " "))
}

// Date formats a time in UTC, to the minute.
func Date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// Paragraph writes lines after an empty one. Without lines it writes nothing.
func Paragraph(out io.Writer, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintln(out)
	}
	for _, line := range lines {
		Line(out, "%s", line)
	}
}
