package console

import (
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/crds/answers"
)

// tone is the colour and the symbol of a state. It is also a CSS class.
type tone = string

const (
	good    tone = "good"
	warn    tone = "warn"
	bad     tone = "bad"
	busy    tone = "busy"
	unknown tone = "unknown"
	neutral tone = "neutral"
)

// worstFirst orders tones so that problems come first.
func worstFirst(a, b tone) int {
	order := []tone{bad, unknown, warn, busy, good, neutral}
	return slices.Index(order, a) - slices.Index(order, b)
}

// lightTone returns the tone of a check's light.
func lightTone(light string) tone {
	switch light {
	case answers.Green:
		return good
	case answers.Yellow:
		return warn
	case answers.Red:
		return bad
	}
	return unknown
}

const (
	pageSize = 50
	// maxProse limits a sentence from a server, in bytes.
	maxProse = 2000
)

// paged is one page of a table.
type paged[T any] struct {
	rows []T
	// number counts from 1. total counts the rows of all pages.
	number, total int
}

// paginate returns the rows that the parameter "page" selects, or the nearest page that exists.
func paginate[T any](v *view, rows []T) paged[T] {
	number, _ := strconv.Atoi(v.Query("page"))
	number = max(1, min(number, (len(rows)+pageSize-1)/pageSize))
	return paged[T]{rows[(number-1)*pageSize : min(number*pageSize, len(rows))], number, len(rows)}
}

// Matches reports whether one of the texts contains what the user searches for, in any case.
func (v *view) Matches(texts ...string) bool {
	want := strings.ToLower(strings.TrimSpace(v.request.Form.Get("q")))
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), want) })
}

// choice is a value of the parameter "show", with its translated label.
type choice struct{ value, label string }

// proseParts shortens a text, and splits it at backquotes. The parts with an odd index are code.
func proseParts(text string) []string {
	if len(text) > maxProse {
		text = strings.ToValidUTF8(text[:maxProse], "") + "…"
	}
	if strings.Count(text, "`")%2 == 1 {
		return []string{text}
	}
	return strings.Split(text, "`")
}

// columnOf splits the header of a column, such as "num wide|Lag", into its classes and its label.
func columnOf(header string) (class, label string) {
	if class, label, ok := strings.Cut(header, "|"); ok {
		return class, label
	}
	return "", header
}
