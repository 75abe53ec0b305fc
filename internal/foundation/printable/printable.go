// Package printable makes text from users and other programs safe to show in a terminal.
package printable

import (
	"io"
	"strings"
	"unicode"

	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// Rune returns what stands for a character in a line: control characters could end it, or change the terminal.
func Rune(r rune) rune {
	switch {
	case unicode.IsPrint(r):
		return r
	case unicode.IsSpace(r):
		return ' '
	default:
		return unicode.ReplacementChar
	}
}

// Line returns a text as one printable line.
func Line(text string) string { return strings.Map(Rune, text) }

// Lines is like Line, but keeps line breaks and tabs.
func Lines(text string) string { return strings.Map(inLines, text) }

// Writer applies Lines to all that is written to w.
func Writer(w io.Writer) io.Writer { return transform.NewWriter(w, runes.Map(inLines)) }

func inLines(r rune) rune {
	if r == '\n' || r == '\t' {
		return r
	}
	return Rune(r)
}
